"""An output that stores its month as 202611: the job names the format to use, and that advice works."""

import secrets

import pytest

from callers import caller_of
from planned_jobs import JUNE
from shops import shop_on


@pytest.mark.parametrize("language", ["python", "java"])
@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
def test_month_in_a_number_column__is_refused_until_the_calendar_has_its_format(request, place, server, language):
    def problems():
        return [row["detail"] for row in place.ctl_json("stuck") if job in row["subject"]]

    job, compact = f"job-{secrets.token_hex(4)}", JUNE.replace("-", "")
    log = request.getfixturevalue("tmp_path") / "caller.log"
    with shop_on(server, request) as shop:
        shop.query("CREATE TABLE paid (period int, tag varchar(9))")
        shop.query("CREATE TABLE sales AS SELECT 5 AS total")
        if server == "postgresql":  # because the caller writes the period's name as text
            shop.query("CREATE CAST (varchar AS int) WITH INOUT AS ASSIGNMENT")
        with caller_of(language, shop, place, log) as caller:
            assert caller.call(job, f"month {JUNE}", ["output"], "-", "first") == "refused"
            (problem,) = problems()
            assert f"values such as {compact}" in problem
            assert caller.call(job, f"month {compact}", ["output"], "-", "second") == "finished"
        assert shop.query("SELECT * FROM paid") == [(int(compact), "second")] * 3
        assert problems() == []
