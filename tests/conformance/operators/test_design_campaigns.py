"""`kubeproof operator --spec` on the tutorial's program, with planted bugs against goals, watches and live reads."""

import sys

import pytest

import kubeproof
from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.run.results.verdict import Verdict

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("one_order")]

GOAL = """
design.watch(Database)

@design.goal
def has_reserved_port(database: Database):
    return Reservation.exists(owner=database, name=database.port)
"""
WITH_VERSION = '{"uid": uid}', '{"resourceVersion": database["metadata"]["resourceVersion"]}'
LIVE = "owner=do.get(Database)", "owner=do.get(Database, live=True)"
DELETABLE = "name=Port, owner=Database", 'name=Port, users=["delete"], owner=Database'


def write(path, text, edits):
    for old, new in edits:
        assert old in text
        text = text.replace(old, new)
    path.write_text(text)
    return str(path)


def run(folder, program=(), design=(), only="kill-after 1 create"):
    command = write(folder / "allocator.py", (EXAMPLES / "ports/allocator.py").read_text(), [WITH_VERSION, *program])
    spec = write(folder / "design.py", (EXAMPLES / "ports/design.py").read_text() + GOAL, [LIVE, *design])
    return kubeproof.operator(EXAMPLES / "ports/plan.yaml", [sys.executable, command], spec=spec, only=only, patience_s=1, jobs=1)


def test_a_right_program_reaches_its_goal_and_opens_its_watch(tmp_path):
    result = run(tmp_path)
    assert result.verdict is Verdict.HOLDS, result.message
    assert result.properties["has_reserved_port"] == Verdict.HOLDS
    assert "had converged: the goal has_reserved_port" in result.text
    assert "has opened the declared watches of Database" in result.text


@pytest.mark.parametrize(
    ("program", "design", "problem"),
    [
        ([('    send("PATCH"', '    ("PATCH"')], [], "the goal has_reserved_port is false for Database orders"),
        pytest.param(
            [], [("watch(Database)", "watch(Reservation)")], "does not watch Reservation port-5432", marks=pytest.mark.slow
        ),
        ([('"GET", DATABASES', '"GET", DATABASES + "?resourceVersion=0"')], [], "the operator creates Reservation port-5432"),
    ],
    ids=["never assigns", "no watch", "stale list"],
)
def test_a_planted_bug_is_found_without_a_fault(tmp_path, program, design, problem):
    result = run(tmp_path, program, design)
    assert result.verdict is Verdict.VIOLATED
    assert problem in result.message


@pytest.mark.parametrize("is_declared", [pytest.param(True, marks=pytest.mark.slow), False])
def test_a_deleted_child_must_be_replaced_if_the_design_lets_users_delete_it(tmp_path, is_declared):
    result = run(tmp_path, design=[DELETABLE] if is_declared else [], only="delete-child")
    assert result.property == ("has_reserved_port" if is_declared else None), result.message
    assert is_declared or "outside the proof, has_reserved_port was false" in result.text
