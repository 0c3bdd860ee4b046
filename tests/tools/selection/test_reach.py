"""Each kind of change selects the tests that it breaks, and few others."""

import os
import re
import subprocess
import sys

import msgspec
import pytest

from tests.tools.selection.shop import ROOT, edit
from tools.selection.reach import CannotJudge, apply_changes
from tools.selection.record import read_files, read_record

pytestmark = pytest.mark.long

PRICES = "impl/prices.py"
LIMITS = "impl/limits.py"
RULES = "impl/rules.py"
INDIRECT = "impl/indirect_changes.py"
INSTALLED = "impl/shipped/installed.py"
FIRST = "@rules.add\ndef first():\n    pass\n\n"
SECOND = "@rules.add\ndef second():\n    pass\n"

# Each edit has the tests that it breaks, and those that it selects although they still pass.
EDITS = {
    "function": (PRICES, "return 1 ", "return 2 ", "plain", ""),
    "comment": (PRICES, "# the price", "# the cost", "", ""),
    "unused function": (PRICES, "def plain", "def unused():\n    pass\n\ndef plain", "", ""),
    "constant of a constant": (LIMITS, "BASE = 10", "BASE = 20", "derived more", ""),
    "function that an import calls": (LIMITS, "3 * number", "4 * number", "tripled", ""),
    "default of a field": (LIMITS, "int = 4", "int = 5", "ordered", ""),
    "overriding method": (LIMITS, "    pass", "    def name(self):\n        return 'circle'", "circle", ""),
    "memo": (PRICES, "return 19", "return 16", "memo_1 memo_2", ""),
    "cached property": (PRICES, "return 70", "return 71", "property_1 property_2", ""),
    "memo by hand": ("impl/stock/by_hand.py", "return 12", "return 13", "by_hand_1 by_hand_2", ""),
    "fixture": (PRICES, "return 44", "return 45", "fixture_1 fixture_2", ""),
    "closure": (PRICES, "return 33", "return 34", "closure_2", "closure_1"),
    "registered function": (RULES, SECOND, f"{SECOND}\n{SECOND.replace('second', 'third')}", "rules", ""),
    "order of registration": (RULES, FIRST + SECOND, SECOND + FIRST, "rules", ""),
    "constant that registers": ("impl/more_rules.py", "add(triple)", "add(print)", "more", ""),
    "statement that only uses a constant": ("impl/more_rules.py", '"last"', '"final"', "more", ""),
    "steps on the disk": ("conformance/search.py", "return 14", "return 15", "steps_1 steps_2", ""),
    "template": ("pages/part.html", "Welcome", "Goodbye", "template_1 template_2", ""),
    "object in a wrapper": ("impl/wrapped.py", '"old"', '"new"', "wrapped", ""),
    "member of an object": (INDIRECT, '"member"', '"other"', "member", ""),
    "object in a keyword argument": (INDIRECT, '"keyword"', '"other"', "keyword", ""),
    "argument of a method": (INDIRECT, '"helper"', '"other"', "helper", ""),
    "call with two results": (INDIRECT, '"pair"', '"other"', "pair", ""),
    "module of a computed name": ("impl/plugin.py", '"plugin"', '"other"', "plugin", ""),
    "function for numba": ("conformance/explore/compiled/kernel.py", "21", "22", "kernel", ""),
    "child": (PRICES, "return 55", "return 56", "child", ""),
    "fork": (PRICES, "return 66", "return 67", "fork", ""),
    "fork server": (PRICES, "return 77", "return 78", "server_1 server_2", ""),
    "killed child": (PRICES, "return 88", "return 89", "killed", ""),
    "child in a memo": (PRICES, "return 99", "return 98", "shared_child_1 shared_child_2", ""),
    "function of an installed copy": (INSTALLED, "return 11", "return 12", "copied_function", ""),
    "file of an installed copy": ("impl/labels/label.txt", "fresh", "stale", "copied_file", ""),
    "constant that is only copied": (INSTALLED, "def in_copy", "UNUSED = 1\n\ndef in_copy", "", ""),
    "function that is only copied": (INSTALLED, "return 13", "return 14", "", ""),
    "new file that an installed copy lists": ("impl/labels/other.txt", "", "new", "copied_file", ""),
    "new file that is only copied": ("impl/shipped/other.txt", "", "new", "", ""),
    "opened file": ("traces/a.txt", "alpha", "gamma", "opened", ""),
    "file of another program": ("traces/b.txt", "beta", "gamma", "handed_over", ""),
    "new file": ("traces/c.txt", "", "gamma", "listed", ""),
    "file that an import reads": ("impl/motto.txt", "fair", "foul", "motto", "derived property_1 property_2"),
    "test": ("tests/test_files.py", "== 2", "== 3", "listed", "opened listed_above handed_over"),
}


def select(folder):
    before = read_record(folder.with_name("record"))
    after = apply_changes(before, read_files(folder))
    reached = before.cases.keys() - after.cases.keys()
    assert after.due.keys() == {case.partition("::")[0] for case in reached}
    return {case.partition("::test_")[2] for case in reached}


@pytest.mark.parametrize("kind", EDITS)
def test_an_edit_selects_the_tests_that_it_can_reach(shop, kind):
    path, old, new, broken, needless = EDITS[kind]
    edit(shop, path, old, new)
    assert select(shop) == {*broken.split(), *needless.split()}


def test_a_plain_pytest_agrees_which_tests_the_edits_break(shop):
    """The edits are made together, since none repairs what another breaks."""
    broken = set()
    for kind, (path, old, new, names, _) in EDITS.items():
        if kind not in ("order of registration", "test"):
            edit(shop, path, old, new)
            broken.update(names.split())
    command = [sys.executable, "-m", "pytest", "-q", "--tb=no", "-m", "not slow"]
    variables = os.environ | {"PYTHONPATH": str(ROOT)}
    output = subprocess.run(command, cwd=shop, env=variables, capture_output=True, text=True, check=False).stdout
    assert set(re.findall(r"^FAILED \S+::test_(\w+)", output, re.MULTILINE)) == broken


@pytest.mark.parametrize("module", ["colorsys", "impl.plugin"])
def test_a_new_import_selects_the_processes_that_did_not_have_it(shop, module):
    edit(shop, PRICES, "from impl import limits", f"import {module} as added\nfrom impl import limits")
    assert select(shop) & {"light", "heavy", "plain"} == {"light"}


@pytest.mark.parametrize(
    "statement", ["import jinja2", "import yaml", "PROJECT = Path(__file__).parents[2].joinpath('pyproject.toml').read_text()"]
)
def test_an_import_that_fails_only_in_an_installed_copy_selects_its_tests(shop, statement):
    """The module already imports yaml in a function."""
    edit(shop, INSTALLED, "def in_copy", f"{statement}\n\ndef in_copy")
    assert select(shop) == {"copied_function", "copied_file"}


def test_a_change_that_spreads_too_far_cannot_be_judged(shop, monkeypatch):
    monkeypatch.setattr("tools.selection.reach.MODULES_MAX", 1)
    edit(shop, LIMITS, "BASE = 10", "BASE = 20")
    with pytest.raises(CannotJudge, match="more than 1 modules"):
        select(shop)


def test_a_removed_file_selects_its_readers_and_its_tests_are_forgotten(shop):
    (shop / "traces/a.txt").unlink()
    (shop / "tests/test_processes.py").unlink()
    record = apply_changes(read_record(shop.with_name("record")), read_files(shop))
    assert record.due.keys() == {"tests/test_files.py"}
    remaining = {case.partition("::")[2] for case in record.cases if "test_files.py" in case or "test_processes.py" in case}
    assert remaining == {"test_listed_above", "test_handed_over"}


@pytest.mark.parametrize("path", ["pyproject.toml", "requirements.txt", "tests/conftest.py", "tests/loaded_commands.py"])
def test_what_all_tests_share_cannot_be_judged(shop, path):
    edit(shop, path, "", "# new\n")
    with pytest.raises(CannotJudge, match=f"{path} has changed"):
        select(shop)


def test_a_record_of_another_python_cannot_be_used(shop):
    record = msgspec.structs.replace(read_record(shop.with_name("record")), python="3.2")
    with pytest.raises(CannotJudge, match=r"made with Python 3\.2"):
        apply_changes(record, record.files)
