"""Some file systems fold names: they ignore case or Unicode form. The rules are in tests/clients/rules/folding.txt."""

import functools
import os
import unicodedata
from collections.abc import Iterator

from .store import HIDDEN


def folded(name: str) -> str:
    """Returns one text for all the spellings that such a file system may take for the same name."""
    return unicodedata.normalize("NFC", unicodedata.normalize("NFD", name).casefold())


def usual_spellings(name: str) -> set[str]:
    return {name.lower(), unicodedata.normalize("NFC", name), unicodedata.normalize("NFD", name)}


def folded_among(root: str, keys: list[str]) -> list[str]:
    """Asks the file system about each part of each key, because a single folder or volume can fold names."""
    is_folded = functools.cache(functools.partial(_opens_in_another_spelling, root))
    return [key for key in keys if any(map(is_folded, _paths_of(key)))]


def _paths_of(key: str) -> Iterator[str]:
    """Yields the key's folders, the key, and its folder in the quarantine."""
    folder = key
    while folder := folder.rpartition("/")[0]:
        yield folder
    yield key
    yield HIDDEN + key


def _opens_in_another_spelling(root: str, path: str) -> bool:
    folder, _, name = f"{root}/{path}".rpartition("/")
    spellings = {name.swapcase()}
    if not name.isascii():
        only_ascii_swapped = "".join(letter.swapcase() if letter.isascii() else letter for letter in name)
        spellings |= {only_ascii_swapped, *usual_spellings(name)}
    for other in spellings:
        if other != name and _is_same_entry(folder, name, other):
            return True
    return False


def _is_same_entry(folder: str, name: str, other: str) -> bool:
    try:
        if not os.access(f"{folder}/{other}", os.F_OK):
            return False
        if os.path.samestat(os.lstat(f"{folder}/{name}"), os.lstat(f"{folder}/{other}")):
            return True
        # A network file system may give each spelling an inode number of its own, but it lists only one of them.
        unlisted = {name, other}.difference(os.listdir(folder))
        return any(os.path.lexists(f"{folder}/{spelling}") for spelling in unlisted)
    except FileNotFoundError, ValueError:
        return False
    except OSError:  # Both names seem to exist, and doubt keeps the file.
        return True
