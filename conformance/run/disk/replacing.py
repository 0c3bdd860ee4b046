"""Decides whether an output may replace the file at its path, for every command, kubeproof.toml and the Python API.

With `--sarif *.yaml`, the shell gives the first manifest to the option, so that it is no input any more. Other inputs are named
only within files, as the values of a chart are. So comparing paths is not enough, and the content must be of the output's kind.
"""

import os
import re
from codecs import BOM_UTF8
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import combinations
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.disk.output_kinds import OutputKind, name_content
from kubeproof.conformance.run.disk.tracked import may_be_tracked
from kubeproof.conformance.run.results.result import InvalidInput

_START_BYTES = 8192
_NEUTRAL_SUFFIXES = ("", ".txt", ".out", ".tmp")


class Output(NamedTuple):
    """A file that an option writes."""

    option: str
    path: str
    kind: OutputKind


class Input(NamedTuple):
    """A file or a folder that a command may read. `source` says where it is named, such as "--values"."""

    path: str
    source: str = ""
    is_named: bool = True
    """False if it may be an earlier output, as a file in a folder may, or one that a pattern has matched."""

    def describe(self) -> str:
        """Return what a message calls it."""
        noun = "input folder" if os.path.isdir(self.path) else "input"
        return f"the {noun} {self.path}" + (f" of {self.source}" if self.source else "")


def require_replaceable(outputs: Sequence[Output], inputs: Iterable[Input] = ()) -> None:
    """Raise InvalidInput if an output would replace an input, another output, or a file of another kind.

    The inputs are listed only if an output exists.
    """
    files = [output for output in outputs if not _is_stream(output.path)]
    for one, other in combinations(files, 2):
        if os.path.realpath(one.path) == os.path.realpath(other.path) or _is_same_file(one.path, other.path):
            raise InvalidInput(other.option, None, f"{other.path} is also the file of {one.option}", advice="name another file")
    existing = [output for output in files if os.path.isfile(output.path)]
    listed = [*inputs] if existing else []
    for output in existing:
        if source := next((each for each in listed if each.is_named and _is_same_file(each.path, output.path)), None):
            raise _refuse(output, f"it is {source.describe()}")
        _require_earlier_output(output, listed)


def find_descriptor(path: str) -> int | None:
    """Return the descriptor of the file that the shell has opened, if a path stands for one, as /dev/stdout does."""
    folder, _, name = path.rpartition("/")
    if folder in ("/dev/fd", "/proc/self/fd") and re.fullmatch("[0-9]{1,9}", name):
        return int(name)
    return {"/dev/stdout": 1, "/dev/stderr": 2}.get(path)


def list_mentioned(text: str, source: str = "") -> Iterator[Input]:
    """Yield what a value may name: itself, the file of FILE.py:NAME or KEY=FILE, and the words of a command."""
    for path in dict.fromkeys([text, text.rpartition(":")[0], *re.split(r"""[\s='"]+""", text)]):
        if path:
            yield Input("/dev/stdin" if path == "-" else path, source)


def _is_stream(path: str) -> bool:
    return find_descriptor(path) is not None or (os.path.exists(path) and not os.path.isfile(path))


def _require_earlier_output(output: Output, inputs: Sequence[Input]) -> None:
    kind = output.kind
    path = os.path.realpath(output.path)
    start = _read_start(path)
    if not start.strip() or re.match(kind.start, start) or path == _locate_job_summary():
        return
    is_related = bool(re.match(kind.related, start))
    content = name_content(start)
    suffix = os.path.splitext(path)[1].lower()
    is_one_line = content is None and not is_related and b"\n" not in start.strip()
    if is_one_line and suffix in kind.suffixes:  # Nothing suggests that this is not the rest of an earlier output.
        return
    if source := next((each for each in inputs if _contains(each.path, output.path)), None):
        raise _refuse(output, f"it is {'in ' if os.path.isdir(source.path) else ''}{source.describe()}")
    may_be_output = suffix in kind.suffixes or (suffix in _NEUTRAL_SUFFIXES and (is_related or is_one_line))
    if not (may_be_output and kind.suffixes and (is_related or content is None)):
        raise _refuse(output, f"it has {content or 'other text'}, and not {kind.noun}", may_delete=True)
    if may_be_tracked(Path(path)):
        raise _refuse(output, f"git tracks it, and it is not {kind.noun} that kubeproof has written", may_delete=True)


def _refuse(output: Output, reason: str, *, may_delete: bool = False) -> InvalidInput:
    advice = f"give {output.option} a file of its own" + (", or delete this one first" if may_delete else "")
    return InvalidInput(output.option, None, f"refusing to replace {output.path}: {reason}", advice=advice)


def _locate_job_summary() -> str | None:
    """Return the file that GitHub has made for this step alone, which has neither a suffix nor a known start."""
    path = os.environ.get("GITHUB_STEP_SUMMARY")
    return os.path.realpath(path) if path else None


def _read_start(path: str) -> bytes:
    """Return the start of a file. One that cannot be read is no input, and opening it tells whether it can be written."""
    with suppress(OSError), open(path, "rb") as file:
        return file.read(_START_BYTES).removeprefix(BOM_UTF8)
    return b""


def _is_same_file(one: str, other: str) -> bool:
    with suppress(OSError, ValueError):
        return os.path.samefile(one, other)
    return False


def _contains(source: str, file: str) -> bool:
    """Whether a file is the source or below it, also by a link in either direction."""
    if not os.path.isdir(source):
        return _is_same_file(source, file)
    if any(Path(locate(file)).is_relative_to(locate(source)) for locate in (os.path.abspath, os.path.realpath)):
        return True
    return any(_is_same_file(os.path.join(folder, name), file) for folder, _, names in os.walk(source) for name in names)
