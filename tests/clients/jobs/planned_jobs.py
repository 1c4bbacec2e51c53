"""A job with a calendar and a declared output, and the months that it settles."""

import datetime

from frameworks import leasehold
from royalties import Royalties, execute

Outcome, Calendar = leasehold.Outcome, leasehold.Calendar
WHO = ("--actor", "ann", "--reason", "a test")


def month(ago):
    today = datetime.datetime.now(datetime.UTC)
    year, index = divmod(today.year * 12 + today.month - 1 - ago, 12)
    return f"{year}-{index + 1:02}"


def since(ago, **options):
    return Calendar("month", **{"first": month(ago), "zone": "UTC", "late_after": 0} | options)


JUNE, MAY, APRIL = map(month, (1, 2, 3))  # if this is July


class Planned(Royalties):
    """It writes the period in the column `job`, and declares that as its output."""

    def __init__(self, place, *more):
        super().__init__(*more)
        self.place, self.bonus = place, 0

    def pay(self, chunk):
        self.positions.append(chunk.position)
        share = f"id > {chunk.position} AND MOD(id, {chunk.parts}) = {chunk.part}"
        page = execute(chunk, f"SELECT id, rate FROM contract WHERE {share} ORDER BY id LIMIT {self.size}")
        rows = [f"('{chunk.period}', {contract}, {rate + self.bonus}, {chunk.fence})" for contract, rate in page]
        if rows:
            execute(chunk, f"INSERT INTO settled VALUES {', '.join(rows)}")
        self.hooks.pop(chunk.position, lambda _: None)(chunk)
        return page[-1][0] if page else leasehold.DONE

    def __call__(self, work=None, period=None, **options):
        return super().__call__(work, period or since(1), **{"output": "settled.job"} | options)

    def paid(self, period=JUNE):
        rows = self.shop.query(f"SELECT contract_id, rate FROM settled WHERE job = '{period}'")
        return len(rows), len({contract for contract, _ in rows}), {rate for _, rate in rows}

    def operate(self, command, *words, period=JUNE, ok=(0,)):
        where = ["--app-database", self.shop.url or self.place.database.uri()]
        run = f"settlement/{self.name}/{period}"
        seen = self.place.seen(run, "doubts" if "--doubts" in words else None) if command == "dismiss" else []
        return self.place.ctl(command, run, *words, *seen, *WHO, *where, ok=ok)

    def problems(self):
        query = "SELECT split_part(lease, '/', 2), problem || ': ' || advice FROM lease.run_problems"
        return dict(self.place.database.query(f"{query} WHERE starts_with(lease, %s)", [f"{self.name}/"]))

    def check_started_over_cleanly(self, period=JUNE):
        """MariaDB by default does not say which tables a chunk has written, and neither does a plain driver."""
        is_blind = self.has_plain_driver and self.shop.dialect == "mysql"
        is_blind = is_blind and self.shop.query("SELECT @@performance_schema") == [(0,)]
        found = {one: "could not see which tables" in text for one, text in self.problems().items()}
        assert found == ({period: True} if is_blind else {})
