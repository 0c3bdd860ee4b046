"""Parses the YAML that kubectl prints, many times faster than a general parser.

A dump of 30,000 pods has millions of lines, but the pods of one workload differ in only a few. kubectl prints block style, in
which indentation alone tells where an entry ends. So the text is split into entries, and each distinct one is parsed once. All
but the plainest scalars go to yaml_bodies.py, which also is the oracle in tests. Equal parts of the result are one object.
"""

import json
import re
from collections.abc import Callable, Sized
from functools import cache, lru_cache
from itertools import repeat
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_documents

REMEMBERED = 1 << 12
"""So many distinct entries are kept. Similar objects follow each other, so more would only be slower."""
_KEY = re.compile(r"[\w./][^\s#]*:\s")
_ENTRY = re.compile(
    r"(?!(?i:y|n|yes|no|on|off|true|false|null):)([a-zA-Z][\w./-]*+):"
    r'(?: "([ !#-\[\]-~]*+)"\Z'
    r"| ((?=[a-zA-Z/].{5}|\w+-\w+-|\d+\.\d+\.)[\w./:@-]++(?<!:))\Z"
    r"|\n( *+)(?=- |[\w./][^\s#]*:\s))",
    re.ASCII,
)
"""Matches a plain key with one of: a quoted text without escapes, a plain text, the indentation of a nested block."""


class UnusualYaml(Exception):
    """The text is not in kubectl's style, and needs the general parser."""


def parse_dump(text: str, check: Callable[[], None]) -> list[Any]:
    """Return the documents of a text. `check` may raise to stop. Raises UnusualYaml."""
    parser = _Parser(check)
    if "\r" in text:
        text = text.replace("\r\n", "\n")
    if not text.endswith("\n"):
        raise UnusualYaml
    try:
        parts = [part.lstrip("\n") for part in text[:-1].removeprefix("---\n").split("\n---\n")]
        return [parser.parse_block(part, 0) for part in parts if part not in ("", "---")]
    except (NotYaml, RecursionError) as error:
        raise UnusualYaml from error
    finally:
        parser.parse_entry.cache_clear()


class _Parser:
    """Parses parts of a text. Each lacks the indentation of its first line, which is given as a number, and its last newline."""

    def __init__(self, check: Callable[[], None]) -> None:
        self._check = check
        self._parse_generally = cache(_parse_generally)
        self.parse_entry = lru_cache(REMEMBERED)(self._parse_entry)

    def parse_block(self, text: str, indent: int) -> Any:
        """Return a sequence or a mapping."""
        if text.startswith("- "):
            return [self._parse_item(item, indent) for item in text[2:].split(f"\n{' ' * indent}- ")]
        entries = _compile_separator(indent).split(text)
        mapping = dict(map(self.parse_entry, entries, repeat(indent)))
        if len(mapping) < len(entries):
            raise UnusualYaml
        return mapping

    def _parse_item(self, text: str, indent: int) -> Any:
        if not indent:
            self._check()
        if _KEY.match(text):
            return self.parse_block(text, indent + 2)
        return self._parse_generally(f"- {text}", indent, list)[0]

    def _parse_entry(self, text: str, indent: int) -> tuple[str, Any]:
        if found := _ENTRY.match(text):
            key, quoted, plain, spaces = found.groups()
            if spaces is None:
                return key, plain or quoted
            if len(spaces) >= indent:
                return key, self.parse_block(text[found.end() :], len(spaces))
        [(key, value)] = self._parse_generally(text, indent, dict).items()
        return key, value


@cache
def _compile_separator(indent: int) -> re.Pattern[str]:
    """Return what precedes a key. A sequence has the indentation of its key, and so has the `:` after a very long key."""
    return re.compile(f"\n{' ' * indent}(?![ \n]|[-:] |$)")


def _parse_generally(text: str, indent: int, type_: type[Sized]) -> Any:
    """Return a mapping with one entry, or a sequence with one item."""
    documents = [*map(json.loads, convert_documents(f"{' ' * indent}{text}\n".encode()))]
    if len(documents) != 1 or type(documents[0]) is not type_ or len(documents[0]) != 1:
        raise UnusualYaml
    return documents[0]
