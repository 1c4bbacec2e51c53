"""What the offered C headers of a source tree declare."""

import re

from processes import run

HEADERS = ("worker/lease_worker.h", "common/gate.h", "common/gate_reader.h", "common/results_reader.h")
TYPE = r"((?:struct|enum) \w*) ?\{([^{}]*)\}"


def declarations(tree):
    """A member of a struct or an enum comes with its position, because compiled programs rely on that."""
    found = set()
    for header in HEADERS:
        text = run(["cc", "-fpreprocessed", "-dD", "-E", "-P", "-w", tree / header])  # only removes the comments
        found |= set(re.findall(r"(?m)^#define.*", text))
        text = " ".join(re.sub(r"(?m)^#.*", "", text).split())
        for name, body in re.findall(TYPE, text):
            members = filter(None, map(str.strip, body.split("," if name.startswith("enum") else ";")))
            found |= {f"{name} {position}: {member}" for position, member in enumerate(members)}
        found |= set(map(str.strip, re.sub(TYPE, r"\1", text).split(";")))
    return found
