"""Converts YAML to JSON text the way Kubernetes does, for manifests and for the bodies of requests.

The reference API server reads only JSON, and `yaml.safe_load` would not do for the conversion. Scalars must get the types that
Go's YAML library gives them (go.yaml.in/yaml/v2, resolve.go): unlike PyYAML, it reads 1e3 as a number and 12:30 as a string.
Duplicate keys must survive, and keys must stay on their lines, so that errors can report them. So this module writes the JSON
directly from the events of PyYAML's parser.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

import yaml

from kubeproof.conformance.run.settings.invisible import find_control_character

ALIASED_MAX = 10_000_000
"""Characters of JSON that aliases may stand for. By aliases of aliases, a few hundred bytes can stand for any amount."""

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_STRING = "tag:yaml.org,2002:str"
_MERGE = "tag:yaml.org,2002:merge"
_PLAIN = re.compile(
    r"(?P<true>y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)"
    r"|(?P<false>n|N|no|No|NO|false|False|FALSE|off|Off|OFF)"
    r"|(?P<null>~|null|Null|NULL|)"
    r"|(?P<octal>[-+]?0[0-7_]+)"
    r"|(?P<int>[-+]?(?:0[xX][\da-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+|0|[1-9][\d_]*))"
    r"|(?P<float>[-+]?(?:\.\d+|\d[\d_]*(?:\.[\d_]*)?)(?:[eE][-+]?\d+)?)"
    r"|(?P<infinite>[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))"
)


class NotYaml(ValueError):
    """A body that cannot be converted. The message is one line."""

    def __init__(self, problem: str, line: int | None = None, *, is_syntax: bool = False) -> None:
        super().__init__(f"line {line}: {problem}" if is_syntax and line else problem)
        self.problem = problem
        self.line = line


def is_yaml(content_type: str) -> bool:
    """Whether a body of this type may be YAML. Patches for server-side apply are one of the types."""
    return content_type.partition(";")[0].strip().endswith("yaml")


def convert_to_json(body: bytes) -> bytes:
    """Convert a body to JSON. Raises NotYaml."""
    return body if _is_json(body) else next(convert_documents(body, merges_override=True), "null").encode()


def convert_documents(text: bytes, *, merges_override: bool = False) -> Iterator[str]:
    """Yield each document of a YAML file as JSON text. Raises NotYaml.

    In YAML, a mapping's own keys override those of a merge key. For kubectl, Helm and the API server, `merges_override` the
    keys before them instead, so `{a: 2, <<: {a: 1}}` has 1.
    """
    converter = _Converter(text, merges_override)
    try:
        yield from converter.convert_documents()
    except yaml.MarkedYAMLError as error:
        raise NotYaml(str(error.problem), error.problem_mark.line + 1 if error.problem_mark else None, is_syntax=True) from None
    except RecursionError:
        raise NotYaml("nested too deeply") from None
    except yaml.YAMLError as error:
        line, problem = find_control_character(text) or (None, " ".join(str(error).split()))
        raise NotYaml(problem, line, is_syntax=True) from None
    except ValueError as error:
        raise NotYaml(" ".join(str(error).split()), converter.line + 1) from None


def _is_json(body: bytes) -> bool:
    """Whether the body is JSON, which is YAML too. Most clients send that."""
    try:
        json.loads(body)
    except ValueError, RecursionError:
        return False
    return True


class _Converter:
    """Writes JSON while it reads. An alias is the text of what it stands for."""

    def __init__(self, body: bytes, merges_override: bool) -> None:
        self._merges_override = merges_override
        self._events: Iterator[Any] = yaml.parse(body, _LOADER)
        self._anchors: dict[str, str] = {}
        self._scalars: dict[tuple[str, bool, str | None], str] = {}
        self._aliased = self.line = 0

    def convert_documents(self) -> Iterator[str]:
        """Yield each document as JSON text."""
        for event in self._events:
            if isinstance(event, yaml.NodeEvent):
                self._anchors.clear()
                yield self._convert_value(event)

    def _convert_value(self, event: yaml.NodeEvent) -> str:
        if isinstance(event, yaml.AliasEvent):
            return self._expand_alias(event.anchor or "")
        if isinstance(event, yaml.ScalarEvent):
            key = event.value, event.implicit[1], event.tag  # A dump of a cluster repeats few scalars very often.
            text = self._scalars.get(key) or self._scalars.setdefault(key, json.dumps(_resolve_scalar(event), allow_nan=False))
        elif isinstance(event, yaml.SequenceStartEvent):
            text = f"[{','.join(self._convert_items(yaml.SequenceEndEvent))}]"
        else:
            text = f"{{{','.join(self._convert_pairs())}}}"
        if event.anchor:
            self._anchors[event.anchor] = text.replace("\n", "")
        return text

    def _expand_alias(self, anchor: str) -> str:
        if anchor not in self._anchors:
            raise ValueError(f"unknown anchor '{anchor}' referenced")
        text = self._anchors[anchor]
        self._aliased += len(text)
        if self._aliased > ALIASED_MAX:
            raise ValueError("document contains excessive aliasing")
        return text

    def _convert_items(self, end: type[yaml.Event]) -> list[str]:
        items = []
        while not isinstance(event := next(self._events), end):
            items.append(self._convert_value(event))
        return items

    def _convert_pairs(self) -> list[str]:
        """Return the fields of a mapping: its own, and those that are merged into it with `<<`."""
        own: list[tuple[str, str]] = []
        merged: dict[str, str] = {}
        while not isinstance(event := next(self._events), yaml.MappingEndEvent):
            is_merge = isinstance(event, yaml.ScalarEvent) and event.value == "<<" and (event.implicit[0] or event.tag == _MERGE)
            key = self._convert_value(event)
            if key[0] in "[{":
                raise ValueError("expected a text as key")
            breaks = "\n" * (event.start_mark.line - self.line) if event.start_mark and not is_merge else ""
            self.line += len(breaks)
            value = self._convert_value(next(self._events))
            if not is_merge:
                own.append((breaks + (key if key[0] == '"' else f'"{key}"'), value))
                continue
            self.line -= value.count("\n")  # Merged fields lose their line breaks, so the next key needs them.
            fields = _read_merged(value)
            if self._merges_override:
                merged |= fields
                own = [(name, _override(text, fields.get(json.loads(name)))) for name, text in own]
            else:
                merged = fields | merged
        pairs = [f"{key}:{value}" for key, value in own]
        if merged:
            known = {json.loads(key) for key, _ in own}
            pairs += [f"{json.dumps(key)}:{value}" for key, value in merged.items() if key not in known]
        return pairs


def _read_merged(text: str) -> dict[str, str]:
    """Return in JSON the fields of a merged mapping, or of a list of them. The first of each name wins."""
    value = json.loads(text)
    found: dict[str, Any] = {}
    for source in value if isinstance(value, list) else [value]:
        if not isinstance(source, dict):
            raise ValueError("map merge requires map or sequence of maps as the value")
        found = source | found
    return {key: json.dumps(member) for key, member in found.items()}


def _override(text: str, merged: str | None) -> str:
    """Return a merged value, if there is one, with the line breaks of the value that it replaces."""
    return text if merged is None else merged + "\n" * text.count("\n")


def _resolve_scalar(event: yaml.ScalarEvent) -> Any:
    """Return the value of a scalar. It is a string if it is quoted, is tagged as one, or looks like no other type."""
    text: str = event.value
    if event.implicit[1] or event.tag in (_STRING, "!"):
        return text
    found = _PLAIN.fullmatch(text)
    match found and found.lastgroup:
        case "true" | "false" as word:
            return word == "true"
        case "null":
            return None
        case "octal":
            return int(text.replace("_", ""), 8)
        case "int":
            return int(text.replace("_", ""), 0)
        case "float":
            number = float(text.replace("_", ""))
            return int(number) if number.is_integer() else number
        case "infinite":
            raise ValueError(f"{text} is no value of JSON")
    return text
