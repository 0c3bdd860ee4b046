"""Accounts for the files of a folder that have another format than the one in which the folder is checked.

Each is a subject of the claim, and is checked as if the user had named it. Traces of Raft, which may be of one run or of several,
are left to a command of their own. The dumps of a support bundle need not pass, but must be readable and show no violation.
"""

import os
import re
import shlex
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import islice
from pathlib import Path

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.archives import OPEN_ARCHIVES
from kubeproof.conformance.run.reading.folders import list_files
from kubeproof.conformance.run.reading.format import AnyFormat, FolderFormat, Format, WholeFormat
from kubeproof.conformance.run.reading.ndjson import SeveralFiles, read_chunks
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import peek_header

FIRST_CHUNKS = 5
"""They cover the part of an ordinary log in which a trace may begin."""


class OtherFormats:
    """Searches the folders of a check whose `own` format has `read` some files. The functions are those for named files."""

    def __init__(
        self,
        own: FolderFormat | WholeFormat,
        read: Collection[str],
        limits: Limits,
        recognise: Callable[[str], Format | WholeFormat],
        check: Callable[[Sequence[str]], Result],
    ) -> None:
        self.account = Account()
        """It has a subject for each file, whose name is the path."""
        self._own = own
        self._read = {*map(os.path.realpath, read)}
        self._limits = limits
        self._recognise = recognise
        self._check = check
        rows = [row for row in load_formats() if not isinstance(row, FolderFormat) and not self._is_own(row)]
        self._marks = {mark for row in rows for mark in row.marks}

    def search(self, folder: Path) -> None:
        """Add the files of a folder to the account. Raises LimitReached."""
        inputs: dict[tuple[str, Path | None], tuple[Format | WholeFormat, list[str]]] = {}
        for path in self._list_candidates(folder):
            try:
                with UnreadKeys().collect():  # The keys of a file that no format recognises deserve no warning.
                    row = self._recognise(str(path))
            except InvalidInput:
                if peek_header(str(path)):  # Only the command knows the Runs of whole clusters and of models.
                    self._demand([str(path)], "is a Run, and was not checked")
                continue
            if not self._is_own(row) and self._has_mark(path, row.marks) and not self._is_lookalike(path, row):
                inputs.setdefault((row.name, None if row.merge else path), (row, []))[1].append(str(path))
        for row, paths in inputs.values():
            if isinstance(row, Format) and len(paths) > 1:
                self._demand(paths, f"has the format {row.name}, and was not checked")
            elif not self._is_skipped(paths, row, result := self._check(paths), folder):
                self._take(paths, result)

    def _is_lookalike(self, path: Path, row: Format | WholeFormat) -> bool:
        """Whether a file has only some keys in common with its format."""
        is_certain = re.search(row.certain_start, next(read_chunks(str(path), self._limits), b""))
        return not is_certain and self._check([str(path)]).verdict is Verdict.INVALID

    def _is_skipped(self, paths: Sequence[str], row: Format | WholeFormat, result: Result, folder: Path) -> bool:
        """Whether logs or dumps were read in full, and have too little to check. A dump beside the logs is the user's sample."""
        if isinstance(row, Format) or not (row.merge_logs or row.resembles_dumps) or result.verdict is not Verdict.UNKNOWN:
            return False
        if any(gap.kind is not GapKind.UNCHECKED for gap in result.gaps):
            return False
        is_added = any(path.parent == folder and not self._is_read(path) for path in map(Path, paths))
        return not result.unmet or (row.resembles_dumps and not is_added)

    def _is_own(self, row: AnyFormat) -> bool:
        return isinstance(row, WholeFormat) and bool(row.merge_logs and self._own.merge_logs)

    def _is_read(self, path: Path) -> bool:
        return os.path.realpath(path) in self._read

    def _list_candidates(self, folder: Path) -> Iterator[Path]:
        by_products = {*self._own.list_by_products(folder)} if isinstance(self._own, FolderFormat) else set()
        for path in list_files(folder):
            # A file that was read as an ordinary log may also have a trace.
            if not by_products.isdisjoint((path, *path.parents)) or (self._is_read(path) and not self._own.merge_logs):
                continue
            if path not in OPEN_ARCHIVES and self._has_mark(path, self._marks):
                yield path
            elif path in OPEN_ARCHIVES:  # The search for a mark may have opened it.
                yield from self._list_candidates(path)

    def _has_mark(self, path: Path, marks: Collection[bytes]) -> bool:
        """Whether a file may have another format. To offer each line of a bundle to each format would take too long."""
        chunks = read_chunks(str(path), self._limits)
        try:
            for number, chunk in enumerate(islice(chunks, FIRST_CHUNKS if self._is_read(path) else None)):
                if number >= FIRST_CHUNKS and b"\0" in chunk:  # It is a database or an image.
                    break
                text = chunk.replace(b"\\", b"")
                if any(mark in text for mark in marks):
                    return True
        except InvalidInput as error:
            # A check of logs has tried to read every file, and reports such an error itself.
            if not (isinstance(error, SeveralFiles) or self._own.merge_logs):
                self._demand([str(path)], "cannot be read")
        return False

    def _take(self, paths: Sequence[str], result: Result) -> None:
        flags = ["--merge"] if len(paths) > 1 else []
        if result.verdict is Verdict.HOLDS:
            self.account.used.update(self._demand(paths))
        elif result.verdict is Verdict.VIOLATED:
            self._demand(paths, f"has another format, and violates {result.property}", flags)
        else:
            self._demand(paths, "has another format, and does not pass alone", flags)

    def _demand(self, paths: Sequence[str], problem: str = "", flags: Sequence[str] = ()) -> list[Demand]:
        fix = f"check it with `{shlex.join(['kubeproof', 'check', *flags, *paths])}`, or omit it with --format {self._own.name}"
        subjects = [Demand(DemandKind.PART, path, f"{path} {problem}", fix) for path in paths]
        self.account.demands += subjects
        return subjects
