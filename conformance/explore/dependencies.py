"""The code that the steps of a system may run: the files of its modules, and of all that they import.

Imports are found in the texts, those inside of functions, too; no module is imported or run for it. Where a text is not enough,
more files are found than are needed: steps are kept for the next exploration, and an outdated one could hide a violation.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator
from importlib.util import find_spec
from pathlib import Path

from kubeproof._moved import moved_to

PACKAGE = Path(__file__).parents[2]
START = (PACKAGE / "__init__.py", PACKAGE / "_moved.py")
"""These import by computed names, but only commands, which no system calls, and moved modules, which `moved_to` finds."""
ENGINE = PACKAGE / "conformance/explore"
EVERYTHING = tuple(PACKAGE / name for name in ("impl", "conformance/nodes", "conformance/scenarios", "conformance/systems"))
"""The folders that count if a module computes the names of those that it imports."""

_IMPORT = re.compile(r"import(?=[\s(])\s*(\((?:#.*+|[^()#])*+\)|[^\n;#]+)")
_ORIGIN = re.compile(r"\bfrom\s+([\w.]+)\s+$")
_NAME = re.compile(r"#.*|([\w.*]+)(?:\s+as\s+\w+)?")
_NEVER_RUN = re.compile(r"^if TYPE_CHECKING:\n(?:[ \t].*\n|\n)+", re.MULTILINE)
_COMPUTES_NAMES = re.compile(r"(?:import_module|__import__|exec_module|run_module|run_path|exec)\(")


def files_of(code: Iterable[Path]) -> list[Path]:
    """The files on which steps of this code depend, sorted: modules, and the data beside those of kubeproof."""
    places = _Places()
    found: set[Path] = set()
    waiting = [*code]
    while waiting:
        path = waiting.pop()
        if path in found or path in START:
            continue
        found.add(path)
        if is_installed(path):
            continue
        text = path.read_text(encoding="utf-8", errors="replace")
        waiting += places.imported(path, _NEVER_RUN.sub("", text) if "TYPE_CHECKING" in text else text)
        if not path.is_relative_to(ENGINE) and _COMPUTES_NAMES.search(text):
            waiting += [module for folder in (path.parent, *EVERYTHING) for module in folder.rglob("*.py")]
    folders = {path.parent for path in found if path.is_relative_to(PACKAGE) and not is_installed(path)}
    data = (path for folder in folders for path in folder.iterdir() if path.suffix != ".py" and path.is_file())
    return sorted({*found, *data})


def is_installed(path: Path) -> bool:
    """Whether a module belongs to another installed package, which changes only as a whole.

    kubeproof may be installed itself, and a checkout may have the environment with its dependencies inside.
    """
    place = path.relative_to(PACKAGE) if path.is_relative_to(PACKAGE) else path
    return not {"site-packages", "dist-packages"}.isdisjoint(place.parts)


class _Places:
    """Finds modules by name, as Python would. It remembers where it has looked."""

    def __init__(self) -> None:
        self._tops: dict[str, tuple[list[Path], list[Path]]] = {}
        self._inside: dict[tuple[Path, str], tuple[list[Path], list[Path]]] = {}

    def imported(self, path: Path, text: str) -> Iterator[Path]:
        """The modules that a text imports, with the packages that they are in."""
        text = text.replace("\\\n", " ")
        for match in _IMPORT.finditer(text):
            line = text[text.rfind("\n", 0, match.start()) + 1 : match.start()]
            origin = found[1] if (found := _ORIGIN.search(line)) else ""
            package = origin.lstrip(".")
            inside = [path.parents[len(origin) - len(package) - 1]] if package != origin else None
            for name in filter(None, _NAME.findall(match[1])):
                yield from self._files([*filter(None, package.split(".")), *name.split(".")], inside)

    def _files(self, parts: list[str], folders: list[Path] | None) -> Iterator[Path]:
        """The files of a module and of its packages. The last parts may be names in a module. `folders`: of a relative import."""
        if folders is None:
            if new := moved_to(".".join(parts)):
                parts = new.split(".")
            if parts[0] not in self._tops:
                self._tops[parts[0]] = _top(parts[0])
            files, folders = self._tops[parts.pop(0)]
            yield from files
        for part in parts:
            found: list[Path] = []
            for folder in folders:
                if (folder, part) not in self._inside:
                    self._inside[folder, part] = _in_folder(folder, part)
                files, inner = self._inside[folder, part]
                yield from files
                found += inner
            folders = found


def _top(name: str) -> tuple[list[Path], list[Path]]:
    """The file of a module that is in no package, and the folders with its modules. None of those of Python itself."""
    if name in sys.stdlib_module_names:
        return [], []
    try:
        spec = find_spec(name)
    except (ImportError, ValueError):
        return [], []
    if spec is None:
        return [], []
    file = Path(spec.origin) if spec.has_location and spec.origin else None
    return [file] if file else [], [Path(each) for each in spec.submodule_search_locations or ()]


def _in_folder(folder: Path, name: str) -> tuple[list[Path], list[Path]]:
    """The same for a module in a package."""
    module = folder / f"{name}.py"
    package = folder / name
    if package.is_dir():
        start = package / "__init__.py"
        return [start] if start.is_file() else [], [package]
    return [module] if module.is_file() else [], []
