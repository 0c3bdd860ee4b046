"""Finds the blocks of Go's profiles in the source of Kubernetes."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

VERSION = "34.3"
BLOCK = re.compile(r"([^/]+):(\d+)\.(\d+),(\d+)\.(\d+) (\d+)")
DECLARATION = re.compile(r"(?:func|var) (?:\(.*?(\w+)(?:\[.*?\])?\) )?(\w+)")
REPORTING = re.compile(
    r"^\s*(?:defer )?(?:logger :?= |(?:\w+\.)*(?:logger|klog|\w*[mM]etrics)\.|\w*runtime\.Handle|[\w.()]+\.Eventf?\()",
    re.MULTILINE,
)
"""A statement that only logs, counts a metric or records an Event. Events are not compared."""


class Block(NamedTuple):
    """Statements that run together, from a `line` on. The `effective` ones do more than report."""

    file: str
    line: int
    function: str
    statements: int
    effective: int
    has_run: bool
    text: str


def list_compared_blocks(package: str, profiles: Mapping[str, Mapping[str, bool]], sources: Path) -> list[Block]:
    """Merge profiles. The key of each is the pattern of the functions that do not count in it."""
    merged = []
    for versions in zip(*(list_blocks(package, profile, sources) for profile in profiles.values()), strict=True):
        block = versions[0]
        name = f"{package}/{block.file} {block.function}"
        has_run = any(each.has_run and not re.search(pattern, name) for pattern, each in zip(profiles, versions, strict=True))
        merged.append(block._replace(has_run=has_run))
    return merged


def list_blocks(package: str, blocks: Mapping[str, bool], sources: Path) -> list[Block]:
    """Return the blocks of a package below k8s.io, without those of its subpackages."""
    module, _, folder = package.partition("/")
    major = 1 if module == "kubernetes" else 0
    root = sources / "k8s.io" / f"{module}@v{major}.{VERSION}" / folder
    prefix = f"k8s.io/{package}/"
    found = []
    for name, has_run in blocks.items():
        if name.startswith(prefix) and (parts := BLOCK.fullmatch(name, len(prefix))):
            first, start, last, end, statements = map(int, parts.groups()[1:])
            lines = _read_lines(root / parts[1])
            declared = next(filter(None, map(DECLARATION.match, reversed(lines[:first]))), None)
            function = ".".join(filter(None, declared.groups())) if declared else "var"
            text = "\n".join([*lines[first - 1 : last - 1], lines[last - 1][: end - 1]])
            effective = max(0, statements - len(REPORTING.findall(text[start - 1 :])))
            found.append(Block(parts[1], first, function, statements, effective, has_run, text))
    return sorted(found, key=lambda block: (block.file, block.line))


@cache
def _read_lines(path: Path) -> list[str]:
    return path.read_text().split("\n")
