"""A failover is drawn with a lane for each process, bands for Leases and pauses, and labelled writes."""

import json

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.report.history import History, read_history
from kubeproof.conformance.report.sequence import draw_sequence
from kubeproof.conformance.run.run import Event, Header

OLD, NEW = "controller-manager-0", "controller-manager-1"
OLD_LANE = "controller-manager-1"
"""A Run numbers processes from 0, and the page from 1."""
DELETE = {"sender": OLD, "controller": "statefulsets", "method": "DELETE", "path": "/api/v1/namespaces/default/pods/web-0"}


@pytest.fixture(scope="module")
def explored(tmp_path_factory):
    pytest.importorskip("jinja2")
    folder = tmp_path_factory.mktemp("failover")
    options = ["--set", "fault=pause", "--json", "--report", str(folder / "page.html")]
    result = json.loads(CliRunner().invoke(cli, ["explore", "failover", *options]).stdout)
    return {each["id"]: each.get("run") for each in result["observable"]}, (folder / "page.html").read_text()


def draw(*steps):
    events = [
        Event(action=action, actor=actor, args={"objects": [], "sentence": action, **fields}) for action, actor, fields in steps
    ]
    return draw_sequence(History(Header(system="failover"), events))


def list_phases(diagram, lane):
    return [band.kind for band in diagram.bands if band.lane == lane]


def test_two_leaders_have_a_lane_and_a_band_each(explored):
    diagram = draw_sequence(read_history(explored[0]["two_leaders"]))
    old, new, server = diagram.lanes
    assert server == "API server"
    assert (list_phases(diagram, old), list_phases(diagram, new)) == (["leader", "paused"], ["leader"])
    assert [row.text for row in diagram.rows] == ["is paused", "acquires the expired Lease"]


def test_the_write_of_a_former_leader_lies_in_its_band(explored):
    diagram = draw_sequence(read_history(explored[0]["more_pods"]))
    [former] = [band for band in diagram.bands if band.kind == "former"]
    assert diagram.rows[-1].lane == former.lane
    assert diagram.rows[-1].text.startswith("creates pod")
    assert former.begin < len(diagram.rows)


def test_the_page_draws_each_hazard_that_is_more_than_its_fault(explored):
    runs, page = explored
    assert [id_ for id_, run in runs.items() if run] == ["more_pods", "two_leaders"]
    assert page.count('<figure class="sequence">') == 1
    assert 'class="run"' not in page


def test_a_delayed_request_is_drawn_once_and_again_when_it_arrives():
    takeover = {"old": OLD, "new": NEW, "cause": "partition"}
    diagram = draw(
        ("begin a sync", OLD, {"in_flight": [DELETE]}),
        ("partition", OLD, {"in_flight": [DELETE], "takeover": takeover}),
        ("late request", "user", {"requests": [DELETE | {"code": 409}]}),
    )
    assert [(row.kind, row.text) for row in diagram.rows if row.lane == OLD_LANE] == [
        ("delayed", "deletes pod web-0: delayed"),
        ("note", "is cut off, and exits"),
        ("rejected", "deletes pod web-0: 409 Conflict"),
    ]
    assert list_phases(diagram, OLD_LANE) == ["leader", "down"]


def test_the_only_leader_holds_the_lease_again_after_its_restart():
    diagram = draw(("crash", OLD, {"takeover": {"old": OLD, "new": OLD, "cause": "crash"}}))
    assert list_phases(diagram, OLD_LANE) == ["leader", "down", "leader"]


def test_a_run_without_its_requests_has_no_sequence_diagram():
    assert (
        draw_sequence(History(Header(system="failover"), [Event(action="pause", actor=OLD, args={"sentence": "is paused"})]))
        is None
    )


def test_an_object_with_the_name_of_an_earlier_one_is_created():
    pod = {"kind": "Pod", "metadata": {"name": "web-0"}, "spec": {}}
    request = DELETE | {"method": "POST", "path": "/api/v1/namespaces/default/pods", "code": 201, "changed": True}
    diagram = draw(("sync", OLD, {"objects": [pod], "requests": [request | {"body": pod, "object": pod}]}))
    assert [row.text for row in diagram.rows] == ["creates pod web-0"]


def test_the_page_names_the_settings(explored):
    assert "fault=pause workload=replicaset" in explored[1]


@pytest.mark.parametrize("masters", [2, 3])
def test_the_first_line_says_if_the_fault_stops_the_cluster(masters):
    settings = [f"masters={masters}", "fault=machine", "deletions=0", "delays=0"]
    first = CliRunner().invoke(cli, ["explore", "failover", "--set", *settings]).stdout.splitlines()[0]
    assert first.startswith("HAZARD" if masters == 2 else "HOLDS")
    assert ("a lost control-plane node can stop the cluster" in first) == (masters == 2)
