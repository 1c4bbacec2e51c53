"""Every command of README.md and docs/ is run as a reader would, in the order in which it stands: each page in a shell of its own, on a server and topics that
nobody else uses. Commands of `sh` blocks must succeed. `console` blocks are transcripts: what is printed must have the same form, whatever the numbers, names of hosts and
times; `…` stands for anything, and a line of it for any lines. `LEASE_TEST_WRITE=1` writes a page's transcripts anew if one differs.

What cannot be run here is listed in ELSEWHERE; of that, and of every command in the text, at least the options must be there."""
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile

import pytest

import harness
from leasectl import small_topics
from pages import PAGES, ROOT, blocks, path_of, snippet
from processes import is_gone
from system import data_parent
from waiting import eventually

# (how the command begins, where it is run instead)
ELSEWHERE = [
    (r"\./dev ", "builds, or runs tests such as this one"),
    (r"(sudo )?apt |systemctl ", "needs a machine of its own: packages/test_installed_packages.py"),
    (r"docker compose |alias leasectl=|deploy/make-secrets", "needs an engine of its own: compose/"),
    (r"cmake |cc ", "builds: worker/test_installed.py, packages/"),
    (r"pip |mvn ", "installs a client: clients/installed/test_installed_clients.py"),
    (r"leasectl accept ", "needs a topic that was halted: fault/test_changed_topics.py"),
    (r"audit/lease-audit ", "takes a compiler and a minute: audit/"),
    (r"export PATH=\$PWD/|cd \"", "the shell of the test has it already"),
]
# These, where they are no part of a transcript.
NEEDS_A_CASE = [
    (r"leasectl (cases|resolve|release|extend) +\S+/\S+ .*--(root|fence|unfenced)", "needs a case of that name: integration/test_cli_cases.py, and docs/basics/tutorial.md"),
]
STAYS = re.compile(r"lease-(coordinator|worker) ")      # runs until it is stopped
DATABASES, LOGINS = ("lease", "files", "royalty", "shop"), ("lease_admin", "coordinator", "worker")
PASSWORD = "secret"
SHOWN = 8        # commands before one that does not end
LIMIT = 300      # seconds for a page, on a machine that is busy
# Numbers that a reader takes from what was printed before: a lease's fence, the last dead letter. (In docs/basics/tutorial.md, which begins with an empty database, the fences
# are those that stand there.)
SEEN = [(re.compile(r"^(leasectl \w+ (\S+) .*--fence) \d+"), r"\1 $(fence \2)"), (re.compile(r"^(leasectl dlq \w+) \d+"), r"\1 $(letter)")]
# Whoever waits for an answer waits longer here, and no lease lapses: the machine may be busy.
PATIENCE = [(re.compile(r"^(leasectl send .*--wait)(?![=\w])"), r"\1=200"), (re.compile(r"^(leasectl (release|resolve|hold)) "), r"\1 --wait 200 "),
            (re.compile(r"^(lease-royalty) "), r"\1 --ttl-ms 600000 --answer-ms 200000 ")]
KCAT_TOPIC = re.compile(r"\bkcat .*? -t ")
PREAMBLE = """
fence() { psql "$LEASE_DATABASE" -Atc "SELECT fence FROM lease.leases WHERE kind = '${1%%/*}' AND lease = '${1#*/}'"; }
letter() { psql "$LEASE_DATABASE" -Atc "SELECT max(number) FROM lease.dead_letters"; }
"""
COMMENT = re.compile(r"\s+#\s.*$", re.M)


class Command:
    def __init__(self, text, line, shown):
        self.text = text
        self.line = line
        self.shown = shown      # what the page says that it prints; None: nothing is said
        self.code = self.said = None

    def why_not(self):
        return next((why for pattern, why in ELSEWHERE + (NEEDS_A_CASE if self.shown is None else []) if re.match(pattern, self.text)), None)


def is_whole(text):
    """Does the command end here, or go on in the next line?"""
    word = re.search(r"<<\s*'?(\w+)'?", text)
    if word:
        return text.splitlines()[-1] == word[1]
    if re.match(r"\w+\(\) \{$", text, re.M):      # a function of several lines
        return text.endswith("\n}")
    try:
        shlex.split(text, comments=True)
    except ValueError:
        return False
    return not text.endswith(("\\", "|"))


def commands_of(page):
    found = []
    for language, first, text in blocks(page.read_text(encoding="utf-8"), "sh", "console"):
        is_open = False
        for number, line in enumerate(text.splitlines(), first):
            if is_open:
                found[-1].text += "\n" + line
            elif language == "console" and not line.startswith("$ "):
                found[-1].shown.append(line)
                continue
            elif line.strip() == "" or line.startswith("#"):
                continue
            else:
                found.append(Command(line[2:] if language == "console" else line, number, [] if language == "console" else None))
            is_open = not is_whole(found[-1].text)
        assert not is_open, f"{page.name}:{found[-1].line} does not end"
    return found


# --- what transcripts have in common --------------------------------------------------------------------------------------------------------------------------------


VARIES = [(re.compile(pattern), word) for pattern, word in (
    (r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "<uuid>"),
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d(:?\d\d)?)?", "<time>"),
    (r"\b[0-9a-f]{16,}\b", "<hex>"),
    (r"\b\d+(\.\d+)? (µs|ms|s|min|h|days?)\b( \d+ (ms|s|min|h)\b)*", "<duration>"),
    (r"\d+(\.\d+)?", "0"),
    (r"[-─]{2,}", "--"),
    (r"\s+", " "))]


def form(line):
    for pattern, word in VARIES:
        line = pattern.sub(word, line)
    return line.strip()


def is_as_shown(shown, said):
    """Both are lists of lines."""
    pattern = "".join(r"(.*\n)*?" if line.strip() == "…" else ".*".join(re.escape(form(part)) for part in line.split("…")) + r" *\n" for line in shown)
    return re.fullmatch(pattern, "".join(form(line) + "\n" for line in said)) is not None


def test_transcripts__differ_where_the_words_do():
    assert is_as_shown(["granted  fence 7", "…", "in 5 s"], ["granted fence 12", "a", "b", "in 3 min"])
    assert not is_as_shown(["granted  fence 7"], ["stale fence 7"])
    assert not is_as_shown(["granted"], ["granted", "more"])
    assert is_as_shown(["for 1 h"], ["for 59 min 59 s"]) and not is_as_shown(["for 1 h"], ["for 59 minutes"])
    assert is_as_shown(["a … z"], ["a to z"]) and not is_as_shown([], ["a"])


# --- the system --------------------------------------------------------------------------------------------------------------------------------------------------


class World:
    """A server of its own, since pages make logins and databases by their names; topics on the broker that is there."""

    def __init__(self, folder, kafka, build):
        self.folder, self.kafka, self.build = pathlib.Path(folder), kafka, build
        self.server = harness.Postgres(f"{folder}/postgres")
        self.places, self.groups = [], []
        self.inbox = socket.create_server(("127.0.0.1", 0))      # keeps deliveries on loopback; it never answers

    def start(self):
        self.server.start()
        for name in LOGINS:
            self.server.query(f"CREATE ROLE {name} LOGIN PASSWORD '{PASSWORD}'" + (" SUPERUSER" if name == "lease_admin" else ""))
        for name in DATABASES:
            self.server.query(f"CREATE DATABASE {name} TEMPLATE template0 ENCODING 'UTF8'")
        passwords = self.folder / "passwords"
        passwords.write_text(f"*:*:*:postgres:{self.server.password}\n*:*:*:*:{PASSWORD}\n", encoding="ascii")
        passwords.chmod(0o600)
        return self

    def place(self, database):
        place = harness.Place(self.server, self.kafka, self.build, self.folder / database, database=harness.Database(self.server, database))
        self.places.append(place)
        return place

    def given(self, text, folder, seen):
        """The names that pages use, as they are here."""
        for name, here in (("host=db ", f"host=127.0.0.1 port={self.server.port} "), ("kafka:9092", self.kafka.brokers), ("/srv/files", f"{folder}/files"), ("--replicas 3", "--replicas 1"),
                           ("127.0.0.1:9465", "127.0.0.1:0"), ("openssl rand -hex 32 > token.key", "printenv LEASE_TOKEN_KEY > token.key"),
                           ("https://inbox.example", f"http://127.0.0.1:{self.inbox.getsockname()[1]}"),
                           ("CREATE ROLE coordinator LOGIN PASSWORD '…'", f"DROP ROLE coordinator; CREATE ROLE coordinator LOGIN PASSWORD '{PASSWORD}'")):
            text = text.replace(name, here)
        text = KCAT_TOPIC.sub(r"\g<0>${LEASE_TOPIC_PREFIX}", text)
        for pattern, here in seen + PATIENCE:
            text = pattern.sub(here, text)
        return text

    def close(self):
        for group in self.groups:
            try:
                os.killpg(group, signal.SIGKILL)
            except ProcessLookupError:
                pass
        for place in self.places:
            place.end()
            self.kafka.delete_topics({name for name in self.kafka.topics() if name.startswith(place.prefix)})
        self.inbox.close()
        self.server.stop()


@pytest.fixture(name="world", scope="module")
def fixture_world(kafka, build):
    with tempfile.TemporaryDirectory(prefix="docs-", dir=data_parent(in_memory=True)) as folder:
        os.chmod(folder, 0o755)
        world = World(folder, kafka, build)
        try:
            yield world.start()
        finally:
            world.close()


@pytest.fixture(name="place", scope="module")
def fixture_place(world):
    """What all pages but docs/basics/tutorial.md work on."""
    place = small_topics(world.place("lease"))
    place.ctl("migrate")
    place.coordinator().start()
    return place


def script_of(commands, world, folder, seen):
    lines = [PREAMBLE]
    for number, command in enumerate(commands):
        if command.why_not():
            continue
        end = f"}} </dev/null >{folder}/{number}.said 2>&1"
        note = f"echo $! >{folder}/{number}.pid" if STAYS.match(command.text) else f"echo $? >{folder}/{number}.code"
        lines.append(f"{{ {world.given(command.text, folder, seen)}\n{end}{' &' if STAYS.match(command.text) else ''}\n{note}")
    return "\n".join(lines) + "\n"


def play(commands, world, place, seen=tuple(SEEN), **more):
    """Runs a page's commands in one shell, and fills in what became of each."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=world.folder))
    work = folder / "work"
    work.mkdir()
    (folder / "files" / "ann").mkdir(parents=True)
    (folder / "files" / "ann" / "file-18.v0").write_text("text", encoding="ascii")
    for path in ("sql", "examples", "clients"):
        (work / path).symlink_to(ROOT / path)
    (work / "token.key").write_text(place.token_key, encoding="ascii")
    (work / "token.key").chmod(0o600)
    programs = {os.path.dirname(place.program(name)) for name in ("leasectl", "lease-coordinator", "lease-worker", "lease-royalty")}
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("LEASE_", "PG"))}
    environment.update(place.environment(http="127.0.0.1:0", **more), PATH=":".join([*programs, os.path.dirname(sys.executable), environment["PATH"]]), PGPASSFILE=f"{world.folder}/passwords", PGUSER="lease_admin", LC_ALL="C.UTF-8", HOME=str(work))
    (folder / "script").write_text(script_of(commands, world, folder, list(seen)), encoding="utf-8")
    shell = subprocess.Popen(["bash", folder / "script"], cwd=work, env=environment, start_new_session=True)
    world.groups.append(shell.pid)
    try:
        shell.wait(LIMIT)
    except subprocess.TimeoutExpired:
        said = sorted(folder.glob("*.said"), key=lambda path: int(path.stem))[-SHOWN:]
        raise AssertionError("the last one takes too long:\n" + "\n".join(f"$ {commands[int(path.stem)].text}\n{path.read_text()}" for path in said)) from None
    for number, command in enumerate(commands):
        if command.why_not():
            continue
        said = folder / f"{number}.said"
        if STAYS.match(command.text):
            pid = int((folder / f"{number}.pid").read_text())
            eventually(lambda: said.exists() and ("event=started" in said.read_text() or is_gone(pid)), LIMIT, command.text)      # its shell makes the file
            command.code = int(is_gone(pid))
        else:
            command.code = int((folder / f"{number}.code").read_text())
        text = re.sub(rf"{re.escape(place.prefix)}(\S+)(?=  )", lambda name: name[1] + " " * len(place.prefix), said.read_text(encoding="utf-8"))
        text = text.replace(place.prefix, "").replace(f"{work}/", "")
        command.said = [line.rstrip() for line in text.rstrip().splitlines()]
    return commands


def write_anew(page, commands):
    """Replaces these commands' transcripts with their output."""
    lines = page.read_text(encoding="utf-8").splitlines()
    for command in reversed(commands):
        first = command.line - 1 + len(command.text.splitlines())
        lines[first:first + len(command.shown)] = command.said
    page.write_text("\n".join(lines) + "\n", encoding="utf-8")


def check(page, commands):
    failed = [command for command in commands if command.shown is None and command.code not in (None, 0)]
    assert not failed, "\n".join(f"{page.name}:{command.line}: {command.text} ended with {command.code}\n" + "\n".join(command.said) for command in failed)
    shown = [command for command in commands if command.shown is not None and command.said is not None]
    differ = [command for command in shown if not is_as_shown(command.shown, command.said)]
    if differ and os.environ.get("LEASE_TEST_WRITE"):
        # All whole transcripts come from one run, or their numbers and times would contradict each other.
        write_anew(page, [command for command in shown if command in differ or "…" not in "".join(command.shown)])
    else:
        assert not differ, "\n".join(f"{page.name}:{command.line}: $ {command.text}\n" + "\n".join(command.said) for command in differ)


@pytest.mark.parametrize("page", [page for page in PAGES if commands_of(page) and page.name != "tutorial.md"], ids=lambda page: page.name)
def test_commands_of_a_page__do_what_it_says(page, place, world):
    check(page, play(commands_of(page), world, place))


def test_the_client_in_the_readme__finishes_its_settlement(place, tmp_path):
    program = snippet("README.md", "settlement")
    environment = {**os.environ, **place.environment(), "PYTHONPATH": str(ROOT / "clients/python/src")}
    for _ in ("a first time", "with a new file"):
        for outcome in ("Outcome.FINISHED", "Outcome.ALREADY_FINISHED"):
            assert subprocess.check_output([sys.executable, "-B", "-c", program], env=environment, timeout=LIMIT, cwd=tmp_path, text=True).strip() == outcome
        assert sqlite3.connect(tmp_path / "shop.db").execute("SELECT count(*), count(DISTINCT contract) FROM payout GROUP BY period").fetchall() == [(1000, 1000)] * 2
        (tmp_path / "shop.db").unlink()
    query = "SELECT state FROM lease.leases WHERE kind = 'settlement' AND lease LIKE 'royalties/2%'"
    eventually(lambda: place.database.query(query) == [("finished",)] * 2, LIMIT, "the settlement is finished")


def test_the_tutorial__prints_what_it_shows(world):
    """It begins with an empty database."""
    world.server.query("CREATE DATABASE tasks TEMPLATE template0 ENCODING 'UTF8'")
    check(path_of("tutorial.md"), play(commands_of(path_of("tutorial.md")), world, world.place("tasks"), seen=SEEN[1:], token_key=None))


# --- what is only named ----------------------------------------------------------------------------------------------------------------------------------------------


@pytest.fixture(name="helps", scope="module")
def fixture_helps(build):
    """The help of leasectl and of each of its commands."""
    program = shutil.which("leasectl", path=f"{build}/coordinator/cli")

    def ask(*words):
        return subprocess.run([program, *words, "--help"], stdout=subprocess.PIPE, text=True, check=True).stdout

    overview = ask()
    names = re.findall(r"^  ([a-z-]+(?: [a-z]+)?) +\S.*$", overview.split("Commands:")[1].split("\n\n'")[0], re.M)
    return {"": overview, **{name: ask(*name.split()) for name in names}}


def named_commands():
    """(where, command) of each leasectl line in the text, in blocks that are not run, and in the alerts."""
    for page in (*PAGES, ROOT / "deploy" / "prometheus" / "rules.yml"):
        for line, text in enumerate(page.read_text(encoding="utf-8").splitlines(), 1):
            for _, command in re.findall(r'([`"])(leasectl .+?)\1', text):
                yield f"{page.name}:{line}", command.split(" | ")[0]
        if page.suffix == ".md":
            for command in commands_of(page):
                if command.why_not() and "leasectl " in command.text:
                    yield f"{page.name}:{command.line}", command.text[command.text.index("leasectl "):]


@pytest.mark.default
def test_commands_in_the_text__are_there_with_their_options(helps):
    checked = 0
    for where, text in named_commands():
        words = shlex.split(COMMENT.sub("", text), comments=True)[1:]
        name = next((name for name in (" ".join(words[:2]), words[0]) if name in helps), "" if words[0].isupper() or words[0].startswith("-") else None)
        assert name is not None, f"{where}: {text}"
        for option in (word.split("=")[0] for word in words if re.match(r"--?[a-z]", word)):
            assert re.search(rf"(^|[\s,|]){option}\b", helps[name] + helps[""]), f"{where}: {text}: no {option}"
        checked += 1
    assert checked > 40


@pytest.mark.default
def test_what_is_not_run__names_what_is_there():
    """Commands of `dev`, services of docker-compose.yml, units and packages."""
    there = {r"\./dev (\w+)": subprocess.run([ROOT / "dev", "help"], stdout=subprocess.PIPE, text=True, check=True).stdout,
             r"docker compose exec (\S+)|--profile (\S+)": (ROOT / "docker-compose.yml").read_text(encoding="utf-8"),
             r"systemctl .*\b(lease-\w+)": " ".join(os.listdir(ROOT / "deploy" / "systemd")),
             r"build-package/([a-z-]+[a-z])": (ROOT / "deploy" / "packages" / "CMakeLists.txt").read_text(encoding="utf-8")}
    for page in PAGES:
        for command in commands_of(page):
            for pattern, text in there.items():
                for names in re.findall(pattern, command.text) if command.why_not() else ():
                    assert any(name and name in text for name in ([names] if isinstance(names, str) else names)), f"{page.name}:{command.line}: {names}"
