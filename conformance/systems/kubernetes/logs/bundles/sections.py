"""Splits the output of `kubectl cluster-info dump` and `minikube logs` into its sections.

The first has lists of objects, and between them the log of each container, from `==== START logs` to `==== END logs`
(kubectl, pkg/cmd/clusterinfo). The second has a heading such as `==> etcd [c72ed6eb4d5a] <==` before each log.
"""

import mmap
import re
import tempfile
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.run.reading.archives import MAX_BYTES
from kubeproof.conformance.run.reading.ndjson import BLOCK_BYTES, count_newlines
from kubeproof.conformance.run.results.result import InvalidInput

_TITLE_BYTES = 1024
"""A prompt or a warning may precede the first section."""
# A dump starts with the nodes. Unlike `kubectl get`, it prints a NodeList, whose items have no kind.
_DUMP = re.compile(rb'^\{\r?\n +"kind": "NodeList"|^apiVersion: v1\r?\nitems:\r?\n- metadata:', re.MULTILINE)
_MINIKUBE = re.compile(rb"==> (?:Audit|Last Start|Docker|containerd|CRI-O|container status|[\w-]+ \[[0-9a-f]{12,64}\]) <==")
_START = b"==== START logs for container "
_OF_DUMP = re.compile(_START + rb"(\S{1,253}) of pod (\S{1,320}) ====\r?\n|==== END logs for container [^\n]{1,600} ====\r?\n")
_OF_MINIKUBE = re.compile(rb"(?:\* )?==> ([^\n]{1,320}) <==\r?\n")


class Section(NamedTuple):
    """The offsets and the lines of a log with its heading. The text between logs has no `name`."""

    name: str
    begin: int
    end: int
    lines: range


def has_sections(start: bytes) -> bool:
    """Return whether a file that starts like this is the output of one of the two commands."""
    return bool(_DUMP.search(start, 0, _TITLE_BYTES)) or has_log_sections(start)


def has_log_sections(start: bytes) -> bool:
    """Return whether this start of a file has the heading of a log, as one of the two commands prints it."""
    if _MINIKUBE.search(start, 0, _TITLE_BYTES):
        return True
    return b"\n" + _START in start and b"apiVersion" in start.partition(_START)[0]


class SplitText:
    """A text with its `sections`, up to any `damage`. It is copied to a temporary file, since a pipe can be read only once."""

    def __init__(self, path: str, chunks: Iterator[bytes]) -> None:
        self.damage: InvalidInput | None = None
        with tempfile.TemporaryFile() as file:
            try:
                while file.tell() <= MAX_BYTES and (chunk := next(chunks, None)) is not None:
                    file.write(chunk)
            except InvalidInput as error:
                self.damage = error
            if file.tell() > MAX_BYTES:
                raise InvalidInput(path, None, f"expected a bundle of at most {MAX_BYTES / 2**30:g} GiB")
            file.flush()
            self._text = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
        self.sections = [section for section in self._split() if section.begin < section.end]

    def _split(self) -> Iterator[Section]:
        headings = _OF_MINIKUBE if _MINIKUBE.search(self._text, 0, _TITLE_BYTES) else _OF_DUMP
        name = ""
        begin = 0
        line = 1
        for heading in headings.finditer(self._text):
            section = self._make_section(name, begin, heading.start(), line)
            yield section
            name = b"/".join(filter(None, reversed(heading.groups()))).decode(errors="replace")
            begin = heading.start()
            line = section.lines[-1]
            if not name:
                begin = heading.end()
                line += 1
        yield self._make_section(name, begin, len(self._text), line)

    def _make_section(self, name: str, begin: int, end: int, line: int) -> Section:
        newlines = sum(map(count_newlines, self.read(Section(name, begin, end, range(0)))))
        return Section(name, begin, end, range(line, line + newlines + 1))

    def read(self, section: Section) -> Iterator[bytes]:
        """Yield the text of a section in chunks."""
        for at in range(section.begin, section.end, BLOCK_BYTES):
            yield self._text[at : min(at + BLOCK_BYTES, section.end)]

    def join(self, sections: Iterable[Section]) -> Iterator[bytes]:
        """Yield the text of some sections. Empty lines replace the others, so that results cite the lines of the file."""
        line = 1
        for section in sections:
            for chunk in self.read(section):
                padded = b"\n" * (section.lines.start - line) + chunk
                line += count_newlines(padded)
                yield padded
