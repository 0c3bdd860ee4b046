"""A branch of a sweep is drawn on a time axis, with a band for each fault and a line from each request to its commit."""

import re

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.report.branch import lay_out_branch
from kubeproof.conformance.report.history import History
from kubeproof.conformance.run.run import Event, Header
from kubeproof.conformance.run.verdict import Result, Verdict
from tests.conformance.report.test_page import recorded, write


def lay_out(*steps):
    events = [Event(action=action, actor="cp-1", time_ms=ms, args={"sentence": action, **args}) for action, ms, args in steps]
    return lay_out_branch(History(Header(system="sweep"), events))


def list_bands(drawn):
    return {lane["name"]: [(band["begin"], band["end"], band["what"]) for band in lane["bands"]] for lane in drawn["lanes"]}


def test_faults_and_requests_last_from_their_start_to_their_end_or_to_that_of_the_story():
    drawn = lay_out(
        ("start", 1000, {}),
        ("pause", 1500, {"target": "api-1", "until_ms": 3000}),
        ("crash", 2000, {"target": "cp-1"}),
        ("stall", 2500, {"target": "etcd-1", "until_ms": 62_500}),
        ("failure", 3020, {"process": "kcm-1", "sent_ms": 3000}),
        ("create", 4000, {"process": "kcm-1", "sent_ms": 1250}),
        ("finding", 4000, {}),
    )
    assert list_bands(drawn) == {
        "api-1 on cp-1": [(1.5, 3, "pause (1.5 s)")],
        "cp-1": [(2, 4, "crash")],
        "etcd-1 on cp-1": [(2.5, 4, "stall (60.0 s)")],
        "kcm-1 on cp-1": [(3, 3.02, "rejected 20 ms after it was sent"), (1.25, 4, "committed 2.8 s after it was sent")],
    }
    assert [mark["kind"] for mark in drawn["lanes"][-1]["marks"]] == ["doubt", "drawn", "wrong"]
    assert len(drawn["sentences"]) == 7


def test_a_write_has_the_time_that_the_run_and_its_findings_have():
    assert [mark["time"] for mark in lay_out(("start", 5400, {}), ("create", 13_464, {}))["sentences"]] == [5.4, 13.464]


def test_an_older_or_edited_run_gets_marks_or_another_picture():
    assert list_bands(lay_out(("pause", 0, {}), ("create", 9, {"sent_ms": "soon"}))) == {"cp-1": []}
    assert lay_out(("pause", 0, {}), ("create", None, {})) is None


def test_the_page_of_a_sweep_shows_an_election_within_the_pause(tab, tmp_path):
    pytest.importorskip("jinja2")
    page = tmp_path / "page.html"
    options = ["--workload", "binding", "--faults", "pause", "--set", "moments=binding", "--forbid", "former_leader_writes"]
    CliRunner().invoke(cli, ["explore", "sweep", *options, "--jobs", "1", "--report", str(page)], catch_exceptions=False)
    tab.goto(page.as_uri())
    axis = tab.locator(".time-axis").first
    pause = axis.locator(".band.is-fault").bounding_box()
    finding = axis.locator(".mark.is-wrong").bounding_box()
    election = axis.locator(".mark.is-leader").first.bounding_box()
    assert pause["x"] < election["x"] < pause["x"] + pause["width"] <= finding["x"] + finding["width"]
    assert axis.locator(".band.is-request").count() > 0
    assert "acquires the Lease" in " ".join(axis.locator(".caption").all_inner_texts())
    assert "10 s" in axis.locator(".axis").inner_text()
    assert not re.search(r"cp-\d_[0-9a-f]{8}", tab.inner_text("body"))  # A Lease's holder has the name of its lane.
    assert "Click a dot" not in tab.inner_text("body")


@pytest.mark.parametrize("state", [None, {"role": "leader"}])
def test_only_a_run_with_states_offers_them(tmp_path, state):
    pytest.importorskip("jinja2")
    details = {"run": str(recorded(tmp_path / "run", Event(action="tick", actor="1", state=state)))}
    page = write(tmp_path / "page.html", Result("run", "simulation", Verdict.VIOLATED, "a", "b", details=details)).read_text()
    assert ("Click a dot for the state" in page, "Click a dot to read" in page) == (bool(state), not state)
