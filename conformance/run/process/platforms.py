"""Detects an operating system on which kubeproof cannot run, so that users get advice instead of an ImportError.

The entry points call this before they import anything that needs POSIX. So this module itself must be importable everywhere.
"""

import sys
from importlib.util import find_spec

UNSUPPORTED = "kubeproof runs on Linux and macOS; on Windows, install it in WSL 2 or in a Linux container"


def is_supported() -> bool:
    """Return whether this system has POSIX, whose forks, process groups, file locks and resource usage kubeproof needs."""
    return sys.platform != "win32" and all(map(find_spec, ("fcntl", "resource")))
