"""Every row of the tables in tests/clients/rules/ that have no file of their own here."""

import contextlib
import json
import sqlite3
import sys
from datetime import datetime

import pytest
import sqlalchemy

import leasehold
import leasehold.testing
from rule_tables import HERE, SERVERS, job_table, rows

checks, unmanaged = leasehold._attempt.checks, leasehold._attempt.unmanaged
digest, sql, statements = leasehold._basis.digest, leasehold._db.sql, leasehold._db.statements
DIALECTS = {"postgresql": [sql.POSTGRESQL], "mysql": [sql.MYSQL], "both": [sql.POSTGRESQL, sql.MYSQL]}


def words(cell):
    return [] if cell == "-" else cell.split()


@pytest.mark.parametrize(("kind", "server", "text"), [row for row in rows("statements", 3) if row[0] != "known"])
def test_statement(kind, server, text):
    for dialect in DIALECTS[server]:
        assert statements.classify(text.replace("⏎", "\n"), dialect).kind.name.lower() == kind, dialect


@pytest.mark.parametrize(("tables", "text"), rows("targets", 2))
def test_targets(tables, text):
    assert " ".join(statements.targets_of(text)).replace(statements.UNSEEN, "?") == tables


@pytest.mark.parametrize(("names", "query"), rows("sources", 2))
def test_sources(names, query):
    assert " ".join(sorted(leasehold._db.sources.sources_of(query))) == names


def test_statement__known_words_are_those_of_the_table():
    known = {word for kind, _, text in rows("statements", 3) if kind == "known" for word in text.split()}
    assert statements.KNOWN == known


@pytest.mark.parametrize(("moment", "facts", "expected"), rows("checks", 3))
def test_check(moment, facts, expected):
    found = checks.checks_at(checks.Moment[moment.upper()], **{one.replace("-", "_"): True for one in words(facts)})
    assert [check.name.lower() for check in found] == words(expected)


@pytest.mark.parametrize(("moment", "facts", "action", "cause"), rows("periods", 4))
def test_period(moment, facts, action, cause):
    rules = leasehold._job.rules.period_decision
    decide = {"begin": rules.at_beginning, "end": rules.at_end}[moment]
    found = decide({rules.Fact[one.upper().replace("-", "_")] for one in words(facts)})
    assert [one.name.lower().replace("_", "-") for one in found if one] == [action, *words(cause)]


@pytest.mark.parametrize(("offset", "last", "record", "epoch", "rebuild", "skipped"), rows("offsets", 6))
def test_offset(offset, last, record, epoch, rebuild, skipped):
    position = leasehold.Position(int(offset), 1, int(last))
    assert leasehold._results.has_skipped(position, record == "mark", int(epoch), int(rebuild)) == (skipped == "yes")


@pytest.mark.parametrize(("facts", "record", "ending", "code"), rows("failures", 4))
def test_failure(facts, record, ending, code):
    rules = leasehold._job.rules.failure_decision
    found = rules.decide({rules.Fact[one.upper()] for one in words(facts)})
    assert found == (
        rules.Mark[record.upper()],
        rules.Ending[ending.upper().replace("-", "_")],
        code.strip("-") or None,
    )


@pytest.mark.parametrize(("every", "first", "zone", "hours", "time", "due", "start", "end"), rows("calendars", 8))
def test_calendar(every, first, zone, hours, time, due, start, end):
    is_refused = due.startswith("refused")
    with pytest.raises(ValueError, match=due.split()[-1]) if is_refused else contextlib.nullcontext():
        calendar = leasehold.Calendar(every, first=first, zone=zone, delay=3600 * int(hours))
        periods = list(map(calendar._period, range(calendar._count_due(datetime.fromisoformat(time)))))
    if not is_refused:
        assert [one.name for one in periods] == words(due)
        assert [calendar._number(one.name) for one in periods] == list(range(len(periods)))
        assert [at.isoformat() for one in periods[-1:] for at in (one.start, one.end)] == words(start) + words(end)


@pytest.mark.parametrize(("job", "entries", "table", "condition", "parameters"), rows("outputs", 5))
def test_output(job, entries, table, condition, parameters):
    zones = {"calendar": "UTC", "without": None}
    calendar = leasehold.Calendar("month", first="2026-06", zone="Asia/Seoul", column_zone=zones.get(job))
    is_refused = condition.startswith("refused")
    with pytest.raises(ValueError, match=condition.split()[-1]) if is_refused else contextlib.nullcontext():
        listed = leasehold._job.output.entries.entries_of(entries.split("; "), calendar if job in zones else None)
    if not is_refused:
        output = leasehold._job.output.output.Output(listed, calendar._period(0))
        entry = output.entries[listed[-1]]
        text, values = output.render([entry.table, " | ", *entry.condition], None, "?")
        assert text.replace("\n", "") == f"{table} | {condition}"
        assert [str(one).replace(" ", "T")[:16] for one in values] == parameters.split()


def test_digest__statement_is_that_of_the_table():
    assert digest.POSTGRESQL.split() == (HERE / "watch.sql").read_text(encoding="utf-8").split()
    fast_statement = leasehold._basis.fast_digest.STATEMENT
    assert fast_statement.split() == (HERE / "fast_watch.sql").read_text(encoding="utf-8").split()


@pytest.mark.parametrize(("threads", "finishes", "waited", "now", "ahead"), rows("lookahead", 5))
def test_lookahead(threads, finishes, waited, now, ahead):
    lookahead = leasehold._link.lookahead.Lookahead(int(threads))
    for series in words(finishes):
        first, last, step = map(int, series.replace("..", "/").split("/"))
        for time in range(first, last + 1, step):
            lookahead.note_finish(time / 1000)
    assert lookahead.size(int(waited.replace("-", "0")) / 1000, int(now) / 1000) == int(ahead)


@pytest.mark.parametrize(("sort", "age", "first", "compared", "expected"), rows("paces", 5))
def test_pace(sort, age, first, compared, expected):
    seconds = [int(cell) / 1000 for cell in (age, first, compared)]
    assert leasehold._attempt.pace.exceeds_budget(sort == "redoable", *seconds) == (expected == "defers")


@pytest.mark.parametrize(("values", "text"), [row[1:] for row in rows("digests", 3)])
def test_digest__of_rows(values, text):
    assert digest.of_rows(json.loads(values)) == text


@pytest.mark.parametrize(("client", "pin", "queries", "earlier", "sent"), [row[1:] for row in rows("digests", 6)])
def test_digest__of_an_attempt(client, pin, queries, earlier, sent):
    pin, earlier, queries = pin.strip("-") or None, earlier.strip("-") or None, json.loads(queries)

    def digest_after(earlier):
        texts = list(map(digest.of_rows, queries))
        return digest.of_attempt(pin, texts, earlier, lambda: list(map(digest.old_of_rows, queries)))

    # Another client's old form of a watched query is unknown here.
    assert digest_after(earlier) == (sent if client in ("all", "python") else digest_after(None))


class Work:
    """The events of endings.txt, through SQLAlchemy."""

    def __init__(self, run, engine, monkeypatch):
        self.run, self.engine, self.monkeypatch = run, engine, monkeypatch

    def do(self, event):
        name, _, effect = event.rstrip(")").partition("(")
        if name == "permit":
            return self.run.permit
        if name.startswith("own-"):
            return self.end_it_itself(name.removeprefix("own-"), effect)
        with contextlib.suppress(OSError, leasehold.BasisChanged, sqlalchemy.exc.DatabaseError):
            with self.engine.connect() as connection:
                self.transact(connection, name, effect)

    def transact(self, connection, name, effect):
        if name == "statement":
            connection = connection.execution_options(isolation_level="AUTOCOMMIT")
        if name == "duplicate":
            self.commit_as_an_earlier_attempt("a")
            assert not self.run.once(connection, "a")
        connection.exec_driver_sql("SELECT 1" if name == "read" else "INSERT INTO payout VALUES (1)")
        savepoint = connection.begin_nested() if name == "undone" else None
        assert not effect or self.run.once(connection, effect)
        if savepoint:
            savepoint.rollback()
        if name == "refused":
            connection.exec_driver_sql("INSERT INTO fenced VALUES (1)")
        if name == "raise":
            raise OSError
        if name in ("commit", "undone", "doubt"):
            connection.connection.dbapi_connection.is_cut_off = name == "doubt"
            connection.commit()

    def commit_as_an_earlier_attempt(self, effect):
        permit = leasehold.Permit(self.run.kind, self.run.name, self.run.fence, self.run.claim_id, 1)
        with contextlib.closing(sqlite3.connect(self.engine.url.database)) as other, other:
            permit.once(other, effect)

    def end_it_itself(self, state, effect):
        """The client asks PostgreSQL for that transaction's state, so the test has to answer."""
        status = {"open": "in progress"}.get(state, state)
        self.monkeypatch.setattr(unmanaged, "_login_of", lambda _: ("sqlite3", ()))
        self.monkeypatch.setattr(unmanaged, "_statuses", lambda _, xids: dict.fromkeys(xids, status))
        self.monkeypatch.setattr(unmanaged.OBSERVERS, "ask", lambda _, question: question(own))
        own = sqlite3.connect(self.engine.url.database, factory=Connection)
        own.info = None
        assert self.run.once(own, effect)
        {"committed": own.commit, "aborted": own.rollback, "open": own.cursor}[state]()


class Cursor(sqlite3.Cursor):
    def execute(self, statement, *parameters):
        if "INTO fenced" in statement:
            error = sqlite3.DatabaseError("revoked")
            error.sqlstate = "LE101"
            raise error
        return super().execute(statement, *parameters)


class Connection(sqlite3.Connection):
    """With the two failures that SQLite does not have: a fenced table's refusal, and a lost answer to a commit."""

    is_cut_off = False

    def cursor(self):
        return super().cursor(Cursor)

    def commit(self):
        super().commit()
        if self.is_cut_off:
            raise sqlite3.OperationalError("the connection was lost")


@pytest.mark.parametrize(("options", "events", "end", "sent"), rows("endings", 4))
def test_ending(tmp_path, monkeypatch, options, events, end, sent):
    engine = sqlalchemy.create_engine(
        f"sqlite:///{tmp_path}/shop.db", connect_args={"factory": Connection}, poolclass=sqlalchemy.NullPool
    )
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE payout (rate int)")
    endings, has_raised = [], False
    with leasehold.testing.Kit() as kit:
        apply = kit._coordinator.apply

        def note(kind, verb, name, data, *more):
            if verb in ("finish", "fail", "release"):
                endings.append(verb + " rolled_back" * data.get("rolled_back", False))
            return apply(kind, verb, name, data, *more)

        monkeypatch.setattr(kit._coordinator, "apply", note)
        try:
            watch = "SELECT 1" if options == "checked" else None
            with kit.run(transactional=options == "transactional", watch=watch) as run:
                for event in words(events):
                    Work(run, engine, monkeypatch).do(event)
                {"return": run.check, "throw": lambda: 1 / 0, "fail": lambda: run.fail("no")}.get(
                    end, lambda: getattr(run, end)()
                )()
        except leasehold.LeaseError, ZeroDivisionError:
            has_raised = True
    assert endings == [sent]
    assert has_raised == (end == "throw" or (end in ("return", "finish") and sent != "finish"))


def test_kit__replaces_only_the_backend():
    def attributes():
        modules = [module for name, module in sys.modules.items() if name.startswith("leasehold.")]
        classes = [one for module in modules for one in vars(module).values() if isinstance(one, type)]
        return {(owner.__name__, name): id(one) for owner in modules + classes for name, one in vars(owner).items()}

    kit = leasehold.testing.Kit()
    before = attributes()
    with kit:
        assert {key for key, _ in attributes().items() ^ before.items()} == {("leasehold._backend", "current")}
    assert attributes() == before


@pytest.mark.parametrize("server", SERVERS)
def test_job__creates_the_manuals_table(server, monkeypatch):
    monkeypatch.setattr(sql, "dialect", lambda _: DIALECTS[server][0])
    assert leasehold._job.store.schema._definition(
        None, "leasehold_job", leasehold._job.store.schema.JOB_COLUMNS, is_temporary=False
    ).split() == job_table(server)
