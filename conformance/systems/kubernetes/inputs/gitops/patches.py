"""Finds the patch that has given a field to an object, so that a mistake in it is reported once, and where it is written."""

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document, Key, Location, Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import SUFFIXES, Manifest, get_mapping

Names = tuple[str, ...]
"""The path of a field without its positions in lists, which a merge changes."""


class PatchIndex:
    """The fields that the patches in some files set. Each file is searched once for a field."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._lines: dict[tuple[Path, Names], int | None] = {}

    def locate(self, files: Iterable[Path], manifest: Manifest, keys: Sequence[Key]) -> Location | None:
        """Return the only place that sets a field which kustomize has added to an object. Raises LimitReached."""
        names = _drop_positions(keys)
        kustomized = manifest.origin.kustomized
        if not kustomized or any(_drop_positions(own) == names for own, _ in walk(json.loads(kustomized.written))):
            return None
        places = {Location(str(file), line) for file in files if (line := self._find_line(file, names))}
        return places.pop() if len(places) == 1 else None

    def _find_line(self, file: Path, names: Names) -> int | None:
        if (file, names) not in self._lines and file.suffix in SUFFIXES and file.is_file():
            self._lines[file, names] = next(self._list_lines(str(file), names), None)
        return self._lines.get((file, names))

    def _list_lines(self, source: str | Printed, names: Names, offset: int = 0) -> Iterator[int]:
        """Yield the lines that set a field, also in the patches that are written in place."""
        with suppress(InvalidInput):
            for document in read_documents(source, self._limits):
                for keys, value in walk(document.value):
                    if _find_target(document, keys) == names:
                        yield offset + document.origin.find_line(*keys)
                    if isinstance(value, str) and _drop_positions(keys)[-1:] in (("patch",), ("patchesStrategicMerge",)):
                        line = offset + document.origin.find_line(*keys)
                        above = line if "\n" in value else line - 1
                        yield from self._list_lines(Printed("", value.encode(errors="replace")), names, above)


def _find_target(document: Document, keys: Sequence[Key]) -> Names:
    """Return the field that a part of a patch sets. In a JSON patch, that starts with the `path` of its operation."""
    if isinstance(document.value, list) and keys[1:2] == ("value",):
        path = str(get_mapping(document.value[int(keys[0])]).get("path"))
        return _drop_positions([*path.split("/")[1:], *keys[2:]])
    return _drop_positions(keys)


def _drop_positions(keys: Iterable[Key]) -> Names:
    return tuple(key for key in map(str, keys) if not key.isdecimal() and key != "-")
