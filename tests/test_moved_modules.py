"""Modules that have moved are imported by their old names, too."""

from __future__ import annotations

import subprocess
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest

import kubeproof
from kubeproof.conformance import systems
from kubeproof.conformance.compatibility.modules import MOVED, RENAMED
from kubeproof.impl import election, raft, store

SPLIT = "conformance.systems.kubernetes.manifests"
ELSEWHERE = {old: new for old, new in MOVED.items() if not new.startswith(f"{old}.") and old != SPLIT}


@pytest.fixture(autouse=True)
def _restore_subpackages():
    """`bindings` is `systems`, so importing `bindings.lease` rebinds `systems.lease`, through which other tests patch."""
    before = dict(vars(systems))
    yield
    vars(systems).update(before)


@pytest.mark.parametrize(("old", "new"), ELSEWHERE.items())
def test_old_names_are_the_modules_of_today(old: str, new: str) -> None:
    assert import_module(f"kubeproof.{old}") is import_module(f"kubeproof.{new}")


@pytest.mark.parametrize("new", RENAMED)
def test_renamed_names_are_in_modules_of_old_names(new: str) -> None:
    old, moved = max(((old, today) for old, today in ELSEWHERE.items() if new.startswith(today)), key=lambda pair: len(pair[1]))
    module = import_module(f"kubeproof.{old}{new.removeprefix(moved)}")
    for before, today in RENAMED[new].items():
        other, _, name = today.rpartition(":")
        assert getattr(module, before) is getattr(import_module(f"kubeproof.{other or new}"), name)


def test_a_folder_that_has_moved_into_itself():
    old = "kubeproof.conformance.systems.kubernetes"
    assert import_module(f"{old}.formats") is import_module(f"{old}.logs.formats")
    assert import_module(f"{old}.model.failover").__name__ == f"{old}.model.failover"
    assert import_module(f"{old}.rules.capacity") is import_module(f"{old}.logs.rules.pools")
    assert import_module(old).__name__ == old


def test_an_old_name_of_a_job_hides_no_folder_of_a_command():
    program = """
import kubeproof.conformance.jobs.failover
import kubeproof.conformance.commands.failover.options
print(kubeproof.conformance.commands.failover.options.DEFAULTS.seeds)
"""
    assert run(program) == "3\n"


def test_a_folder_of_which_a_part_has_stayed():
    for name in "checking", "search", "search.search", "fields.releases":
        assert import_module(f"kubeproof.{SPLIT}.{name}") is import_module(f"kubeproof.conformance.manifests.{name}")
    assert import_module(f"kubeproof.{SPLIT}.releases").__name__ == f"kubeproof.{SPLIT}.releases"


def test_a_module_that_has_moved_twice():
    old = "kubeproof.conformance.systems.kubernetes"
    assert import_module(f"{old}.audit") is import_module(f"{old}.logs.readers.audit")
    assert find_spec(f"{old}.logs.nothing") is None


@pytest.mark.parametrize(
    ("parent", "module", "name"),
    [
        ("systems.kubernetes.logs", "facts", "ADDED"),
        ("systems.kubernetes.logs", "history", "Version"),
        ("failover", "bounds", "Bounds"),
        ("failover", "simulation", "simulate"),
    ],
)
def test_a_module_that_has_become_a_package_keeps_its_names(parent, module, name):
    package = f"kubeproof.conformance.{parent}.{module}"
    assert getattr(import_module(package), name) is getattr(import_module(f"{package}.{module}"), name)


@pytest.mark.parametrize("name", kubeproof.__all__)
def test_exported_names_are_those_of_their_modules(name):
    value = getattr(kubeproof, name)
    assert value is getattr(import_module(value.__module__), name)


def test_each_name_that_a_package_exports_exists():
    """Ruff checks `__all__` in other modules, but in a package it takes any name for a submodule."""
    root = Path(kubeproof.__file__).parent
    files = [file for folder in ("models", "impl", "conformance") for file in (root / folder).rglob("__init__.py")]
    folders = [file.parent.relative_to(root) for file in files if "__all__" in file.read_text()]
    packages = [import_module(".".join(["kubeproof", *folder.parts])) for folder in folders]
    assert packages
    assert [(package.__name__, name) for package in packages for name in package.__all__ if not hasattr(package, name)] == []


def test_nothing_is_hidden() -> None:
    """A module that is there under an old name could not be imported."""
    root = Path(kubeproof.__file__).parent
    paths = [root / old.replace(".", "/") for old in ELSEWHERE]
    assert not [path for path in paths if path.with_suffix(".py").exists() or (path / "__init__.py").exists()]


def run(program: str) -> str:
    done = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, check=False)
    assert not done.stderr
    return done.stdout


def test_the_old_name_first() -> None:
    """What a package binds stays, whichever name is imported first."""
    program = """
import kubeproof.conformance.bindings.raft.model
from kubeproof.conformance.bindings.raft import model
from kubeproof.conformance.systems.raft.model import model as today
from kubeproof.conformance.bindings.raft.setup import Setup
print(model is today, callable(model), Setup.__module__)
"""
    assert run(program) == "True True kubeproof.conformance.systems.raft.model.setup\n"


def test_an_old_name_in_a_module_that_is_already_loaded() -> None:
    program = """
from kubeproof.conformance.systems.kubernetes.model.programs import Suspended
from kubeproof.conformance.systems.control_plane.programs import Busy
print(Busy is Suspended)
"""
    assert run(program) == "True\n"


def test_modules_keep_their_specification() -> None:
    module = import_module("kubeproof.conformance.limits")
    assert module.__spec__ is not None
    assert module.__spec__.name == module.__name__ == "kubeproof.conformance.run.limits"


def test_old_names_can_be_run() -> None:
    command = [sys.executable, "-m", "kubeproof.conformance.adapters.pysyncobj", "no such version"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr[:16]) == (1, "expected some of")


def test_an_unknown_name_is_unknown() -> None:
    assert find_spec("kubeproof.conformance.trace.nothing") is None
    with pytest.raises(ModuleNotFoundError):
        import_module("kubeproof.conformance.trace.nothing")


@pytest.mark.parametrize("part", [election, raft, store], ids=lambda part: part.__name__)
def test_bugs_are_switched_on_by_their_old_name(part: Any) -> None:
    name = next(iter(part.MISTAKES))
    faults = part.Faults(**{name: True})
    settings = (
        {"id": 1, "election_tick": 10, "heartbeat_tick": 1, "storage": raft.MemoryStorage(), "draw_election_timeout": int}
        if part is raft
        else {}
    )
    made = (part.Config if part is raft else part.Options)(**settings, faults=faults)
    assert made.bugs == part.Bugs(**{name: True}) != part.Bugs()
