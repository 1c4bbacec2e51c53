"""The ways in which a text can escape a name. The rules are in tests/clients/rules/mentions.txt."""

import contextlib
import html
import re
from collections.abc import Iterator

_JSON_ESCAPE = re.compile(r"\\+(?:u([0-9a-fA-F]{4})|([/\"])|[nrt])")  # JSON within JSON has more backslashes.
_URL_ESCAPES = re.compile("(?:%[0-9a-fA-F]{2})+")


def readings(text: str) -> Iterator[str]:
    """Yields the text, and what it becomes after each step of decoding."""
    yield text
    for sign, decode in _STEPS:
        if sign not in text:
            continue
        decoded = decode(text)
        if decoded != text:
            text = decoded
            yield text


def from_url(text: str) -> str:
    return _URL_ESCAPES.sub(_url_characters, text)


def _url_characters(escapes: re.Match[str]) -> str:
    """Older Korean sites encode their URLs in EUC-KR. Escapes that are neither that nor UTF-8 stay."""
    for encoding in "utf-8", "euc-kr":
        with contextlib.suppress(UnicodeDecodeError):
            return bytes.fromhex(escapes[0].replace("%", "")).decode(encoding)
    return escapes[0]


def _from_json(text: str) -> str:
    units = _JSON_ESCAPE.sub(_json_character, text)
    return units.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _json_character(escape: re.Match[str]) -> str:
    code, literal = escape.groups()
    if code:
        return chr(int(code, 16))
    return literal or " "


_JSON = ("\\", _from_json)
_HTML = ("&", html.unescape)
_URL = ("%", from_url)
# HTML can be escaped twice or have JSON in an attribute, and a URL can be a parameter of another URL.
_STEPS = (_JSON, _HTML, _HTML, _JSON, _URL, _URL)
