"""Converts the arguments of the library's functions to what the engines take."""

from __future__ import annotations

import os
import pathlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from inspect import getsourcefile
from typing import Any

from kubeproof.conformance.commands.execution import Execution, connect_to_ray
from kubeproof.conformance.run.configuration import Decoded, InvalidKey, convert
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput

Path = str | os.PathLike[str]
Names = str | Iterable[str]
Paths = Path | Iterable[Path]
Setting = int | bool | str


def list_names(given: Paths) -> list[str]:
    """Return names or paths as a list. A text is one name, although Python can iterate over it."""
    if isinstance(given, str | os.PathLike):
        return [os.fspath(given)]
    return [os.fspath(name) for name in given]


def format_path(path: Path | None) -> str | None:
    """Return an optional path as text."""
    return None if path is None else os.fspath(path)


def locate_function(function: Callable[..., object]) -> str:
    """Return a function as FILE.py:NAME."""
    file = getsourcefile(function)
    name = getattr(function, "__qualname__", "")
    if file is None or not name.isidentifier():
        raise InvalidInput(name or repr(function), None, "expected a function at the top of a Python file")
    return f"{file}:{name}"


def read_arguments(type_: type[Decoded], function: str, /, **keys: Any) -> Decoded:
    """Validate arguments like the same keys of kubeproof.toml. Raises InvalidInput."""
    try:
        return convert(keys, type_)
    except InvalidKey as error:
        raise InvalidInput(f"{function}()", None, error.describe()) from None


@contextmanager
def open_execution(
    time_limit_s: float | None,
    memory_limit_mb: float | None,
    jobs: int | None = None,
    ray: str | None = None,
    out: Path | None = None,
) -> Iterator[Execution]:
    """Yield how the jobs of a function are executed. The limits are for each job. Raises InvalidInput."""
    if jobs is not None and jobs < 1:
        raise InvalidInput("jobs", None, f"expected at least 1, got {jobs}")
    folder = None if out is None else pathlib.Path(out)
    with ExitStack() as resources:
        yield Execution(partial(Limits, time_limit_s, memory_limit_mb), resources, jobs, connect_to_ray(ray), folder)
