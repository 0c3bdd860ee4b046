"""`kubeproof check --model`: the model of the object that a client history is about."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.run.names import similar
from kubeproof.conformance.run.verdict import InvalidInput

if TYPE_CHECKING:
    from types import ModuleType

    from kubeproof.conformance.histories import Model


class Chosen(NamedTuple):
    """A model. `explained` turns an exception from the user's file into InvalidInput with the line."""

    model: Model | None = None
    explained: Callable[[Exception], BaseException] = lambda error: error


@contextmanager
def chosen_model(name: str | None) -> Iterator[Chosen]:
    """The model with a name, or that of a user's file, which stays imported while the context lasts."""
    if name is None:
        yield Chosen()
        return
    from kubeproof.conformance.explore.own_file import File
    from kubeproof.conformance.histories.known import MODELS

    if name in MODELS:
        yield Chosen(MODELS[name])
        return
    path, _, defined = (name, "", "") if name.endswith(".py") else name.rpartition(":")
    if not path.endswith(".py"):
        raise InvalidInput("--model", None, f"expected FILE.py[:NAME] or one of {', '.join(MODELS)}, got {name!r}")
    file = File(Path(path))
    with ExitStack() as stack:
        with redirect_stdout(sys.stderr):
            module = stack.enter_context(file.imported())
        yield Chosen(_defined(path, module, defined), file.explained)


def _defined(path: str, module: ModuleType, name: str) -> Model:
    """An instance of the class with this name, or of the only one."""
    from kubeproof.conformance.histories import Model

    models = {key: each for key, each in vars(module).items() if isinstance(each, type) and issubclass(each, Model)}
    own = {key: each for key, each in models.items() if each.__module__ == module.__name__}
    if name not in own and (name or len(own) != 1):
        wanted = f"a class {name}{similar(name, own)}" if name else f"one class, got {', '.join(own) or 'none'}"
        raise InvalidInput(path, None, f"expected {wanted}: a subclass of kubeproof.conformance.histories.Model")
    return own[name]() if name else next(iter(own.values()))()
