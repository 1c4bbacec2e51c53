"""Tells Django's static files from uploads, for a storage that has both."""

import os
import re
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

from django.apps import apps
from django.conf import settings
from django.contrib.staticfiles import finders
from django.contrib.staticfiles.storage import staticfiles_storage
from django.core.exceptions import ImproperlyConfigured

from . import _files

_SUFFIX = re.compile(r"\.[0-9a-f]{12}(?=\.|$)|\.(gz|br)$")  # A manifest's storage or a compressor adds these.


def files_in(storage: Any) -> Callable[[str], bool]:
    """Returns a test for static files. They may be in their own folder, in STATIC_URL's, or among the uploads."""
    url = urlsplit(str(settings.STATIC_URL or "")).path.strip("/")
    folders = {f"{url}/", f"{url.rpartition('/')[2]}/"} - {"/"}
    names: set[str] = set()
    for bucket, root in filter(None, map(_files.root_of, _files.members_of(storage))):
        for path in (path for other, path in _static_roots() if other == bucket):
            if path == root:
                names = {"staticfiles.json", *_sources()}
            elif path.startswith(root):
                folders.add(path.removeprefix(root))
    starts = tuple(folders)

    def is_static(name: str) -> bool:
        if name.startswith(starts):
            return True
        return bool(names) and (name in names or _SUFFIX.sub("", name) in names)

    return is_static


def _static_roots() -> list[tuple[str, str]]:
    sources = (folder[1] if isinstance(folder, tuple | list) else folder for folder in settings.STATICFILES_DIRS)
    roots = [("", os.path.join(os.path.realpath(folder), "")) for folder in (settings.STATIC_ROOT, *sources) if folder]
    try:
        storage = _files.unwrapped(staticfiles_storage)
    except ImproperlyConfigured, LookupError:  # The project has no static files.
        return roots
    is_unset = hasattr(storage, "base_location") and not storage.base_location
    return roots if is_unset else [*roots, *filter(None, [_files.root_of(storage)])]


def _sources() -> set[str]:
    if not apps.is_installed("django.contrib.staticfiles"):
        return set()
    found = (pair for finder in finders.get_finders() for pair in finder.list([]))
    return {os.path.join(getattr(storage, "prefix", None) or "", path) for path, storage in found}
