"""Prints the public names of the importable `leasehold` package with their parameters, as JSON."""

import inspect
import json
import re
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType

import leasehold

CONSTRUCTED = ("Client", "Outbox", "Deleter", "Kit", "Calendar", "InstallGuard", "InstallOutbox")  # by users


def parameters(member: object) -> list[tuple[str, str, str | None]]:
    if not inspect.isfunction(member):
        return []
    return [
        (name, one.kind.name, None if one.default is one.empty else re.sub(" at 0x[0-9a-f]+", "", repr(one.default)))
        for name, one in inspect.signature(member).parameters.items()
    ]


def describe(module: ModuleType) -> dict[str, object]:
    api: dict[str, object] = {}
    for name in module.__all__:
        value = getattr(module, name)
        api[name] = parameters(value.__init__ if name in CONSTRUCTED else value)
        if not inspect.isclass(value):
            continue
        api |= {f"{name} is a {base.__name__}": [] for base in value.__mro__ if base.__name__ in leasehold.__all__}
        for member, found in inspect.getmembers(value):
            if not member.startswith("_") or member in ("__enter__", "__exit__", "__iter__"):
                api[f"{name}.{member}"] = parameters(found)
    return api


modules = [leasehold, *[import_module(name) for name in ["leasehold.testing"] if find_spec(name)]]
api = {name: found for module in modules for name, found in describe(module).items()}
if find_spec("leasehold.django"):
    import_module("django.conf").settings.configure()
    api |= {f"django.{name}": found for name, found in describe(import_module("leasehold.django")).items()}
print(json.dumps(api))
