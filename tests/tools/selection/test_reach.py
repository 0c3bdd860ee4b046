"""Each kind of change selects the tests that it breaks, and few others."""

import os
import re
import subprocess
import sys
from functools import partial

import pytest

from kubeproof.conformance.reuse.record import apply_edits, read_record
from tests.tools.selection.shop import ROOT, edit, locate_record
from tools.selection.reach import follow_names

pytestmark = pytest.mark.long

PRICES = "impl/prices.py"
LIMITS = "impl/limits.py"
RULES = "impl/rules.py"
INDIRECT = "impl/indirect_changes.py"
INSTALLED = "impl/shipped/installed.py"
FIRST = "@rules.add\ndef first():\n    pass\n\n"
SECOND = "@rules.add\ndef second():\n    pass\n"

CHILDREN = "child light killed shared_child_1 shared_child_2"
"""A new Python imports the modules for itself, so it depends on all that is outside their functions."""
ALL = "*"
"""What is executed or read to load the modules counts for every test."""

# Each edit has the tests that it breaks, and those that it selects although they still pass.
EDITS = {
    "function": (PRICES, "return 1 ", "return 2 ", "plain", ""),
    "comment": (PRICES, "# the price", "# the cost", "", ""),
    "unused function": (PRICES, "def plain", "def unused():\n    pass\n\ndef plain", "", CHILDREN),
    "constant of a constant": (LIMITS, "BASE = 10", "BASE = 20", "derived more", CHILDREN),
    "function that an import calls": (LIMITS, "3 * number", "4 * number", "tripled", ALL),
    "default of a field": (LIMITS, "int = 4", "int = 5", "ordered", CHILDREN),
    "overriding method": (LIMITS, "    pass", "    def name(self):\n        return 'circle'", "circle", CHILDREN),
    "memo": (PRICES, "return 19", "return 16", "memo_1 memo_2", ""),
    "cached property": (PRICES, "return 70", "return 71", "property_1 property_2", ""),
    "memo by hand": ("impl/stock/by_hand.py", "return 12", "return 13", "by_hand_1 by_hand_2", ""),
    "fixture": (PRICES, "return 44", "return 45", "fixture_1 fixture_2", ""),
    "closure": (PRICES, "return 33", "return 34", "closure_2", "closure_1"),
    "registered function": (RULES, SECOND, f"{SECOND}\n{SECOND.replace('second', 'third')}", "rules", ""),
    "order of registration": (RULES, FIRST + SECOND, SECOND + FIRST, "rules", ""),
    "constant that registers": ("impl/more_rules.py", "add(triple)", "add(print)", "more", ""),
    "statement that only uses a constant": ("impl/more_rules.py", '"last"', '"final"', "more", ""),
    "template": ("pages/part.html", "Welcome", "Goodbye", "template_1 template_2", ""),
    "object in a wrapper": ("impl/wrapped.py", '"old"', '"new"', "wrapped", ""),
    "member of an object": (INDIRECT, '"member"', '"other"', "member", ""),
    "object in a keyword argument": (INDIRECT, '"keyword"', '"other"', "keyword", ""),
    "argument of a method": (INDIRECT, '"helper"', '"other"', "helper", ""),
    "call with two results": (INDIRECT, '"pair"', '"other"', "pair", ""),
    "module of a computed name": ("impl/plugin.py", '"plugin"', '"other"', "plugin", ""),
    "child": (PRICES, "return 55", "return 56", "child", ""),
    "fork": (PRICES, "return 66", "return 67", "fork", ""),
    "fork server": (PRICES, "return 77", "return 78", "server same_server", ""),
    "killed child": (PRICES, "return 88", "return 89", "killed", ""),
    "child in a memo": (PRICES, "return 99", "return 98", "shared_child_1 shared_child_2", ""),
    "function of an installed copy": (INSTALLED, "return 11", "return 12", "copied_function", ""),
    "file of an installed copy": ("impl/labels/label.txt", "fresh", "stale", "copied_file", ""),
    "constant of an installed copy": (INSTALLED, "def in_copy", "UNUSED = 1\n\ndef in_copy", "", "copied_function copied_file"),
    "function that is only copied": (INSTALLED, "return 13", "return 14", "", ""),
    "new file that an installed copy lists": ("impl/labels/other.txt", "", "new", "copied_file", ""),
    "new file that is only copied": ("impl/shipped/other.txt", "", "new", "", ""),
    "opened file": ("traces/a.txt", "alpha", "gamma", "opened", ""),
    "file of another program": ("traces/b.txt", "beta", "gamma", "handed_over", ""),
    "new file": ("traces/c.txt", "", "gamma", "listed", ""),
    "file that an import reads": ("impl/motto.txt", "fair", "foul", "motto", ALL),
    "test": ("tests/test_listed.py", "== 2", "== 3", "listed", ""),
}


def select(folder):
    before = read_record(locate_record(folder))
    after = apply_edits(before, folder, partial(follow_names, folder)).collect_values()
    if not after:
        return {ALL}
    return {name.partition("::test_")[2] for name in before.collect_values().keys() - after.keys() if "::" in name}


@pytest.mark.parametrize("kind", EDITS)
def test_an_edit_selects_the_tests_that_it_can_reach(shop, kind):
    path, old, new, broken, needless = EDITS[kind]
    edit(shop, path, old, new)
    assert select(shop) == ({ALL} if needless == ALL else {*broken.split(), *needless.split()})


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


def test_a_new_import_selects_the_tests_that_start_a_python_with_that_module(shop):
    edit(shop, PRICES, "from impl import limits", "import colorsys\nfrom impl import limits")
    assert select(shop) == {*CHILDREN.split()}


def test_an_import_that_fails_only_in_an_installed_copy_selects_its_tests(shop):
    edit(shop, INSTALLED, "def in_copy", "import jinja2\n\ndef in_copy")
    assert select(shop) == {"copied_function", "copied_file"}


def test_a_change_that_spreads_too_far_selects_all(shop, monkeypatch):
    monkeypatch.setattr("tools.selection.reach.MODULES_MAX", 1)
    edit(shop, LIMITS, "BASE = 10", "BASE = 20")
    assert select(shop) == {ALL}


def test_a_removed_file_selects_its_readers(shop):
    (shop / "traces/a.txt").unlink()
    assert select(shop) == {"opened", "listed"}


@pytest.mark.parametrize(
    ("path", "text"), [("pyproject.toml", "# new\n"), ("tests/conftest.py", "NEW = 1\n"), ("conftest.py", "")]
)
def test_what_all_tests_share_selects_all(shop, path, text):
    edit(shop, path, "", text)
    assert select(shop) == {ALL}
