"""Texts and fields that know their lines, also inside another file or a template.

Repositories often have only a template, for clusterctl, Ansible or envsubst. Most of its variables stand for names and
addresses, which decide no time. So a template is read, and only a variable in a decisive place becomes a gap.
"""

import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import accumulate
from typing import Any

from kubeproof.conformance.outages.inputs.records import Setting, Source
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document, Key, Origin

WITH_DEFAULT = re.compile(r"\$\{\w+:?[-=]([^${}\n]*)\}")
EXPRESSION = re.compile(r"\{\{.{0,500}?\}\}|#\{.{0,500}?\}#|\$\{[^{}\n]*\}|<%=.{0,500}?%>|<[A-Za-z][\w .-]{0,60}>")
STATEMENT = re.compile(
    r"\{%(?s:.{0,500}?)%\}|#%.{0,500}?%#|(?:^|(?<=\s))%\{~? *(?:for|if|else|end)[^}\n]{0,500}\}|<%[^=].{0,500}?%>"
    r"|\{\{-? *(?:if|else|end|range|with|define)\b.{0,500}?\}\}|^ *\{\{-.*\}\} *$",
    re.MULTILINE,
)
"""The conditions and loops of Jinja, Terraform, ERB and Go."""
INLINE = re.compile(r"^([ \t]*[^\s{][^{\n]{0,200})\{%-? *(if)\b.{0,500}endif *-?%\}", re.MULTILINE)
"""A condition within a line chooses a value, as a variable does."""
COMMENT = re.compile(r"\{#.{0,2000}?#\}", re.DOTALL)
COLOUR = re.compile(r"\x1b(?:\[[0-9;:?]{0,40}[A-Za-z]|\(B)")
"""What a terminal, a pager or `grep --color` leaves in a saved file."""
LOOP = re.compile(r"\b(for|range|each)\b")


def has_variable(text: str) -> bool:
    """Whether a template has left a part of a value open."""
    return bool(re.search(r"\$[\w{(]|\{\{|<\w|^[_@%]*[A-Z][A-Z_]+[@%]*$", text))


def is_encrypted(text: str) -> bool:
    """Whether SOPS has replaced a value."""
    return text.startswith("ENC[")


@dataclass(frozen=True)
class Text:
    """The content of a file, or of a field that holds one. Any line end becomes LF, and colour codes are dropped."""

    file: str
    content: str
    first_line: int = 1
    is_quoted: bool = False
    """Whether its line breaks are escapes, so that all of it counts as written on its first line."""
    folder: str = ""
    """The folder that the user gave, if the file was found in it and not named itself."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "content", re.sub(r"\r\n?", "\n", COLOUR.sub("", self.content)))

    @cached_property
    def lines(self) -> list[str]:
        """Its lines."""
        return self.content.split("\n")

    @property
    def is_template(self) -> bool:
        """Whether it has the marks of a template."""
        return any(mark in self.content for mark in ("{{", "{%", "<%", "${", "%{", "#{"))

    def locate(self, line: int = 1) -> Source:
        """Return where one of its lines is written."""
        return Source(self.file, self.first_line if self.is_quoted else self.first_line + line - 1)

    def list_statements(self) -> dict[int, str]:
        """Return the conditions and loops of a template, by their lines."""
        starts = [*accumulate((len(line) + 1 for line in self.lines), initial=0)]
        return {bisect_right(starts, found.start()): found[0] for found in STATEMENT.finditer(self.content)}

    def mask(self) -> Text:
        """Return a template with the same lines, without statements, and with a word such as `$1` for each expression."""
        numbers: dict[str, int] = {}
        content = INLINE.sub(r"\1{{ \2 }}", self.content)
        for pattern in (COMMENT, STATEMENT):
            content = pattern.sub(lambda found: "\n" * found[0].count("\n"), content)
        content = WITH_DEFAULT.sub(r"\1", content)
        content = EXPRESSION.sub(lambda found: f"${numbers.setdefault(found[0], len(numbers) + 1)}", content)
        return replace(self, content=content)


@dataclass(frozen=True)
class Field:
    """A part of a document that nothing has validated. One that is absent has the value None, and is false."""

    value: Any
    origin: Origin
    within: Text
    keys: tuple[Key, ...] = ()

    def __bool__(self) -> bool:
        return self.value not in (None, "", [], {})

    def get(self, *names: str) -> Field:
        """Return the field at a path."""
        value = self.value
        for name in names:
            value = value.get(name) if isinstance(value, dict) else None
        return replace(self, value=value, keys=(*self.keys, *names))

    def list_keys(self) -> list[str]:
        """Return the keys of a mapping."""
        return [*self.value] if isinstance(self.value, dict) else []

    def list_items(self) -> list[Field]:
        """Return the elements of a list. A single value stands for a list of itself."""
        if not isinstance(self.value, list):
            return [self] if self else []
        return [replace(self, value=value, keys=(*self.keys, number)) for number, value in enumerate(self.value)]

    def iter_members(self) -> Iterator[tuple[str, Field]]:
        """Yield the fields of a whole document as documents. In a large one, that finds their lines much faster."""
        for key, member in Document(self.value, self.origin).iter_members():
            yield str(key), Field(*member, self.within)

    def read_entries(self) -> dict[str, Setting]:
        """Read a mapping, or a list of names and values. Raises InvalidInput."""
        if isinstance(self.value, dict):
            return {name: self.get(name).setting for name in self.value}
        if isinstance(self.value, str) and has_variable(self.value):
            return {str(self.keys[-1]): self.setting}
        entries = {}
        for item in self.list_items():
            if not item.get("name"):
                raise reject(self.source, f"{'.'.join(map(str, self.keys))}: expected a list of names and values")
            value = Setting("$valueFrom", item.source) if item.get("valueFrom") else item.get("value").setting
            entries[item.get("name").text] = value
        return entries

    def walk(self) -> Iterator[Field]:
        """Yield it and all that it contains."""
        yield self
        for inner in self.list_items() if isinstance(self.value, list) else map(self.get, self.list_keys()):
            yield from inner.walk()

    @property
    def text(self) -> str:
        """Its value as it would stand on a command line. A variable has its default."""
        return WITH_DEFAULT.sub(lambda found: found[1].strip("\"'"), format_flag(self.value))

    @property
    def is_encrypted(self) -> bool:
        """Whether SOPS has replaced its value."""
        return is_encrypted(self.text)

    @property
    def source(self) -> Source:
        """Where it is written."""
        line = self.origin.find_line(*self.keys)
        if self.keys and isinstance(self.keys[-1], int) and isinstance(self.value, str):
            # Only keys keep their lines when YAML is parsed.
            for number, text in enumerate(self.within.lines[line - 1 : line + 200], line):
                if self.value in text and not text.lstrip().startswith("#"):
                    return self.within.locate(number)
        return self.within.locate(line)

    @property
    def setting(self) -> Setting:
        """Its text and its source."""
        return Setting(self.text, self.source)

    def open(self) -> Text:
        """Return the file that it holds."""
        line = self.origin.find_line(*self.keys)
        is_block = not self.within.is_quoted and re.search(r": +\|[-+\d]*\s*$", "".join(self.within.lines[line - 1 : line]))
        source = self.within.locate(line + 1 if is_block else line)
        return Text(source.file, str(self.value), source.line or 1, is_quoted=not is_block)

    def rewrite(self, value: Any) -> Field:
        """Return a document that counts as written on the line of this field."""
        return Field(value, Origin(self.origin.file, self.origin.find_line(*self.keys), is_rendered=True), self.within)


def nest(keys: Sequence[str], value: Any) -> Any:
    """Return a document that has only this value, at the path of a JSON patch."""
    for key in reversed(keys):
        value = [value] if key == "-" or key.isdecimal() else {key: value}
    return value


def format_flag(value: object) -> str:
    """Return a value of YAML as it would stand on a command line."""
    if isinstance(value, dict):
        return ",".join(f"{name}={format_flag(inner)}" for name, inner in value.items())
    if isinstance(value, list):
        return ",".join(map(format_flag, value))
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else str(value)


class InvalidSetting(InvalidInput):
    """A reader has recognised a file, and rejects a part of it."""


def reject(source: Source, problem: str) -> InvalidSetting:
    """Return an error at a line."""
    return InvalidSetting(source.file, source.line, problem)
