"""Slips in the Python of a specification are invalid input with their line, and ordinary Python is not."""

import importlib
from itertools import count
from pathlib import Path

import pytest

from kubeproof.conformance.proofs import custom
from kubeproof.conformance.proofs.custom_file import import_specification
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models import catalogue
from tests.conformance.proofs.test_custom import HEAD, LOCK
from tests.sampling import sample

START = HEAD + 'f = s.function("f", Node, to=Node)\n' + LOCK
INVARIANT = "@s.invariant\ndef p(n: Node):\n"
ACTION = "@s.action\ndef leave(do, n: Node):\n    do.remove(b, n)\n"


def load(folder, text):
    (folder / "mine.py").write_text(text)
    with import_specification(str(folder / "mine.py")) as file:
        return file.spec


@pytest.mark.parametrize(
    ("addition", "says"),
    [
        (INVARIANT + "    a(n) >> b(n)  # here\n    return ~c(n)", "discards"),
        (INVARIANT + "    forall(Node, lambda m: a(m))  # here\n    return ~c(n)", "discards"),
        (INVARIANT + "    [x(n) for x in (a, b)]  # here\n    return ~c(n)", "discards"),
        ("def helper(n):\n    return a(n)\n" + INVARIANT + "    helper(n)  # here\n    return ~c(n)", "discards"),
        ("@s.step()\ndef p(n: Node, after):\n    after(a(n))  # here\n    return ~c(n)", "discards"),
        (ACTION + "    a(n)  # here", "discards"),
        (ACTION + "    f(n) == n  # here", "discards"),
        (ACTION + '    a(n), "asked"  # here', "discards"),
        ("forall(Node, lambda n: f(n) == n)  # here", "discards"),
        (INVARIANT + "    safe = a(n)  # here\n    return ~c(n)", "assigned to safe"),
        (INVARIANT + "    safe = a(n)  # here\n    safe = b(n)\n    return safe", "assigned to safe"),
        (INVARIANT + "    return a(n)  # here\n    return b(n)", "never run"),
        ("def leave(do, n: Node):  # here\n    do.remove(b, n)", "leave is no part of s.*`action`"),
        ("def add(do, n: Node):  # here\n    do.add(c, n)", "add is no part"),
        ("s.action\ndef leave(do):  # here\n    do.remove(b, ANY)", "leave is no part"),
        ("def declare():\n    def leave(do):  # here\n        do.remove(b, ANY)\ndeclare()", "leave is no part"),
        ("def p(n: Node):  # here\n    ok = ~c(n)\n    return ok", "p is no part.*`invariant`"),
        ("def p():  # here\n    return forall(Node, lambda n: ~c(n))", "p is no part.*`invariant`"),
        ("def p():  # here\n    return ~exists(Node, c)", "p is no part"),
        ("def p(n: Node, after):  # here\n    return a(n) >> after(a(n))", r"p is no part.*`step\(\)`"),
    ],
)
def test_a_slip_is_reported_at_its_line(tmp_path, addition, says):
    text = START + addition
    with pytest.raises(InvalidInput, match=says) as raised:
        load(tmp_path, text)
    assert text.splitlines()[raised.value.args[1] - 1].endswith("# here")


@pytest.mark.parametrize(
    "addition",
    [
        's.constant("first", Node)\ns.natural("limit")',
        "def asked(n: Node):\n    return a(n)\n" + INVARIANT + "    return b(n) >> asked(n)",
        INVARIANT + "    safe = a(n)\n    safe = safe & b(n)\n    safe &= c(n)\n    return safe",
        INVARIANT + "    parts = []\n    parts.append(a(n))\n    unused = 1\n    return parts[0]",
        INVARIANT + "    own = a(n)\n    return forall(Node, lambda m: own | b(m))",
        'def enter_freely(do, n: Node):\n    do.add(b, n)\ns.mutant("m", "Wrong.", breaks="alone", actions=[enter_freely])',
        "def _later(do, n: Node):\n    do.add(c, n)",
        "def successor(n: Node):\n    return f(n)",
        "def main():\n    return 0\ndef draw(view, node):\n    return str(node)\ndef test_it():\n    assert s.actions",
    ],
)
def test_ordinary_python_is_no_slip(tmp_path, addition):
    assert "alone" in load(tmp_path, START + addition).properties


@pytest.mark.parametrize(
    ("sibling", "is_used"),
    [
        ("from mine import asked", True),
        ("import mine as m\nm.asked", True),
        ("from mine import *\nasked", True),
        ("from mine import s\nclass Lock:\n    def run(self):\n        self.asked()", False),
        ("from other import asked", False),
        ("not Python", False),
    ],
)
def test_a_helper_may_be_for_another_file(tmp_path, sibling, is_used):
    (tmp_path / "mapping.py").write_text(sibling)
    text = START + "def asked(n: Node):\n    return a(n)"
    if is_used:
        assert load(tmp_path, text).name == "s"
    else:
        with pytest.raises(InvalidInput, match="asked is no part"):
            load(tmp_path, text)


@pytest.mark.parametrize("slip", ["def leave(do):\n    do.remove(b, ANY)", ACTION + "    a(n)"])
def test_an_imported_file_is_checked_too(tmp_path, slip):
    (tmp_path / "protocol.py").write_text(START + slip)
    with pytest.raises(InvalidInput, match=r"protocol\.py:\d+"):
        load(tmp_path, "from protocol import s")


def copy_shipped(folder, name):
    """Return the text of a specification as a user's file, and put the modules of a package beside it.

    Only the user's files are checked for slips, so a copy must import no module of its original.
    """
    path = Path(importlib.import_module(f"kubeproof.models.{name}").__file__)
    if path.name != "__init__.py":
        return path.read_text()
    modules = [each for each in path.parent.glob("*.py") if each != path]
    for module in modules:
        text = module.read_text().replace(f"kubeproof.models.{name}.", f"{name}_")
        assert f"kubeproof.models.{name} " not in text
        (folder / f"{name}_{module.name}").write_text(text)
    parts = [part for part in ("state", "actions", "safety", "recovery", "runs") if path.with_stem(part) in modules]
    assert len(parts) == len(modules)
    return "".join(f"import {name}_{part}\n" for part in parts) + f"from {name}_state import {name}\n"


@pytest.mark.parametrize("name", sample(catalogue.NAMES, {"election", "job", "mvcc", "nodes", "scheduling"}))
def test_a_copy_of_a_shipped_specification_has_no_slip(tmp_path, name):
    copy, original = load(tmp_path, copy_shipped(tmp_path, name)), catalogue.load(name)
    assert copy is not original
    assert (copy.actions.keys(), copy.properties.keys()) == (original.actions.keys(), original.properties.keys())


def test_a_slip_in_a_copy_of_a_package_is_noticed(tmp_path):
    text = copy_shipped(tmp_path, "replica_set")
    with open(tmp_path / "replica_set_actions.py", "a") as actions:
        actions.write("\n\n@replica_set.action\ndef slip(do):\n    replicas() == replicas()\n")
    with pytest.raises(InvalidInput, match=r"replica_set_actions\.py:\d+"):
        load(tmp_path, text)


def test_each_input_has_the_whole_time_limit(monkeypatch):
    remaining = []

    def use_time(_name, _wanted, _how, limits, *_aliases):
        remaining.append(limits.check_time())
        limits.check_time()
        return []

    monkeypatch.setattr(custom, "prove_file", use_time)
    monkeypatch.setattr(custom, "prove", use_time)
    list(custom.prove_all(["a.py", "b.py", "raft", "mvcc"], None, ProofOptions(), Limits(100, clock=count().__next__)))
    assert remaining == [99] * 4
