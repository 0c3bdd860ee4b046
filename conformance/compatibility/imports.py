"""Modules that have moved are still imported by their old names: MOVED says where they are, and an import hook loads them."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pathlib import Path
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, cast

from kubeproof.conformance.compatibility.modules import MOVED, RENAMED

if TYPE_CHECKING:
    from importlib.abc import InspectLoader  # With importlib.resources, it would slow down the start of every command.

PACKAGE = Path(__file__).parents[2]


def moved_to(name: str) -> str | None:
    """Where the module of this name is today; None if it has not moved."""
    package, _, old = name.partition(".")
    inside = ""
    while package == "kubeproof" and old:
        if old in MOVED:
            if _exists(old + inside):
                return None  # A folder that has moved into a subfolder of its own is still there, with other modules.
            new = MOVED[old] + inside
            if _exists(new):
                return f"{package}.{new}"
            parts = inside.split(".")
            if any(MOVED[old] + ".".join(parts[: end + 1]) in MOVED for end in range(1, len(parts))):
                return moved_to(f"{package}.{new}")  # It has moved again, within its new package.
            return None
        old, _, last = old.rpartition(".")
        inside = f".{last}{inside}"
    return None


def forward_names(module: str) -> Callable[[str], object]:
    """Return the `__getattr__` of a package that has taken the import path of one of its modules, and offers its names."""
    package = module.rpartition(".")[0].removeprefix("kubeproof.")

    def get_attribute(name: str) -> object:
        if name.startswith("__") or _exists(f"{package}.{name}"):
            raise AttributeError(name)  # `from package import submodule` then imports it.
        return getattr(import_module(module), name)

    return get_attribute


def _exists(module: str) -> bool:
    path = os.path.join(PACKAGE, *module.split("."))  # A scan of imports asks thousands of times, and pathlib is much slower.
    return os.path.exists(f"{path}.py") or os.path.exists(os.path.join(path, "__init__.py"))


def _add_old_names(module: ModuleType) -> None:
    for old, new in RENAMED.get(module.__name__.removeprefix("kubeproof."), {}).items():
        other, _, name = new.rpartition(":")
        source = import_module(f"kubeproof.{other}") if other else module
        setattr(module, old, getattr(source, name))


class _MovedFinder:
    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        today = moved_to(name)
        found = None if today is None else find_spec(today)
        if found is None:
            return None
        loader = cast("InspectLoader", _MovedLoader(found))
        return ModuleSpec(name, loader, origin=found.origin, is_package=found.submodule_search_locations is not None)


class _MovedLoader:
    """Loads the module itself, not a copy: what is changed or compared under one name is so under the other."""

    def __init__(self, found: ModuleSpec) -> None:
        self._found = found

    def create_module(self, _spec: ModuleSpec) -> ModuleType:
        return import_module(self._found.name)

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        old, new = module.__spec__.name, self._found.name
        module.__spec__ = self._found  # the import system has replaced it
        _add_old_names(module)
        if not hasattr(module, "__path__"):
            module.__path__ = []  # a package that is a file today: its modules have moved elsewhere
        # The import system binds a module that it loads to its package. To do so again, under the old name, would hide what the
        # package itself binds to that name: bindings.raft.model is a module, and a function of bindings.raft.
        for name, loaded in list(sys.modules.items()):
            if name.startswith(f"{new}.") and moved_to(inside := old + name.removeprefix(new)) == name:
                sys.modules.setdefault(inside, loaded)
                _add_old_names(loaded)

    def get_code(self, _fullname: str) -> CodeType | None:
        """The code, for `python -m`."""
        return cast("InspectLoader", self._found.loader).get_code(self._found.name)

    def get_source(self, _fullname: str) -> str | None:
        """The text, for tracebacks."""
        return cast("InspectLoader", self._found.loader).get_source(self._found.name)


def install_finder() -> None:
    """Let imports find the modules by their old names."""
    sys.meta_path.insert(0, _MovedFinder())
