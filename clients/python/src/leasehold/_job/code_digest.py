"""A digest of the application's code that a job's functions can reach. A deployment of another formula changes it.

It reads the loaded code and not its files, which a deployment may have replaced under a running process. It follows
names, so hosts with the same code get the same digest whatever else they have imported.
"""

import contextlib
import dis
import enum
import functools
import hashlib
import importlib.util
import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from fractions import Fraction
from types import CodeType, FunctionType, LazyImportType, MethodType, ModuleType
from typing import Any

_INSTALLED = {"site-packages", "dist-packages"}
_SCALARS = (str, bytes, int, float, Decimal, Fraction, enum.Enum, type(None), type(...))
_MAPPINGS = (dict, frozendict)
_NUMBER = re.compile(r"[-+]?[\d,_]*\.?\d+ ?%?")
# Python calls these methods of a class, although no code names them.
_IMPLICIT_NAMES = ("__init__", "__post_init__", "__call__")


def digest_of(functions: Iterable[object]) -> str:
    return hashlib.sha256("\n".join(sorted(_Search(list(functions)).run())).encode(errors="replace")).hexdigest()[:16]


class _Search:
    """Looks each name that the code uses up in each module and class that it has reached, until nothing is new."""

    def __init__(self, functions: list[object]) -> None:
        self._pending = functions
        self._own_packages = {_package_of(str(getattr(function, "__module__", ""))) for function in functions}
        """An application may be installed like a library."""
        self._seen: dict[int, object] = {}
        self._names = set(_IMPLICIT_NAMES)
        self._namespaces: dict[int, tuple[Mapping[str, Any], set[str]]] = {}
        """The members of each module and class, and the names that have been looked up there."""
        self._texts = set[str]()

    def run(self) -> set[str]:
        while self._pending:
            while self._pending:
                self._visit(self._pending.pop())
            self._look_up_names()
        return self._texts

    def _look_up_names(self) -> None:
        for members, tried in self._namespaces.values():
            for name in (self._names - tried).intersection(members):
                tried.add(name)
                value = _imported(members[name])
                self._pending.append(value)
                if name.isupper():  # Any other variable may change while the program runs.
                    self._texts.add(f"{name} = {_text_of(value)}")

    def _visit(self, value: Any) -> None:
        """It asks for the value's type, because isinstance would make a lazy proxy load its object."""
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        kind = type(value)
        if kind is FunctionType:
            self._visit_function(value)
        elif kind is MethodType:
            self._pending += [value.__func__, value.__self__]
        elif issubclass(kind, functools.partial | functools.cached_property):
            self._pending.append(value.func)
        elif issubclass(kind, property):
            self._pending.append(value.fget)
        elif issubclass(kind, ModuleType):
            self._visit_module(value)
        elif issubclass(kind, type):
            self._visit_class(value)
        elif kind in _MAPPINGS:  # This may be a table of formulas.
            self._pending += [member for member in list(value.values()) if callable(member)]
        elif (kind.__module__, kind.__name__) == ("django.conf", "LazySettings"):
            self._add_namespace(value, _read_settings(value))
        else:
            self._pending.append(kind)
            with contextlib.suppress(AttributeError):  # A decorator such as functools.cache keeps its function here.
                self._pending.append(object.__getattribute__(value, "__wrapped__"))

    def _visit_function(self, function: FunctionType) -> None:
        for cell in function.__closure__ or ():
            with contextlib.suppress(ValueError):  # The variable has no value yet.
                self._pending.append(cell.cell_contents)
        if not self._is_own(function.__globals__.get("__name__", "")):
            return
        self._texts.add(f"{_text_of(function.__code__)} {_text_of((function.__defaults__, function.__kwdefaults__))}")
        self._add_namespace(function.__globals__, function.__globals__)
        for code in _with_inner_code(function.__code__):
            self._names.update(code.co_names)
            self._pending += self._import_like(code, function.__globals__.get("__package__"))

    def _import_like(self, code: CodeType, package: str | None) -> Iterator[ModuleType]:
        """Imports the application's modules that a function imports only when it runs."""
        instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
        for level, members, statement in zip(instructions, instructions[1:], instructions[2:], strict=False):
            if statement.opname == "IMPORT_NAME":
                with contextlib.suppress(Exception):  # The function itself meets the error, if it gets that far.
                    name = importlib.util.resolve_name("." * level.argval + statement.argval, package)
                    if self._is_own(_package_of(name)):
                        self._names.update(name.split("."))
                        yield importlib.__import__(name, fromlist=members.argval or ())

    def _visit_module(self, module: ModuleType) -> None:
        if self._is_own(module.__name__):
            self._add_namespace(vars(module), vars(module))

    def _visit_class(self, kind: type) -> None:
        """The other classes of its module count too, as the models do that a model refers to."""
        for base in kind.__mro__:
            if self._is_own(base.__module__):
                self._add_namespace(base, vars(base))
                neighbors = map(_imported, list(vars(sys.modules[base.__module__]).values()))
                self._pending += [neighbor for neighbor in neighbors if issubclass(type(neighbor), type)]

    def _add_namespace(self, owner: object, members: Mapping[str, Any]) -> None:
        self._namespaces.setdefault(id(owner), (members, set()))

    def _is_own(self, module_name: str) -> bool:
        package = _package_of(module_name)
        if module_name not in sys.modules or package in ("leasehold", *sys.stdlib_module_names):
            return False
        module = vars(sys.modules[module_name])
        path = module.get("__file__") or next(iter(module.get("__path__", ())), "")
        return package in self._own_packages or bool(path) and _INSTALLED.isdisjoint(path.split(os.sep))


def _imported(value: Any) -> Any:
    """Carries out a lazy import, so that the digest is the same before and after the name's first use."""
    if type(value) is LazyImportType:
        with contextlib.suppress(Exception):  # The code that uses the name meets the error itself.
            return value.resolve()
    return value


def _read_settings(settings: Any) -> dict[str, Any]:
    """Returns the numbers in Django's settings, also "0.25". Any other text, such as an address, may differ by host."""
    values = {name: getattr(settings._wrapped, name) for name in dir(settings._wrapped) if name.isupper()}
    return {name: _numbers_in(value) for name, value in values.items()}


def _numbers_in(value: Any) -> Any:
    """Returns the value with None in place of all but its numbers and the keys of its dicts."""
    if type(value) in _MAPPINGS:
        return {key: _numbers_in(member) for key, member in value.items()}
    if type(value) in (list, tuple):
        return [_numbers_in(member) for member in value]
    is_number = type(value) in (int, float, Decimal, Fraction) or (type(value) is str and _NUMBER.fullmatch(value))
    return value if is_number else None


def _package_of(module_name: str) -> str:
    return module_name.partition(".")[0]


def _with_inner_code(code: CodeType) -> list[CodeType]:
    inner = (_with_inner_code(constant) for constant in code.co_consts if isinstance(constant, CodeType))
    return [code, *(one for codes in inner for one in codes)]


def _text_of(value: Any) -> str:
    """Describes a constant. Line numbers, file names, addresses and the order of a set are left out."""
    kind = type(value)
    if kind is CodeType:
        return f"{value.co_code.hex()} {value.co_names} {_text_of(value.co_consts)}"
    if kind in (tuple, list):
        return f"({', '.join(map(_text_of, value))})"
    if kind in (set, frozenset):
        return f"({', '.join(sorted(map(_text_of, value)))})"
    if kind in _MAPPINGS:
        return _text_of(list(value.items()))
    return repr(value) if issubclass(kind, _SCALARS) else ""
