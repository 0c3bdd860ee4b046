"""Loads a user's own model for `--model FILE.py[:NAME]`, and wraps it as a scenario.

The file has a function, `model` by default, that returns a `Model`. Its arguments are the sizes and options that `--set`
changes. The result is validated (own_system.py), and then explored or replayed like a built-in system. A file that has a
`Design` instead stands for the reference's controller that it names (own_design.py).

Such a file is a program, so only the command line can name it, not a scenario file or a Run.
"""

from __future__ import annotations

import sys
from annotationlib import Format
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, redirect_stdout, suppress
from inspect import signature
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.explore.own_file import MODULE, File
from kubeproof.conformance.explore.system import (
    Model,
)
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.scenarios.own_system import add_model_checks
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario

if TYPE_CHECKING:
    from kubeproof.conformance.scenarios.own_design import OwnDesign

DEFAULT_NAME = "model"
type Own = OwnModel | OwnDesign


class OwnScenario(Scenario, kw_only=True):
    """A scenario of the user's own model: `build` makes it, from the files that `list_files` returns."""

    build: Callable[..., Model]
    list_files: Callable[[], list[Path]]

    def maker(self) -> Callable[..., Model]:
        """Return the user's function."""
        return self.build

    def code(self) -> list[Path]:
        """Return the user's files."""
        return self.list_files()


class OwnModel(NamedTuple):
    """A function of an imported file."""

    path: str
    function: str
    file: File
    build: Callable[..., Model]

    def make_scenario(
        self,
        size: Mapping[str, int] = {},
        options: Mapping[str, bool | str] = {},
        settings: Iterable[str] = (),
        system: str | None = None,
    ) -> Scenario:
        """Make a scenario of these sizes and options. To replay a Run, `system` is the name of the model in the Run."""
        called = f"{self.file.path.name}:{self.function}"
        if system is not None and system.partition(":")[2] != self.function:
            raise InvalidInput("--model", None, f"expected the model of the Run, {system}, got {called}")
        own = OwnScenario(
            called, size=dict(size), options=dict(options), build=self.build, list_files=self.file.list_source_files
        )
        return validate_scenario(self.path, own, settings)


def is_own(system: str) -> bool:
    """Return whether the name of a system is that of a model in a user's file."""
    return ".py:" in system


@contextmanager
def import_model(name: str, samples: str | None = None) -> Iterator[Own]:
    """Import FILE.py[:NAME], which stays imported while the context lasts.

    Errors in the file are InvalidInput with the line. Its output goes to standard error: standard output is for results.
    `samples` is the file of a design's samples.
    """
    path, function = _split_argument(name)
    file = File(Path(path))
    with redirect_stdout(sys.stderr), file.import_temporarily() as module:
        if not _has_design(module, function):
            build = add_model_checks(file, function, _find_function(path, module, function))
            if samples is not None:
                raise InvalidInput("--samples", None, f"expected a design with --samples, but {name} is a model")
            yield OwnModel(path, function, file, build)
            return
    from kubeproof.conformance.scenarios.own_design import import_design  # It loads all of the reference.

    yield import_design(name, samples)


def is_design(name: str) -> bool:
    """Return whether FILE.py[:NAME] is a design. A file that cannot be imported is none, and its exploration reports that."""
    with suppress(InvalidInput), import_model(name) as own:
        return not isinstance(own, OwnModel)
    return False


def _has_design(module: ModuleType, function: str) -> bool:
    if callable(vars(module).get(function)):
        return False
    from kubeproof.models.typed_store import Design  # Only a file without a model waits for it.

    return any(isinstance(value, Design) for value in vars(module).values())


def _split_argument(name: str) -> tuple[str, str]:
    """Split the argument into the file and the function."""
    if name.endswith(".py"):
        return name, DEFAULT_NAME
    path, _, function = name.rpartition(":")
    if not path.endswith(".py") or not function:
        raise InvalidInput("--model", None, f"expected FILE.py or FILE.py:NAME, got {name!r}")
    return path, function


def _find_function(path: str, module: ModuleType, name: str) -> Callable[..., Model]:
    """Return the function of this name. All its arguments must have defaults."""
    found = vars(module).get(name)
    if not callable(found):
        defined = [key for key, value in vars(module).items() if getattr(value, "__module__", None) == MODULE]
        raise InvalidInput(path, None, f"expected a function {name}, which returns a Model{suggest_similar(name, defined)}")
    line = getattr(getattr(found, "__code__", None), "co_firstlineno", None)
    for key, parameter in signature(found, annotation_format=Format.FORWARDREF).parameters.items():
        if parameter.default is parameter.empty and parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            raise InvalidInput(path, line, f"{name}: expected a default value for the argument {key}")
    function: Callable[..., Model] = found
    return function
