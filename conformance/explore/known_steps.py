"""A disk cache of local steps, so that a second exploration of a scenario need not run the system's Python code again.

A local step is the reaction of one component to one event or message (local_steps.py). The cache is in the user's cache folder,
and evicts the least recently used scenarios. Its keys are digests of the scenario and of all code that its steps may run
(saving.py), so editing that code invalidates an entry. Damaged entries are computed again.
"""

import os
import shutil
from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.explore import saving
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.results.result import InvalidInput

SCENARIOS_MAX = 64
WORTH_KEEPING = 500
"""Fewer steps than this are computed as fast as they are read."""


def get_cache_folder() -> Path:
    """Return the folder of the cache, which has one subfolder per exploration."""
    return locate_cache_folder("steps")


def recall(key: str, steps: LocalSteps) -> int:
    """Load the steps saved under this key. Returns how many steps the system had computed then, 0 if there is no entry."""
    path = get_cache_folder() / key
    if not path.is_dir():
        return 0
    try:
        steps.restore(saving.read(path))
        os.utime(path)
    except InvalidInput, KeyError, ValueError, TypeError, OSError:
        shutil.rmtree(path, ignore_errors=True)
        return 0
    return steps.computed


def keep(key: str, steps: LocalSteps) -> None:
    """Save the known steps, and remove the least recently used entries. Does nothing if the folder is not writable."""
    if steps.computed < WORTH_KEEPING:
        return
    try:
        saving.write(get_cache_folder() / key, steps.export())
        _evict(sorted(get_cache_folder().iterdir(), key=lambda path: path.stat().st_mtime)[:-SCENARIOS_MAX])
    except OSError:
        return


def _evict(paths: Sequence[Path]) -> None:
    for path in paths:
        shutil.rmtree(path, ignore_errors=True)
