"""Procedures of maintenance: their selection, etcd's checks, the losses that are permanent, and the proposed orders."""

import json
from itertools import combinations

import pytest

from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.inputs.faults import list_steps
from kubeproof.conformance.outages.inputs.procedures import load_shipped
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests import commands
from tests.conformance.outages.clusters import (
    BALANCER,
    KEEPING,
    check,
    format_results,
    make_workload,
    make_zones,
    read,
    write,
)

CREATE = {"create": "new"}
JOIN = [CREATE, {"run": "kubeadm-join on new"}]
PORT_CHECK = BALANCER | {"check": {"path": "tcp", "every": 1, "failures": 2}}
ADD_FIRST = "let a new machine join as a voter before the old member is removed"
SURGE_0 = {"rollingUpdate": {"maxSurge": 0}}


def run(folder, steps, size=3, **keys):
    [result] = check(folder, **{"zones": make_zones(size), "failures": [], "procedures": {"own": steps}} | keys)
    return result


def replace(folder, size=3, **keys):
    return check(folder, **{"zones": make_zones(size), "failures": ["member-replacement"]} | keys)[0]


def get_writes(result):
    return result.details.times["api-writes"]


@pytest.mark.parametrize(
    ("keys", "name", "voters"),
    [
        ({}, "kubeadm", "322223"),
        ({"release": "1.28"}, "kubeadm", "32233"),
        ({"release": "v1.34.1+k3s1"}, "k3s", "322223"),
        ({"distribution": "rke2"}, "rke2", "3222233"),
        ({"distribution": "talos"}, "talos", "3333222233"),
        ({"replacement": "cluster-api"}, "cluster-api", "33344333"),
        ({"etcd": {"external": {"a": 3}}, "replacement": "cluster-api"}, "etcd", "322223"),
        ({"size": 1}, "kubeadm", "111211"),
    ],
)
def test_the_description_selects_a_procedure(tmp_path, keys, name, voters):
    result = replace(tmp_path, **keys)
    procedure = result.details.procedure
    assert result.details.properties["steps-accepted"] == result.verdict == "holds"
    assert (procedure.name, "".join(str(len(step.voters)) for step in procedure.steps)) == (name, voters)
    assert (procedure.origin == "assumed") == (name in ("kubeadm", "etcd"))


@pytest.mark.parametrize(
    ("keys", "name"),
    [
        ({}, "cluster-api"),
        ({"rolloutStrategy": SURGE_0}, "cluster-api-surge-0"),
        ({"rollout": {"strategy": SURGE_0}}, "cluster-api-surge-0"),
    ],
)
def test_max_surge_selects_the_order(tmp_path, keys, name):
    plane = {"apiVersion": "controlplane.cluster.x-k8s.io/v1beta1", "kind": "KubeadmControlPlane", "metadata": {"name": "main"}}
    (tmp_path / "plane.json").write_text(json.dumps(plane | {"spec": {"replicas": 3, "version": "v1.34.3", **keys}}))
    (tmp_path / "own.yaml").write_text("from: plane.json\nendpoint: balancer\nfailures: [member-replacement]")
    [result] = check_failover([str(tmp_path / "own.yaml")], Limits(), seeds=0)
    assert result.details.procedure.name == name
    assert result.details.procedure.proposal == (f"{ADD_FIRST} (maxSurge: 1)" if keys else "")


@pytest.mark.parametrize("etcd", ["stacked", "managed"])
@pytest.mark.parametrize("name", sorted(load_shipped()))
def test_each_shipped_procedure_reaches_its_end(tmp_path, name, etcd):
    steps = [CREATE, {"run": f"{name} on new"}] if "join" in name else [{"run": f"{name} on cp-2"}]
    assert run(tmp_path, steps, etcd=etcd).verdict == "holds"


@pytest.mark.parametrize("size", [2, 3, 4, 5])
@pytest.mark.parametrize("name", ["kubeadm", "cluster-api", "cluster-api-surge-0"])
def test_a_loss_is_permanent_if_the_other_voters_cannot_form_a_majority(tmp_path, name, size):
    steps = replace(tmp_path, size, replacement=name).details.procedure.steps
    for step in steps:
        quorums = [*combinations(step.voters, len(step.voters) // 2 + 1)]
        needed = {f"lose {voter}" for voter in step.voters if all(voter in quorum for quorum in quorums)}
        # Only one of two voters can also be lost before its promotion, or before a removal that etcd then refuses.
        assert needed <= {*step.permanent} if size == 2 else needed == {*step.permanent}


def test_the_risk_is_named_with_a_safer_order(tmp_path):
    result = replace(tmp_path)
    text = format_results([result])
    assert "this assumes the steps of kubeadm" in text
    period = "from `remove the member cp-1` (step 1 of the procedure) until `promote cp-1` (step 5)"
    assert f"{period}, with 2 voters, `lose cp-2` or `lose cp-3`" in text
    assert "does not check the tool that performs the maintenance" in text
    assert f"fix:  {ADD_FIRST}" in text
    assert [len(step.voters) for step in result.details.procedure.proposed_steps] == [3, 3, 3, 4, 3, 3]


def test_two_of_four_voters_in_one_zone_are_a_risk(tmp_path):
    steps = replace(tmp_path, zones=make_zones(1, 1, 1), replacement="cluster-api").details.procedure.steps
    assert [step.step for step in steps if step.permanent] == ["start new-1", "promote new-1", "move the leader of etcd off cp-1"]
    assert {name for step in steps for name in step.permanent} == {"lose zone a"}


@pytest.mark.parametrize(
    ("name", "failing"),
    [
        ("kubeadm", {"lose cp-2": ADD_FIRST}),
        pytest.param("talos", {"lose cp-2": ADD_FIRST}, marks=pytest.mark.slow),
        ("cluster-api", {}),
    ],
)
def test_a_pair_fails_only_if_the_member_leaves_first(tmp_path, name, failing):
    results = check(tmp_path, faults=2, zones=make_zones(3), failures=["machine"], procedures={"own": [{"run": name}]})
    pairs = {result.details.procedure.beside: result.details for result in results if "own + " in result.details.failure}
    assert ("lose new-1" in pairs) == (name == "cluster-api")
    assert {name: row.excesses[0].fix for name, row in pairs.items() if row.excesses} == failing


@pytest.mark.parametrize(
    ("before", "step", "answers"),
    [
        ([{"lose": "cp-2"}], {"add-learner": "new"}, [False]),
        ([{"lose": "cp-2"}], {"remove-member": "cp-1"}, [False]),
        ([{"lose": "cp-2"}], {"remove-member": "cp-2"}, [True]),
        ([{"lose": ["cp-2", "cp-3"]}], {"remove-member": "cp-2"}, [False]),
        ([{"at": 27, "silence": "cp-2"}], {"remove-member": "cp-1"}, [True, False]),
        ([{"silence": "cp-2"}], {"remove-member": "cp-1"}, [False]),
        ([{"crash": "cp-2"}], {"add-voter": "new"}, [True]),
        ([{"add-learner": "new"}], {"promote": "new"}, [False]),
        ([{"add-learner": "new"}, {"start": "new"}], {"promote": "new"}, [True]),
        ([{"add-learner": "new"}, {"start": "new"}, {"at": 20, "lose": "new"}], {"promote": "new"}, [True, False]),
        ([{"add-learner": "new"}, {"create": "other"}], {"add-learner": "other"}, [False]),
        ([{"add-voter": "new"}, {"create": "other"}], {"add-voter": "other"}, [False]),
        ([{"remove-member": "cp-1"}, {"at": 15, "remove-member": "cp-2"}], {"remove-member": "cp-3"}, [False]),
        ([], {"add-learner": "cp-1"}, [False]),
        ([], {"promote": "cp-1"}, [False]),
    ],
)
def test_etcd_checks_each_reconfiguration(tmp_path, before, step, answers):
    spec = read(tmp_path, story=[CREATE, *before, {"at": 30, **step}])
    assert [not outcome.refusals for outcome in list_outcomes(spec.plane, spec.scripted[0].schedule)] == answers


def test_a_procedure_waits_for_a_member_that_returns(tmp_path):
    spec = read(tmp_path, story=[{"crash": "cp-2", "for": 100}, {"at": 10, "run": "talos on cp-1"}])
    [outcome] = list_outcomes(spec.plane, spec.scripted[0].schedule)
    times = {str(entry.step): entry.start for entry in outcome.schedule}
    assert list_steps(outcome.schedule) == list_steps(spec.scripted[0].schedule)
    assert times["remove the member cp-1"] == 106
    assert {fault.end for fault in outcome.schedule if fault.component == "kube-apiserver"} == {times["start cp-1"]}


def test_a_dead_member_blocks_a_join_until_it_is_removed(tmp_path):
    [excess] = run(tmp_path, [{"lose": "cp-3"}, *JOIN, {"remove-member": "cp-3"}]).details.excesses
    assert (excess.property, excess.verdict, excess.fix) == ("steps-accepted", "violated", "remove the dead member cp-3 first")
    assert run(tmp_path, [{"lose": "cp-3"}, {"remove-member": "cp-3"}, *JOIN]).verdict == "holds"


@pytest.mark.parametrize("size", [3, 5])
def test_a_refusal_says_if_a_later_etcd_would_accept(tmp_path, size):
    assert ("before 3.5.30" in run(tmp_path, [{"lose": "cp-3"}, *JOIN], size).message) == (size == 5)


def test_a_lost_machine_can_join_again(tmp_path):
    steps = [{"lose": "cp-3"}, {"remove-member": "cp-3"}, {"run": "kubeadm-join on cp-3"}, {"lose": "cp-1", "after": 60}]
    assert run(tmp_path, steps).verdict == "holds"
    assert get_writes(run(tmp_path, [*steps[:2], steps[3]])).worst is None


@pytest.mark.parametrize(("name", "is_permanent"), [("kubeadm-reset", True), ("cluster-api-delete", False)])
def test_only_kubeadm_stops_a_member_that_etcd_keeps(tmp_path, name, is_permanent):
    assert (get_writes(run(tmp_path, [{"lose": "cp-3"}, {"run": name}])).worst is None) == is_permanent


def test_a_second_member_that_never_starts_is_harmless_only_as_a_learner(tmp_path):
    assert get_writes(run(tmp_path, [CREATE, {"add-learner": "new"}], 1)).worst == 0
    result = run(tmp_path, [CREATE, {"add-voter": "new"}], 1)
    assert get_writes(result).cause == "etcd keeps 1 of 2 members, which is no majority"
    assert "as a learner" in result.details.excesses[0].fix


def test_a_learner_is_also_the_fix_for_a_story_and_for_a_machine_that_is_cut_off(tmp_path):
    [story] = check(tmp_path, zones=make_zones(1), story=[CREATE, {"add-voter": "new"}])
    cut_off = run(tmp_path, [CREATE, {"isolate": "new"}, JOIN[1]], 1, release="1.28")
    assert all("as a learner" in result.details.excesses[0].fix for result in (story, cut_off))


def test_a_join_waits_for_the_voter_before_it(tmp_path):
    steps = [step for name in "xyz" for step in ({"create": name}, {"run": f"kubeadm-join-voter on {name}"})]
    assert get_writes(run(tmp_path, steps)).worst == 0


def test_one_of_two_members_has_to_be_removed_before_it_stops(tmp_path):
    steps = [{"remove-member": "cp-2"}, {"stop": "cp-2"}]
    assert run(tmp_path, steps, 2).verdict == "holds"
    assert get_writes(run(tmp_path, steps[::-1], 2)).worst is None


def test_a_leader_that_has_moved_needs_no_election(tmp_path):
    steps = [{"move-leader": "etcd-1"}, {"remove-member": "etcd-1"}]
    assert [get_writes(run(tmp_path, own, etcd={"external": {"a": 3}})).worst for own in (steps, steps[1:])] == [2, 13]


def test_clients_do_not_learn_of_new_addresses(tmp_path):
    assert get_writes(replace(tmp_path, endpoint="single", replacement="cluster-api")).worst is None
    assert replace(tmp_path, endpoint="single").verdict == "holds"
    assert get_writes(run(tmp_path, [{"run": "cluster-api on etcd-1"}], etcd={"external": {"a": 1}})).worst is None


def test_an_api_server_outlives_its_member_unless_it_leaves_the_balancer(tmp_path):
    steps = [{"remove-backend": "cp-1"}, {"remove-member": "cp-1"}, {"stop": "cp-1", "after": 60}]
    assert get_writes(run(tmp_path, steps, endpoint=PORT_CHECK)).worst < 10
    assert get_writes(run(tmp_path, steps, endpoint=KEEPING)).worst == 61
    result = run(tmp_path, steps[1:], endpoint=PORT_CHECK, require={"api-writes": 12})
    assert get_writes(result).worst == 63
    assert result.details.procedure.steps[1].stranded == ["cp-1"]
    assert result.details.excesses[0].fix == "stop kube-apiserver on a machine before its member is removed"


@pytest.mark.parametrize("endpoint", ["balancer", "vip", "etcd-session"])
def test_the_wait_for_a_new_machine_is_no_outage(tmp_path, endpoint):
    steps = [{"run": "kubeadm-reset"}, {"run": "kubeadm-join", "after": "1h"}]
    times = run(tmp_path, steps, endpoint=endpoint, service_clients=True).details.times
    assert max(own.worst for own in times.values()) < 600


def test_adding_first_is_no_fix_for_the_loss_of_a_zone(tmp_path):
    results = check(tmp_path, faults=2, failures=["member-replacement", "zone"], accept=["lose zone a + lose zone b"])
    [row] = [result.details for result in results if result.verdict == "violated"]
    assert row.failure == "replace the member cp-1 + lose zone b"
    assert row.excesses[0].fix != ADD_FIRST


@pytest.mark.parametrize("step", [{"create": "other", "like": "new"}, {"add-voter": "new"}])
def test_no_step_precedes_the_creation_of_its_machine(tmp_path, step):
    with pytest.raises(InvalidInput, match="after the `create`"):
        read(tmp_path, story=[CREATE | {"at": 9}, step])


@pytest.mark.parametrize("name", [name for name in sorted(load_shipped()) if "join" in name])
def test_a_machine_joins_with_its_version(tmp_path, name):
    assert run(tmp_path, [CREATE, {"run": f"{name} on new", "to": "1.36"}]).details.properties["version-skew"] == "violated"


def test_a_balancer_needs_a_backend(tmp_path):
    steps = [{"remove-backend": "control-plane"}, {"add-backend": "cp-1", "after": 20}]
    assert 20 < get_writes(run(tmp_path, steps)).worst < 30
    emptied = run(tmp_path, steps[:1])
    assert get_writes(emptied).worst is None
    assert emptied.details.excesses[0].fix == "keep cp-3 in the balancer"


def test_a_controller_can_cut_itself_off(tmp_path):
    keys = {"endpoint": PORT_CHECK, "replacement": "cluster-api", "durations": {"liveness": "never"}}
    outside = replace(tmp_path, **keys)
    assert outside.verdict == "holds"
    assert any("can be cut off permanently" in note for note in outside.details.notes)
    inside = replace(tmp_path, self_hosted=True, **keys)
    assert get_writes(inside).worst is None
    assert "stuck at `stop cp-1`: the step needs the API" in inside.details.excesses[0].cause
    assert replace(tmp_path, self_hosted=True, **keys | {"endpoint": BALANCER}).verdict == "holds"


def test_a_retired_node_has_been_drained(tmp_path):
    keys = {"zones": make_zones(3, workers=0), "workloads": [make_workload(kind="StatefulSet")]}
    assert read(tmp_path, **keys).profiles
    assert replace(tmp_path, replacement="cluster-api", **keys).verdict == "holds"


def test_a_partition_counts_the_voters_of_its_time(tmp_path):
    assert (
        check(tmp_path, story=[CREATE, {"add-learner": "new"}, {"at": 20, "partition": ["cp-1", "cp-2"]}])[0].verdict == "holds"
    )


def test_the_page_draws_the_voters_of_both_orders(tmp_path):
    path = write(tmp_path, zones=make_zones(3), failures=[], procedures={"<b>own": {"run": "kubeadm"}})
    assert commands.run(["failover", path, "--seeds", "0", "--report", "page.html"], tmp_path).returncode == 0
    page = (tmp_path / "page.html").read_text()
    drawings = [part.partition("</table>")[0] for part in page.split('<div class="procedure">')[1:]]
    voters = [[row.count('class="voter"') for row in drawing.split("<tr>")[2:]] for drawing in drawings]
    assert voters == [[3, 2, 2, 2, 2, 3], [3, 3, 3, 4, 3, 3]]
    assert "<b>own" not in page


@pytest.mark.parametrize(
    ("steps", "message"),
    [
        ([], "expected steps"),
        ([{"add-learner": "cp-4"}], "needs `create` first"),
        ([{"create": "cp-1"}], "a name that no machine has"),
        ([{"create": "new", "like": "worker-1"}], "`like` .* expected one of cp-1"),
        ([{"remove-member": "worker-1"}], "a machine with etcd"),
        ([{"remove-member": "leader etcd"}], "each is tried as the leader"),
        ([{"remove-member": "cp-1", "at": 5}], "`after`"),
        ([{"promote": "cp-1", "for": 5}], "only with crash"),
        ([{"set-version": "cp-1"}], "`to` .* expected a version"),
        ([{"run": "kubeadm-reset", "to": "1.35"}], "joins or upgrades"),
        ([{"run": "kubadm"}], "kubeadm"),
        ([{"run": "kubeadm"}] * 30, "at most 100 steps"),
    ],
)
def test_a_mistake_gets_one_line(tmp_path, steps, message):
    with pytest.raises(InvalidInput, match=message):
        read(tmp_path, procedures={"own": steps})


def test_a_procedure_with_the_name_of_a_failure_leaves_that_its_verdict(tmp_path):
    path = write(tmp_path, zones=make_zones(1), failures=["machine"], procedures={"lose cp-1": [{"restart": "cp-1"}]})
    results = check_failover([path], Limits(), seeds=0, preview=lambda _: None)
    assert [result.verdict for result in results] == ["violated", "holds"]


@pytest.mark.parametrize(
    ("step", "verdict"),
    [
        ({"restart": "cp-3"}, "violated"),
        ({"run": "kubeadm-upgrade on cp-3"}, "violated"),
        ({"start": "cp-3"}, "holds"),
        ({"run": "kubeadm on cp-3"}, "holds"),
    ],
)
def test_only_a_start_brings_back_a_lost_machine(tmp_path, step, verdict):
    assert run(tmp_path, [{"lose": "cp-3"}, step, {"lose": "cp-1", "after": "2m"}]).verdict == verdict
