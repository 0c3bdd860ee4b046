"""Parses JSON and YAML files into values that can tell the line of each of their fields.

Errors should point to a line, but storing a position for every field of a large dump would be slow. So YAML is converted to
JSON text in which every key stays on its original line (`yaml_bodies`), and each value keeps that text in its `Origin`. A line
is looked up only when a message needs it.

Input is often pasted from a terminal, so prompts, commands and Markdown fences between the objects are skipped.
"""

import json
import os
import re
from bisect import bisect
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import measure_nesting, read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.invisible import NO_BREAK_SPACE, REPLACE_IT, find_no_break_space
from kubeproof.conformance.run.text.english import LONGEST_TEXT, shortened
from kubeproof.conformance.systems.kubernetes.inputs.parsing.helm_output import strip_helm_output
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_documents

PROMPT = rb"(?:[^\s{\"'].{0,99})?[$#%>] ?"
COMMAND = re.compile(
    rb"^(?:%b)?(?:kubectl|oc|k|helm|kustomize) \S.*$(?=\s*(?:apiVersion:|---|[{[]|No resources|\Z))" % PROMPT
    + rb"|^(?!#)(?:%b)?(?:kubectl|oc|k) \S.*$|^(?![\w.-]+: )%b\s*\Z|^```.*$" % (PROMPT, PROMPT)
    + rb"|^No resources found.*$|^==== START logs for (?s:.*?)(?:==== END logs for .*$|\Z)",
    re.MULTILINE,
)
"""What stands between objects: in a copied text commands, prompts and the fences of Markdown; in `cluster-info dump` logs.

A command behind # may be a comment in the middle of an object, so it counts only if another object follows.
"""
SOURCE = re.compile(rb"^# Source: *(\S.*?)\r?$", re.MULTILINE)
"""`helm template` writes this before each document."""
JSON = re.compile(rb'\s*(?:\{\s*["}]|\[)')
TEMPLATE = re.compile(rb"^[^#\n]*\{\{")
TAB = re.compile(rb" *\t")
KEY_WITH_NO_BREAK_SPACE = re.compile(r'"(?:[\w./-]{1,320}:|-)?\\u00a0|\\u00a0":')
"""In JSON, what YAML has made of a key with a no-break space before it, after it or after its colon."""
DEPTH_MAX = 200
REMEMBERED_BYTES_MAX = 1 << 20
LARGE_DOCUMENT_BYTES = 1 << 14
SEPARATOR = re.compile(rb"\n(# Source:.*\n(?: *(?:#(?! Source:).*|\r)?\n)*)?(?=---\r?\n)")
ANCHOR = re.compile(rb"&(?<=[\s\[{,:?]&)[\w-]")
TOO_DEEP = "expected objects, got too deeply nested values"
UNRENDERED = "expected manifests, got a template: give the output of `helm template`"
TABBED = "expected spaces in the indentation, got a tab, which YAML forbids"
_DECODER = json.JSONDecoder()
_BETWEEN = re.compile(r"[\s,:]*")
_SPACE = re.compile(r"\s*")

Key = str | int


class Kustomized(NamedTuple):
    """An object in JSON before and after kustomize, and the kustomization or application that renders it."""

    written: str
    rendered: str
    renderer: Location


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a value is written. `source` is the template of a chart that has produced it."""

    file: str
    first_line: int = 1
    source: str | None = None
    text: str = field(default="", repr=False)
    """The value in JSON, from `first_line` on."""
    is_rendered: bool = False
    """Whether the file is what the value was rendered from. Then all its fields count as written on `first_line`."""
    owner: str | None = None
    """The custom object for which the value stands."""
    lender: str | None = None
    """The other application that deploys the value, so that it exists independently of this release."""
    unset_variables: tuple[str, ...] = ()
    """The variables in the value that Flux has replaced by nothing."""
    kustomized: Kustomized | None = field(default=None, repr=False, compare=False)
    """What kustomize has made of the object in the file."""

    @property
    def line(self) -> int:
        """The line of its first field."""
        return self.find_line()

    @property
    def foreign_source(self) -> str | None:
        """The source, unless the file is that template."""
        return None if self.is_rendered and self.source and self.file.endswith(self.source.partition("/")[2]) else self.source

    def find_line(self, *keys: Key) -> int:
        """Return the line of the field at a path, or of its closest ancestor that exists."""
        if self.is_rendered:
            return self.first_line
        position = _find_first_key(self.text, 0)
        value = 0
        for key in keys:
            found = [member for member in _scan_members(self.text, value) if member.key == key]
            if not found:
                break
            position = _find_first_key(self.text, found[-1].start)
            value = found[-1].value_start
        return self.first_line + self.text.count("\n", 0, position)

    def make_error(self, problem: str, *keys: Key) -> InvalidInput:
        """Return an error at the line of a field."""
        if self.owner:
            problem = f"{self.owner}, read as {problem}"
        advice = ""
        if found := "\\u00a0" in self.text and NO_BREAK_SPACE not in problem and KEY_WITH_NO_BREAK_SPACE.search(self.text):
            line = self.first_line + self.text.count("\n", 0, found.start())
            advice = f"{'it' if self.is_rendered else f'line {line}'} has {NO_BREAK_SPACE}"
        problem = self.format_problem(problem)
        return InvalidInput(self.file, self.find_line(*keys), problem, source=self.foreign_source, advice=advice)

    def format_problem(self, problem: str, length_max: int = LONGEST_TEXT) -> str:
        """Return a problem in one line, with the template in which it is."""
        source = f" (from {self.foreign_source})" if self.foreign_source else ""
        return shortened(" ".join(problem.splitlines()), length_max) + source

    def __str__(self) -> str:
        return f"{self.file}:{self.line}{f' ({self.foreign_source})' if self.foreign_source else ''}"


class Document(NamedTuple):
    """A JSON value and where it is written."""

    value: Any
    origin: Origin

    def iter_members(self) -> Iterator[tuple[Key, Document]]:
        """Yield the elements of a list, or the fields of an object. A duplicate key is yielded each time."""
        text = self.origin.text
        line = self.origin.first_line
        counted = 0
        for member in _scan_members(text, 0):
            line = line + text.count("\n", counted, member.value_start)
            counted = member.value_start
            yield member.key, Document(member.value, replace(self.origin, first_line=line, text=text[counted : member.end]))


class Location(NamedTuple):
    """A line of a file."""

    file: str
    line: int


class Printed(NamedTuple):
    """The output of a command, which stands for a file."""

    command: str
    text: bytes
    locate: Callable[[str, str, str | None, str | None], Location] | None = None
    """Finds where an object is written, by its kind, its name, its namespace and its source."""
    trace: Callable[[str, str, str | None, str], Kustomized | None] | None = None
    """Finds what kustomize has made an object from, by its kind, its name, its namespace and its text."""

    def __str__(self) -> str:
        return self.command


def read_documents(file: str | Printed, limits: Limits, *, merges_override: bool = False) -> Iterator[Document]:
    """Yield the non-empty values in a file, which may be compressed, or "-" for standard input. Raises InvalidInput.

    `merges_override` the keys before them if the file is for kubectl (`convert_documents`).
    """
    path = str(file)
    text = strip_helm_output(file.text if isinstance(file, Printed) else read_text(file, limits))
    start = 0
    line = 1
    for command in [*COMMAND.finditer(text), None]:
        end = command.start() if command else len(text)
        part = text[start:end]
        is_json = JSON.match(part) and b"\n---" not in part and b"\n#" not in part
        parse = _parse_json if is_json else partial(_parse_yaml, merges_override=merges_override)
        for document in parse(path, line, part):
            limits.check()
            # The JSON decoder accepts values that are too deep for the recursion of later steps.
            if measure_nesting(document.value) > DEPTH_MAX:
                raise InvalidInput(path, None, TOO_DEEP)
            if document.value is not None:
                yield document
        following = command.end() if command else end
        line += text.count(b"\n", start, following)
        start = following


def read_mappings(path: Path) -> list[dict[str, Any]]:
    """Return the mappings in a file of Helm or kustomize. What is wrong with it is for those programs to say."""
    try:
        found = [*read_documents(str(path), Limits())] if os.path.isfile(path) else []
    except InvalidInput:
        return []
    return [document.value for document in found if isinstance(document.value, dict)]


def _parse_json(path: str, first_line: int, part: bytes) -> Iterator[Document]:
    """Yield JSON values that follow each other, as in the output of several commands."""
    try:
        text = part.decode()
        start = 0
        end = 0
        line = first_line
        while (at := _skip(_SPACE, text, end)) < len(text):
            line += text.count("\n", start, at)
            start = at
            value, end = _DECODER.raw_decode(text, start)
            yield Document(value, Origin(path, line, None, text[start:end]))
    except json.JSONDecodeError as error:
        raise InvalidInput(path, first_line + error.lineno - 1, f"expected JSON: {error.msg}") from None
    except UnicodeDecodeError as error:
        raise InvalidInput(path, None, f"expected text in UTF-8 or UTF-16: {error}") from None
    except ValueError as error:  # a number with too many digits
        raise InvalidInput(path, line, f"expected JSON: {error}") from None
    except RecursionError:
        raise InvalidInput(path, None, TOO_DEEP) from None


def _parse_yaml(path: str, line: int, text: bytes, *, merges_override: bool) -> Iterator[Document]:
    for part in _isolate_large_documents(text):
        # Without a merge key, all readers share one conversion.
        yield from _parse_yaml_part(path, line, part, merges_override=merges_override and b"<<" in part)
        line += part.count(b"\n")


def _isolate_large_documents(text: bytes) -> list[bytes]:
    """Split YAML around each large document, so that a CRD is converted once for all versions and environments."""
    if len(text) <= LARGE_DOCUMENT_BYTES or text.startswith(b"%") or b"\n%" in text:  # A directive precedes its separator.
        return [text]
    if ANCHOR.search(text):  # All documents share one limit for what aliases expand to.
        return [text]
    cuts = {0, len(text)}
    # Helm's comment precedes the separator if a template starts with one of its own.
    starts = [found.end() for found in SEPARATOR.finditer(text) if not found[1]]
    for start, end in pairwise([0, *starts, len(text)]):
        if end - start > LARGE_DOCUMENT_BYTES:
            cuts |= {start, end}
    return [text[start:end] for start, end in pairwise(sorted(cuts))]


def _parse_yaml_part(path: str, first_line: int, part: bytes, *, merges_override: bool) -> Iterator[Document]:
    lines, sources = _find_sources(first_line, part)
    line = first_line
    convert = _convert_once if len(part) <= REMEMBERED_BYTES_MAX else convert_documents
    try:
        for text in convert(part, merges_override=merges_override):
            origin = Origin(path, line, None, text)
            last = bisect(lines, origin.line) - 1
            if last >= 0 and lines[last] >= line:  # An earlier comment belongs to an earlier document.
                origin = replace(origin, source=sources[last])
            yield Document(json.loads(text), origin)
            line += text.count("\n")
    except NotYaml as error:
        if template := _find_template_near(part, error.line):
            raise InvalidInput(path, first_line + template - 1, UNRENDERED) from None
        if error.line and any(map(TAB.match, part.splitlines()[error.line - 1 : error.line])):
            raise InvalidInput(path, first_line + error.line - 1, TABBED) from None
        if line_with_space := find_no_break_space(part, error.line):
            raise InvalidInput(path, first_line + line_with_space - 1, REPLACE_IT) from None
        # The name of an unknown anchor may be a password that starts with *.
        problem = "unknown anchor; a text that starts with * needs quotes" if "unknown anchor" in error.problem else error.problem
        raise InvalidInput(path, error.line and first_line + error.line - 1, f"expected JSON or YAML: {problem}") from None


@lru_cache(maxsize=4096)
def _convert_once(part: bytes, *, merges_override: bool) -> tuple[str, ...]:
    """Convert YAML to JSON. A file of a repository is read to discover, render and locate its objects, in two versions."""
    return tuple(convert_documents(part, merges_override=merges_override))


def _find_sources(line: int, part: bytes) -> tuple[list[int], list[str]]:
    """Return the line numbers of Helm's `# Source:` comments, and the templates that they name."""
    lines = []
    sources = []
    counted = 0
    for found in SOURCE.finditer(part):
        line = line + part.count(b"\n", counted, found.start())
        counted = found.start()
        lines.append(line)
        sources.append(found[1].decode(errors="replace"))
    return lines, sources


def _find_template_near(part: bytes, line: int | None) -> int | None:
    """Return the line with `{{` near an error, if any. Elsewhere it proves nothing, since ConfigMaps may contain templates."""
    near = enumerate(part.split(b"\n")[: (line or 0) + 1], 1)
    return next((number for number, text in near if line and number >= line - 2 and TEMPLATE.match(text)), None)


class _Member(NamedTuple):
    key: Key
    value: Any
    start: int
    value_start: int
    end: int


def _scan_members(text: str, at: int) -> Iterator[_Member]:
    """Yield the members of the JSON value that starts at a position. A scalar has none."""
    opening = text[at : at + 1]
    end = at + 1
    number = 0
    while opening in ("{", "[") and text[start := _skip(_BETWEEN, text, end)] not in "}]":
        key, end = _DECODER.raw_decode(text, start) if opening == "{" else (number, start)
        value, end = _DECODER.raw_decode(text, value_start := _skip(_BETWEEN, text, end))
        yield _Member(key, value, start, value_start, end)
        number += 1


def _find_first_key(text: str, at: int) -> int:
    """Return the position of an object's first key. In converted YAML, its brace is on the line of the preceding key."""
    return _skip(_SPACE, text, at + 1) if text[at : at + 1] == "{" else at


def _skip(pattern: re.Pattern[str], text: str, at: int) -> int:
    return pattern.match(text, at).end()  # type: ignore[union-attr] # it matches everywhere
