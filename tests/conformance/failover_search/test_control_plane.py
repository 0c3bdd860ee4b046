"""What a search says about the user's own addresses, members, timers and operators."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.failover_search.result import Expectations, read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import list_stated, load
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, check, make_workload, make_zones, write

TIGHT = {"lease-duration": "31s", "renew-deadline": "30s", "retry-period": "20s"}
LONG = {"leader-elect-lease-duration": "60s"}
SAFE = {MANAGER: LONG, SCHEDULER: LONG}


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def explore(keys, *workloads, **options):
    return kubeproof.explore("failover", write(Path(), workloads, **keys), delays=0, deletions=0, suggestions=False, **options)


def invoke(*arguments):
    return CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout


@pytest.mark.parametrize(
    ("keys", "options", "sentence"),
    [
        ({"endpoint": "single"}, {"forbid": "outage"}, "losing cp-1 can stop the cluster"),
        ({"endpoint": "single"}, {"forbid": "outage", "masters": 3, "etcd": "stacked"}, "losing cp-1 can stop the cluster"),
        ({"clients": {"cilium": "cp-2"}}, {"forbid": "outage"}, "losing cp-2 can cut cilium off from the API"),
        ({"clients": {"cilium": "cp-1", "kubelet": "cp-3"}}, {"forbid": "outage"}, "losing cp-3 can stop the cluster"),
        ({"etcd": {"external": {"a": 3}}}, {"forbid": "outage", "faults": 2}, "etcd-1 and etcd-2 are lost; with 1 of 3 members"),
        ({"zones": make_zones(2, 1)}, {"forbid": "outage", "fault": "machine,node", "nodes": 1}, "losing zone a can stop"),
        (
            {"zones": make_zones(2, 2, 1)},
            {"forbid": "outage", "fault": "machine,node", "faults": 2},
            "zone a and zone b are lost",
        ),
        ({}, {"forbid": "two_leaders", "fault": "partition"}, "scheduler-1 is cut off"),
        (
            {"flags": SAFE, "operators": {"billing": {"election": TIGHT}}},
            {"forbid": "two_leaders", "fault": "partition"},
            "after 31 s, the Lease has expired, and billing-1 becomes leader",
        ),
    ],
)
def test_a_hazard_names_its_cause_and_its_run_needs_no_file(keys, options, sentence):
    found = explore(keys, **options)
    assert sentence in found.text
    Path("cluster.json").unlink()
    assert json.loads(invoke("replay", found.counterexample, "--json"))["reproduced"]["property"] == options["forbid"]


def test_an_address_that_was_not_read_leaves_an_outage_open():
    unread = {"unread": {"haproxy": ["a Lua script"]}}
    assert [explore(keys, fault="machine", forbid="outage").verdict for keys in (unread, {})] == ["unknown", "holds"]


def test_a_kept_result_is_not_taken_for_other_timers():
    def search(flags):
        settings = "--set", "fault=partition", "delays=0", "--forbid", "two_leaders", "--no-suggestions", "--jobs", "1"
        return json.loads(invoke("failover", write(Path(), flags=flags), "--search", *settings, "--json"))["verdict"]

    assert [search(SAFE), search({})] == ["holds", "violated"]


def test_a_stateful_set_recovers_only_if_its_node_returns():
    found = explore({}, make_workload("db", "StatefulSet", 1), fault="node")
    assert "stranded_pod" in found.hazards
    assert "the workload can recover if its nodes return" in found.text


def test_an_operator_is_on_the_page_or_is_named_as_not_searched():
    keys = {"operators": {"billing": {"replicas": 2, "election": TIGHT}}}
    invoke("failover", write(Path(), **keys), "--search", "--set", "workload=billing", "--jobs", "1", "--report", "page.html")
    assert "billing-1 becomes leader" in Path("page.html").read_text()
    assert "not modelled: the Lease of billing" in explore({"operators": {"billing": {}}}, fault="etcd-leader").text


def test_the_search_of_an_operator_does_not_vouch_for_its_code():
    text = explore({"operators": {"billing": {}}}, workload="billing").text
    assert "assumes a correct elector in billing; to test that code, run `kubeproof operator`" in " ".join(text.split())


def test_the_table_warns_only_of_an_operator_with_worse_timers_than_the_defaults():
    [row] = check(Path(), failures=["machine"], operators={"billing": {"election": TIGHT}, "mail": {}})
    [warning] = row.details.unsafe_timers
    assert "the timers of billing allow two leaders for up to 34 s" in warning


@pytest.mark.parametrize(("flags", "is_hidden"), [({}, True), (SAFE, False)])
def test_the_model_with_informers_takes_a_control_plane_but_not_its_timers(flags, is_hidden):
    settings = ["every_order=true", "fault=partition"]
    scenario = load("failover", settings, files=[str(write(Path(), flags=flags))])
    _, plan = read_plan("failover", scenario, list_stated("failover", settings), Expectations(), Limits())
    assert not plan.searches[0].scenarios[0].model().is_whole
    assert ("two_leaders" in plan.hiding) == is_hidden


def test_a_worker_with_an_address_of_its_own_is_named():
    machines = {f"cp-{number}": {"runs": ["etcd", "kube-apiserver", MANAGER, SCHEDULER]} for number in (1, 2, 3)}
    machines |= {f"w-{number}": {"runs": ["kubelet"]} for number in (1, 2, 3)}
    machines["w-3"]["uses"] = {"kubelet": ["cp-2"]}
    assert "the separate address of the API on w-3" in explore({"zones": {}, "machines": machines}, fault="machine").text
    with pytest.raises(kubeproof.InvalidInput, match="--set workload"):
        explore({"zones": {}, "machines": machines}, make_workload(), workload="wbe")
