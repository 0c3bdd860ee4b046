"""Prepares the process of a server for many connections and many objects."""

from __future__ import annotations

import resource
from contextlib import suppress

OPEN_MAX = 10_240
"""The limit of open files that macOS accepts where its hard limit is infinite."""
GARBAGE_THRESHOLDS = 100_000, 20, 100
"""Python looks for garbage this seldom: a cluster has millions of values that stay, and hardly any that refer to each other."""


def raise_limit_of_open_files() -> None:
    """Each watch has a connection, and the soft limit of macOS is 256. Go's runtime raises it, too, for etcd and Kubernetes."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in (hard, OPEN_MAX):
        if wanted > soft >= 0:
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
                return
