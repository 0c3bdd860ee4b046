"""Finds the controller manager of a certain release, for the tests of a bug that only some releases have."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def find_manager(release: str) -> str:
    """Return the program of a release such as 1.34.3, from KUBERNETES_RELEASES or from the PATH. Without it, skip the test."""
    program = Path(os.environ.get("KUBERNETES_RELEASES", ""), release, "bin", CONTROLLER_MANAGER)
    if program.is_file():
        return str(program)
    installed = shutil.which(CONTROLLER_MANAGER)
    if not installed or subprocess.check_output([installed, "--version"], text=True).split()[-1] != f"v{release}":
        pytest.skip(f"no {CONTROLLER_MANAGER} {release}, neither in KUBERNETES_RELEASES nor on the PATH")
    return installed
