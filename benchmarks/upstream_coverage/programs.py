"""Puts the instrumented programs on the PATH, and finds their version."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

DECISIONS = "scheduler-decisions"
INSTRUMENTED = (CONTROLLER_MANAGER, SCHEDULER, USER_AGENT, DECISIONS)
VERSIONED = (CONTROLLER_MANAGER, SCHEDULER, USER_AGENT, API_SERVER)
REQUIRED = (*VERSIONED, ETCD, "go")


@contextmanager
def use_programs(folder: Path) -> Iterator[str]:
    """Prefer the programs of a folder, and yield their version, such as 1.36.3. Raises InvalidInput."""
    for name in INSTRUMENTED:
        if not (folder / name).is_file():
            raise InvalidInput(str(folder), None, f"expected a folder that contains {name}")
    with patch.dict(os.environ, {"PATH": f"{folder.resolve()}{os.pathsep}{os.environ['PATH']}"}):
        for name in REQUIRED:
            if not shutil.which(name):
                raise InvalidInput(name, None, "not on the PATH")
        versions = {name: _read_version(name) for name in VERSIONED}
        if len(set(versions.values())) > 1:
            got = ", ".join(f"{name} {version}" for name, version in versions.items())
            raise InvalidInput(str(folder), None, f"expected programs of one version, got {got}")
        yield versions[CONTROLLER_MANAGER]


def _read_version(name: str) -> str:
    # An instrumented program warns on its standard error that it has no folder for counters.
    done = subprocess.run([name, "--version"], capture_output=True, text=True, check=True)
    return done.stdout.strip().removeprefix("Kubernetes v")
