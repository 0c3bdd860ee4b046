"""Tells whether files and folders have the same content in two trees, without rendering them."""

import hashlib
import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import is_output
from kubeproof.conformance.run.results.machine import record_failed_read


def walk_files(path: Path) -> Iterator[Path]:
    """Yield a file, or those below a folder that are no outputs of kubeproof."""
    return (found for found, is_input in _walk(path, frozenset()) if is_input)


def has_outputs(folder: Path) -> bool:
    """Return whether `walk_files` omits an output."""
    return not all(is_input for _, is_input in _walk(folder, frozenset()))


def _walk(path: Path, above: frozenset[str]) -> Iterator[tuple[Path, bool]]:
    """Yield paths, and whether each is an input. Links are followed, as Helm does, unless they lead to a folder `above`."""
    if os.path.isfile(path):
        yield path, True
    elif path.name != ".git" and (real := os.path.realpath(path)) not in above:
        try:
            for child in sorted(path.iterdir()):
                if is_output(child):
                    yield child, False
                else:
                    yield from _walk(child, above | {real})
        except OSError as error:
            record_failed_read(error)


def digest_files(paths: Iterable[Path]) -> str:
    """Return a digest of the content of some files and folders, wherever they are."""
    digest = hashlib.sha256()
    for path in paths:
        for file in walk_files(path):
            digest.update(bytes(file.relative_to(path)))
            try:
                digest.update(hashlib.sha256(file.read_bytes()).digest())
            except OSError as error:
                record_failed_read(error)
                digest.update(os.urandom(16))  # Its content is unknown, so it equals no other file and no key of the cache.
    return digest.hexdigest()
