"""`kubeproof adapters` with an empty cache folder and without a package index."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests import commands


def adapters(*names: str, **environment: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kubeproof", "adapters", *names]
    return subprocess.run(command, env=os.environ | environment, capture_output=True, text=True, check=False)


@pytest.mark.long
def test_one_that_cannot_be_installed_is_left_out_with_the_reason(tmp_path: Path) -> None:
    done = adapters("raftos", PIP_NO_INDEX="1", XDG_CACHE_HOME=str(tmp_path))
    assert done.stdout.splitlines() == ["raftos-0.2.6      skipped: No matching distribution found for raftos==0.2.6"]
    assert (done.returncode, done.stderr) == (2, "")
    assert not any((tmp_path / "kubeproof" / "raftos").iterdir())


@pytest.mark.long
def test_without_names_the_others_are_not_held_up(tmp_path: Path) -> None:
    for release in ("raftos/0.2.6/raftos", "pysyncobj/0.3.8/pysyncobj"):
        (tmp_path / "kubeproof" / release).mkdir(parents=True)
    done = adapters(PIP_NO_INDEX="1", PATH="", XDG_CACHE_HOME=str(tmp_path))
    lines = dict(line.split(maxsplit=1) for line in done.stdout.splitlines())
    assert done.returncode == 0
    assert lines["tikv-raft"] == "skipped: Rust 1.100 is not installed (https://rustup.rs)"
    assert lines["etcd-raft"] == lines["hashicorp-raft"] == "skipped: Go 1.27 is not installed (https://go.dev)"
    assert lines["raftos-0.2.6"] == lines["pysyncobj-0.3.8"] == "was installed already"
    assert lines["pysyncobj-0.3.17"].startswith("skipped: No matching distribution")


@pytest.mark.essential
def test_a_folder_that_cannot_be_written(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    done = adapters("pysyncobj-0.3.17", XDG_CACHE_HOME=str(tmp_path / "file"))
    assert "skipped: cannot write to" in done.stdout
    assert done.returncode == 2


@pytest.mark.parametrize("name", ["nothing", "pysyncobj-9", "pysyncobj-"])
def test_unknown_names_are_rejected(name: str) -> None:
    done = commands.run(["adapters", name])
    assert done.returncode == 3
    assert f"got {name}" in done.stderr
