"""Which changes around a user's program void its saved work."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from kubeproof.conformance.explore.checkpoint import Checkpoint
from kubeproof.conformance.run.disk.program_files import find_change, stamp_program
from kubeproof.conformance.run.results.result import InvalidInput

COMMAND = ["sh", "-c", "python ../source/main.py"]


@pytest.fixture(autouse=True)
def _program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("work/__pycache__", "source/package", "shared"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "source/main.py").write_text("import package.module")
    (tmp_path / "source/package/module.py").write_text("proper")
    (tmp_path / "source/linked").symlink_to(tmp_path / "shared")
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.delenv("PYTHONPATH", raising=False)


@pytest.mark.parametrize(
    ("name", "counts"),
    [
        ("../source/package/module.py", True),
        ("../shared/new.go", True),
        ("log.py", True),
        ("operator.log", False),
        ("__pycache__/module.pyc", False),
        ("../unrelated.py", False),
    ],
)
def test_a_written_file(name: str, counts: bool) -> None:
    before = stamp_program([COMMAND])
    Path(name).write_text("changed")
    assert find_change(before, stamp_program([COMMAND])) == (str(Path(name).resolve()) if counts else None)


def test_a_checkpoint_is_resumed_until_a_module_is_removed() -> None:
    search = Mock(export=lambda: ({}, {}))
    Checkpoint(Path(), "key", 0, COMMAND).save_if_due(search)
    assert Checkpoint(Path(), "key", 0, COMMAND).resume(search)
    Path("../source/package/module.py").unlink()
    with pytest.raises(InvalidInput, match=r"module\.py has changed"):
        Checkpoint(Path(), "key", 0, COMMAND).resume(search)
