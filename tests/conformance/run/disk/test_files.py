"""A result file is there whole, or as it was before."""

import os
import shutil
import signal
import stat
import subprocess
import sys
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from typing import BinaryIO

import pytest

from kubeproof.conformance.run.disk.files import overwrite, write_atomically
from kubeproof.conformance.run.results.result import InvalidInput

pytestmark = pytest.mark.fast


def test_the_old_content_stays_until_the_new_one_is_complete(tmp_path: Path) -> None:
    path = tmp_path / "out"
    path.write_text("old")
    with write_atomically(str(path)) as file:
        file.write(b"new")
        file.flush()
        assert path.read_text() == "old"
    assert path.read_text() == "new"
    assert [*tmp_path.iterdir()] == [path]


def test_an_exception_leaves_everything_as_it_was(tmp_path: Path) -> None:
    path = tmp_path / "out"
    path.write_text("old")
    with suppress(RuntimeError), write_atomically(str(path)) as file:
        file.write(b"new")
        raise RuntimeError
    assert path.read_text() == "old"
    assert [*tmp_path.iterdir()] == [path]


def test_links_and_permissions_stay(tmp_path: Path) -> None:
    path, link = tmp_path / "out", tmp_path / "link"
    path.write_text("old")
    path.chmod(0o640)
    link.symlink_to(path)
    with write_atomically(str(link)) as file:
        file.write(b"new")
    assert (link.is_symlink(), path.read_text(), stat.S_IMODE(path.stat().st_mode)) == (True, "new", 0o640)


def test_a_new_file_has_the_usual_permissions(tmp_path: Path) -> None:
    usual, path = tmp_path / "usual", tmp_path / "out"
    usual.touch()
    with write_atomically(str(path)):
        pass
    assert path.stat().st_mode == usual.stat().st_mode


KILLED = """
import os, signal, sys
from kubeproof.conformance.run.disk.files import write_atomically
with write_atomically(sys.argv[1]) as file:
    file.write(b"half")
    file.flush()
    os.kill(os.getpid(), signal.SIGKILL)
"""


def test_a_killed_program_leaves_nothing(tmp_path: Path) -> None:
    path = tmp_path / "out"
    path.write_text("old")
    done = subprocess.run([sys.executable, "-c", KILLED, str(path)], check=False)
    assert (done.returncode, path.read_text(), [*tmp_path.iterdir()]) == (-signal.SIGKILL, "old", [path])


def test_missing_folders_are_created(tmp_path: Path) -> None:
    with write_atomically(str(tmp_path / "evidence" / "today" / "out")) as file:
        file.write(b"new")
    assert (tmp_path / "evidence" / "today" / "out").read_text() == "new"


def test_a_file_in_another_file_system_is_copied(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "out"
    path.write_text("old")

    def refuse(*_: object) -> None:
        raise OSError(16, "Device or resource busy")

    monkeypatch.setattr(Path, "replace", refuse)
    with write_atomically(str(path)) as file:
        file.write(b"new")
    assert path.read_text() == "new"


def test_a_full_disk_leaves_a_file_that_is_overwritten_in_place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "out"
    path.write_text("older")
    overwrite(path, BytesIO(b"old"))

    def fill(source: BinaryIO, file: BinaryIO) -> None:
        file.write(source.read(2))
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(shutil, "copyfileobj", fill)
    with pytest.raises(OSError, match="No space"):
        overwrite(path, BytesIO(b"new and longer"))
    assert path.read_text() == "old"


def test_a_log_to_which_the_shell_appends_keeps_its_lines(tmp_path: Path) -> None:
    path = tmp_path / "build.log"
    path.write_text("old ")
    with path.open("ab") as log, write_atomically(f"/dev/fd/{log.fileno()}") as file:
        file.write(b"new")
    assert path.read_text() == "old new"


def test_a_file_that_gets_no_name_is_copied(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "out"
    path.write_text("old")

    def refuse(*_: object, **__: object) -> None:
        raise OSError(2, "No such file or directory")

    monkeypatch.setattr(os, "link", refuse)
    with write_atomically(str(path)) as file:
        file.write(b"new")
    assert (path.read_text(), [*tmp_path.iterdir()]) == ("new", [path])
    monkeypatch.setattr(shutil, "copyfileobj", refuse)
    with pytest.raises(InvalidInput, match="cannot write"), write_atomically(str(path)) as file:
        file.write(b"newer")
    assert (path.read_text(), [*tmp_path.iterdir()]) == ("new", [path])


def test_pipes_are_written_directly() -> None:
    read, write = os.pipe()
    with write_atomically(f"/dev/fd/{write}") as file:
        file.write(b"text")
    os.close(write)
    with open(read, "rb") as pipe:
        assert pipe.read() == b"text"


def test_what_cannot_be_written_is_invalid(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    problem = r"^--junit: cannot write .*file/out: "
    with pytest.raises(InvalidInput, match=problem), write_atomically(str(tmp_path / "file" / "out"), "--junit"):
        pytest.fail("there is no such folder")
