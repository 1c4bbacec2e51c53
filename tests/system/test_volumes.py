"""The cleanup worker on a FUSE volume, and `leasectl cases` about the file that the worker would delete."""

import ctypes
import errno
import os

import pytest

from fileserver import FileServer
from leasectl import Leasectl
from processes import Child
from stage import Stage
from waiting import eventually
from workers import LeaseWorker

AT_FDCWD, RENAME_NOREPLACE = -100, 1


@pytest.fixture
def volume(tmp_path):
    if not os.access("/dev/fuse", os.W_OK):
        pytest.skip("needs access to /dev/fuse")
    disk, mount = tmp_path / "disk", tmp_path / "mount"
    disk.mkdir()
    mount.mkdir()
    server = Child("bindfs", ["bindfs", "-f", "--no-allow-other", str(disk), str(mount)], str(tmp_path / "log"))
    server.start()
    eventually(lambda: server.must_run() or os.path.ismount(mount), 30, "the volume is mounted")
    yield mount
    server.stop()


def test_cleanup_works_without_rename_noreplace(volume, small_place):
    files = FileServer(small_place.database, volume).load()
    files.open_account("ann")
    path = bytes(volume / files.add("report", "ann", 100))
    renamed = ctypes.CDLL(None, use_errno=True).renameat2(AT_FDCWD, path, AT_FDCWD, path + b"2", RENAME_NOREPLACE)
    if renamed == 0:
        pytest.skip("this bindfs supports RENAME_NOREPLACE")
    assert ctypes.get_errno() == errno.EINVAL
    stage = Stage(small_place)
    worker = LeaseWorker(small_place, "cleaner", "cleanup", files).start()
    try:
        stage.ask("cleanup", "request", "report", {})
        assert stage.event("finished", "cleanup", "report")["result"]["file"] == "removed"
    finally:
        worker.stop()
    assert (list(files.on_disk()), files.used("ann")) == ([], 0)


def test_cases_looks_where_the_worker_would(bare_place, postgres, tmp_path):
    bare_place.ctl("migrate")
    files = FileServer(postgres.create_database(), tmp_path).load()
    files.open_account("ann")
    files.add_many([(name, "ann", 1) for name in ("표지", "lost", "moved")])
    (tmp_path / "ann/lost.v0").unlink()
    files.begin("moved", 7)
    (tmp_path / "ann/moved.v0").rename(tmp_path / "ann/moved.v0.~7")
    bare_place.database.query(
        """CREATE TABLE old AS SELECT 'job ' || file AS id, 'IN_PROGRESS' AS status, file, 'ann/other' AS path
             FROM unnest(ARRAY['표지', 'lost', 'moved', 'unheard of']) AS file;
           SELECT lease.import_claims('old', '김 대리', 'cut-over')"""
    )

    def look(**variables):
        rows = Leasectl.of(bare_place)("cases", "--root", tmp_path, "-o", "json", **variables).check(0).json
        return {row["file_id"]: row["file"].partition(":")[0] for row in rows}

    found = look(LEASE_FILE_DATABASE=files.database.conninfo)
    assert found == {"표지": "there", "lost": "gone", "moved": "not known", "unheard of": "not known"}
    assert set(look().values()) == {"not known"}
    files.database.drop()
