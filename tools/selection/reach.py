"""Finds the functions that an edit outside the bodies of functions can reach.

All modules are imported once, for all tests. So no test depends on their import, or a new constant would repeat every test.
Instead, a changed constant or class is followed by its name: to the constants that are made from it, and in the end to the
functions that use them.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.reuse.record import Edits
from kubeproof.conformance.reuse.watching import Use, name_dependency
from tools.selection.outline import ANYTHING, PACKAGES, Kind, Part, join, name_module, outline

MODULES_MAX = 500
"""To follow a change further takes minutes, and ends with nearly all tests."""


class _TooFar(Exception):
    """Raised when a change reaches the constants or classes of too many modules."""


def follow_names(root: Path, edits: Edits) -> set[str]:
    """Return the dependencies that some edits reach by way of names. Raises SyntaxError."""
    edited = {path: old for path, (old, _) in edits.items() if path.endswith(".py") and not Path(path).is_absolute()}
    if not edited:
        return set()
    paths = [*root.glob("*.py"), *(path for package in PACKAGES for path in root.glob(f"{package}/**/*.py"))]
    reach = _Reach({str(path.relative_to(root)): path.read_bytes() for path in paths})
    for path, old in edited.items():
        reach.add_module(path, old)
    try:
        reach.spread()
    except _TooFar:
        return {name_dependency(Use.EXECUTES, path, "<module>") for path in edited}
    return reach.dependencies


class _Reach:
    """Collects all that changes can affect in the checkout with these modules."""

    def __init__(self, files: Mapping[str, bytes]) -> None:
        self.dependencies: set[str] = set()
        self._files = files
        self._modules = {name_module(path): path for path in files}
        self._names: set[str] = set()
        self._waiting: list[str] = []
        self._parts: dict[str, list[Part]] = {}
        self._users: dict[str, list[tuple[str, Part]]] = defaultdict(list)
        self._searched: set[str] = set()

    def add_module(self, path: str, old: bytes) -> None:
        """Add a module that differs from `old`."""
        before = []
        with suppress(SyntaxError):  # A test has only read it.
            before = outline(path, old)
        after = self._get_parts(path)
        for part in {*before} ^ {*after}:
            self._add_part(path, part)
        # The order of a specification's actions, for example, is that of their definitions.
        if _list_computations(before, after) != _list_computations(after, before):
            for part in _list_computations(after, before):
                self._add_part(path, part)

    def spread(self) -> None:
        """Follow the changes until they reach nothing new."""
        while self._waiting:
            self._add_users(self._waiting.pop())

    def _add_part(self, path: str, part: Part) -> None:
        if part.kind is Kind.BODY:
            self.dependencies.add(name_dependency(Use.EXECUTES, path, part.function))
            return
        self._add_names(part.defines)
        if part.kind is not Kind.IMPORT or path.endswith("__init__.py"):  # Only a package offers the names that it imports.
            self.dependencies.add(name_dependency(Use.IMPORTS, path))
            self._add_names([join(name_module(path), ANYTHING)])

    def _add_names(self, names: Iterable[str]) -> None:
        for name in names:
            if name not in self._names and name not in self._modules:  # `module.function()` does not change that module.
                self._names.add(name)
                self._waiting.append(name)

    def _add_users(self, name: str) -> None:
        if len(self._searched) > MODULES_MAX:
            raise _TooFar
        for path in self._find_importers(self._find_module(name)):
            self._get_parts(path)
        for path, part in self._users[name]:
            self._add_part(path, part)

    def _find_module(self, name: str) -> str:
        """Return the module that has a name, or a package above it if that module is removed."""
        module = name.rpartition(".")[0]
        return module if not module or module in self._modules else self._find_module(module)

    def _find_importers(self, module: str) -> Iterator[str]:
        """Yield a module and those that may import it, the first time. A search of the text saves parsing all others."""
        if module in self._searched:
            return
        self._searched.add(module)
        package, _, last = module.encode().rpartition(b".")
        for other, path in self._modules.items():
            source = self._files[path]
            if other == module:
                yield path
            elif not module:
                if b"import kubeproof" in source or b"from kubeproof import" in source:
                    yield path
            elif last in source and (module.encode() in source or package + b" import" in source):
                yield path

    def _get_parts(self, path: str) -> list[Part]:
        if path not in self._parts:
            self._parts[path] = outline(path, self._files.get(path, b""))
            for part in self._parts[path]:
                for name in part.uses:
                    self._users[name].append((path, part))
        return self._parts[path]


def _list_computations(parts: list[Part], others: list[Part]) -> list[Part]:
    """Return in their order the computations that the other version has, too."""
    common = set(others)
    return [part for part in parts if part.kind is Kind.COMPUTATION and part in common]
