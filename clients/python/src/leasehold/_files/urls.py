"""The key function for columns that hold URLs. The rules are in tests/clients/rules/urls.txt."""

import re
from collections.abc import Callable

from .. import _messages as messages
from .encodings import from_url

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
        bases = [(host, f"{path.rstrip('/')}/") for host, path in map(_host_and_path, given)]
        if not all(path.startswith("/") for _, path in bases):
            raise ValueError(messages.URL_BASE_INVALID(", ".join(given)))
        self._bases = sorted(bases, key=lambda base: len(base[1]), reverse=True)  # The longest path wins.

    def __call__(self, value: str) -> str | None:
        host, path = _host_and_path(value)
        if not (host or path.startswith("/")):
            return value
        for base_host, base_path in self._bases:
            is_same_host = not host or not base_host or host == base_host
            if is_same_host and path.startswith(base_path):
                return path.removeprefix(base_path) or None
        return None


def _host_and_path(url: str) -> tuple[str, str]:
    found = _URL.match(url.strip())
    assert found
    return (found[1] or "").lower(), from_url(found[2])
