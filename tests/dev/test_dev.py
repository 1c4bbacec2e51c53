"""What `dev` promises: whatever it started is gone afterwards, however it ended; packages that are missing are named; a
fetch of the Kafka jars that was cut off is repeated."""
import glob
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

import pytest

import kafka as kafka_module
from leasectl import Leasectl
from postgres import program_folder
from processes import command_line, descendants, is_gone
from system import data_parent
from waiting import eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
SYSTEM = [sys.executable, str(ROOT / "tools/local/system.py")]


@pytest.fixture
def data_folder():
    """In memory, where there is plenty; PostgreSQL's account gets in."""
    with tempfile.TemporaryDirectory(prefix="dev-", dir=data_parent(in_memory=True)) as folder:
        os.chmod(folder, 0o755)
        yield pathlib.Path(folder)


@pytest.fixture(params=["database,broker"])
def running(data_folder, request):
    """A system with a command that leaves a process in a session of its own; and the ids of all that runs."""
    said = data_folder / "said"
    script = "setsid sleep 999 & echo ready; exec sleep 998"
    environment = dict(os.environ, TMPDIR=str(data_folder), PYTHONUNBUFFERED="1")
    with open(said, "wb") as out:
        process = subprocess.Popen([*SYSTEM, "--parts", request.param, "run", "--", "sh", "-c", script], stdout=out, stderr=out, env=environment,
                                   start_new_session=True)
    eventually(lambda: b"ready" in said.read_bytes() or process.poll() is not None, 120, "the system is up")
    assert process.poll() is None, said.read_text()
    eventually(lambda: len([1 for pid in descendants(process.pid) if "sleep" in command_line(pid)]) >= 2)
    yield process, descendants(process.pid), data_folder
    if process.poll() is None:
        process.kill()
    process.wait()


def assert_gone(pids):
    eventually(lambda: all(is_gone(pid) for pid in pids), 60,
               "everything that was started has ended", every=0.05)


@pytest.mark.parametrize("number, running", [(signal.SIGINT, "database,broker"), (signal.SIGTERM, "database"),
                                             (signal.SIGHUP, "database")], indirect=["running"])
def test_stopped_by_signal__leaves_no_process_and_no_file(running, number):
    process, pids, folder = running
    assert len(pids) >= 5, [command_line(pid) for pid in pids]
    process.send_signal(number)
    assert process.wait(60) == 128 + number
    assert all(is_gone(pid) for pid in pids), [command_line(pid) for pid in pids if not is_gone(pid)]
    assert not glob.glob(f"{folder}/leasehold-*")


def test_killed__servers_and_command_go_too(running):
    process, pids, _folder = running
    orphan = [pid for pid in pids if command_line(pid) == "sleep 999"]
    process.kill()
    process.wait()
    assert_gone(set(pids) - set(orphan))
    for pid in orphan:      # nobody was left to end it: it is a stranger's program by now
        os.kill(pid, signal.SIGKILL)


def test_jars__a_fetch_that_was_cut_off_is_repeated(tmp_path, monkeypatch):
    whole = kafka_module.jars()
    programs = tmp_path / "bin"
    programs.mkdir()
    maven = programs / "mvn"
    maven.write_text(f'#!/bin/sh\nfor word; do case $word in -DoutputDirectory=*) cp {whole}/*.jar "${{word#*=}}";; esac; done\n'
                     f"echo fetched >>{tmp_path}/fetches\n")
    maven.chmod(0o755)
    monkeypatch.setenv("PATH", str(programs), prepend=":")
    monkeypatch.setenv("LEASE_CACHE", str(tmp_path / "cache"))

    def fetches():
        return len((tmp_path / "fetches").read_text().splitlines())

    folder = kafka_module.jars()
    assert fetches() == 1 and kafka_module.jars() == folder and fetches() == 1
    some_jar = sorted(glob.glob(f"{folder}/*.jar"))[0]
    with open(some_jar, "r+b") as jar:
        jar.truncate(1000)
    assert kafka_module.jars() == folder and fetches() == 2
    os.unlink(some_jar)
    kafka_module.jars()
    os.unlink(os.path.join(folder, kafka_module.SUMS))
    kafka_module.jars()
    assert fetches() == 4
    assert not glob.glob(f"{tmp_path}/cache/fetch-*")
    shutil.rmtree(tmp_path / "cache")


def stand_ins(tmp_path, **programs):
    """An environment in which each of these programs is a line of shell."""
    folder = tmp_path / "programs"
    folder.mkdir(exist_ok=True)
    for name, line in programs.items():
        path = folder / name.replace("_", "-")
        path.write_text(f"#!/bin/sh\n{line}\n")
        path.chmod(0o755)
    return dict(os.environ, PATH=f"{folder}:/usr/bin:/bin:/usr/sbin")


def run_dev(tmp_path, *words, program=ROOT / "dev", **programs):
    return subprocess.run([str(program), *words], env=stand_ins(tmp_path, **programs), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=60)


def test_missing_packages__are_named_in_one_line_to_who_is_not_root(tmp_path):
    said = run_dev(tmp_path, "build", dpkg_query="exit 1", id="echo 1000", sudo='exec "$@"')
    assert said.returncode == 69
    line = said.stdout.splitlines()[-1]
    assert line.startswith(f"sudo {ROOT}/dev install ") and "librdkafka-dev" in line
    assert "libpq-dev" in line and "pkg-config" not in line, "a program that is there needs no package"
    said = run_dev(tmp_path, *line.split()[2:], "no-such-package", dpkg_query="exit 1", id="echo 1000")
    assert said.returncode == 69 and "no-such-package" in said.stderr


@pytest.mark.parametrize("command", ["demo", "up"])
def test_running_the_system__needs_no_package_of_the_tests(tmp_path, command):
    shutil.copy(ROOT / "dev", tmp_path)
    environment = stand_ins(tmp_path, dpkg_query="exit 1", apt_get="exit 1", id="echo 1000", sudo="exit 1")
    for name in ("bash", "dirname", "readlink"):      # no other program, so that none stands in for its package
        (tmp_path / "programs" / name).symlink_to(shutil.which(name))
    said = subprocess.run([tmp_path / "dev", command], env=environment | {"PATH": str(tmp_path / "programs")}, capture_output=True, text=True, timeout=60)
    named = set(said.stdout.split())
    assert said.returncode == 69 and {"ninja-build", "librdkafka-dev"} <= named
    assert not named & {"prometheus", "spin", "zsh", "fish", "libcmocka-dev"}


def test_without_dpkg__the_tools_themselves_are_looked_for(tmp_path):
    shutil.copy(ROOT / "dev", tmp_path)
    folder = tmp_path / "bin"
    folder.mkdir()
    for path in [*pathlib.Path("/usr/bin").iterdir(), *pathlib.Path(program_folder()).glob("postgres"), *pathlib.Path("/usr/sbin").iterdir()]:
        if not path.name.startswith(("dpkg", "apt", "ninja")) and not (folder / path.name).is_symlink():
            (folder / path.name).symlink_to(path)

    def build():
        return subprocess.run([tmp_path / "dev", "build"], env={"PATH": str(folder)}, capture_output=True, text=True, timeout=60)

    said = build()
    assert said.returncode == 69 and said.stderr.endswith("packages: ninja-build\n")
    (folder / "ninja").symlink_to("/usr/bin/true")
    assert "packages" not in build().stderr


def test_old_toolchains__are_named_with_the_versions_needed(tmp_path):
    versions = {"cc": "cc (Debian 12.2.0-14) 12.2.0", "cmake": "cmake version 4.10.1", "javac": "javac 25", "mvn": "Apache Maven 3.9.16"}
    said = run_dev(tmp_path, "build", **{name: f"echo '{text}'" for name, text in versions.items()})
    assert said.returncode == 69
    assert said.stderr.splitlines() == ["dev: cc must be version 16 or later, but PATH has 12.2.0",
                                        "dev: mvn must be version 3.10 or later, but PATH has 3.9.16"]


@pytest.mark.parametrize("ci, code", [("", 0), ("true", 1)])
def test_a_test_that_lacks_conda__is_skipped_by_name_except_in_ci(tmp_path, ci, code):
    (tmp_path / "test_new.py").write_text("import conda\ndef test_it(): conda.environment('a', 'a', alternative='do without')\n")
    settings = {"PATH": str(tmp_path), "CI": ci, "LEASE_CACHE": str(tmp_path),
                "PYTHONPATH": f"{ROOT}/tools/local:{ROOT}/tests/support", "PYTHONDONTWRITEBYTECODE": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", "skips"], cwd=tmp_path, env=settings, capture_output=True, text=True, timeout=60)
    assert done.returncode == code, done.stdout
    assert ("test_new.py::test_it: cannot install a from conda-forge" in done.stdout) == (not ci)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root installs packages")
@pytest.mark.parametrize("number", (signal.SIGINT, signal.SIGTERM, signal.SIGHUP))
def test_an_installation_that_is_stopped__leaves_nothing_that_keeps_services_from_starting(tmp_path, number):
    """In a mount namespace of its own, with empty folders where it writes."""
    folders = [tmp_path / name for name in ("sbin", "postgresql-common")]
    for folder in folders:
        folder.mkdir()
    programs = stand_ins(tmp_path, dpkg_query="exit 1", apt_get=f"touch {tmp_path}/begun; exec sleep 100")
    script = 'mount --bind "$1" /usr/sbin; mount --bind "$2" /etc/postgresql-common; exec "$3" build'
    process = subprocess.Popen(["unshare", "--mount", "sh", "-ec", script, "sh", *folders, ROOT / "dev"], env=programs, stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL, start_new_session=True)
    eventually((tmp_path / "begun").exists, 60, "packages are being installed")
    assert (folders[0] / "policy-rc.d").exists() and "= false" in (folders[1] / "createcluster.conf").read_text()
    os.killpg(process.pid, number)      # as a terminal does
    assert process.wait(60) != 0
    eventually(lambda: not list(folders[0].iterdir()), 60, "the policy is gone")
    cluster = folders[1] / "createcluster.conf"
    eventually(lambda: not cluster.exists() or "= false" not in cluster.read_text(), 60, "clusters are made again")


def test_a_second_configuration__changes_no_compile_command(tmp_path):
    """Otherwise `./dev test` compiles again what `./dev demo` has built. Debian 13's libraries have such flags."""
    real = shutil.which("pkg-config")
    programs = stand_ins(tmp_path, pkg_config=f'case "$*" in *--cflags-only-other*) printf "%s " -isystem {tmp_path};; esac; exec {real} "$@"')
    programs["PATH"] = f"{tmp_path}/programs:{os.environ['PATH']}"      # The toolchains need not be the system's.

    def configure():
        subprocess.run(["cmake", "-S", ROOT, "-B", tmp_path / "build", "-G", "Ninja"], env=programs, check=True, timeout=120)
        return set((tmp_path / "build/compile_commands.json").read_text().splitlines())

    first = configure()
    assert any(f"-isystem {tmp_path} " in line for line in first)
    assert not configure() ^ first


def test_package__leaves_none_of_an_older_version(tmp_path):
    """They would be installed, or compared, with the new ones."""
    shutil.copy(ROOT / "dev", tmp_path)
    made = tmp_path / "build-package"
    made.mkdir()
    for name in ("leasehold-tools_0.0.9_amd64.deb", "leasehold_0.0.9.cdx.json", "CMakeCache.txt"):
        (made / name).touch()
    for name in (".venv", ".python-version", "tools"):
        (tmp_path / name).symlink_to(ROOT / name)
    toolchains = dict.fromkeys(("cc", "cmake", "javac", "mvn"), "echo version 99")
    said = run_dev(tmp_path, "package", program=tmp_path / "dev", dpkg_query="printf installed", git="echo 1", **toolchains)
    assert said.returncode == 0, said.stderr
    assert {path.name for path in made.iterdir()} == {"CMakeCache.txt", "dev-build.log"}


@pytest.mark.parametrize("words, told", [
    (("dance",), "unknown command dance"),
    (("test", "--speed"), "unknown option --speed"),
    (("demo", "now"), "unexpected word: now"),
    (("up", "--env"), "--env needs a value"),
])
def test_wrong_use__is_told_with_code_64(tmp_path, words, told):
    said = run_dev(tmp_path, *words)
    assert said.returncode == 64 and told in said.stderr


def test_valgrind__wraps_leasectl_in_each_of_its_drivers(bare_place, monkeypatch):
    monkeypatch.setenv("LEASE_TEST_VALGRIND", "echo wrapped")
    ctl = Leasectl.of(bare_place)
    said = {bare_place.ctl("--version"), ctl("--version").out, ctl.start("--version").communicate(timeout=60)[0].decode()}
    assert said == {f"wrapped {ctl.program} --version\n"}


def test_help__names_every_command(tmp_path):
    said = run_dev(tmp_path, "help")
    assert said.returncode == 0
    for command in ("demo", "test", "up", "bench", "build"):
        assert f"./dev {command}" in said.stdout


def test_plain_cmake__gives_ctest_only_the_unit_tests(tmp_path):
    subprocess.run(["cmake", "-S", ROOT, "-B", tmp_path, "-G", "Ninja"], check=True, timeout=120)
    listed = subprocess.check_output(["ctest", "--test-dir", tmp_path, "-N"], text=True, timeout=120)
    assert set(re.findall(r"Test +#\d+: (\w+)", listed)) == {"unit"}
