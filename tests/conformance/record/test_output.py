"""Files of recordings: an earlier one stays until the new one has a line, and pipes and standard output work as files do."""

import errno
import os
import subprocess
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.record.output import CannotBeWritten, open_output
from kubeproof.conformance.run.disk.outputs import is_by_product

pytestmark = pytest.mark.fast


def test_an_earlier_recording_stays_until_the_first_line(tmp_path: Path) -> None:
    out = tmp_path / "out"
    out.write_text("an earlier and longer recording\n")
    with open_output(str(out)):
        pass
    assert out.read_text() == "an earlier and longer recording\n"
    with open_output(str(out)) as file:
        file.write(b"one\n")
        assert out.read_text() == "one\n"
        file.write(b"two\n")
    assert (out.read_text(), [*tmp_path.iterdir()]) == ("one\ntwo\n", [out])


@pytest.mark.parametrize("can_rename", [True, False])
def test_a_failed_write_leaves_the_earlier_recording(can_rename: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.EBUSY, "Device or resource busy")

    if not can_rename:
        monkeypatch.setattr(Path, "replace", refuse)
    out = tmp_path / "out"
    out.write_text("an earlier recording\n")
    out.chmod(0o600)
    with open_output(str(out)) as file, open("/dev/full", "wb") as full:
        file.write(b"one\n")
        assert (out.read_text(), out.stat().st_mode & 0o777) == ("one\n", 0o600)
        assert all(is_by_product(path) for path in tmp_path.iterdir() if path != out)
        os.dup2(full.fileno(), file.fileno())
        with pytest.raises(OSError, match="No space"):
            file.write(b"two\n")
    assert (out.read_text(), [*tmp_path.iterdir()]) == ("an earlier recording\n", [out])


def test_a_new_file_that_stays_empty_is_removed(tmp_path: Path) -> None:
    with open_output(str(tmp_path / "out")):
        assert list(tmp_path.iterdir())
    assert not list(tmp_path.iterdir())


def test_a_link_goes_on_pointing_to_the_recording(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "out")
    with open_output(str(tmp_path / "link")) as file:
        file.write(b"one\n")
    assert (tmp_path / "out").read_text() == "one\n"


def test_a_pipe(tmp_path: Path) -> None:
    pipe, read = tmp_path / "pipe", tmp_path / "read"
    os.mkfifo(pipe)
    with read.open("wb") as stdout, subprocess.Popen(["cat", pipe], stdout=stdout), open_output(str(pipe)) as file:
        file.write(b"x" * 1_000_000)
    assert read.read_bytes() == b"x" * 1_000_000


@pytest.mark.parametrize("name", ["-", "/dev/stdout"])
def test_standard_output_is_not_truncated(name: str, tmp_path: Path) -> None:
    program = f"""
from kubeproof.conformance.record.output import is_standard_output, open_output
with open_output({name!r}) as file:
    file.write(b"new")
assert is_standard_output({name!r}) and not is_standard_output("other")
"""
    out = tmp_path / "out"
    out.write_text("old ")
    with out.open("ab") as file:
        subprocess.run([sys.executable, "-c", program], stdout=file, check=True)
    assert out.read_text() == "old new"


def test_a_log_that_the_shell_has_opened_keeps_its_lines(tmp_path: Path) -> None:
    out = tmp_path / "out"
    out.write_text("old ")
    with out.open("ab") as log:
        with open_output(f"/dev/fd/{log.fileno()}") as file:
            file.write(b"new ")
        log.write(b"later")
    assert out.read_text() == "old new later"


def test_what_cannot_be_written(tmp_path: Path) -> None:
    with pytest.raises(CannotBeWritten, match="nothing/out: cannot be written: No such file"):
        open_output(str(tmp_path / "nothing" / "out"))
    with pytest.raises(CannotBeWritten, match="Is a directory"):
        open_output(str(tmp_path))
