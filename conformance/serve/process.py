"""Process-wide tuning for a long-running server: the limit of open files, and the thresholds of garbage collection.

Python's defaults do not suit `kubeproof serve`, which holds a connection for every watch and millions of long-lived objects.
"""

import resource
from contextlib import suppress

OPEN_MAX = 10_240
"""The limit of open files that macOS accepts where its hard limit is infinite."""
GARBAGE_THRESHOLDS = 100_000, 20, 100
"""Python looks for garbage this seldom: a cluster has millions of values that stay, and hardly any that refer to each other."""


def raise_limit_of_open_files() -> None:
    """Raise the soft limit of open files, which is 256 on macOS. Go's runtime does the same for etcd and Kubernetes."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in (hard, OPEN_MAX):
        if wanted > soft >= 0:
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
                return
