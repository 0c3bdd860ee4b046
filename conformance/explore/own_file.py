"""Imports a user's Python file, as in `kubeproof explore --model FILE.py`, and reports its errors as invalid input.

The file may import other modules from its own folder, as if it were run as a script. All of them are unloaded afterwards. An
exception in the user's code becomes one line with their file and line number, instead of an internal error of kubeproof.
"""

import sys
import traceback
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from importlib.machinery import EXTENSION_SUFFIXES, SOURCE_SUFFIXES, ExtensionFileLoader, FileFinder, SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType

from kubeproof.conformance.explore import saving
from kubeproof.conformance.explore.lazy_imports import resolve_names
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.results.result import InvalidInput

MODULE = "kubeproof_own_model"
"""The file's name as a module, so that a file called queue.py hides no other module."""
ENGINE = Path(saving.__file__).parent
SHOWN = 200
"""The maximum number of characters of a value or an error in a message."""


class File:
    """The user's file, and the modules that it imports from its own folder. `loader` compiles them."""

    def __init__(self, path: Path, module: str = MODULE, loader: type[SourceFileLoader] = SourceFileLoader) -> None:
        self._module = module
        self._loader = loader
        self._given = path
        self.path = path.resolve()
        self._others: set[str] = set()

    @contextmanager
    def import_temporarily(self) -> Iterator[ModuleType]:
        """Import the file with the module search path of `python FILE.py`, and unload its modules on exit."""
        self._others = {name for name in sys.modules if "." not in name}
        folder = str(self.path.parent)
        search_path = sys.path[:]
        wrote_bytecode = sys.dont_write_bytecode
        sys.dont_write_bytecode = True
        outer_modules = set(saving.own_modules)
        try:
            sys.path[:] = [folder, *search_path]
            loaders = ((ExtensionFileLoader, EXTENSION_SUFFIXES), (self._loader, SOURCE_SUFFIXES))
            sys.path_importer_cache[folder] = FileFinder(folder, *loaders)
            module = self._run()
            sys.path[:] = [*search_path, folder]  # functions may import later, but kubeproof must not find a user's queue.py
            saving.own_modules.update(self._find_loaded_modules())
            yield module
        except InvalidInput, LimitReached, MemoryError:
            raise
        except (Exception, SystemExit) as error:
            raise self.explain_error(error) from error
        finally:
            sys.path[:] = search_path
            sys.path_importer_cache.pop(folder, None)
            sys.dont_write_bytecode = wrote_bytecode
            saving.own_modules.intersection_update(outer_modules)
            for name in self._find_loaded_modules():
                del sys.modules[name]

    def _run(self) -> ModuleType:
        if not self.path.is_file():
            raise InvalidInput(str(self._given), None, "expected a Python file, there is none")
        spec = spec_from_file_location(self._module, self.path, loader=self._loader(self._module, str(self.path)))
        assert spec is not None
        assert spec.loader is not None
        module = sys.modules[self._module] = module_from_spec(spec)
        try:
            has_null = b"\0" in self.path.read_bytes()
        except OSError as error:
            raise self.make_error(f"cannot be read: {error.strerror}") from None
        if has_null:  # Python's own error names no file
            raise self.make_error("expected Python, got a binary file", line=1)
        spec.loader.exec_module(module)
        self._resolve_lazy_imports()
        return module

    def _resolve_lazy_imports(self) -> None:
        """Run them while the folder leads the search path. One may bind the model that is meant, or add to a design."""
        resolved: set[str] = set()
        while modules := {name: each for name, each in self._find_loaded_modules().items() if name not in resolved}:
            resolved.update(modules)
            for module in modules.values():
                resolve_names(vars(module), vars(module))

    def _find_loaded_modules(self) -> dict[str, ModuleType]:
        """Return the modules from the file's folder, by name."""
        loaded = dict(sys.modules)
        new = [name for name in loaded if "." not in name and name not in self._others]
        ours = {name for name in new if self._is_in_folder(loaded[name])}
        return {name: module for name, module in loaded.items() if name.partition(".")[0] in ours}

    def _is_in_folder(self, module: ModuleType) -> bool:
        locations = [*getattr(module, "__path__", ()), getattr(module, "__file__", None)]
        return any(Path(location).parent == self.path.parent for location in locations if location)

    def get_variables(self, path: Path) -> Mapping[str, object]:
        """Return the global variables of one of the loaded files."""
        modules = self._find_loaded_modules().values()
        return next((vars(module) for module in modules if module.__file__ == str(path)), {})

    def _find_loaded_files(self) -> set[Path]:
        return {Path(module.__file__) for module in self._find_loaded_modules().values() if module.__file__}

    def list_source_files(self) -> list[Path]:
        """Return the files of the user's loaded modules, and their siblings, which a function may import later."""
        return sorted({sibling for file in self._find_loaded_files() for sibling in file.parent.glob("*.py")})

    def explain_error(self, error: BaseException, where: str = "") -> BaseException:
        """Return InvalidInput with the user's line that raised this, or the error itself if it is not from the user's file."""
        if isinstance(error, SyntaxError) and error.filename and Path(error.filename).parent == self.path.parent:
            return self.make_error(f"expected Python: {error.msg}", Path(error.filename), error.lineno)
        files = self._find_loaded_files()
        frames = traceback.extract_tb(error.__traceback__)
        for frame in reversed(frames):
            path = Path(frame.filename)
            if path in files or path.parent == self.path.parent:  # a module that cannot be imported is not loaded
                what = ": ".join(filter(None, (where, type(error).__name__, shorten_value(error))))
                return self.make_error(what, path, frame.lineno)
        # The explorer raises these when a model breaks its contract, for example with a property that returns no bool.
        if isinstance(error, ValueError | AssertionError) and frames and ENGINE in Path(frames[-1].filename).parents:
            return self.make_error(shorten_value(error))
        return error

    def make_error(self, problem: str, path: Path | None = None, line: int | None = None) -> InvalidInput:
        """Make an InvalidInput with the file as the user has named it."""
        return InvalidInput(self.format_path(path or self.path), line, problem)

    def format_path(self, path: Path) -> str:
        """Return the name of a file in this file's folder, as the user would write it."""
        return str(self._given if path == self.path else self._given.parent / path.relative_to(self.path.parent))


def shorten_value(value: object) -> str:
    """Format a value in one line, for a message."""
    text = " ".join(str(value).split())
    return text if len(text) <= SHOWN else f"{text[:SHOWN]}..."
