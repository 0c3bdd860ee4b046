"""Finds the blocks of Go's profiles in the source of Kubernetes."""

import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput

PACKAGES = Path(__file__).with_name("packages.txt")
"""The import paths of the measured packages."""
BLOCK = re.compile(r"([^/]+):(\d+)\.\d+,(\d+)\.(\d+) (\d+)")
DECLARATION = re.compile(r"(?:func|var) (?:\(.*?(\w+)(?:\[.*?\])?\) )?(\w+)")


class Block(NamedTuple):
    """Statements that run together, from a `line` on."""

    file: str
    line: int
    function: str
    statements: int
    has_run: bool
    text: str


def locate_package(package: str, version: str, sources: Path) -> Path:
    """Return the folder of a package in Go's module cache. Raises InvalidInput."""
    domain, module, *folders = package.split("/")
    # Kubernetes 1.36.3 publishes its staging modules as v0.36.3.
    tag = f"v{version}" if module == "kubernetes" else f"v0.{version.removeprefix('1.')}"
    folder = Path(domain, f"{module}@{tag}", *folders)
    if not (sources / folder).is_dir():
        raise InvalidInput(str(sources), None, f"expected a module cache of Go that contains {folder}")
    return sources / folder


def list_compared_blocks(package: str, profiles: Mapping[str, Mapping[str, bool]], folder: Path) -> list[Block]:
    """Merge profiles. The key of each is the pattern of the functions that do not count in it."""
    merged = []
    for versions in zip(*(list_blocks(package, profile, folder) for profile in profiles.values()), strict=True):
        block = versions[0]
        name = f"{package}/{block.file} {block.function}"
        has_run = any(each.has_run and not re.search(pattern, name) for pattern, each in zip(profiles, versions, strict=True))
        merged.append(block._replace(has_run=has_run))
    return merged


def list_blocks(package: str, blocks: Mapping[str, bool], folder: Path) -> list[Block]:
    """Return the blocks of a package whose source is in a folder, without those of its subpackages."""
    prefix = f"{package}/"
    found = []
    for name, has_run in blocks.items():
        if name.startswith(prefix) and (parts := BLOCK.fullmatch(name, len(prefix))):
            first, last, end, statements = map(int, parts.groups()[1:])
            lines = _read_lines(folder / parts[1])
            declared = next(filter(None, map(DECLARATION.match, reversed(lines[:first]))), None)
            function = ".".join(filter(None, declared.groups())) if declared else "var"
            text = "\n".join([*lines[first - 1 : last - 1], lines[last - 1][: end - 1]])
            found.append(Block(parts[1], first, function, statements, has_run, text))
    return sorted(found, key=lambda block: (block.file, block.line))


@cache
def _read_lines(path: Path) -> list[str]:
    return path.read_text().split("\n")
