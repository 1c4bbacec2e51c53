"""What the sanitizers or valgrind have to say about our programs."""
import os
import shutil

# Some tests put a library before all others (faketime, libfiu), which ASan only minds because its own might then come too late.
OPTIONS = {"ASAN_OPTIONS": "abort_on_error=1:detect_leaks=1:verify_asan_link_order=0",
           "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1", "TSAN_OPTIONS": ""}
REPORT_BYTES = 8000


class Reports:
    """Each process that is started from now on writes its report into this folder, whoever started it, whatever became of it and of its own log."""

    def __init__(self, folder):
        self.folder = folder
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        os.chmod(folder, 0o777)     # some run as another user
        for name, options in OPTIONS.items():
            os.environ[name] = ":".join(filter(None, [os.environ.get(name), options, f"log_path={folder}/report"]))
        if "LEASE_TEST_VALGRIND" in os.environ:
            os.environ["LEASE_TEST_VALGRIND"] += f" --log-file={folder}/report.%p"

    def assert_none(self):
        texts = []
        for name in sorted(os.listdir(self.folder)):
            with open(os.path.join(self.folder, name), encoding="utf-8", errors="replace") as file:
                texts.append(file.read(REPORT_BYTES))
            if texts[-1]:      # It must fail only this test, and not the later ones.
                os.replace(file.name, os.path.join(os.path.dirname(self.folder), name))
        assert not any(texts), "\n".join(texts)


def wrapper() -> list[str]:
    """The words that precede a program of ours. There are none unless it runs under Valgrind."""
    return os.environ.get("LEASE_TEST_VALGRIND", "").split()


def are_in(build):
    """Whether the programs of this folder have sanitizers in them."""
    return os.path.basename(build) in ("build-asan", "build-threads")


def are_in_use(build):
    """Processes should then end in order: leaks are looked for at the end."""
    return are_in(build) or "LEASE_TEST_VALGRIND" in os.environ
