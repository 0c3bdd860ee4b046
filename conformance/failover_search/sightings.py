"""Shows each hazard in the terminal as soon as a search has reached it, while the searches go on.

The rows stand above the progress line, and are erased before the result is printed. So like that line they reach neither
standard output nor a pipe. Workers send their sightings to the main process, which owns the terminal.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import Pipe, parent_process

from kubeproof.conformance.run.text.progress import is_progress_shown
from kubeproof.conformance.run.text.terminal import PassingRows


class Sightings:
    """Takes the hazards that searches reach, and shows none of them."""

    def report(self, hazard: str, sentence: str, where: str) -> None:
        """Note that a search has reached a hazard. Any process may call this."""

    def show(self) -> None:
        """Show what workers have reported since the last call."""


class _ShownSightings(Sightings):
    def __init__(self, rows: PassingRows) -> None:
        self._rows = rows
        self._owner = os.getpid()
        self._known = set[str]()
        self.receiver, self.sender = Pipe(duplex=False)

    def report(self, hazard: str, sentence: str, where: str) -> None:
        if hazard in self._known:
            return
        self._known.add(hazard)
        if os.getpid() == self._owner:
            self._rows.add([f"found {hazard} in the {where}: {sentence}"])
        else:
            # Each worker reports a hazard once, and a write of so few bytes is atomic (pipe(7)).
            self.sender.send((hazard, sentence, where))

    def show(self) -> None:
        while self.receiver.poll():
            self.report(*self.receiver.recv())


@contextmanager
def open_sightings() -> Iterator[Sightings]:
    """Yield what shows hazards during a block, if this process has a progress line."""
    if not is_progress_shown() or parent_process():
        yield Sightings()
        return
    with PassingRows() as rows:
        sightings = _ShownSightings(rows)
        with sightings.receiver, sightings.sender:
            yield sightings
