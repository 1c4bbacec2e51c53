"""Explains a failed download. Without a network, Maven and pip report that a plug-in or a version does not exist."""

import contextlib
from collections.abc import Iterator


@contextlib.contextmanager
def downloading(what: str, registry: str) -> Iterator[None]:
    """If a command fails inside, the error has its output, and ends with what is needed."""
    try:
        yield
    except RuntimeError as error:
        raise RuntimeError(
            f"a download failed: {str(error).rstrip()}\n\n"
            f"./dev needs to download {what} from {registry} once, into its cache. "
            "Check the network and your proxy or mirror settings, and run the command again."
        ) from None
