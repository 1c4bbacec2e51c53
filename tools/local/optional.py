"""What some tests need beyond Debian's packages: a conda client, or the project's git history."""

import os


class Missing(RuntimeError):
    """Something that `dev` does not install is absent. A test that meets this is skipped, if that is allowed."""


def may_skip() -> bool:
    return os.environ.get("CI", "").lower() not in ("true", "1")
