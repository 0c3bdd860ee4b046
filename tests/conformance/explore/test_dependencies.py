"""Kept steps are computed again after an edit of any code that they have run, and only then."""

import sys
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

import kubeproof
from kubeproof.conformance.catalogue import locate_model_file
from kubeproof.conformance.explore import saving
from kubeproof.conformance.explore.dependencies import PACKAGE, find_dependencies, is_installed
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.scenarios.scenario import load
from tests.sampling import sample
from tests.timing import expire_after

SCENARIOS = ["register", "raft-elections", "election-fencing", "store-leases", "etcd-crash", "cluster-endpoints", "failover"]


def names(system: str) -> set[str]:
    return {
        str(path.relative_to(PACKAGE)) for path in find_dependencies([locate_model_file(system)]) if path.is_relative_to(PACKAGE)
    }


@pytest.mark.parametrize("name", sample(SCENARIOS, {"register", "raft-elections", "cluster-endpoints"}))
def test_all_code_that_steps_run_is_found(name: str) -> None:
    """What Python itself reports of the functions that it calls while the system computes its first steps."""
    scenario, called = load(name), set()
    model = scenario.model()

    def note(frame: FrameType, _event: str, _argument: Any) -> None:
        called.add(frame.f_code.co_filename)

    exploration = Exploration(model, expire_after(checks=30))
    sys.setprofile(note)
    try:
        exploration.search()
    except LimitReached:
        pass
    finally:
        sys.setprofile(None)
    folders = "impl", "models", "conformance/systems", "conformance/nodes", "conformance/sweep", "conformance/designs"
    systems = tuple([str(PACKAGE / folder) for folder in folders])
    ran = {Path(file) for file in called if file.startswith(systems)}
    assert ran
    assert not ran - {*find_dependencies(scenario.code())}


@pytest.mark.long
def test_installed_packages_count_as_a_whole() -> None:
    """Also those in the environment of a checkout."""
    installed = PACKAGE / ".venv/lib/python3/site-packages/numpy/__init__.py"
    assert is_installed(installed)
    assert not is_installed(PACKAGE / "impl/raft/node.py")
    assert len(find_dependencies([locate_model_file("failover")])) < 1000


def test_an_edit_elsewhere_keeps_the_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    def edited(*paths: str) -> str:
        read = Path.read_bytes
        with monkeypatch.context() as context:
            context.setattr(Path, "read_bytes", lambda path: read(path) + b"#" * (str(path.relative_to(PACKAGE)) in paths))
            return saving.compute_cache_key([locate_model_file("raft")], 3)

    key = edited()
    assert (
        edited("impl/apiserver/server.py", "conformance/cli/main.py", "conformance/explore/explorer.py", "models/raft/actions.py")
        == key
    )
    assert len({key, edited("impl/raft/log.py"), edited("impl/raft/quorum.py"), edited("conformance/explore/numbering.py")}) == 4
    assert saving.compute_cache_key([locate_model_file("raft")], 4) != key


def test_code_that_was_edited_after_its_import_has_no_steps(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As in a notebook: the steps are those of the old text, the file has the new one."""
    (tmp_path / "model.py").write_text("import kubeproof.impl.raft")
    code = [tmp_path / "model.py"]
    assert saving.compute_cache_key(code) == saving.compute_cache_key(code)
    changed = (PACKAGE / "impl/raft/log.py").stat().st_mtime
    monkeypatch.setattr(kubeproof, "IMPORTED_AT", changed - 1)
    assert saving.compute_cache_key(code) != saving.compute_cache_key(code)


def test_data_counts() -> None:
    assert "impl/apiserver/schema/types.json" in names("control-plane")


def test_few_systems_depend_on_everything() -> None:
    counts = {system: len(names(system)) for system in ("two-phase-commit", "raft", "etcd", "control-plane")}
    assert [*counts.values()] == sorted(counts.values())
    assert counts["raft"] * 3 < counts["control-plane"]


def test_modules_of_others(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Imports of all forms, in a package under development somewhere else."""
    monkeypatch.syspath_prepend(tmp_path / "elsewhere")
    texts = {
        "model.py": "import os, helpers.first as one\nif one: import helpers.second\ndef f():\n    from helpers import (  # )\n"
        "        third,\n        fourth as x,\n    )\nfrom helpers.everything import *\nimport numpy",
        "elsewhere/helpers/__init__.py": "",
        "elsewhere/helpers/first.py": "from . import fifth\nfrom .inner import value",
        "elsewhere/helpers/inner/__init__.py": "from ..sixth \\\n    import value",
        **{
            f"elsewhere/helpers/{name}.py": "" for name in ("second", "third", "fourth", "fifth", "sixth", "everything", "unused")
        },
    }
    for name, text in texts.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    found = find_dependencies([tmp_path / "model.py"])
    ours = {str(path.relative_to(tmp_path)) for path in found if path.is_relative_to(tmp_path)}
    assert ours == texts.keys() - {"elsewhere/helpers/unused.py"}
    assert [path.parent.name for path in found if not path.is_relative_to(tmp_path)] == ["numpy"]
