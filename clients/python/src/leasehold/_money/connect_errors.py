"""Tells whether an HTTP request has failed before anything reached the bank."""

import socket

_CONNECT_TIMEOUTS = ("ConnectTimeout", "ConnectTimeoutError", "ConnectionTimeoutError")  # httpx, urllib3 and aiohttp


def never_connected(error: BaseException) -> bool:
    """Whether a request has failed before it had a connection, however an HTTP library or an SDK has wrapped that.

    It says nothing about an earlier try of the same request, so turn the library's own retries off.
    """
    cause: BaseException | None = error
    for _ in range(20):
        if cause is None or isinstance(cause, TimeoutError | ConnectionResetError | BrokenPipeError):
            return type(cause).__name__ in _CONNECT_TIMEOUTS
        if isinstance(cause, ConnectionRefusedError | socket.gaierror) or type(cause).__name__ in _CONNECT_TIMEOUTS:
            return True
        # Not __context__, which may be the failure of another request.
        wrapped = (cause.__cause__, getattr(cause, "reason", None), *cause.args)
        cause = next((one for one in wrapped if isinstance(one, BaseException)), None)
    return False
