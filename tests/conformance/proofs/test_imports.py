"""A user's file may import under `TYPE_CHECKING`, and lazily."""

import sys

import pytest

from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.own_model import import_model

UNCHECKED = "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from absent import Any, Do\n"
KINDS = """from kubeproof.spec import Design
design = Design("tokens")
Account = design.kind("Account", users=["create"])
Account.field("ready", bool)
"""
DECLARATIONS = """
@design.controller
def issue(do: Do) -> Any:
    do.update(do.get(Account, where=is_waiting), ready=True)

@design.on_update
def stays_ready(old: Account, new: Account) -> Any:
    return new.ready
"""
HELPER = "def is_waiting(account: Any) -> Any:\n    return ~account.ready\n"
SPECIFICATION = """from kubeproof.spec import *
class Node(Element): pass
spec = Specification("lock", "A lock.", [Node])
holds = spec.relation("holds", Node)
def is_free(n: Any) -> Any:
    return ~holds(n)
spec.init("free", forall(Node, is_free))
@spec.action
def take(do: Do, n: Node) -> Any:
    do.add(holds, n)
@spec.invariant
def exclusive(n: Node, m: Node) -> Any:
    return (holds(n) & holds(m)) >> (n == m)
"""
needs_lazy_imports = pytest.mark.skipif(sys.version_info < (3, 15), reason="needs `lazy import`")


@pytest.fixture
def load(tmp_path):
    def load(source, **others):
        for name, text in {"mine": source, **others}.items():
            (tmp_path / f"{name}.py").write_text(text)
        with import_declaration(str(tmp_path / "mine.py")) as found:
            return found

    return load


@pytest.mark.parametrize("future", ["", "from __future__ import annotations\n"], ids=["deferred", "texts"])
def test_only_the_annotations_of_sorts_and_kinds_need_values(load, future):
    assert [*load(future + UNCHECKED + KINDS + HELPER + DECLARATIONS).design.properties] == ["stays_ready"]
    assert [*load(future + UNCHECKED + SPECIFICATION).spec.properties] == ["exclusive"]
    with pytest.raises(InvalidInput, match="'Acount' is not defined"):
        load(future + UNCHECKED + KINDS + HELPER + DECLARATIONS.replace("new: Account", "new: Acount"))


def test_the_annotations_of_a_model_need_no_values(tmp_path):
    (tmp_path / "mine.py").write_text(f"{UNCHECKED}def model(size: Any = 1) -> Any: ...\n")
    with import_model(str(tmp_path / "mine.py")) as own:
        assert own.build.__name__ == "model"


@needs_lazy_imports
@pytest.mark.parametrize(
    ("source", "others"),
    [
        ("lazy from helper import is_waiting\n" + KINDS + DECLARATIONS, {"helper": HELPER}),
        (
            "lazy import helper\n" + KINDS + DECLARATIONS.replace("is_waiting", "lambda each: helper.is_waiting(each)"),
            {"helper": HELPER},
        ),
        ("lazy from kinds import design, Account\n" + HELPER + DECLARATIONS, {"kinds": KINDS}),
        ("lazy from whole import design\n", {"whole": KINDS + HELPER + DECLARATIONS}),
        (
            "from kinds import design\nlazy import rest\n",
            {"kinds": KINDS, "rest": "lazy from kinds import design, Account\n" + HELPER + DECLARATIONS},
        ),
    ],
    ids=["function", "module", "kinds", "design", "declarations"],
)
def test_a_lazy_import_is_like_any_other(load, source, others):
    design = load("lazy from absent import Any, Do\n" + source, **others).design
    assert [*design.decisions, *design.properties] == ["issue", "stays_ready"]


@needs_lazy_imports
@pytest.mark.parametrize("change", ["seen.append(1)", "global seen; seen = [1]"])
def test_a_variable_that_is_imported_lazily_is_no_memory_either(load, change):
    declarations = DECLARATIONS.replace("    do.update", f"    {change}\n    do.update").replace("=True", "=len(seen) > 1")
    with pytest.raises(InvalidInput, match="changes the variable seen"):
        load("lazy from helper import is_waiting, seen\n" + KINDS + declarations, helper=HELPER + "seen = []\n")


@needs_lazy_imports
def test_a_lazy_import_that_fails_halfway_is_reported(load):
    rest = "from kinds import design, Account\n" + HELPER + DECLARATIONS + "import absent\n"
    with pytest.raises(InvalidInput, match="No module named 'absent'"):
        load("from kinds import design\nlazy import rest\n", kinds=KINDS, rest=rest)
