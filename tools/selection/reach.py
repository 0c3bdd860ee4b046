"""Finds the tests that the changes between two versions of the checkout can reach.

The body of a function reaches the tests that have executed it. But nothing records who reads a constant or a class, so these are
followed by name: to the constants that are made from them, and in the end to the functions that use them.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from pathlib import PurePosixPath
from posixpath import dirname

from tools.selection.outline import ANYTHING, Kind, Part, join, outline
from tools.selection.record import PYTHON, Files, Record, find_dependent_cases
from tools.selection.recording.imports import name_module
from tools.selection.recording.instrumenting import is_instrumented, is_test_module
from tools.selection.recording.slots import Use, find_slot

SHARED_BY_ALL = ("pyproject.toml", "requirements.txt", "tests/conftest.py", "tests/loaded_commands.py", "tools/selection/")
MODULES_MAX = 500
"""To follow a change further takes minutes, and ends with nearly all tests."""


class CannotJudge(Exception):
    """Any test may be affected. The message says why."""


def apply_changes(record: Record, files: Files) -> Record:
    """Return the record for other files, in which the cases that the changes reach are due. Raises SyntaxError."""
    if record.python != PYTHON:
        raise CannotJudge(f"The record was made with Python {record.python}")
    reach = _Reach(files, record.imports)
    for path in list_changes(record.files, files):
        reach.add_file(path, record.files.get(path))
    reach.add_entries(_list_entries(record.files) ^ _list_entries(files))
    reach.spread()

    reached = find_dependent_cases(record.cases, reach.slots)
    for importer, imported in reach.new_imports:
        # Some tests check what a command imports. Nothing changes for those that had imported the module anyway.
        for use in (Use.IMPORTS, Use.IMPORTS_IN_COPY):
            reached |= _find_cases(record, use, importer) - _find_cases(record, use, imported)
    due = defaultdict(float, dict.fromkeys(reach.test_modules, 0.0) | record.due)
    cases = {}
    for case_id, case in record.cases.items():
        path = case_id.partition("::")[0]
        if case_id in reached or path in reach.test_modules:
            due[path] += case.seconds
        else:
            cases[case_id] = case
    return Record(PYTHON, dict(files), cases, record.imports, {path: due[path] for path in due if path in files})


def _find_cases(record: Record, use: Use, name: str) -> set[str]:
    return find_dependent_cases(record.cases, [find_slot(use, name)])


def list_changes(before: Files, after: Files) -> list[str]:
    """Return the paths of the files that were changed, added or removed."""
    return sorted(path for path in {*before, *after} if before.get(path) != after.get(path))


class _Reach:
    """Collects all that changes can affect in the checkout with these files."""

    def __init__(self, files: Files, imports: Mapping[str, set[int]]) -> None:
        self.slots: set[int] = set()
        self.test_modules: set[str] = set()
        """Those that must run whole, since their cases may be others now."""
        self.new_imports: set[tuple[str, str]] = set()
        """Pairs of a module and one that it has begun to import, as `Use.IMPORTS` names them."""
        self._files = files
        self._modules = {name_module(path): path for path in files if path.endswith(".py")}
        self._unaffected_imports = dict(imports)
        self._names: set[str] = set()
        self._waiting: list[str] = []
        self._parts: dict[str, list[Part]] = {}
        self._users: dict[str, list[tuple[str, Part]]] = defaultdict(list)
        self._searched: set[str] = set()

    def add_file(self, path: str, old: bytes | None) -> None:
        """Add a file that differs from `old`, which is None if the file is new."""
        if path.startswith(SHARED_BY_ALL):
            raise CannotJudge(f"{path} has changed")
        file = PurePosixPath(path)
        self._add_slots(Use.OPENS, [file])
        self._add_slots(Use.HANDS_OVER, [file, *file.parents])
        if is_test_module(path):
            self.test_modules.add(path)
        elif file.name == "conftest.py":
            self.test_modules.update(
                other for other in self._files if is_test_module(other) and other.startswith(f"{file.parent}/")
            )
        if file.suffix == ".py":
            self._add_module(path, old)
            self._add_tables([path])
        else:
            self._add_tables(module for module in self._modules.values() if dirname(module) == dirname(path))

    def add_entries(self, paths: Iterable[str]) -> None:
        """Add files and folders that are new or removed."""
        self._add_slots(Use.LISTS, (dirname(path) or "." for path in paths))

    def spread(self) -> None:
        """Follow the changes until they reach nothing new."""
        while True:
            while self._waiting:
                self._add_users(self._waiting.pop())
            affected = [path for path, slots in self._unaffected_imports.items() if not slots.isdisjoint(self.slots)]
            if not affected:
                return
            for path in affected:
                self._add_import(path)

    def _add_module(self, path: str, old: bytes | None) -> None:
        try:
            before = outline(path, old or b"")
        except SyntaxError:  # The record was started in the middle of an edit.
            before = []
        after = self._get_parts(path)
        for part in {*before} ^ {*after}:
            self._add_part(path, part)
        if any(part.kind is Kind.COMPUTATION for part in {*after} - {*before}):
            self._add_slots(Use.IMPORTS_IN_COPY, [path])  # The import now runs other code, which may read what the copy lacks.
        # The order of a specification's actions, for example, is that of their definitions.
        if _list_computations(before, after) != _list_computations(after, before):
            for part in _list_computations(after, before):
                self._add_part(path, part)
        if not path.startswith("tests/"):
            added = self._list_imported_modules(after) - self._list_imported_modules(before)
            self.new_imports.update((path, module) for module, _ in added)

    def _add_tables(self, paths: Iterable[str]) -> None:
        """A memo that is written by hand hides what filled it. That is taken to be its module, and the data next to that."""
        for path in paths:
            for part in self._get_parts(path):
                if part.kind is Kind.TABLE:
                    self._add_part(path, part)

    def _add_import(self, path: str) -> None:
        """Add a module whose import has executed or opened something that is affected."""
        del self._unaffected_imports[path]
        self._add_slots(Use.IMPORTS_IN_COPY, [path])
        if is_test_module(path):
            self.test_modules.add(path)
        for part in self._get_parts(path):
            if part.kind is Kind.COMPUTATION:
                self._add_part(path, part)

    def _add_part(self, path: str, part: Part) -> None:
        if part.kind is Kind.BODY:
            self._add_body(path, part)
            return
        self._add_names(part.defines)
        if part.kind is not Kind.IMPORT or path.endswith("__init__.py"):  # Only a package offers the names that it imports.
            self._add_slots(Use.LOADS, [path])
            self._add_names([join(name_module(path), ANYTHING)])

    def _add_body(self, path: str, part: Part) -> None:
        if is_instrumented(path):
            self._add_slots(Use.EXECUTES, [f"{path}::{part.function}"])
            return
        # A test marks its own slot, and those of its fixtures. Any other function may run wherever it or its class is named.
        outermost = part.function.partition(".")[0]
        self._add_slots(Use.EXECUTES, [f"{path}::{outermost}"])
        self._add_slots(Use.REQUESTS, [outermost])
        self._add_names([join(name_module(path), outermost)])

    def _add_names(self, names: Iterable[str]) -> None:
        for name in names:
            if name not in self._names and name not in self._modules:  # `module.function()` does not change that module.
                self._names.add(name)
                self._waiting.append(name)

    def _add_users(self, name: str) -> None:
        if len(self._searched) > MODULES_MAX:
            raise CannotJudge(f"The changes reach the constants or classes of more than {MODULES_MAX} modules")
        for path in self._find_importers(self._find_module(name)):
            self._get_parts(path)
        for path, part in self._users[name]:
            self._add_part(path, part)

    def _add_slots(self, use: Use, names: Iterable[object]) -> None:
        self.slots.update(find_slot(use, str(name)) for name in names)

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

    def _list_imported_modules(self, parts: list[Part]) -> set[tuple[str, bool]]:
        """Return each module with whether its import is eager, so that one which moves to the top counts as new."""
        return {(self._name_import(name), part.is_eager) for part in parts if part.kind is Kind.IMPORT for name in part.uses}

    def _name_import(self, name: str) -> str:
        """Return the file of the checkout that an imported name is or is in, or else the name of its package."""
        module = name if name in self._modules else self._find_module(name)
        return self._modules[module] if module else name.partition(".")[0]


def _list_entries(paths: Iterable[str]) -> set[str]:
    """Return some paths with all folders above them."""
    entries = set(paths) - {""}
    return entries and entries | _list_entries(map(dirname, entries))


def _list_computations(parts: list[Part], others: list[Part]) -> list[Part]:
    """Return in their order the computations that the other version has, too."""
    common = set(others)
    return [part for part in parts if part.kind is Kind.COMPUTATION and part in common]
