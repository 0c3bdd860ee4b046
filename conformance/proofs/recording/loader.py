"""Imports a user's file, and the user's other files that it imports, with the hooks of a `Watch`."""

import ast
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import update_wrapper
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from kubeproof.conformance.explore.own_file import File
from kubeproof.conformance.proofs.recording.calls import is_users
from kubeproof.conformance.proofs.recording.hooks import WATCH, add_hooks
from kubeproof.conformance.proofs.recording.watch import Watch
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.typed_store.decisions import Origin


class WatchedFile(File):
    """A file with a design or a specification. Call `watch.conclude` once all its functions have been recorded."""

    def __init__(self, path: Path, module: str) -> None:
        file = self

        class Loader(SourceFileLoader):
            def get_code(self, fullname: str) -> CodeType:
                return file._compile(self.get_filename(fullname))  # Cached bytecode would lack the hooks.

            def exec_module(self, module: ModuleType) -> None:
                setattr(module, WATCH, file.watch)
                file.watch.add_namespace(vars(module), is_complete=False)
                super().exec_module(module)
                file.watch.add_namespace(vars(module))

        super().__init__(path, module, Loader)
        self.watch = Watch(self._reject, self._adopt)
        self._compiled: dict[str, CodeType] = {}
        self._imported: list[str] = []

    @contextmanager
    def import_temporarily(self) -> Iterator[ModuleType]:
        """Import the file, and unload all modules that have its hooks on exit."""
        try:
            with super().import_temporarily() as module:
                yield module
        finally:
            for name in self._imported:
                sys.modules.pop(name, None)

    def _run(self) -> ModuleType:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)
        try:
            return super()._run()
        finally:
            sys.meta_path.remove(self)

    def find_spec(self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None, /) -> ModuleSpec | None:
        """Find a module for Python's `import`, if it is a source file that is not installed."""
        package = name.partition(".")[0]
        spec = None if package == "kubeproof" or package in sys.stdlib_module_names else PathFinder.find_spec(name, path)
        if spec is None or type(spec.loader) is not SourceFileLoader or _is_installed(spec.loader.path):
            return None
        spec.loader = self._loader(name, spec.loader.path)
        self._imported.append(name)
        return spec

    def _compile(self, path: str) -> CodeType:
        if path not in self._compiled:
            tree = ast.parse(Path(path).read_bytes(), path)
            self.watch.relevance.add(tree)
            self._compiled[path] = compile(add_hooks(tree, self.watch.relevance.targets), path, "exec", dont_inherit=True)
        return self._compiled[path]

    def _adopt(self, function: Any) -> Any:
        """Return a user's function with hooks, or None. One that is installed or was imported earlier is compiled again."""
        if isinstance(function, MethodType):
            is_of_named_tuple = isinstance(function.__self__, tuple) and function.__name__ in ("_replace", "_asdict")
            adopted = function.__func__ if is_of_named_tuple else self._adopt(function.__func__)
            return adopted and MethodType(adopted, function.__self__)
        if not callable(function) or not is_users(function):
            return None
        if isinstance(function, type) and issubclass(function, str | set | frozenset):
            return function if hasattr(function, "__members__") else None
        if isinstance(getattr(sys.modules.get(function.__module__), "__loader__", None), self._loader):
            return function
        if not isinstance(function, FunctionType) or not Path(function.__code__.co_filename).is_file():
            return None
        old = function.__code__
        candidates = [*_list_code(self._compile(old.co_filename))]
        if any(each is old for each in candidates):
            return function
        same = [each for each in candidates if _identify(each) == _identify(old)]
        if len(same) != 1:
            return None
        function.__globals__[WATCH] = self.watch
        self.watch.add_namespace(function.__globals__)
        copy = FunctionType(same[0], function.__globals__, None, function.__defaults__, function.__closure__)
        copy.__kwdefaults__ = function.__kwdefaults__
        return update_wrapper(copy, function)

    def _reject(self, origin: Origin, problem: str) -> InvalidInput:
        if Path(origin.file).is_relative_to(self.path.parent):
            return self.make_error(problem, Path(origin.file), origin.line)
        return InvalidInput(*origin, problem)


def _is_installed(path: str) -> bool:
    return not {"site-packages", "dist-packages"}.isdisjoint(Path(path).parts)


def _list_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _list_code(constant)


def _identify(code: CodeType) -> tuple[object, ...]:
    return code.co_qualname, code.co_firstlineno, code.co_freevars
