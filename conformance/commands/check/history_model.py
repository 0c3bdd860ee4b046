"""Resolves the option `--model` of `kubeproof check`.

A client history is linearizable only with respect to a sequential model of the shared object, such as a register or a mutex.
The option names a built-in model, or a Python file with a subclass of histories.Model. An exception in that file is the user's
mistake, and is reported with its line instead of as an internal error.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar

if TYPE_CHECKING:
    from types import ModuleType

    from kubeproof.conformance.histories import Model


@contextmanager
def open_history_model(name: str | None) -> Iterator[Model | None]:
    """Yield the built-in model of this name, or that of a user's file, which stays imported during the block."""
    if name is None:
        yield None
        return
    from kubeproof.conformance.explore.own_file import File
    from kubeproof.conformance.histories.known import MODELS

    if name in MODELS:
        yield MODELS[name]
        return
    path, _, defined = (name, "", "") if name.endswith(".py") else name.rpartition(":")
    if not path.endswith(".py"):
        raise InvalidInput("--model", None, f"expected FILE.py[:NAME] or one of {', '.join(MODELS)}, got {name!r}")
    with redirect_stdout(sys.stderr), File(Path(path)).import_temporarily() as module:  # A model may print.
        yield _instantiate_model(path, module, defined)


def _instantiate_model(path: str, module: ModuleType, name: str) -> Model:
    """Return an instance of the file's model class with this name, or without a name, of its only one."""
    from kubeproof.conformance.histories import Model

    models = {key: each for key, each in vars(module).items() if isinstance(each, type) and issubclass(each, Model)}
    own = {key: each for key, each in models.items() if each.__module__ == module.__name__}
    if name in own:
        return own[name]()
    if not name and len(own) == 1:
        [only] = own.values()
        return only()
    wanted = f"a class {name}{suggest_similar(name, own)}" if name else f"one class, got {', '.join(own) or 'none'}"
    raise InvalidInput(path, None, f"expected {wanted}: a subclass of kubeproof.conformance.histories.Model")
