"""Generates names and histories for files, and checks them. Each file is an experiment, and all share the workers.

The checker knows only what the application can open, what the store lists, and what the report says.
"""

import random
import unicodedata
from collections import Counter
from urllib.parse import quote

BASES = ["a.txt", "A.TXT", "계약서 1.pdf", "café+%41.png", ".hidden", "two..dots.", "a&b=c?d#e'", "a:b", "x" * 240]
FOLDERS = ["docs", "Docs/2026", "사진", "a.b/%2F", "/".join(["deep" * 50] * 3)]
SPELLINGS = [
    str,
    "./{}".format,
    "/{}".format,
    "docs/../{}".format,
    lambda name: name.replace("/", "//"),
    lambda name: name.replace("/", "/./"),
    lambda name: name.replace("/", "\\"),
]
# These are other files in most stores, so each gets a content of its own.
TWINS = [str.swapcase, lambda name: unicodedata.normalize("NFD", name), quote, "{} ".format]
EVENTS = ["share", "share", "respell", "replace", "drop", "drop", "roll back", "rename", "use by SQL", "library"]
EVENTS += ["rewrite", "make private"]
BETWEEN = ["week", "report", "restore", "purge"]


def folded(name):
    return unicodedata.normalize("NFC", name).lower()


class Experiment:
    def __init__(self, number, chance):
        self.number, self.history = number, []
        folder, base = chance.choice(FOLDERS), f"n{number}x{chance.choice(BASES)}"
        self.file, self.thumbnail = f"{folder}/{base}", f"{folder}/{base}.small"
        self.twin = f"{folder}/{chance.choice(TWINS)(base)}"
        self.names = [self.file, self.twin]
        """Those that open a file, or would if it came back from the quarantine."""
        self.rows = {}
        self.only_copies = {}
        """For each row that was renamed without its file, the name that it had before."""


class Search:
    def __init__(self, site, seed, count):
        self.site, self.chance = site, random.Random(seed)
        self.experiments = [Experiment(number, self.chance) for number in range(count)]
        self.contents, self.seen = {}, Counter()
        self.rewritten = {}
        """For each text that a rewrite has stored, the file's name."""

    def run(self, rounds):
        self._fill()
        order = [event for _ in range(rounds) for event in self.chance.sample(BETWEEN, len(BETWEEN))]
        for between in order[:rounds]:
            for experiment in self.experiments:
                self._apply(experiment, self.chance.choice(EVENTS))
            self._pass(between)
        self._end_doubts_about_rewritten_files()
        self._pass("report"), self._pass("purge")
        self._check_the_rest()

    def _end_doubts_about_rewritten_files(self):
        """While a file is kept for a row whose new name opens nothing, its earlier content stays in the quarantine.

        The same holds for a file whose name differs only in case or Unicode form, because both share their successors.
        """
        rewritten = set(map(folded, self.rewritten.values()))
        for experiment in self.experiments:
            for row, name in list(experiment.only_copies.items()):
                text = self.contents.get(name)
                if text and folded(self.rewritten.get(text, text)) in rewritten:
                    self.site.call("drop", row)
                    del experiment.rows[row], experiment.only_copies[row]

    def _fill(self):
        site, chance = self.site, self.chance
        site.call("put", "docs/anchor", "anchor"), site.call("set", 99, "docs/anchor")
        if site.root:
            (site.root / "current").symlink_to("docs")
        for experiment in self.experiments:
            for name in experiment.file, experiment.twin, experiment.thumbnail:
                site.call("put", name, name)
            if site.root:
                self._add_links(experiment)
            experiment.names += [chance.choice(SPELLINGS)(chance.choice(experiment.names)) for _ in range(5)]
        self._read_all()
        for experiment in self.experiments:
            self._set(experiment, 100 * experiment.number + 1, chance.choice(experiment.names))
            experiment.history.append(("begin", dict(experiment.rows)))

    def _add_links(self, experiment):
        root, link, second = self.site.root, f"docs/link{experiment.number}", f"second{experiment.number}"
        (root / link).symlink_to(self.chance.choice([f"../{experiment.file}", root / experiment.file]))
        (root / second).symlink_to(link)
        experiment.names += [link, second, str(root / experiment.file), experiment.file.replace("docs/", "current/")]

    def _read_all(self):
        """Only while the quarantine is empty."""
        for experiment in self.experiments:
            self.contents |= {name: self.site.call("read", name) for name in {*experiment.names, experiment.thumbnail}}
            experiment.names = [name for name in experiment.names if self.contents[name]]

    def _set(self, experiment, row, name, verb="set"):
        self.site.call(verb, row, name)
        experiment.rows[row] = name

    def _apply(self, experiment, event):
        site, rows, step = self.site, experiment.rows, len(experiment.history)
        if not experiment.names:
            return
        name, new_name = self.chance.choice(experiment.names), f"docs/new{experiment.number}x{step}"
        row = self.chance.choice(sorted(rows)) if rows else None
        if event in ("respell", "replace", "drop"):
            experiment.only_copies.pop(row, None)
        if event in ("share", "use by SQL") or not row:
            self._set(
                experiment, 100 * experiment.number + 1 + step, name, "insert" if event == "use by SQL" else "set"
            )
        elif event == "respell":
            self._set(experiment, row, name)
        elif event == "replace":
            site.call("put", new_name, new_name), self._set(experiment, row, new_name)
            self.contents[new_name] = new_name
            experiment.names.append(new_name)
        elif event == "rename":
            if site.call("read", rows[row]):
                experiment.only_copies[row] = rows[row]
            self._set(experiment, row, new_name)
        elif event == "rewrite":
            self._rewrite(experiment, rows[row], f"rewritten as {new_name}")
        elif event == "make private":
            self._make_private(experiment, row)
        elif event == "library":
            site.call("library", rows[row])
        else:
            site.call(event, row)
            if event == "drop":
                del rows[row]
        experiment.history.append((event, dict(rows)))

    def _is_plain_file(self, name):
        """Whether the name opens a file, and is neither a link nor an unusual spelling."""
        text = self.site.call("read", name)
        return text and name in (text, self.rewritten.get(text))

    def _rewrite(self, experiment, name, text):
        """Other code deletes the file and saves it again. Every name that opened the old text opens the new one."""
        if self._is_plain_file(name):
            old_text = self.contents[name]
            self.site.call("rewrite", name, text)
            assert self.site.call("read", name) == text, experiment.history
            self.contents |= {other: text for other in self.contents if self.contents[other] == old_text}
            self.rewritten[text] = name
            self.seen["rewritten"] += 1

    def _make_private(self, experiment, row):
        """Other code moves the row's file to another storage. Only Django's setting promises anything about that."""
        name = experiment.rows[row]
        if not self._is_plain_file(name) or not self.site.call("make private", row):
            return
        del experiment.rows[row]
        text = self.contents[name]
        users = [other for other in experiment.rows.values() if self.contents.get(other) == text]
        if users:
            assert self.site.call("read", name) == text, experiment.history
        elif not (experiment.rows or experiment.only_copies):
            assert self.site.call("read", name) is None, f"{name} is still public after {experiment.history}"
        if not self.site.call("read", name):
            assert text not in map(self.contents.get, experiment.only_copies.values()), experiment.history
            experiment.names = [other for other in experiment.names if self.contents[other] != text]

    def _needed(self):
        for experiment in self.experiments:
            names = {*experiment.rows.values(), *experiment.only_copies.values()}
            yield from ((experiment, name) for name in names if self.contents.get(name))

    def _pass(self, between):
        """What opens must go on opening. After a restore or a purge, what was used again must be back too."""
        site, needed = self.site, list(self._needed())
        if between in ("week", "report"):
            needed = [(experiment, name) for experiment, name in needed if site.call("read", name)]
        if between == "report":
            self.seen.update(line[0] for line in site.call("report", "queue"))
            queued = site.queued()
            for experiment, name in needed:
                is_new = not any(event == "report" for event, _ in experiment.history)
                if is_new and self.contents[name] == experiment.file:
                    assert experiment.thumbnail not in queued, experiment.history
        site.let_pass(is_month=False)
        if between == "restore":
            self.seen.update(line[0] for line in site.call("restore"))
        if between == "purge":
            site.let_pass(is_month=True)
        for experiment in self.experiments:
            experiment.history.append((between, None))
        for experiment, name in needed:
            assert site.call("read", name) == self.contents[name], f"{name} is lost after {experiment.history}"
        if between == "purge":
            self._read_all()

    def _check_the_rest(self):
        """Each file that no row opens is gone or listed, and the report has no complaint about one that a row opens."""
        site = self.site
        used = {site.call("read", name) for experiment in self.experiments for name in experiment.rows.values()}
        lines = {site.name_of(subject): sort for sort, subject in site.call("report", "")}
        stored = site.stored()
        used = used - {None} | {"anchor"}
        faults = {
            "not purged": [name for name in stored if name.startswith(".quarantine/")],
            "not listed": [name for name in stored if name not in lines and site.call("read", name) not in used],
            "not missing": [name for name, sort in lines.items() if sort == "missing" and site.call("read", name)],
        }
        names = " ".join(name for found in faults.values() for name in found).lower()
        histories = [one.history for one in self.experiments if f"n{one.number}x" in names]
        assert not names, f"{faults} after {histories}"
        self.seen["gone"] = sum(
            not {experiment.file, experiment.twin} <= set(stored) for experiment in self.experiments
        )
