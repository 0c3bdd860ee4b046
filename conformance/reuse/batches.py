"""Runs each batch of checks in a watched fork of its own, and keeps the passes in the user's cache folder."""

import os
import time
from collections.abc import Callable, Generator, Iterable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from tempfile import TemporaryFile
from typing import IO

import kubeproof
from kubeproof.conformance.reuse import watching
from kubeproof.conformance.reuse.record import Edits, add_logs, apply_edits, read_record, write_record
from kubeproof.conformance.reuse.surroundings import hash_surroundings
from kubeproof.conformance.reuse.watching import PACKAGE, Use, Watcher, split_dependency
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.disk.unfinished import PARTS
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.forking import call_in_fork
from kubeproof.conformance.workers.processes import make_supervising_executor

SAVE_EVERY_S = 120
"""A run that is killed loses the passes of about so much time."""


class Passes:
    """The checks that need not run again. `purpose` names their folder in the cache, and `follow` is that of `apply_edits`."""

    def __init__(self, purpose: str, follow: Callable[[Edits], Iterable[str]] = lambda _: ()) -> None:
        self._root = watching.watcher.root if watching.watcher else PACKAGE
        self._logs: list[bytes] = []
        with _pause():
            self._file = locate_cache_folder("passes", purpose, hash_surroundings())
            self._record = apply_edits(read_record(self._file), self._root, follow)
        self.values = self._record.collect_values()
        """By the name of each check, what it has given to `Watcher.note_pass`."""

    def run[T, R](
        self,
        work: Callable[[T, Watcher], R],
        batches: Iterable[T],
        jobs: int,
        open_log: Callable[[], IO[bytes]] = TemporaryFile,
    ) -> Generator[tuple[T, R | WorkerLost]]:
        """Yield each batch with its result as soon as it is ready. The passes are saved also after an interruption."""
        saved_at = time.monotonic()
        # The workers only fork, so no batch depends on another one.
        finished = make_supervising_executor(jobs).map_unordered(partial(_run_in_fork, work, open_log), batches, lambda: None)
        try:
            for batch, result, log in finished:
                self._logs.append(log)
                if time.monotonic() - saved_at > SAVE_EVERY_S:
                    self._save()
                    saved_at = time.monotonic()
                yield batch, result
        finally:
            self._save()

    def _save(self) -> None:
        """Write the record, with the passes of the batches that have finished."""
        with _pause():
            self._record = add_logs(self._record, self._logs, self._root, kubeproof.IMPORTED_AT)
            self._logs.clear()
            write_record(self._file, self._record)


def forget_user_files() -> None:
    """Let no check depend on what the command line has done with the user's files, such as opening a report."""
    if watching.watcher:
        uses = {dependency: split_dependency(dependency)[:2] for dependency in [*watching.watcher.noted]}
        # A module from elsewhere, such as an editable package, may have read any of these files, and would not do so again.
        if any(use == Use.IMPORTS and os.path.isabs(path) and path.endswith(".py") for use, path in uses.values()):
            return
        own = "__init__.py", *(f"{part}/" for part in PARTS)
        for dependency, (use, path) in uses.items():
            if use not in (Use.IMPORTS, Use.EXECUTES) and not path.startswith(own):
                del watching.watcher.noted[dependency]


def _pause() -> AbstractContextManager[None]:
    return watching.watcher.pause() if watching.watcher else nullcontext()


def _run_in_fork[T, R](
    work: Callable[[T, Watcher], R], open_log: Callable[[], IO[bytes]], batch: T
) -> tuple[T, R | WorkerLost, bytes]:
    def run() -> R:
        watcher = watching.watcher or _watch_late()
        # What the cache has is named by a digest of the files that it depends on, and these are noted when they are read.
        watcher.ignore(locate_cache_folder())
        # A kept search would thus depend on each byte of kubeproof.
        os.environ[kept.SWITCH] = "1"
        watcher.write_to(log)
        return work(batch, watcher)

    with open_log() as log:
        try:
            result: R | WorkerLost = call_in_fork(run, lambda: None)
        except WorkerLost as loss:
            result = loss
        log.seek(0)
        return batch, result, log.read()


def _watch_late() -> Watcher:
    """A program that calls kubeproof as a library may have executed and read any part of it before."""
    watcher = Watcher()
    watcher.note_path(kubeproof.__file__)
    for part in PARTS:
        watcher.note_folder(PACKAGE / part, with_contents=True)
    watcher.start()
    return watcher
