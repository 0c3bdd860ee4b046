"""The on-disk format of checkpoints (checkpoint.py) and of cached local steps (known_steps.py).

A folder has one `.npy` file for each array, and one pickle with all other values. It is written under a temporary name and then
renamed, so it is complete even if the process is killed. `compute_cache_key` computes the digest that tells whether saved
data still matches the code.

The pickled values are immutable objects of kubeproof or of the user's model. A restricted unpickler creates no others: a file
can name such classes, but cannot contain code.
"""

import importlib
import io
import os
import pickle
import shutil
from collections.abc import Iterable, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple
from uuid import uuid4

import numpy as np

import kubeproof
from kubeproof.conformance.explore.dependencies import ENGINE, PACKAGE, find_dependencies, is_installed
from kubeproof.conformance.run.results.result import InvalidInput

FORMAT = (ENGINE / "local_steps.py", *(ENGINE / "compiled").glob("*.py"))
"""The source files that determine the format of saved steps."""
VALUES = "values"
ALLOWED = {("fractions", "Fraction"), ("builtins", "frozenset"), ("collections", "Counter")}
own_modules: set[str] = set()
"""The modules of a model named on the command line, while it is explored (scenarios/own_model.py)."""


class Saved(NamedTuple):
    """Arrays by name, which may be large, and values by name."""

    arrays: Mapping[str, Any]
    values: Mapping[str, Any]


def compute_cache_key(code: Iterable[Path], *parts: object) -> str:
    """Return a digest of the arguments and of all that this code may run, since another version may have other local steps.

    A user's `code` has just been imported. Any other file that has changed since its import may differ from the code that runs,
    so the key is then made random, and matches nothing.
    """
    digest = sha256(repr(parts).encode())
    code = [*code]
    imported_now = {path for path in code if not path.is_relative_to(PACKAGE)}
    for path in find_dependencies([*code, *FORMAT]):
        if path not in imported_now and path.stat().st_mtime > kubeproof.IMPORTED_AT:
            digest.update(uuid4().bytes)
        name = path.relative_to(PACKAGE) if path.is_relative_to(PACKAGE) else path.name
        content = _read_size_and_mtime(path) if is_installed(path) else path.read_bytes()
        digest.update(f"{name}\0{len(content)}\0".encode())
        digest.update(content)
    return digest.hexdigest()


def _read_size_and_mtime(path: Path) -> bytes:
    status = path.stat()
    return f"{status.st_size} {status.st_mtime_ns}".encode()


def write(folder: Path, saved: Saved) -> None:
    """Write a folder, replacing an existing one."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    new, old = (folder.with_name(f".{folder.name}-{os.getpid()}-{which}") for which in ("new", "old"))
    shutil.rmtree(new, ignore_errors=True)
    new.mkdir()
    for name, array in saved.arrays.items():
        np.save(new / f"{name}.npy", array, allow_pickle=False)
    (new / VALUES).write_bytes(pickle.dumps((sorted(saved.arrays), dict(saved.values))))
    if folder.exists():
        folder.rename(old)
    new.rename(folder)
    shutil.rmtree(old, ignore_errors=True)


def recover(folder: Path) -> None:
    """Clean up after a `write` that was killed: keep the last complete folder, and remove the temporary ones.

    No other process may be writing this folder.
    """
    for old in folder.parent.glob(f".{folder.name}-*-old"):
        if not folder.exists():  # it was renamed, and the new one not yet
            old.rename(folder)
    for left in folder.parent.glob(f".{folder.name}-*"):
        shutil.rmtree(left, ignore_errors=True)


def read(folder: Path) -> Saved:
    """Read a folder. Raises InvalidInput if it has other contents than `write` produces."""
    try:
        names, values = _RestrictedUnpickler(io.BytesIO((folder / VALUES).read_bytes())).load()
        arrays = {name: np.load(folder / f"{name}.npy", mmap_mode="r", allow_pickle=False) for name in names}
        return Saved(arrays, dict(values))
    except Exception as error:  # a file that was not written by `write` may raise anything
        problem = " ".join(f"{type(error).__name__}: {error}".split())[:200]
        raise InvalidInput(str(folder), None, f"expected what an exploration has saved, got {problem}; delete it") from error


class _RestrictedUnpickler(pickle.Unpickler):
    """Creates objects only of the program's classes and of a few harmless ones."""

    def find_class(self, module: str, name: str) -> Any:
        if (module, name) in ALLOWED:
            return super().find_class(module, name)
        is_known = module.startswith("kubeproof.") or module in own_modules
        if is_known and isinstance(found := getattr(importlib.import_module(module), name, None), type):
            return found
        raise pickle.UnpicklingError(f"{module}.{name} is not allowed here")
