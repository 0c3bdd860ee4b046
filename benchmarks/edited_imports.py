"""Lets Python import modules as if their files were edited."""

import sys
from collections.abc import Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType


def replace_sources(sources: Mapping[str, str]) -> None:
    """Make later imports of these modules execute the given texts. Raises ValueError if that is too late for one."""
    if imported := sorted(sources.keys() & sys.modules.keys()):
        raise ValueError(f"{imported[0]} is imported already")
    sys.meta_path.insert(0, _Finder(sources))


class _Finder:
    def __init__(self, sources: Mapping[str, str]) -> None:
        self._sources = sources

    def find_spec(self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in self._sources else None
        if spec is not None and spec.origin is not None:
            spec.loader = _Loader(name, spec.origin, self._sources[name])
        return spec


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, source: str) -> None:
        super().__init__(name, path)
        self._source = source

    def get_code(self, _name: str | None) -> CodeType:
        return compile(self._source, self.path, "exec", dont_inherit=True)
