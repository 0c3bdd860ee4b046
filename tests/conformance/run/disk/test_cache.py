"""The cache folder is where the user wants it, and nowhere for users without a home."""

import os
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.run.disk.cache import locate_cache_folder

pytestmark = [pytest.mark.fast, pytest.mark.skipif(sys.platform != "linux", reason="other systems have other folders")]


def test_it_is_in_the_home_directory_or_where_xdg_says(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert locate_cache_folder("steps") == tmp_path / "kubeproof/steps"
    monkeypatch.delenv("XDG_CACHE_HOME")
    monkeypatch.setenv("HOME", "/home/somebody")
    assert locate_cache_folder("a", "b") == Path("/home/somebody/.cache/kubeproof/a/b")


def test_without_a_home_nothing_is_there_and_nothing_can_be_written(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.delenv("HOME")
    monkeypatch.setattr(os, "getuid", lambda: 2**31 - 7)  # a user who is in no password file, as in many containers
    assert not locate_cache_folder("steps").exists()
    with pytest.raises(OSError, match="Not a directory"):
        locate_cache_folder("steps").mkdir(parents=True)
