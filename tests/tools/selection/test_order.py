"""The order in which `make test-changed` runs the files of tests."""

from pathlib import PurePosixPath

import pytest

from tools.selection import order
from tools.tiers.table import Row

OTHER = "tests/a/test_other.py"


@pytest.fixture
def sort(tmp_path, monkeypatch):
    def sort_after_edit(edited, tests):
        for path, source in tests.items():
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(source)
        monkeypatch.setattr(order, "_list_edited_files", lambda _: [PurePosixPath(edited)])
        return order.sort_test_files(tmp_path, sorted(tests))

    return sort_after_edit


@pytest.mark.parametrize(
    ("edited", "source", "is_first"),
    [
        ("impl/raft/log.py", "from kubeproof.impl.raft.log import Log", True),
        ("impl/raft/log.py", "from kubeproof.impl.raft import (\n    bugs,\n    log as entries,\n)", True),
        ("impl/raft/log.py", "def test():\n    import kubeproof.impl.raft.log", True),
        ("impl/raft/__init__.py", "from kubeproof.impl.raft import step", True),
        ("tools/site.py", "from tools import site", True),
        ("impl/raft/log.py", "from kubeproof.impl.raft.log import (", True),
        ("impl/raft/log.py", "from kubeproof.impl.raft.logic import log", False),
        ("impl/raft/log.py", "# from kubeproof.impl.raft.log import Log", False),
        ("impl/raft/log.tsv", "from kubeproof.impl.raft.log import Log", False),
    ],
)
def test_a_distant_test_is_first_if_it_imports_the_edited_module(sort, edited, source, is_first):
    assert (sort(edited, {OTHER: "", "tests/distant/test_it.py": source})[0] != OTHER) is is_first


def test_the_namesake_is_first_and_the_importers_precede_the_rest_of_its_folder(sort):
    tests = {"tests/impl/test_log.py": "", "tests/test_z.py": "import impl.log", "tests/impl/test_a.py": "", OTHER: ""}
    assert sort("impl/log.py", tests) == [*tests]


def test_a_command_is_tested_through_its_front_ends(sort):
    tests = {
        "tests/conformance/cli/test_a.py": "",
        "tests/conformance/library/test_a.py": "",
        "tests/conformance/a/test_a.py": "",
    }
    assert sort("conformance/commands/check/findings.py", tests) == [*tests]


def test_otherwise_the_cheapest_file_is_first(sort, monkeypatch):
    monkeypatch.setattr(order, "read_table", lambda: {f"{OTHER}::test_costly": Row(9, 9)})
    assert sort("impl/log.py", {OTHER: "", "tests/z/test_z.py": ""}) == ["tests/z/test_z.py", OTHER]
