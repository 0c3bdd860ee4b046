"""The jobs of a CI system share machine code, although each has an installation of its own."""

import os
import runpy
import shutil
import sys
from pathlib import Path
from types import ModuleType

import pytest

from kubeproof.conformance.run.disk import compiling

pytestmark = pytest.mark.fast


def test_a_new_installation_finds_the_machine_code(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(compiling, "IS_CHECKOUT", False)
    monkeypatch.setattr(compiling, "locate_cache_folder", lambda name: tmp_path / "cache" / name)
    source, module = tmp_path / "installed" / "twice.py", ModuleType("twice")
    monkeypatch.setitem(sys.modules, "twice", module)
    hits = []
    for job in 1, 2:
        source.parent.mkdir()
        source.write_text("def twice(number):\n    return 2 * number\n")
        os.utime(source, (job, job))
        twice = compiling.Compiler(source.parent)()(runpy.run_path(str(source), run_name="twice")["twice"])
        assert twice(21) == 42
        hits.append(twice.stats.cache_hits.total())
        shutil.rmtree(source.parent)
    assert hits == [0, 1]
