"""A strict YAML parser for scenario files, which records the line of each field for error messages.

YAML 1.1 silently keeps the last of two equal keys, and reads 010 as 8 and 1:30 as 90. Here each of these is an error, as are
aliases.

The validation in scenario.py raises InvalidInput with the path of a field, such as `size.servers`, instead of a file.
`locate_errors` then adds the file and the line.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from functools import lru_cache
from typing import Any, NamedTuple

import yaml

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.invisible import REPLACE_IT, find_control_character, find_no_break_space

NOT_DECIMAL = re.compile(r"[-+]?0[0-7_]+|[^:]*:.*")
"""Numbers that are octal or sexagesimal in YAML 1.1."""
NUMBERS = ("tag:yaml.org,2002:int", "tag:yaml.org,2002:float")


class Document(NamedTuple):
    """The content of a file, and the line of each field by its path: `size.servers`, `distinct[0].states`."""

    value: Any
    lines: Mapping[str, int]


@contextmanager
def locate_errors(name: str, lines: Mapping[str, int]) -> Iterator[None]:
    """Add the file to an InvalidInput, and the line of the field that is wrong or missing."""
    try:
        yield
    except InvalidInput as error:
        field, _, problem = error.args
        if field.startswith("--"):  # the problem is on the command line
            raise
        raise InvalidInput(name, lines.get(field), f"{field}: {problem}" if field else problem) from error


def parse(name: str, text: bytes) -> Document:
    """Parse YAML in UTF-8 or UTF-16. InvalidInput names the line."""
    value, lines = _parse_once(name, text)
    return Document(deepcopy(value), lines)


@lru_cache(maxsize=1024)
def _parse_once(name: str, text: bytes) -> Document:
    """Parse a text, which takes far longer than to copy its value. Shipped scenarios are loaded to list them, and to run them."""
    lines: dict[str, int] = {}
    try:
        loader = _Loader(text)
        node = loader.get_single_node()
        if node is None:
            return Document(None, lines)
        _check(name, node, "", lines)
        return Document(loader.construct_document(node), lines)
    except yaml.MarkedYAMLError as error:
        line = None if error.problem_mark is None else error.problem_mark.line + 1
        if line_with_space := find_no_break_space(text, line):
            raise InvalidInput(name, line_with_space, REPLACE_IT) from error
        raise InvalidInput(name, line, _explain_syntax(error.problem or "")) from error
    except RecursionError as error:
        raise InvalidInput(name, None, "expected YAML, got too deeply nested values") from error
    except (yaml.YAMLError, ValueError, OverflowError) as error:
        line, problem = find_control_character(text) or (None, " ".join(str(error).split())[:200])
        raise InvalidInput(name, line, f"expected YAML: {problem}") from error


def _explain_syntax(problem: str) -> str:
    """Reword the two problems that PyYAML states as half a sentence, or with the names of its tokens."""
    if problem == "but found another document":
        return "expected one YAML document, but a second one starts here"
    if problem.startswith("expected '<document start>'"):
        return "expected YAML: this line does not continue the value before it"
    return f"expected YAML: {problem}"


class _Loader(yaml.SafeLoader):
    """Rejects aliases, with which a small file can stand for a huge value."""

    def compose_node(self, parent: yaml.Node | None, index: yaml.Node | int | None) -> yaml.Node:
        if self.check_event(yaml.AliasEvent):
            mark = self.get_event().start_mark  # type: ignore[no-untyped-call]
            raise yaml.MarkedYAMLError(problem="aliases are not used here", problem_mark=mark)
        return super().compose_node(parent, index)


def _check(name: str, node: yaml.Node, path: str, lines: dict[str, int]) -> None:
    """Record the lines of this field and of all fields inside it, and reject values that YAML would silently change."""
    if isinstance(node, yaml.ScalarNode) and node.style is None and re.match(r"(?:[\w./-]+:|-)?\xa0", node.value):
        raise InvalidInput(name, node.start_mark.line + 1, REPLACE_IT)
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            field = _join_path(path, str(key.value))
            line = key.start_mark.line + 1
            if field in lines:
                raise InvalidInput(name, line, f"{field}: expected this key once, it is on line {lines[field]} already")
            lines[field] = line
            _check(name, value, field, lines)
    elif isinstance(node, yaml.SequenceNode):
        for position, item in enumerate(node.value):
            lines[f"{path}[{position}]"] = item.start_mark.line + 1
            _check(name, item, f"{path}[{position}]", lines)
    elif node.tag in NUMBERS and NOT_DECIMAL.fullmatch(node.value):
        raise InvalidInput(name, node.start_mark.line + 1, f"{path}: expected a decimal number, got {node.value}")


def _join_path(path: str, key: str) -> str:
    return f"{path}.{key}" if path else key
