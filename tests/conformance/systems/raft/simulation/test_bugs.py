"""Every fault shows when it is on and does not when it is off."""

import io
from dataclasses import fields
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.simulation.demonstrate import demonstrate
from kubeproof.conformance.systems.raft.simulation.registry import BUGS, Bug
from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.raft.bugs import Bugs

each_fault = pytest.mark.parametrize("fault", BUGS.values(), ids=BUGS)


@each_fault
def test_on_it_breaks_its_property(fault: Bug, tmp_path: Path) -> None:
    run = tmp_path / "run.ndjson"
    with run.open("wb") as file:
        result = demonstrate(fault, on=True, limits=Limits(), file=file)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, fault.breaks), result.message
    if fault.kind != "liveness":
        judged = check_file(str(run), None, Limits())
        assert (judged.verdict, judged.property) == (Verdict.VIOLATED, fault.breaks)


@each_fault
def test_off_everything_holds(fault: Bug) -> None:
    result = demonstrate(fault, on=False, limits=Limits())
    assert (result.verdict, result.property) == (Verdict.HOLDS, None), result.message


def test_every_switch_is_in_the_table() -> None:
    by_layer = {layer: {fault.name for fault in BUGS.values() if fault.layer == layer} for layer in ("library", "application")}
    assert by_layer["library"] == {switch.name for switch in fields(Bugs)}
    assert by_layer["application"] == {switch.name for switch in fields(ApplicationBugs)}
    assert len(BUGS) >= 20


def test_every_switch_is_off_by_default() -> None:
    assert not any(getattr(switches, field.name) for switches in (Bugs(), ApplicationBugs()) for field in fields(switches))


def test_schedules_are_deterministic() -> None:
    def run() -> bytes:
        file = io.BytesIO()
        demonstrate(BUGS["append_response_without_term"], on=True, limits=Limits(), file=file)
        return file.getvalue()

    assert run() == run()
