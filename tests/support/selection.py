"""Gives effect to the markers of pytest.ini, and keeps the tests of a file together in one worker of pytest-xdist."""

import fcntl
from pathlib import Path

import pytest

MACHINE_LOCK = pytest.StashKey()


def is_default_suite(config):
    return config.option.markexpr == "default"


def pytest_configure(config):
    # The tests of a file share fixtures, and some of them tell one story in order.
    if config.option.dist == "load":
        config.option.dist = "loadfile"
    # Otherwise pytest-xdist begins with the files that have the most tests, and ignores the order of `turn_of`.
    config.option.loadscopereorder = False


def pytest_ignore_collect(collection_path, config):
    """Each worker imports every file that it collects, and most files have no test of the default suite."""
    is_test_file = collection_path.match("test_*.py")
    if is_test_file and is_default_suite(config) and b"mark.default" not in collection_path.read_bytes():
        return True
    return None


@pytest.hookimpl(hookwrapper=True)
def pytest_pycollect_makeitem(collector, name):
    """Turns `default_for` into `default` on the variants that it names."""
    outcome = yield
    variants = None if outcome.excinfo else outcome.get_result()
    if not isinstance(variants, list) or not variants:
        return
    marker = variants[0].get_closest_marker("default_for")
    # A file that imports a test repeats it with other fixtures.
    if marker is None or variants[0].function.__module__ != collector.module.__name__:
        return
    by_name = {variant.name: variant for variant in variants}
    for parameters in marker.args:
        variant = f"{name}[{parameters}]"
        if variant not in by_name:
            raise collector.CollectError(f"default_for names {variant}, but there are only: {', '.join(by_name)}")
        by_name[variant].add_marker("default")


def pytest_itemcollected(item):
    if not item.get_closest_marker("default") and not item.get_closest_marker("long"):
        item.add_marker("slow")


def turn_of(item, sharing_files):
    if item.get_closest_marker("early"):
        return 0
    if item.get_closest_marker("alone"):
        return 3
    # The coordinator that the clients' tests may share runs until the end, and uses a processor even when it is idle.
    return 2 if item.path in sharing_files else 1


@pytest.hookimpl(hookwrapper=True)
def pytest_collection_modifyitems(items):
    yield
    of_clients = (item for item in items if item.nodeid.startswith("tests/clients/"))
    sharing_files = {item.path for item in of_clients if "place" in item.fixturenames}
    items.sort(key=lambda item: (turn_of(item, sharing_files), item.path))


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item, nextitem):
    """A worker holds a lock while it runs a file. That lock is exclusive if the file is marked `alone`."""
    config = item.config
    if not hasattr(config, "workerinput"):
        yield
        return
    if MACHINE_LOCK not in config.stash:
        lock = Path(config.option.basetemp).with_name("machine.lock").open("w", encoding="ascii")
        config.add_cleanup(lock.close)
        config.stash[MACHINE_LOCK] = lock
    fcntl.flock(config.stash[MACHINE_LOCK], fcntl.LOCK_EX if item.get_closest_marker("alone") else fcntl.LOCK_SH)
    yield
    if nextitem is None or nextitem.path != item.path:
        fcntl.flock(config.stash[MACHINE_LOCK], fcntl.LOCK_UN)


def without_surrogates(value):
    if isinstance(value, str):
        return value.encode(errors="backslashreplace").decode()
    if isinstance(value, dict):
        return {key: without_surrogates(member) for key, member in value.items()}
    if isinstance(value, list | tuple):
        return type(value)(map(without_surrogates, value))
    return value


@pytest.hookimpl(hookwrapper=True)
def pytest_report_to_serializable():
    """Tests of invalid input log lone surrogates. A worker that tried to send one would end the whole run."""
    outcome = yield
    outcome.force_result(without_surrogates(outcome.get_result()))
