"""The key function for columns that hold URLs. The rules are in tests/clients/rules/urls.txt."""

import re
from collections.abc import Callable

from .. import _say as say
from .mentions import from_url

_URL = re.compile(r"(?:(?:[a-zA-Z][a-zA-Z0-9+.-]*:)?//([^/?#]*))?([^?#]*)")


def url_key(base: str, *more: str) -> Callable[[str], str | None]:
    """A `key` for a `Column` of URLs. A base is what comes before the key, such as "https://cdn.example/media/".

    Give every base that your rows have ever had; one without a host matches any host. The scheme, the query and the
    fragment are ignored, and the rest is decoded. A value that has no host and no leading slash is a key already.
    A URL under another base still keeps each file that it mentions.
    """
    return UrlKey([base, *more])


class UrlKey:
    def __init__(self, given: list[str]) -> None:
        bases = [(host, f"{path.rstrip('/')}/") for host, path in map(_parts_of, given)]
        if not all(path.startswith("/") for _, path in bases):
            raise ValueError(say.URL_BASE_INVALID(", ".join(given)))
        self._bases = sorted(bases, key=lambda one: -len(one[1]))

    def __call__(self, value: str) -> str | None:
        host, path = _parts_of(value)
        if not (host or path.startswith("/")):
            return value
        ours = (start for known, start in self._bases if not (host and known) or host == known)
        return next((path.removeprefix(start) or None for start in ours if path.startswith(start)), None)


def _parts_of(url: str) -> tuple[str, str]:
    found = _URL.match(url.strip())
    assert found
    return (found[1] or "").lower(), from_url(found[2])
