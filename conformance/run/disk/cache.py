"""Locates the user's cache folder, for data that is slow to recompute: machine code, explored steps, unfinished results.

The cache is optional. Containers in CI often have no home directory, and then get a path that cannot be written, so that
callers need only one way to cope.
"""

import os
from pathlib import Path

from platformdirs import user_cache_path

NOWHERE = Path(os.devnull)
"""Stands for the cache of a user without a home directory: nothing exists below it, and nothing can be written there."""


def locate_cache_folder(*names: str) -> Path:
    """Return a folder in kubeproof's cache: on Linux below ~/.cache/kubeproof, or below XDG_CACHE_HOME if that is set.

    It need not exist, and may not be writable.
    """
    try:
        cache = user_cache_path("kubeproof", appauthor=False)
    except RuntimeError:  # there is no home directory
        cache = NOWHERE
    # Older versions of platformdirs return ~/.cache then.
    return (cache if cache.is_absolute() else NOWHERE).joinpath(*names)
