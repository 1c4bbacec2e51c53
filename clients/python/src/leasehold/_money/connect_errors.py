"""Tells whether an HTTP request has failed before anything reached the bank."""

import socket
import traceback
from collections.abc import Iterator

_CAUSES_MAX = 20  # A chain of causes can be a circle.
# These are the names of the errors in httpx, urllib3 and aiohttp.
_CONNECT_TIMEOUTS = ("ConnectTimeout", "ConnectTimeoutError", "ConnectionTimeoutError")
# No library's error says that a redirect came first, but its traceback does. For each library and function, this has
# the variable that is set once a server has answered.
_REDIRECT_VARIABLES = {
    ("requests", "resolve_redirects"): "url",
    ("urllib", "http_error_302"): "code",
    ("urllib3", "urlopen"): "redirect_location",
    ("httpx", "_send_handling_redirects"): "history",
    ("aiohttp", "_request"): "history",
}


def never_connected(error: BaseException) -> bool:
    """Whether a request has failed before it had a connection, however an HTTP library or an SDK has wrapped that.

    A bank that has redirected the request may have paid. So the answer is then False, with requests, urllib, urllib3,
    httpx and aiohttp. With any other library, turn redirects off, or the payee can be paid twice.

    It says nothing about an earlier try of the same request, so turn the library's own retries off.
    """
    if any(map(_follows_redirect, _causes_of(error))):
        return False
    for cause in _causes_of(error):
        if isinstance(cause, ConnectionRefusedError | socket.gaierror) or type(cause).__name__ in _CONNECT_TIMEOUTS:
            return True
        if isinstance(cause, TimeoutError | ConnectionResetError | BrokenPipeError):
            return False
    return False


def _causes_of(error: BaseException) -> Iterator[BaseException]:
    """Yields the error and its causes. __context__ is left out, because it may be the failure of another request."""
    for _ in range(_CAUSES_MAX):
        yield error
        candidates = (error.__cause__, getattr(error, "reason", None), *error.args)
        wrapped = [candidate for candidate in candidates if isinstance(candidate, BaseException)]
        if not wrapped:
            return
        error = wrapped[0]


def _follows_redirect(error: BaseException) -> bool:
    for frame, _ in traceback.walk_tb(error.__traceback__):
        library = frame.f_globals.get("__name__", "").partition(".")[0]
        variable = _REDIRECT_VARIABLES.get((library, frame.f_code.co_name))
        if variable and frame.f_locals.get(variable):
            return True
    return False
