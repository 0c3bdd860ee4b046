"""Checkpoints, with which a long exploration can resume after it was interrupted or killed.

The whole state of the breadth-first search is saved periodically, between two levels. It is loaded only for the same scenario
and the same version of kubeproof, since the saved ids and states mean nothing to other code. saving.py makes the write atomic.
"""

import shutil
import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from kubeproof.conformance.explore import saving
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.disk.program_files import Stamps, find_change, stamp_program
from kubeproof.conformance.run.disk.unfinished import hash_program
from kubeproof.conformance.run.results.result import InvalidInput

EVERY_S = 30.0
NAME = "exploration"
VERSION = "version"
"""The array with a digest of the program. It is read first, as the values of another version may not be readable."""


class Checkpoint:
    """The checkpoint of one search in `folder`. `key` identifies the scenario and its code, and `command` a user's node."""

    def __init__(self, folder: Path, key: str, every_s: float = EVERY_S, command: Sequence[str] = ()) -> None:
        self._path = folder / NAME
        self._key = key
        own = f"{folder.resolve() / NAME}/", f"{folder.resolve()}/.{NAME}-"  # saving.py writes to the second.
        stamps = stamp_program([command]) if command else {}
        self._stamps: Stamps = {file: stamp for file, stamp in stamps.items() if not file.startswith(own)}
        self._version = hash_program(("impl", "conformance"))
        self._every_s = every_s
        self._last = time.monotonic()

    def resume(self, exploration: Exploration) -> bool:
        """Load the saved state. Returns False if there is none. Raises InvalidInput if it belongs to another search."""
        saving.recover(self._path)
        if not self._path.exists():
            return False
        self._require_version()
        saved = saving.read(self._path)
        if saved.values.get("key") != self._key:
            raise InvalidInput(
                str(self._path), None, "expected the state of this exploration, not that of another one; delete it"
            )
        if file := find_change(saved.values.get("stamps", {}), self._stamps):
            problem = f"expected a checkpoint of this version of the node, but {file} has changed; delete it to start again"
            raise InvalidInput(str(self._path), None, problem)
        try:
            exploration.restore(saved)
        except (KeyError, ValueError, TypeError, IndexError) as error:
            raise InvalidInput(str(self._path), None, f"expected a whole state, but {error!r}; delete it") from error
        return True

    def _require_version(self) -> None:
        try:
            is_same_version = np.load(self._path / f"{VERSION}.npy", allow_pickle=False).tolist() == [self._version]
        except FileNotFoundError:  # earlier versions have written none
            is_same_version = False
        except (OSError, ValueError, EOFError) as error:
            raise InvalidInput(str(self._path), None, f"expected a whole state, but {error!r}; delete it") from error
        if not is_same_version:
            problem = "expected a checkpoint of this version of kubeproof, got one of another version, whose states may differ"
            raise InvalidInput(str(self._path), None, f"{problem}; delete it, or resume it with that version")

    def save_if_due(self, exploration: Exploration) -> None:
        """Save the state if `every_s` seconds have passed since the last time."""
        if time.monotonic() - self._last >= self._every_s:
            arrays, values = exploration.export()
            arrays = {**arrays, VERSION: np.array([self._version])}
            saving.write(self._path, saving.Saved(arrays, {**values, "key": self._key, "stamps": self._stamps}))
            self._last = time.monotonic()

    def forget(self) -> None:
        """Delete the checkpoint at the end of the search."""
        shutil.rmtree(self._path, ignore_errors=True)
