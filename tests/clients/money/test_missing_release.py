"""An application has [transfers] and a sealed job, but nobody has scheduled the release."""

from leasectl import YES
from sealed_months import sealed


def test_sealed_job__is_listed_until_the_section_goes_or_the_release_is_called(month, tmp_path):
    def apply(sections):
        path = tmp_path / "leasehold.ini"
        path.write_text(f"[application]\nname = shop-{month.tag}\n{sections}")
        month.ctl("apply", path, "--scripts", tmp_path).check(YES)

    apply(f"[transfers {month.kind}]\n")
    sealed(month)
    assert month.problems("owed") == []
    month.place.database.query(
        """UPDATE lease.kind_setup SET added_at = added_at - interval '7 days' WHERE kind = %s;
           UPDATE lease.period_history SET changed_at = changed_at - interval '7 days' WHERE job = %s""",
        [month.kind, month.job],
    )
    (problem,) = month.problems("owed")
    assert "no release has ever been called" in problem["cause"]
    month.follow(problem, "jobs")

    apply("")
    assert month.problems("owed") == []
    apply(f"[transfers {month.kind}]\n")
    assert len(month.problems("owed")) == 1
    assert (month.release("unapproved"), month.problems("owed")) == ("not_ready", [])
    month.follow(problem, "retire")
    apply("")
