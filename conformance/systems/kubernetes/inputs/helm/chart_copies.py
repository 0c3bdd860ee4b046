"""Reads the files of a chart, and makes copies in which some differ. A chart and each dependency may be a folder or an archive.

`helm template` has no option for much of what a real installation knows, so kubeproof edits a copy of the templates instead.
"""

import re
import tarfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from io import BytesIO
from pathlib import Path, PurePosixPath

from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files

ACTION = re.compile(rb"\{\{(?!-?\s*/\*).{0,9999}?\}\}", re.DOTALL)
"""An action of a template that is no comment."""
Rewrite = Callable[[PurePosixPath, bytes], bytes]
"""Takes the path and the content of a file, and returns its new content."""


def read_files(chart: Path, endings: tuple[str, ...] = ("",)) -> Iterator[tuple[PurePosixPath, bytes]]:
    """Yield the paths and contents of some files of a chart and its dependencies. What is unreadable is for Helm to report."""
    for file in walk_files(chart):
        with suppress(OSError):
            if file == chart or file.suffix == ".tgz":
                yield from _read_archive(file.read_bytes(), endings)
            elif file.name.endswith(endings):
                yield PurePosixPath(file.relative_to(chart)), file.read_bytes()


def read_chart_files(chart: Path, endings: tuple[str, ...] = ("",)) -> Iterator[bytes]:
    """Yield only the contents of these files."""
    return (content for _, content in read_files(chart, endings))


def edit_chart(chart: Path, copy: Path, texts: Mapping[str, bytes]) -> Path:
    """Return a copy of a folder in which some files have other texts."""
    for name in {*texts, *[file.relative_to(chart).as_posix() for file in walk_files(chart)]}:
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        if name in texts:
            (copy / name).write_bytes(texts[name])
        else:
            (copy / name).symlink_to((chart / name).absolute())
    return copy


def rewrite_chart(chart: Path, copy: Path, rewrite: Rewrite, added: Mapping[str, bytes] | None = None) -> Path:
    """Return a copy of a chart and its dependencies with each file rewritten, and with some `added` ones."""
    added = added or {}
    if not chart.is_dir():
        files = _rewrite_archive(chart.read_bytes(), rewrite)
        copy.write_bytes(_pack(files | {f"chart/{name}": text for name, text in added.items()}))
        return copy
    texts = dict(added)
    for file in walk_files(chart):
        path = PurePosixPath(file.relative_to(chart))
        with suppress(OSError):
            content = file.read_bytes()
            if (rewritten := _rewrite_file(path, content, rewrite)) != content:
                texts[str(path)] = rewritten
    return edit_chart(chart, copy, texts)


def _read_archive(archive: bytes, endings: tuple[str, ...]) -> Iterator[tuple[PurePosixPath, bytes]]:
    for name, content in _unpack(archive, (*endings, ".tgz")):
        if name.endswith(".tgz"):
            yield from _read_archive(content, endings)
        else:
            yield PurePosixPath(name), content


def _rewrite_file(path: PurePosixPath, content: bytes, rewrite: Rewrite) -> bytes:
    return _pack(_rewrite_archive(content, rewrite)) if path.match("charts/*.tgz") else rewrite(path, content)


def _rewrite_archive(archive: bytes, rewrite: Rewrite) -> dict[str, bytes]:
    return {name: _rewrite_file(PurePosixPath(name), content, rewrite) for name, content in _unpack(archive)}


def _unpack(archive: bytes, endings: tuple[str, ...] = ("",)) -> Iterator[tuple[str, bytes]]:
    with suppress(tarfile.TarError, EOFError, OSError), tarfile.open(fileobj=BytesIO(archive)) as source:
        for member in source:
            if member.isfile() and member.name.endswith(endings) and (file := source.extractfile(member)):
                yield member.name, file.read()


def _pack(files: Mapping[str, bytes]) -> bytes:
    archive = BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz", compresslevel=1) as target:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            target.addfile(member, BytesIO(content))
    return archive.getvalue()
