"""`kubeproof recorder`."""

from pathlib import Path

import pytest

from kubeproof.conformance.raft_instrumentation import RECORDERS
from tests import commands


@pytest.mark.parametrize("library", RECORDERS)
def test_all_sources_but_those_of_the_fault_runs_are_copied(library: str, tmp_path: Path) -> None:
    done = commands.run(["recorder", library, "my recorder"], tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    assert "'my recorder'" in done.stdout
    folder, copy = RECORDERS[library].folder, tmp_path / "my recorder"
    sources = [path for pattern in ("*.go", "*.py", "Cargo.toml", "src/*") for path in folder.glob(pattern)]
    expected = {path.relative_to(folder): path.read_bytes() for path in sources if not path.name.endswith("_test.go")}
    assert {path.relative_to(copy): path.read_bytes() for path in copy.rglob("*") if path.is_file()} == expected


def test_a_file_of_the_user_is_kept_and_nothing_is_written(tmp_path: Path) -> None:
    (tmp_path / "fsm.go").write_text("package main")
    done = commands.run(["recorder", "hashicorp-raft", "."], tmp_path)
    assert (done.returncode, done.stderr) == (3, "Error: fsm.go exists already: remove it, or name another folder\n")
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {"fsm.go": "package main"}


@pytest.mark.essential
def test_it_can_be_repeated(tmp_path: Path) -> None:
    assert [commands.run(["recorder", "python", "."], tmp_path).returncode for _ in range(2)] == [0, 0]


def test_a_folder_that_cannot_be_created(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    done = commands.run(["recorder", "python", "file/recorder"], tmp_path)
    assert (done.returncode, done.stderr) == (3, "Error: cannot write to file/recorder: Not a directory\n")
