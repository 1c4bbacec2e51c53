"""The system that `dev` runs things on: one PostgreSQL server and one Kafka broker, throwaway or given.

    system.py run [options] -- COMMAND ...   runs a command with LEASE_TEST_BROKERS, LEASE_TEST_DATABASE, LEASE_TEST_BIN set
    system.py up [options] [--env FILE] [--app FILE]
                                             migrates, makes topics, starts a coordinator, and stays until told to stop
    system.py demo [options]                 the same, and plays a story on it

Whatever was started is stopped when the command ends, when we are told to stop, and (by the kernel) when we die.
The process adopts every orphan below it, so that nothing which a test leaves behind survives.
"""
import argparse
import contextlib
import ctypes
import fcntl
import glob
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import application
import templates
from kafka import GivenKafka, Kafka
from place import Place
from postgres import SCRAM, Database, GivenPostgres, Postgres
from processes import end_descendants, free_port
from story import play

PR_SET_CHILD_SUBREAPER = 36
FOLDER_PREFIX = "leasehold-"
MEMORY, MEMORY_NEEDED = "/dev/shm", 8 << 30      # a folder in memory, and how much must be free there
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PYTHON_SETTINGS = {"PYTHONDONTWRITEBYTECODE": "1", "PYTHONPATH": f"{ROOT}/tools/local:{ROOT}/tests/support"}
# These settings save processor time in a short run. Each new session must map the buffers that it reads, and a reused WAL file
# is cheaper than a new one. An idle broker wakes its threads and writes empty metadata records.
QUICK_POSTGRES = {"shared_buffers": "32MB", "max_wal_size": "256MB", "min_wal_size": "256MB"}
QUICK_KAFKA = {"num.io.threads": 2, "num.network.threads": 1, "background.threads": 2, "metadata.max.idle.interval.ms": 0,
               "metric.reporters": ""}


def tell(text):
    print(text, flush=True)


def adopt_orphans():
    """Orphans below us become our children, so that end_descendants() finds them."""
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def stop_on_signals():
    """A signal to stop unwinds the stack, so that every `with` stops what it started."""
    def stop(number, _frame):
        for other in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(other, signal.SIG_IGN)
        raise SystemExit(128 + number)

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, stop)


def _is_locked(folder):
    try:
        with open(os.path.join(folder, "lock"), "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except OSError:
        return True      # not ours to judge
    return False


def _free_bytes(folder):
    try:
        room = os.statvfs(folder)
        with open("/proc/meminfo", encoding="ascii") as file:
            available = next(int(line.split()[1]) * 1024 for line in file if line.startswith("MemAvailable:"))
    except (OSError, StopIteration):
        return 0
    return min(room.f_bavail * room.f_frsize, available)


def data_parent(in_memory):
    """Where the folder of the data is made. Tests kill and stop their servers, but no power fails: memory does for them, where there is plenty of it,
    and spares a third of the time. What is measured or shown stays on the disk. TMPDIR, where it is set, is obeyed."""
    if in_memory and "TMPDIR" not in os.environ and os.access(MEMORY, os.W_OK) and _free_bytes(MEMORY) >= MEMORY_NEEDED:
        return MEMORY
    parent = tempfile.gettempdir()
    return parent if len(parent) <= 60 else "/tmp"      # the path of PostgreSQL's socket has a limit


@contextlib.contextmanager
def temporary_folder(in_memory=False):
    """A folder that goes at the end. Those of processes that died without a chance to tidy up go at the start."""
    parent = data_parent(in_memory)
    for old in glob.glob(f"{parent}/{FOLDER_PREFIX}*"):
        with contextlib.suppress(FileNotFoundError):      # its owner has just removed it
            if os.stat(old).st_uid == os.geteuid() and not _is_locked(old):
                shutil.rmtree(old, ignore_errors=True)
    folder = tempfile.mkdtemp(prefix=FOLDER_PREFIX, dir=parent)
    os.chmod(folder, 0o711)
    with open(os.path.join(folder, "lock.new"), "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.rename(lock.name, os.path.join(folder, "lock"))      # never seen unlocked, which would mean abandoned
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)


class System:
    """Holds the server and the broker. Entering starts them (in parallel, the broker takes seconds), leaving stops them."""

    def __init__(self, folder, brokers=None, database=None, quick=True, parts=("database", "broker"), authentication=SCRAM):
        self.folder = folder
        self.postgres = self.kafka = None
        if "database" in parts:
            settings = QUICK_POSTGRES if quick else None
            self.postgres = GivenPostgres(database) if database else Postgres(f"{folder}/postgres", settings=settings, authentication=authentication)
        if "broker" in parts:
            properties = QUICK_KAFKA if quick else None
            self.kafka = GivenKafka(brokers) if brokers else Kafka(f"{folder}/kafka", quick=quick, properties=properties, tell=tell)

    def __enter__(self):
        try:
            for part in (self.postgres, self.kafka):
                if part:
                    part.start()
        except BaseException:
            self.keep_logs()
            self.stop()
            raise
        self.introduce()
        return self

    def introduce(self):
        """Says which server and which broker are in use, so that nobody mistakes one for another."""
        if self.folder.startswith(f"{MEMORY}/"):
            tell(f"throwaway data is in memory, in {self.folder}; set TMPDIR=/tmp to put it on disk")
        if self.postgres:
            kind = "throwaway" if self.postgres.is_throwaway else "given"
            tell(f"PostgreSQL {self.postgres.version()}, {kind}, at {self.postgres.where()}"
                 f" (fsync {self.postgres.query('SHOW fsync')[0][0]})")
        if self.kafka:
            kind = "throwaway" if self.kafka.is_throwaway else "given"
            tell(f"{self.kafka.version()}, {kind}, at {self.kafka.where()}")

    def __exit__(self, kind, _value, _trace):
        self.stop()

    def stop(self):
        for part in (self.kafka, self.postgres):
            if part:
                part.stop()

    def addresses(self):
        environment = {}
        if self.postgres:
            environment["LEASE_TEST_DATABASE"] = self.postgres.conninfo()
        if self.kafka:
            environment["LEASE_TEST_BROKERS"] = self.kafka.brokers
        return environment

    def keep_logs(self):
        """Copies the logs out of the folder that is about to go."""
        target = os.path.join(ROOT, "build", "logs")
        for log in glob.glob(f"{self.folder}/*/*.log"):
            os.makedirs(target, exist_ok=True)
            shutil.copyfile(log, os.path.join(target, os.path.basename(log)))
        if os.path.isdir(target):
            tell(f"logs are kept in {os.path.relpath(target, ROOT)}/")


def run_command(command, environment):
    """Runs the command in the foreground and returns its exit code."""
    process = subprocess.Popen(["setpriv", "--pdeathsig", "TERM", *command], env=dict(os.environ, **environment))
    try:
        return process.wait()
    finally:
        if process.poll() is None:
            process.terminate()
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


@contextlib.contextmanager
def system_for_tests(parts, broker=None, database=None, quick=True, bench=False):
    # The tests connect thousands of times, and SCRAM's key stretching would take a twentieth of their processor time.
    # A server that a test starts for itself still uses SCRAM.
    authentication = SCRAM if bench else "md5"
    with temporary_folder(in_memory=not bench) as folder:
        with System(folder, broker, database, quick, parts, authentication) as system:
            try:
                yield system
            finally:
                if system.postgres and not system.postgres.is_throwaway:
                    templates.drop_all(system.postgres)


def run_on_system(options):
    quick = not options.bench and not options.long
    with system_for_tests(options.parts, options.broker, options.database, quick, options.bench) as system:
        code = run_command(options.command, {"LEASE_TEST_BIN": os.path.abspath(options.build), **PYTHON_SETTINGS, **system.addresses()})
        if code != 0:
            system.keep_logs()
        return code


def given_database(postgres):
    """The database that the conninfo of a given server names."""
    return Database(postgres, postgres.query("SELECT current_database()")[0][0])


def write_secretly(path, text):
    """At once: whoever waits for the file finds it whole."""
    fresh = f"{path}.{os.getpid()}"
    with open(os.open(fresh, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    os.rename(fresh, path)


def keep_token_key(place):
    """The settings of the key; one of our own is in a file, where `leasectl doctor` finds it, too."""
    given = place.token_key_setting()
    if not given:
        given = {"token_key": None, "token_key_file": f"{place.folder}/token.key"}
        write_secretly(given["token_key_file"], place.token_key + "\n")
    return given


def stay_up(options):
    """The system for somebody to play with, until Ctrl-C, or until the coordinator ends by itself."""
    if f"/{FOLDER_PREFIX}" in os.environ.get("LEASE_TOKEN_KEY_FILE", "") and not os.path.exists(os.environ["LEASE_TOKEN_KEY_FILE"]):
        del os.environ["LEASE_TOKEN_KEY_FILE"]      # the shell still has the exports of the last run
    url_file = os.environ.pop("LEASE_APP_DATABASE_FILE", None)      # our programs get the URL itself, and refuse to have both
    with temporary_folder() as folder:
        with System(folder, options.broker, options.database, quick=False) as system, contextlib.ExitStack() as ending:
            database = given_database(system.postgres) if options.database else system.postgres.create_database("leasehold")
            place = Place(system.postgres, system.kafka, options.build, f"{folder}/place", prefix="", database=database)
            place.prepare()
            if not options.database:
                ending.enter_context(application.fences_continued(database, pathlib.Path(options.build, "last-fence")))
            key, console = keep_token_key(place), f"127.0.0.1:{free_port()}"
            coordinator = place.coordinator(console=console, **key).start()
            forwarder = None
            if options.app:
                url = pathlib.Path(url_file).read_text(encoding="utf-8-sig").rstrip("\r\n") if url_file else os.environ["LEASE_APP_DATABASE"]
                forwarder = application.set_up(place, options.app, url)
            settings = {"LEASE_BROKERS": place.kafka.brokers, "LEASE_DATABASE": database.uri(), "LEASE_HTTP": f"127.0.0.1:{coordinator.port}"}
            if key["token_key_file"]:
                settings["LEASE_TOKEN_KEY_FILE"] = key["token_key_file"]
            if options.app and url_file:
                settings["LEASE_APP_DATABASE_FILE"] = url_file
            elif options.app:
                settings["LEASE_APP_DATABASE"] = os.environ["LEASE_APP_DATABASE"]
            exports = "\n".join(f"  export {name}={shlex.quote(value)}" for name, value in settings.items())
            tell(f"""everything is ready; Ctrl-C stops it

{exports}
  export PATH={shlex.quote(os.path.dirname(place.program("leasectl")))}:"$PATH"

  leasectl send --help              how to send a command
  leasectl tail results --follow    follow the results
  leasectl ls                       list the leases
  leasectl stuck                    list the problems
  curl http://127.0.0.1:{coordinator.port}/readyz   (also /metrics, /livez)

The web console: {coordinator.console_link()}
""")
            if options.env:
                write_secretly(options.env, "".join(f"{name}={shlex.quote(value)}\n" for name, value in settings.items()))
            try:
                while coordinator.child.is_running():
                    if forwarder:
                        application.keep_running(forwarder)
                    time.sleep(0.2)
            except SystemExit:
                tell("stopping")
                if forwarder:
                    forwarder.stop()
                coordinator.stop()
                return 0
            tell(f"dev: the coordinator exited unexpectedly with status {coordinator.child.returncode()}; the end of its log:\n{coordinator.child.log_tail()}")
            system.keep_logs()
            return 70


def show_demo(options):
    """The story, in a database and topics of its own, also on a given server."""
    with temporary_folder() as folder:
        with System(folder, options.broker, options.database, quick=True) as system:
            place = Place(system.postgres, system.kafka, options.build, f"{folder}/place",
                          prefix="" if system.kafka.is_throwaway else None)
            try:
                play(place, tell)
            except BaseException:
                system.keep_logs()
                raise
            finally:
                place.close()
            return 0


def parse(words):
    parser = argparse.ArgumentParser(prog="system.py", description=__doc__.splitlines()[0])
    parser.add_argument("--broker", help="use this broker")
    parser.add_argument("--database", default=os.environ.pop("LEASE_DEV_DATABASE", None), help="use this server (conninfo of a superuser)")
    parser.add_argument("--build", default="build", help="the folder with the binaries")
    parser.add_argument("--bench", action="store_true", help="run the broker with benchmark settings")
    parser.add_argument("--long", action="store_true", help="let the JVM optimize the broker, which pays off after some minutes")
    parser.add_argument("--parts", default="database,broker", type=lambda text: [part for part in text.split(",") if part])
    commands = parser.add_subparsers(dest="action", required=True)
    run = commands.add_parser("run")
    run.add_argument("command", nargs="+")
    run.set_defaults(handler=run_on_system)
    up = commands.add_parser("up")
    up.add_argument("--env", type=os.path.abspath, help="write the connection settings to this file once the system is ready")
    up.add_argument("--app", type=os.path.abspath, help="apply this set-up file to LEASE_APP_DATABASE or its _FILE, and run its forwarder")
    up.set_defaults(handler=stay_up)
    commands.add_parser("demo").set_defaults(handler=show_demo)
    return parser.parse_args(words)


def supervise(handler, options):
    """Returns the handler's exit code, once every process below us has ended."""
    stop_on_signals()
    adopt_orphans()
    code = 70
    try:
        code = handler(options)
    except (RuntimeError, AssertionError) as error:
        tell(f"dev: {error}")
    finally:
        for left in end_descendants():
            tell(f"dev: stopped leftover processes: {left}")
    return code


def main(words):
    options = parse(words)
    return supervise(options.handler, options)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
