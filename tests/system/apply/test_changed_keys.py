"""Each key of the set-up file is added, changed and removed. The system must then be as after a first apply of the
same file, or else the deployment fails and says what differs."""

import contextlib
import os
import re
import shutil
import subprocess

import pytest

from adopters import application_on
from compose_services import Project, needs_root
from fixtures import folder_of
from harness import Place
from leasectl import DATA, NO, YES, Leasectl
from outboxes import SERVERS

OF_ANY_KIND = {
    "summary": ("one", "two"),
    "ttl": ("10s", "20s"),
    "ttl_max": ("2h", "3h"),
    "keep": ("500d", "600d"),
    "overdue_after": ("0", "2d"),
    "max_held": ("3", "4"),
}
OF_POOLS = OF_ANY_KIND | {
    "rerun": ("false", "true"),
    "attempts": ("2", "3"),
    "backoff": ("2s", "3s"),
    "backoff_max": ("1m", "2m"),
    "rate": ("25/s", "50/s"),
    "budget": ("0", "200"),
    "budget_interval": ("2h", "3h"),
    "brake_after": ("0", "30"),
}
OF_RUNS = OF_ANY_KIND | {"finish_after": ("checked", "sent"), "require_guarded": ("false", "true")}
# For each section: the lines before the key, and two values of each key.
KINDS = {
    "transfers": ("[transfers tried]", OF_POOLS),
    "files": ("[files tried]", OF_POOLS | {"bundle": ("10", "20")}),
    "pool": ("[kind tried]\nmode = pool", OF_POOLS | {"outbox": ("false", "true"), "covers": ("file", "photo")}),
    "run": ("[kind tried]\nmode = run", OF_RUNS),
}
DATABASES = {
    "application": ("", {"login": ("{login}", "other_{tag}"), "keep_effects": ("50d", "60d")}),
    "forwarder": ("login = {login}", {"forwarder_login": ("other_{tag}", "third_{tag}")}),
    "guard": (
        "[guard contract]",
        {
            "table": ("contract", "document"),
            "child": ("share", "share, bonus"),
            "columns": ("rate", "rate, memo"),
            "query": ("rates.sql", "rates.sql, shares.sql"),
            "leave_open": ("payout", "bonus"),
        },
    ),
    "share": ("[guard share]", {"reference": ("contract", "contract, document(id)=share(pct)")}),
    "fenced": ("[fenced statement]", {"column": ("fence", "other_fence")}),
}
QUERIES = {
    "rates.sql": "SELECT id, rate FROM contract",
    "shares.sql": "SELECT c.memo, s.pct FROM contract c JOIN share s ON s.contract_id = c.id",
}
ABSENT, FIRST, SECOND = range(3)
ADDED, CHANGED, REMOVED = (ABSENT, FIRST), (FIRST, SECOND), (SECOND, ABSENT)
# These would narrow a guard or purge records, so only an operator may make them.
REFUSED = {
    "keep": {REMOVED},
    "table": {CHANGED, REMOVED},
    "child": {REMOVED},
    "reference": {REMOVED},
    "columns": {ADDED},
    "query": {ADDED, REMOVED},
}
WAYS = ["directly", pytest.param("compose", marks=[needs_root, pytest.mark.repeats])]
POSTGRESQL_GRANTS = """
    SELECT o.name, a.privilege_type, a.grantee::regrole::text
      FROM (SELECT oid::regclass::text, relacl FROM pg_class UNION ALL SELECT nspname::text, nspacl FROM pg_namespace
            UNION ALL SELECT oid::regprocedure::text, proacl FROM pg_proc) o (name, acl), aclexplode(o.acl) a"""
MYSQL_GRANTS = """
    SELECT table_name, privilege_type, grantee FROM information_schema.table_privileges
    UNION SELECT table_schema, privilege_type, grantee FROM information_schema.schema_privileges"""


def cases_of(sections):
    return [(section, key) for section, (_, keys) in sections.items() for key in keys]


def files_of(sections, section, key):
    """Those in which the key is ABSENT, and has its FIRST and its SECOND value."""
    before, values = sections[section]
    after = "" if before.startswith("[") else "[guard contract]\n[transfers tried]\n"
    lines = ["", *(f"{key} = {value}" for value in values[key])]
    return [f"[application]\nname = {{name}}\n{before}\n{line}\n{after}" for line in lines]


@pytest.fixture(scope="module")
def place(request, postgres, kafka, build):
    """It has no coordinator, so that a kind can be deleted."""
    with contextlib.closing(Place(postgres, kafka, build, folder_of(request, build))) as place:
        place.copy_schema()
        yield place


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return Project(tmp_path_factory.mktemp("compose"), LEASE_APP_FOLDER=str(tmp_path_factory.mktemp("repository")))


class Deployment:
    def __init__(self, request, place, application, way):
        self.place, self.application = place, application
        self.project = request.getfixturevalue("project") if way == "compose" else None
        for login in ("other", "third"):
            application.add_login(f"{login}_{application.tag}")
        application.owner.query("ALTER TABLE statement ADD other_fence bigint")
        for name, text in QUERIES.items():
            (application.folder / name).write_text(text)

    def begin_with(self, text):
        self.place.database.query("DELETE FROM lease.kind WHERE kind = 'tried'")
        self.application.write(text)
        self.application.apply(self.place, by=self.application.admin).check(YES)
        return self.observe()

    def change_to(self, text):
        """The exit statuses of a check, the deployment and another check; whether it is reported; and the state."""
        self.application.write(text)
        steps = self.application.apply(self.place, "--plan", by=self.application.admin)
        revocations = [f"--revoke={login}" for login in re.findall(r"--revoke (\w+)", steps.err)]
        before = self.apply("--check", *revocations[:1])
        status = self.compose_up() if self.project else self.apply()
        for revocation in revocations:
            assert self.apply(revocation) == YES
        problems = self.place.ctl_json("stuck", "--problem", "setup_differs", "-n", "1000", ok=(YES, NO))
        is_listed = self.application.name in [problem["subject"] for problem in problems]
        return before, status, self.apply("--check"), is_listed, self.observe()

    def apply(self, *words):
        done = self.application.apply(self.place, *words, by=self.application.admin)
        print(done.out, done.err)
        return done.code

    def compose_up(self):
        project, place, repository = self.project, self.place, self.project.variables["LEASE_APP_FOLDER"]
        shutil.copy(self.application.file, f"{repository}/leasehold.ini")
        for name in QUERIES:
            shutil.copy(self.application.folder / name, repository)
        project.write_secret("admin_database", place.database.conninfo)
        project.write_secret("app_database", self.application.admin.url)
        project.share_secrets()
        environment = os.environ | project.environment("apply")
        environment |= {"LEASE_BROKERS": place.kafka.brokers, "LEASE_TOPIC_PREFIX": place.prefix}
        environment["PATH"] = f"{os.path.dirname(place.program('leasectl'))}:{os.environ['PATH']}"
        return subprocess.run(project.command("apply"), env=environment, check=False, timeout=120).returncode

    def observe(self):
        application = self.application
        kinds = [kind for kind in self.place.ctl_json("kind", "ls") if kind["kind"] == "tried"]
        # The command shows the interval only together with a budget.
        kinds += self.place.database.query("SELECT budget_ms FROM lease.kind WHERE kind = 'tried'")
        grants = application.admin.query(MYSQL_GRANTS if application.is_mysql else POSTGRESQL_GRANTS)
        facts = [*kinds, *(grant for grant in grants if application.tag in grant[2])]
        if re.search(r"\[(guard|fenced)", application.file.read_text()):
            facts += self.place.ctl_json("guard", "ls", app_database=application.admin.url)
            described = self.place.ctl("apply", "--print-file", app_database=application.admin.url)
            facts += re.findall(r"(?m)^(?:leave_open|columns?) = .*", described)
        return {
            str(fact).replace(application.admin.database.name, "DATABASE").replace(application.tag, "TAG")
            for fact in facts
        }


def try_key(key, files, new_deployment):
    first, changed = {}, {}
    for old, new in (ADDED, CHANGED, REMOVED):
        with new_deployment() as deployment:
            first[old] = deployment.begin_with(files[old])
            changed[old, new] = deployment.change_to(files[new])
    assert first[FIRST] != first[SECOND] or key == "keep_effects", "only the forwarder reads that key"
    for (old, new), (before, status, after, is_listed, state) in changed.items():
        if (old, new) in REFUSED.get(key, ()):
            assert {before, status, after} <= {NO, DATA} and is_listed, files[new]
            assert state == first[old]
        else:
            assert (status, after, is_listed) == (YES, YES, False), files[new]
            assert state == first[new]
            assert before == NO or first[old] == first[new], "the check finds the change"


@pytest.mark.default_for("postgresql-directly-guard-columns")
@pytest.mark.parametrize(("section", "key"), cases_of(DATABASES))
@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("server", SERVERS)
def test_key_of_the_database(request, place, folder, server, way, section, key):
    @contextlib.contextmanager
    def new_deployment():
        with application_on(server, request, folder) as application:
            yield Deployment(request, place, application, way)

    try_key(key, files_of(DATABASES, section, key), new_deployment)


@pytest.mark.default_for("postgresql-directly-transfers-rate")
@pytest.mark.parametrize(("section", "key"), cases_of(KINDS))
@pytest.mark.parametrize(
    ("application", "way"),
    [("postgresql", "directly"), pytest.param("mariadb", "compose", marks=needs_root)],
    indirect=["application"],
)
def test_key_of_a_kind(request, place, application, way, section, key):
    """A kind is in the coordinator's database, so two of the combinations suffice."""
    deployment = Deployment(request, place, application, way)
    try_key(key, files_of(KINDS, section, key), lambda: contextlib.nullcontext(deployment))


@pytest.mark.default
def test_every_key__is_tried(place, folder):
    """The keys of [kafka] and [silenced] install nothing."""
    known = set()
    for header in ("application", "guard a", "fenced a", "transfers", "files", "kind a"):
        (file := folder / "unknown.ini").write_text(f"[{header}]\nzzzzzzzzzzzz = 1\n")
        said = Leasectl.of(place)("apply", file, "--print-acls").check(DATA).err
        known |= set(re.search(r"; use ([\w, ]+)", said)[1].split(", "))
    assert known == {key for _, key in cases_of(KINDS | DATABASES)} | {"name", "mode"}


@pytest.mark.parametrize(("old", "new"), [("{name}", "renamed"), ("mode = pool\noutbox = true", "mode = run")])
def test_name_and_mode__cannot_change_under_a_kind(request, place, application, old, new):
    deployment = Deployment(request, place, application, "directly")
    text = "[application]\nname = {name}\n[kind tried]\nmode = pool\noutbox = true\n"
    before = deployment.begin_with(text)
    _, status, _, _, after = deployment.change_to(text.replace(old, new))
    assert (status, after) == (DATA, before)
