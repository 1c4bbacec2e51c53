"""Explains a failed download. Without a network, Maven and pip report that a plug-in or a version does not exist."""

import contextlib
import re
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


@contextlib.contextmanager
def building_with_maven(what: str) -> Iterator[None]:
    """A build can also fail for other reasons, such as an error in a source. Such an error stays as it is."""
    try:
        yield
    except RuntimeError as error:
        if not re.search("(Could not|failed to) transfer|in offline mode", str(error)):
            raise
        with downloading(f"the plug-ins and libraries of {what}", "Maven Central"):
            raise
