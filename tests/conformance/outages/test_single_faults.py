"""The default failures: every lasting fault of one process. Stories and simulations are their oracles."""

from dataclasses import replace
from itertools import product
from math import inf

import pytest

import kubeproof
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.inputs.description import GivenStep
from kubeproof.conformance.outages.inputs.failures import read_scripted
from kubeproof.conformance.outages.inputs.faults import VERBS
from kubeproof.conformance.outages.inputs.lasting import LASTING
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.result import Checker, check_failover
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.configuration import InvalidKey
from tests.conformance.outages.clusters import (
    BALANCER,
    KEEPING,
    MANAGER,
    SCHEDULER,
    check,
    diagnose,
    make_workload,
    make_zones,
    read,
    write,
)
from tests.conformance.outages.descriptions import draw_description
from tests.sampling import sample

NOT_LASTING = {
    "crash": "the process starts again, and the kind `crash` tries that",
    "restart": "the process starts again, and the kind `rolling_restart` tries that",
    "stop": "it is `lose` with a warning",
    "silence": "the kind `silent_machine` tries it, and a silent process looks like an isolated one",
    "partition": "it hits several machines, and the kind `partition` tries it on zones",
    "slow-disk": "no latency is the usual one, and `stall` is the longest",
    "slow-link": "no latency is the usual one, and `isolate` is the longest",
}
THREE = make_zones(3)
UNCHECKED = {"kind": "vip", "check": {"path": "ping"}}
TCP = {"kind": "balancer", "check": {"path": "tcp"}}
UNTRACKED = BALANCER | {"machines": ["lb-1", "lb-2"], "vrrp": {"machine": 4}}
MEMBER_LOSS = "etcd on cp-1 stays down"
SERVER_LOSS = "kube-apiserver on cp-1 stays down"


def list_problems(results):
    return [problem for problem in diagnose(results).problems if "maintenance" not in problem.sentence]


def has_passed(results):
    return all(result.verdict == "holds" for result in results)


def claims_no_single_fault(results):
    return any("for good" in sentence for sentence in diagnose(results).passed)


def find_permanent(spec, failures):
    return {name for failure in failures for name, outage in bound_failure(spec, failure).items() if outage.proven_s == inf}


def list_stories(plane):
    """Yield each story of one step that the reader accepts, on any machine or process."""
    machines = [host.name for host in plane.machines]
    targets = [*machines, *[f"{own.component} on {own.host}" for own in plane.processes if own.host in machines]]
    for verb, target in product(VERBS.keys() - {"partition"}, targets):
        step = GivenStep(**{verb.replace("-", "_"): [target]}, checks="fail" if verb in ("errors", "hang") else None)
        try:
            yield read_scripted(plane, "story", [step])
        except InvalidKey:
            continue


def test_each_verb_is_tried_or_has_a_reason(tmp_path):
    tried = {kind.verb for kind in LASTING.values()}
    assert sorted([*tried, *NOT_LASTING]) == sorted(VERBS)
    faults = [fault for failure in read(tmp_path).list_failures(1) if failure.is_implied for fault in failure.schedule]
    assert {fault.manner for fault in faults} >= {VERBS[verb] for verb in tried}


@pytest.mark.parametrize("seed", sample(range(30), range(1)))
def test_no_story_of_one_fault_has_a_permanent_outage_that_the_default_misses(tmp_path, seed):
    spec = read(tmp_path, **draw_description(seed))
    single = [failure for failure in spec.list_failures(1) if not (failure.hits_zone or failure.procedure)]
    assert find_permanent(spec, list_stories(spec.plane)) == find_permanent(spec, single)


def test_the_stories_reveal_a_default_without_lasting_faults(tmp_path):
    spec = read(tmp_path, zones=THREE, endpoint=UNCHECKED)
    chosen = [failure for failure in spec.list_failures(1) if not failure.is_implied]
    assert find_permanent(spec, list_stories(spec.plane)) - find_permanent(spec, chosen) == {"api-writes"}


@pytest.mark.parametrize("endpoint", [BALANCER, KEEPING, "lease", {"kind": "vip", "check": {"path": "/readyz"}}])
def test_a_cluster_with_health_checks_has_no_single_point_of_failure(tmp_path, endpoint):
    results = check(tmp_path, zones=THREE, endpoint=endpoint)
    assert has_passed(results)
    assert list_problems(results) == []
    assert claims_no_single_fault(results)


@pytest.mark.parametrize(
    ("keys", "word", "id_", "fix"),
    [
        ({"endpoint": UNCHECKED}, "violated", "api-writes", "check /readyz"),
        ({"endpoint": UNTRACKED}, "violated", "api-writes", "track_script"),
        ({"endpoint": "etcd-session"}, "violated", "api-writes", "replace the virtual address"),
        ({"endpoint": TCP}, "hazard", "stuck_clients", "check /readyz"),
        ({"etcd": {"external": {"a": 3}}}, "hazard", "stuck_clients", "watchdog"),
        ({"node-endpoint": "local"}, "hazard", "stuck_clients", "point the kubelets"),
        ({"operators": {"billing": {"replicas": 1}}}, "violated", "billing", "a further replica"),
        ({"endpoint": KEEPING, "durations": {"liveness": "never"}}, "violated", "api-writes", "close dead connections"),
    ],
)
def test_the_rows_of_one_cause_are_one_problem_with_a_line_and_a_tested_fix(tmp_path, keys, word, id_, fix):
    results = check(tmp_path, zones=THREE, **keys)
    [problem] = list_problems(results)
    assert (problem.heading.word, problem.ids) == (word, (id_,))
    assert "permanently" in problem.sentence
    assert problem.places[0].line
    assert fix in problem.fixes[0].what
    assert problem.fixes[0].is_tested
    assert has_passed(results) == (word == "hazard")
    assert not claims_no_single_fault(results)


@pytest.mark.parametrize(("path", "recovers"), [("ping", False), ("/readyz", True)])
def test_a_simulation_confirms_the_outage_and_its_fix(tmp_path, path, recovers):
    spec = read(tmp_path, endpoint={"kind": "vip", "check": {"path": path}})
    [failure] = [failure for failure in spec.list_failures(1) if failure.name == SERVER_LOSS]
    seen = simulate(spec.plane, failure.schedule, Goal(("api-writes",), (), 200.0), 0, Limits())
    assert (find_longest(seen.outages["api-writes"]).end < inf) == recovers


@pytest.mark.parametrize("keys", [{"endpoint": TCP}, {"node-endpoint": "local"}])
def test_a_forbidden_hazard_fails_the_check(tmp_path, keys):
    path = write(tmp_path, zones=THREE, **keys)
    assert has_passed(kubeproof.failover(path, seeds=0))
    assert "violated" in [outcome.verdict for outcome in kubeproof.failover(path, seeds=0, forbid=["stuck_clients"])]


@pytest.mark.parametrize(
    ("keys", "row"),
    [
        ({"endpoint": KEEPING, "require": {"api-writes": 60}}, MEMBER_LOSS),
        ({"endpoint": TCP, "require": {"api-writes": "1h"}}, "etcd on cp-1 hangs"),
        ({"require": {"two-leaders": 0}}, f"{SCHEDULER} on cp-1 is cut off"),
    ],
)
def test_a_limit_applies_to_the_lasting_faults(tmp_path, keys, row):
    spec = read(tmp_path, zones=THREE, **keys)
    [failure] = [failure for failure in spec.list_failures(1) if failure.name == row]
    result = Checker(spec, 1, Limits()).check("cluster", failure)
    assert result.verdict != "holds"
    assert [excess.hazard for excess in result.details.excesses if excess.property in keys["require"]] == [""]


@pytest.mark.parametrize(
    ("keys", "forbid", "unmet"),
    [
        ({"require": {"api-writes": 60}}, ["long_outage"], []),
        ({}, ["long_outage", "stuck_clients"], ["long_outage", "stuck_clients"]),
        ({"failures": ["process_loss"]}, ["stuck_clients"], []),
        ({"require": {"pods-replaced": 60}}, [], ["pods-replaced"]),
        ({"require": {"leader": 60, "two-leaders": 9}, "failures": ["node_loss"]}, [], ["leader", "two-leaders"]),
        ({"require": {"leader": 60}, "failures": ["node_loss"], "operators": {"billing": {"replicas": 2}}}, [], []),
        (
            {"require": {"billing": 60}, "operators": {"billing": {}}, "story": [{"crash": f"leader {SCHEDULER}"}]},
            [],
            ["billing"],
        ),
    ],
)
def test_a_limit_or_a_forbidden_hazard_needs_a_failure_that_tests_it(tmp_path, keys, forbid, unmet):
    path = write(tmp_path, **{"zones": THREE, "failures": ["machine_loss"], **keys})
    results = check_failover([path], Limits(), seeds=0, forbid=forbid)
    assert [demand.name for result in results for demand in result.unmet] == unmet
    assert has_passed(results) == (not unmet)


def test_a_kind_that_the_user_lists_is_no_hazard_and_the_others_are_named_as_untried(tmp_path):
    assert [result.verdict for result in check(tmp_path, endpoint=TCP, failures=["cut_peers"])] == ["violated"]
    results = check(tmp_path, endpoint=UNCHECKED, failures=["machine_loss", "silent_machine"])
    assert has_passed(results)
    assert "process_loss" in results[0].details.untried
    assert "other failures were not tried" in diagnose(results).scope[0]
    assert not claims_no_single_fault(results)


def test_an_accepted_machine_covers_its_processes(tmp_path):
    accepted = ["lose cp-1", "cp-1 goes silent", "replace the member cp-1"]
    results = check(tmp_path, zones=make_zones(1), accept=accepted)
    assert has_passed(results)
    assert list_problems(results) == []
    assert sum("you accept" in sentence for sentence in diagnose(results).passed) <= len(accepted)
    assert not claims_no_single_fault(results)


def test_an_accepted_machine_covers_no_process_whose_loss_is_worse(tmp_path):
    results = check(
        tmp_path,
        zones=THREE,
        endpoint=UNCHECKED,
        require={"api-writes": "1s"},
        accept=["lose cp-1"],
        failures=["machine_loss", "process_loss"],
    )
    verdicts = {result.details.failure: result.verdict for result in results}
    assert (verdicts["lose cp-1"], verdicts[SERVER_LOSS]) == ("holds", "violated")


@pytest.mark.parametrize(
    ("accepted", "verdict"),
    [
        (["lose worker-1"], "violated"),
        (["lose worker-1", "all on lose worker-1"], "holds"),
        (["api-writes on lose worker-1", "all on lose worker-1"], "unknown"),
        (["pods-replaced on lose worker-1", "all on lose worker-1"], "holds"),
    ],
)
def test_an_accepted_outage_hides_no_other_property_of_its_row(tmp_path, accepted, verdict):
    keys = {"failures": ["node_loss"], "require": {"pods-replaced": "1s"}, "zones": make_zones(3)}
    always = {"all": 'objects("deployments").all(d, d.status.readyReplicas >= 2)'}
    [result] = check(tmp_path, [make_workload()], always=always, accept=accepted, **keys)
    assert result.verdict == verdict, result.message
    assert any('"all on lose worker-1"' in concern.fix for concern in result.details.concerns) == (verdict == "violated")


@pytest.mark.parametrize(("entry", "is_told"), [(MEMBER_LOSS, False), (f"api-writes on {MEMBER_LOSS}", True)])
def test_an_accepted_limit_hides_no_hazard_of_its_row(tmp_path, entry, is_told):
    keys = {"endpoint": TCP, "require": {"api-writes": "1s"}, "failures": ["process_loss"]}
    results = [each for each in check(tmp_path, zones=THREE, accept=[entry], **keys) if each.details.failure == MEMBER_LOSS]
    assert results[0].details.accepted is not None
    assert any("stuck_clients" in problem.ids for problem in list_problems(results)) is is_told


@pytest.mark.parametrize("row", [MEMBER_LOSS, "etcd on cp-1 hangs"], ids=["an effect", "an outage"])
@pytest.mark.parametrize("prefix", ["", "stuck_clients on "])
@pytest.mark.parametrize("forbidden", [[], ["stuck_clients"]])
def test_the_name_of_a_row_covers_its_outage_but_no_forbidden_effect(tmp_path, row, prefix, forbidden):
    spec = replace(read(tmp_path, zones=THREE, endpoint=TCP, accept=[prefix + row]), forbidden=frozenset(forbidden))
    [failure] = [failure for failure in spec.list_failures(1) if failure.name == row]
    result = Checker(spec, 0, Limits()).check("cluster", failure)
    is_covered = bool(prefix or not forbidden or row != MEMBER_LOSS)
    assert (result.verdict, result.details.accepted is not None) == ("holds" if is_covered else "violated", is_covered)
    assert any(f'"stuck_clients on {row}"' in concern.fix for concern in result.details.concerns) != is_covered


@pytest.mark.parametrize(("endpoint", "accepted"), [(TCP, "lose cp-1"), (UNCHECKED, "lose worker-1"), (UNCHECKED, SERVER_LOSS)])
def test_an_accepted_loss_hides_no_other_fault(tmp_path, endpoint, accepted):
    problems = list_problems(check(tmp_path, zones=THREE, endpoint=endpoint, accept=[accepted]))
    assert any("permanently if etcd on cp-1" in problem.sentence for problem in problems)


@pytest.mark.parametrize(("endpoint", "hazards"), [(TCP, [("stuck_clients",)]), (KEEPING, [])])
def test_a_check_of_the_port_takes_a_server_without_etcd_back_at_each_restart(tmp_path, endpoint, hazards):
    results = check(tmp_path, endpoint=endpoint, failures=["process_loss", "machine_loss"])
    assert has_passed(results)
    assert [problem.ids for problem in list_problems(results)] == hazards
    assert {result.details.failure for result in results if result.details.concerns} <= {"etcd on cp-1 stays down"}


def test_a_check_of_the_port_uses_a_restarting_server_until_its_member_is_back(tmp_path):
    [result] = check(tmp_path, endpoint=TCP, story=[{"lose": "etcd on cp-1", "for": 300}])
    assert result.details.times["api-writes"].worst > 300


def test_a_server_of_k3s_stays_down_as_one_process(tmp_path):
    failures = read(tmp_path, release="v1.34.1+k3s1").list_failures(1)
    assert [own.name for own in failures if own.is_process_loss] == ["k3s on cp-1 stays down", "kubelet on worker-1 stays down"]


@pytest.mark.parametrize("component", ["etcd", "kube-apiserver"])
def test_a_liveness_probe_ends_a_pause(tmp_path, component):
    def time(*steps, **keys):
        [result] = check(tmp_path, seeds=1, endpoint=UNCHECKED, story=[{"pause": f"{component} on cp-1"}, *steps], **keys)
        return result.details.times["api-writes"]

    probed = time()
    assert 160 < probed.typical <= probed.worst
    assert time(durations={"liveness": "never"}).worst is None
    assert time({"lose": "kubelet on cp-1"}).worst is None


def test_a_vacancy_that_needs_all_replicas_on_one_server_is_a_hazard(tmp_path):
    spec = read(tmp_path, zones=THREE, distribution="talos", operators={"billing": {"replicas": 2}})
    [failure] = [failure for failure in spec.list_failures(1) if failure.name == MEMBER_LOSS]
    result = Checker(spec, 0, Limits()).check("cluster", failure)
    assert result.verdict == "holds"
    assert {excess.hazard for excess in result.details.excesses} == {"stuck_clients"}
    assert all("only if every replica" in excess.doubt for excess in result.details.excesses)
    assert Checker(replace(spec, forbidden=frozenset(["stuck_clients"])), 0, Limits()).check("", failure).verdict == "violated"


@pytest.mark.parametrize(
    "keys",
    [
        {"zones": THREE, "endpoint": UNCHECKED | {"used-by": ["kube-scheduler"]}},
        {"zones": THREE, "clients": {"kube-scheduler": "cp-1"}},
        {"zones": make_zones(2), "distribution": "talos"},
    ],
)
def test_a_vacancy_that_no_other_connection_can_end_is_no_hazard(tmp_path, keys):
    spec = read(tmp_path, **keys)
    [failure] = [failure for failure in spec.list_failures(1) if failure.name == MEMBER_LOSS]
    excesses = Checker(spec, 0, Limits()).check("cluster", failure).details.excesses
    assert [(excess.verdict, excess.hazard) for excess in excesses if "kube-scheduler" in excess.measures] == [("violated", "")]


def test_kubelets_are_not_sent_to_a_single_point_of_failure(tmp_path):
    problems = list_problems(check(tmp_path, zones=THREE, endpoint="single", node_endpoint="local"))
    [[fix]] = [problem.fixes for problem in problems if "healthy nodes" in problem.sentence]
    assert "watchdog" in fix.what
    assert fix.is_tested


def test_no_watchdog_is_advised_for_a_member_that_the_majority_needs(tmp_path):
    results = check(tmp_path, zones=make_zones(2), endpoint="etcd-session", node_endpoint="local")
    [row] = [result.details for result in results if result.details.failure == "etcd on cp-1 hangs"]
    [effect] = [concern for concern in row.concerns if concern.is_effect]
    assert "watchdog" not in effect.fix
    assert not effect.is_tested


def test_kubelets_that_each_name_the_same_server_are_one_problem(tmp_path):
    machine = {"runs": ["etcd", "kube-apiserver", MANAGER, SCHEDULER, "kubelet"], "uses": {"kubelet": ["cp-1"]}}
    [problem] = list_problems(check(tmp_path, zones={}, machines=dict.fromkeys(["cp-1", "cp-2", "cp-3"], machine)))
    assert "lose the API permanently if you lose cp-1" in problem.sentence


def test_an_accepted_machine_does_not_excuse_nodes_that_its_loss_would_spare(tmp_path):
    path = write(tmp_path, zones=THREE, node_endpoint="local", accept=["lose cp-1"])
    assert "violated" in [outcome.verdict for outcome in kubeproof.failover(path, seeds=0, forbid=["stuck_clients"])]


def test_an_accepted_hazard_is_neither_a_problem_nor_an_unneeded_entry(tmp_path):
    results = check_failover([write(tmp_path, endpoint=TCP, failures=["process_loss"], accept=[MEMBER_LOSS])], Limits(), seeds=0)
    assert list_problems(results) == []
    assert any(f'you accept "{MEMBER_LOSS}"' in sentence for sentence in diagnose(results).passed)


def test_the_only_replica_of_an_operator_can_be_accepted(tmp_path):
    results = check(tmp_path, zones=THREE, operators={"billing": {"replicas": 1}}, accept=["billing on worker-1 stays down"])
    assert has_passed(results)
    assert list_problems(results) == []


def test_a_doubt_about_an_old_release_is_told_once(tmp_path):
    problems = list_problems(check(tmp_path, zones=THREE, release="1.15"))
    assert [problem.heading.word for problem in problems if "no known maximum" in problem.sentence] == ["unknown"]
