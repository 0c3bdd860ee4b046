"""Reads the fields of a Go struct, and finds those that JSON has, by the rules of encoding/json (encode.go, typeFields)."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

MEMBER = re.compile(r"\s*(?:(\w+(?:, \w+)*)\s+)?([\w.\[\]*]+(?:\{\})?)\s*(?:`([^`]*)`)?\s*(?://.*)?")
BLOCK_COMMENT = re.compile(r"^\s*/\*.*?\*/", re.MULTILINE | re.DOTALL)
TAG = re.compile(r'(\w+):"([^"]*)"')


class SourceError(Exception):
    """The Go sources have something that the schema cannot express."""


class Member(NamedTuple):
    """A field as its struct declares it. An embedded one has the name of its type."""

    name: str
    type: str
    tags: Mapping[str, str]
    comment: str
    is_embedded: bool

    @property
    def json_name(self) -> str:
        """The name in its JSON tag, which may be empty."""
        return self.tags.get("json", "").partition(",")[0]

    @property
    def json_options(self) -> str:
        """The options in its JSON tag. encoding/json ignores `inline`: what counts is that an embedded struct has no name."""
        return self.tags.get("json", "").partition(",")[2]

    @property
    def is_skipped(self) -> bool:
        """Whether JSON never has it. An embedded struct may be unexported and still have exported fields."""
        return self.tags.get("json") == "-" or not (self.is_embedded or self.name[0].isupper())


class Field(NamedTuple):
    """A field in JSON: its declaration in the struct `owner`, which is embedded at this depth, and its path in protobuf."""

    member: Member
    owner: str
    depth: int
    numbers: tuple[int, ...] | None


def read_members(struct: str, body: str) -> Iterator[Member]:
    """Yield the fields between the braces of a struct. Raises SourceError for any other line, so that no field is lost."""
    comment = ""
    for line in BLOCK_COMMENT.sub("", body).splitlines():
        if line.lstrip().startswith("//"):
            comment += f"{line}\n"
            continue
        if found := MEMBER.fullmatch(line):
            names, type_, tags = found.groups(default="")
            type_name = type_.removeprefix("*").rpartition(".")[2]
            for name in names.split(", "):
                yield Member(name or type_name, type_, dict(TAG.findall(tags)), comment, is_embedded=not name)
        elif line.strip():
            raise SourceError(f"{struct}: expected a field, got {line.strip()!r}")
        comment = ""


def select_visible(fields: Sequence[Field]) -> Iterator[Field]:
    """Yield the fields that no other one hides. Of those with one name the shallowest wins, and in a tie none does."""
    for field in fields:
        rivals = [other for other in fields if other is not field and other.member.json_name == field.member.json_name]
        if all(field.depth < rival.depth for rival in rivals):
            yield field
