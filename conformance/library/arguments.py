"""Converts the arguments of the library's functions to what the engines take."""

import os
import pathlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from inspect import getsourcefile
from tempfile import NamedTemporaryFile
from typing import Any

import msgspec

from kubeproof.conformance.commands.execution import Execution, connect_to_ray
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert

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


def save_events(events: object) -> str:
    """Write a trace to a private temporary file, whose lines a result can cite. Return its path. Raises InvalidInput."""
    if isinstance(events, Mapping) or not isinstance(events, Iterable):
        raise InvalidInput("check()", None, f"expected a path or a list of dictionaries, got a {type(events).__name__}")
    lines = [_encode_event(event, number) for number, event in enumerate(events, 1)]
    with NamedTemporaryFile(prefix="kubeproof-", suffix=".ndjson", delete=False) as file:
        file.writelines(lines)
    return file.name


def _encode_event(event: object, number: int) -> bytes:
    if not isinstance(event, Mapping):
        problem = f"expected a dictionary, got a {type(event).__name__}; give each file as an argument of its own"
        raise InvalidInput("check()", None, f"event {number}: {problem}")
    try:
        return msgspec.json.encode(dict(event)) + b"\n"
    except TypeError as error:
        raise InvalidInput("check()", None, f"event {number}: expected values that JSON has: {error}") from None


def locate_function(function: Callable[..., object]) -> str:
    """Return a function as FILE.py:NAME."""
    file = getsourcefile(function)
    name = getattr(function, "__qualname__", "")
    if file is None or not name.isidentifier():
        raise InvalidInput(name or repr(function), None, "expected a function at the top of a Python file")
    return f"{file}:{name}"


def read_arguments[Decoded](type_: type[Decoded], function: str, /, **keys: Any) -> Decoded:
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
