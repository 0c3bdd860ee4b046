"""Verdicts, causes and fixes. Most cases need only counts and bounds, so they run without simulations."""

import json
from itertools import product

import pytest

from kubeproof.conformance.outages.inputs import workloads
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from tests.commands import run
from tests.conformance.outages.clusters import (
    BALANCER,
    KEEPING,
    MANAGER,
    SCHEDULER,
    check,
    diagnose,
    format_results,
    make_workload,
    make_zones,
    read,
    tolerate,
    write,
)
from tests.sampling import sample, sample_first
from tests.timing import expire_after

WEB = "Deployment web"
APART = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "web"}}}
ANTI_AFFINITY = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}


def list_verdicts(results):
    return {result.details.failure: result.verdict.value for result in results}


def test_a_zone_is_fatal_if_it_has_half_of_the_members(tmp_path):
    for sizes in product((1, 2, 3), (1, 2), (0, 1)):
        for result in check(tmp_path, zones=make_zones(*sizes), failures=["zone"], require={"api-writes": "1m"}):
            is_fatal = sizes["abc".index(result.details.failure[-1])] >= sum(sizes) / 2
            assert result.verdict == ("violated" if is_fatal else "holds"), sizes
            assert (result.details.times["api-writes"].worst is None) == is_fatal


def test_equal_machines_and_zones_are_tried_once(tmp_path):
    spec = read(tmp_path, zones=make_zones(2, 2, 1, workers=100), failures=["machine", "worker", "zone"])
    assert [failure.name for failure in spec.list_failures(1)] == ["lose cp-1", "lose worker-1", "lose zone a", "lose zone c"]


@pytest.mark.parametrize(("size", "verdict"), [(3, "violated"), (4, "violated"), (5, "holds")])
def test_two_lost_machines_need_five_members(tmp_path, size, verdict):
    results = check(tmp_path, faults=2, zones=make_zones(size), failures=["machine"])
    assert list_verdicts(results) == {"lose cp-1": "holds", "lose cp-1 + lose cp-2": verdict}


@pytest.mark.parametrize(
    ("keys", "cause", "fix", "fixed"),
    [
        (
            {"zones": make_zones(2, 1), "failures": ["zone"]},
            "keeps 1 of 3",
            "from zone a to a new zone",
            {"zones": make_zones(1, 1, 1)},
        ),
        (
            {"zones": make_zones(2, 2), "failures": ["zone"]},
            "keeps 2 of 4",
            "add a control-plane node in a new zone",
            {"zones": make_zones(2, 2, 1)},
        ),
        (
            {"etcd": {"external": {"a": 2, "b": 2}}, "failures": ["zone"]},
            "keeps 2 of 4",
            "add a member of etcd in zone c",
            {"etcd": {"external": {"a": 2, "b": 2, "c": 1}}},
        ),
        (
            {"zones": make_zones(2), "failures": ["machine"]},
            "keeps 1 of 2",
            "run 3 control-plane nodes",
            {"zones": make_zones(3)},
        ),
        ({"endpoint": "single", "failures": ["machine"]}, "on cp-1", "load balancer", {"endpoint": "balancer"}),
        ({"endpoint": BALANCER | {"zone": "a"}, "failures": ["zone"]}, "only balancer", "redundant", {"endpoint": BALANCER}),
        (
            {"etcd": {"external": {"a": 2, "b": 1}}, "failures": ["zone"]},
            "keeps 1 of 3",
            "from zone a to zone c",
            {"etcd": {"external": {"a": 1, "b": 1, "c": 1}}},
        ),
    ],
)
def test_an_outage_has_a_cause_and_a_fix_that_works(tmp_path, keys, cause, fix, fixed):
    excess = check(tmp_path, **keys)[0].details.excesses[0]
    assert excess.verdict == "violated"
    assert cause in excess.cause
    assert fix in excess.fix
    assert {result.verdict for result in check(tmp_path, **keys | fixed)} == {"holds"}


def set_timers(lease, renew, retry):
    timers = {"leader-elect-lease-duration": lease, "leader-elect-renew-deadline": renew, "leader-elect-retry-period": retry}
    return {MANAGER: timers, SCHEDULER: timers}


@pytest.mark.parametrize("lease", ["15s", "28s"])
def test_a_fix_has_timers_that_allow_no_two_leaders(tmp_path, lease):
    [result] = check(tmp_path, failures=["machine"], flags=set_timers(lease, "10s", "2s"), require={"leader": "20s"})
    # The scheduler works for 1 + 1.5 + 3 + 3 s after its last renewal.
    assert "lease-duration=9s --leader-elect-renew-deadline=3s --leader-elect-retry-period=1s" in result.details.excesses[0].fix


@pytest.mark.parametrize(
    ("timers", "warned"),
    [(("15s", "10s", "2s"), []), (("8s", "4s", "1s"), []), (("5s", "4s", "1s"), [MANAGER]), (("11s", "10s", "2s"), ELECTED)],
)
def test_timers_that_are_less_safe_than_the_defaults_get_a_warning(tmp_path, timers, warned):
    results = check(tmp_path, failures=["machine"], flags=set_timers(*timers))
    warnings = [problem for problem in diagnose(results).problems if problem.heading.word == "warning"]
    assert ([problem.sentence.split()[3] for problem in warnings], results[0].verdict) == ([*warned], "holds")
    assert all("--lease {} --renew {} --retry {}`".format(*timers) in problem.fixes[0].what for problem in warnings)


def test_the_fix_that_restores_the_quorum_comes_first(tmp_path):
    results = check(tmp_path, zones=make_zones(2, 1), endpoint=KEEPING, failures=["zone"], require={"api-writes": "30s"})
    quorum, *others = results[0].details.excesses[0].fix.split(", and let ")
    assert quorum == "spread etcd to keep its quorum (move 1 member from zone a to a new zone)"
    assert "close dead connections" in others[0]


@pytest.mark.parametrize(
    ("containers", "hook"),
    [
        *sample_first([("containers", "preStop"), ("containers", "postStart")]),
        *sample_first([("initContainers", "postStart"), ("initContainers", "preStop")]),
    ],
)
def test_a_hook_that_sleeps_changes_no_verdict_with_fencing(tmp_path, containers, hook):
    workload = make_workload(affinity=ANTI_AFFINITY)
    keys = {"zones": make_zones(3), "failures": ["worker"], "fencing": "1m"}
    [plain] = check(tmp_path, [workload], **keys)
    sleeping = {"name": "sleeping", "image": "a", "lifecycle": {hook: {"sleep": {"seconds": 5}}}}
    sidecar = {"restartPolicy": "Always"} if containers == "initContainers" else {}
    workload["spec"]["template"]["spec"].setdefault(containers, []).append(sleeping | sidecar)
    [result] = check(tmp_path, [workload], **keys)
    assert (result.verdict, result.message) == ("violated", plain.message)
    assert result.message.endswith("untolerated taint(s)")


def test_an_invalid_copy_of_a_workload_is_not_blamed_on_the_user(tmp_path, monkeypatch):
    monkeypatch.setattr(workloads, "_omit_grace_period", lambda spec: spec.update(restartPolicy="Never"))
    [result] = check(tmp_path, [make_workload(affinity=ANTI_AFFINITY)], zones=make_zones(3), failures=["worker"], fencing="1m")
    assert result.verdict == "unknown"
    assert "kubeproof has made an invalid copy" in result.message


@pytest.mark.parametrize(
    ("keys", "outcome"),
    [
        ({"zones": make_zones(2, 1)}, "VIOLATED  API writes stop permanently if you lose zone a"),
        ({}, "        any duration passes, as you have set no limit (the key `require`)"),
        ({"require": {"leader": "2m"}}, "in time\n       your limits are leader 120 s\n"),
    ],
)
def test_the_text_names_only_the_limits_that_are_set(tmp_path, keys, outcome):
    assert outcome in format_results(check(tmp_path, failures=["zone"], **keys))


@pytest.mark.parametrize(
    ("endpoint", "verdict", "is_named"),
    [("balancer", "HOLDS", True), ({"kind": "balancer", "zone": "a"}, "VIOLATED", False), ("local", "HOLDS", False)],
)
def test_a_result_that_holds_names_a_balancer_that_cannot_fail(tmp_path, endpoint, verdict, is_named):
    text = format_results(check(tmp_path, failures=["zone"], endpoint=endpoint))
    assert verdict in text.split()[0]
    assert ("write `endpoint: {kind: balancer, zone: a}` to try its loss too" in text) == is_named


def test_a_bound_over_the_limit_is_a_violation_only_with_a_witness(tmp_path):
    keys = {"endpoint": KEEPING | {"used-by": [MANAGER]}, "failures": ["silent-machine"], "require": {"leader": "40s"}}
    assert check(tmp_path, **keys)[0].verdict == "unknown"
    [result] = check(tmp_path, seeds=1, **keys)
    assert (result.verdict, result.property) == ("violated", "leader")
    assert "45 s on dead connections" in result.message
    assert "close dead connections" in result.details.excesses[0].fix


@pytest.mark.parametrize(
    ("workload", "keys", "cause", "fix"),
    [
        (make_workload(kind="StatefulSet"), {}, "stays Terminating", "out-of-service"),
        (make_workload(tolerations=[{"operator": "Exists", "effect": "NoExecute"}]), {}, "forever", "tolerationSeconds"),
        (make_workload(affinity=ANTI_AFFINITY), {"zones": make_zones(3)}, "anti-affinity", "add a worker"),
        (make_workload(), {"flags": {MANAGER: {"node-eviction-rate": 0}}}, "stops its evictions", "node-eviction-rate"),
        (
            make_workload(),
            {"zones": make_zones(1, workers=4), "story": [{"lose": ["worker-1", "worker-2", "worker-3"]}]},
            "stops its evictions",
            "unhealthy-zone-threshold",
        ),
    ],
)
def test_pods_that_are_never_replaced(tmp_path, workload, keys, cause, fix):
    [result] = check(tmp_path, [workload], failures=["worker"], **keys)
    assert result.verdict == "violated"
    assert cause in result.message
    assert fix in result.details.excesses[0].fix


def test_only_the_zone_whose_loss_leaves_too_few_nodes_is_a_violation(tmp_path):
    zones = make_zones(1, 1, 1, workers=1) | {"a": {"control-plane": 1, "workers": 2}}
    results = check(tmp_path, [make_workload(replicas=3, affinity=ANTI_AFFINITY)], zones=zones, failures=["zone"])
    assert list_verdicts(results) == {"lose zone a": "violated", "lose zone b": "holds"}


@pytest.mark.parametrize(("target", "fix"), [(["cp-1", "cp-2"], "run 5 control-plane nodes"), ("control-plane", None)])
def test_the_machines_of_a_fix_do_not_escape_a_story(tmp_path, target, fix):
    [result] = check(tmp_path, zones=make_zones(3), story=[{"lose": target}])
    assert result.details.excesses[0].fix == fix


@pytest.mark.parametrize("is_apart", sample([False, True], [True]))
def test_counting_spare_nodes_agrees_with_the_search(tmp_path, monkeypatch, is_apart):
    def list_all():
        requesting = {"containers": [{"name": "web", "image": "web", "resources": {"requests": {"cpu": "3"}}}]}
        pod = {"affinity": ANTI_AFFINITY} if is_apart else requesting
        keys = {"zones": make_zones(1, workers=3), "node-size": "cpu=4", "failures": ["worker"]}
        return [check(tmp_path, [make_workload(replicas=replicas, **pod)], **keys)[0].verdict for replicas in (1, 2, 3)]

    counted = list_all()
    monkeypatch.setattr(workloads, "count_blocked_nodes", lambda _cluster, _workload, nodes: len(nodes))
    assert counted == list_all() == ["holds", "holds", "violated"]
    monkeypatch.setattr(workloads, "count_blocked_nodes", lambda *_: 0)
    assert list_all() != counted


@pytest.mark.parametrize(("check_", "verdict"), [({}, "violated"), ({"path": "/readyz"}, "holds")])
def test_a_virtual_address_leaves_a_living_machine_only_if_it_checks_the_server(tmp_path, check_, verdict):
    stories = {"server": [{"stop": "kube-apiserver on cp-1"}]}
    results = check(tmp_path, endpoint={"kind": "vip", "check": check_}, failures=["machine"], stories=stories)
    assert list_verdicts(results) == {"lose cp-1": "holds", "server": verdict}


@pytest.mark.parametrize(("delay", "is_affected"), [("5s", True), ("70s", False)])
def test_a_shutdown_delay_that_outlasts_the_checks_hides_a_restart(tmp_path, delay, is_affected):
    flags = {"kube-apiserver": {"shutdown-delay-duration": delay}}
    [result] = check(tmp_path, endpoint=KEEPING, flags=flags, story=[{"restart": "kube-apiserver on cp-1"}])
    assert bool(result.details.times["api-writes"].worst) == is_affected


def test_stacked_servers_that_use_all_members_wait_for_a_silent_one(tmp_path):
    flags = {"kube-apiserver": {"etcd-servers": [f"https://192.0.2.{number}:2379" for number in (1, 2, 3)]}}
    [result] = check(tmp_path, flags=flags, failures=["silent-machine"])
    assert result.verdict == "holds"
    assert "requests to etcd on cp-1" in result.details.times["api-writes"].cause


@pytest.mark.parametrize(
    ("keys", "verdict"),
    [
        ({"endpoint": None, "require": {"api-writes": "1m"}}, "holds"),
        ({"release": "1.25", "flags": {MANAGER: {"pod-eviction-timeout": "30s"}}}, "holds"),
        ({"zones": make_zones(1, 1)}, "violated"),
        ({"zones": make_zones(1, 1) | {"c": {"etcd": 1}}}, "holds"),
        ({"zones": make_zones(1, 1), "etcd": "managed"}, "holds"),
        ({"etcd": "managed", "story": [{"lose": "datastore"}]}, "violated"),
        ({"story": [{"partition": ["cp-1", "cp-2"]}]}, "holds"),
        ({"story": [{"isolate": ["cp-1", "cp-2"]}]}, "violated"),
        ({"zones": make_zones(2, 2), "story": [{"partition": "zone a"}]}, "violated"),
    ],
)
def test_which_layouts_survive_a_site(tmp_path, keys, verdict):
    assert {result.verdict for result in check(tmp_path, failures=["zone", "partition"], **keys)} == {verdict}


@pytest.mark.parametrize(("users", "verdict"), [([], "violated"), ([MANAGER], "holds")])
def test_pods_leave_their_services_if_only_the_kubelets_lose_the_api(tmp_path, users, verdict):
    keys = {"endpoint": BALANCER | {"used-by": users}, "story": [{"lose": "endpoint"}], "require": {"pods-replaced": "1m"}}
    assert check(tmp_path, [make_workload()], **keys)[0].details.properties["pods-replaced"] == verdict


@pytest.mark.parametrize(("endpoint", "target"), [("single", "cp-1"), ("balancer", "endpoint")])
def test_nodes_with_an_endpoint_of_their_own_do_not_share_the_fate_of_users(tmp_path, endpoint, target):
    [result] = check(tmp_path, [make_workload()], endpoint=endpoint, node_endpoint="local", story=[{"lose": target}])
    assert result.details.properties == {"api-writes": "violated", "leader": "holds", "pods-replaced": "holds"}


def test_a_majority_that_is_lost_later_is_the_cause(tmp_path):
    [result] = check(tmp_path, story=[{"lose": "cp-3"}, {"at": 60, "lose": "cp-2"}])
    assert {times.cause for times in result.details.times.values()} == {"etcd keeps 1 of 3 members, which is no majority"}


def test_a_version_without_pings_gets_no_bound_even_without_a_limit(tmp_path):
    [result] = check(tmp_path, release="1.14", failures=["silent-machine"])
    assert "15 minutes" in result.details.times["api-writes"].doubt


def test_a_limit_that_is_out_of_reach_gets_the_nearest_fix(tmp_path):
    [result] = check(tmp_path, endpoint=KEEPING, failures=["silent-machine"], require={"api-writes": "1s"})
    assert result.details.excesses[0].fix.startswith(
        "no change that was tried meets the limit; to get down to 8 s, let the endpoint close"
    )
    endpoint = BALANCER | {"check": {"every": 2, "timeout": 1, "failures": 2}}
    assert check(tmp_path, endpoint=endpoint, failures=["silent-machine"], require={"api-writes": "8s"})[0].verdict == "holds"


def test_a_new_leader_starts_the_toleration_anew(tmp_path):
    steps = [{"lose": "worker-1"}, {"at": "95s", "crash": f"leader {MANAGER}"}]
    results = check(tmp_path, [make_workload(tolerations=tolerate(60))], failures=["worker"], stories={"both": steps})
    alone, both = (result.details.times[WEB].worst for result in results)
    assert 50 + 60 < alone < 95 + 15 + 60 < both


def test_pods_run_on_without_a_control_plane(tmp_path):
    [result] = check(tmp_path, [make_workload()], story=[{"lose": "control-plane"}], require={"pods-replaced": "1s"})
    assert result.details.properties == {"api-writes": "violated", "leader": "violated", "pods-replaced": "holds"}
    assert (result.details.times[WEB].worst, result.details.times["api-writes"].worst) == (0, None)


@pytest.mark.parametrize("limits", [{}, {"leader": "1h"}, {"api-writes": "1h"}])
def test_a_limit_adds_to_the_demand_that_everything_recovers(tmp_path, limits):
    [result] = check(tmp_path, story=[{"lose": "endpoint"}], require=limits)
    assert (result.verdict, result.property) == ("violated", "api-writes")


@pytest.mark.parametrize(("most", "verdict"), [(2, "violated"), (4, "holds")])
def test_an_invariant_counts_the_pod_on_the_dead_node(tmp_path, most, verdict):
    results = check(
        tmp_path, [make_workload()], failures=["machine", "worker"], always={"few": f'objects("pods").size() <= {most}'}
    )
    assert [result.details.properties["few"] for result in results] == ["holds", verdict]


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"flags": {MANAGER: {"leader-elect-resource-lock": "other"}}}, "resource-lock of"),
        ({"flags": {MANAGER: {"node-monitor-grace-perod": "9s"}}}, "grace-perod"),
        ({"flags": {"etcd": {"force-new-cluster": True}}}, "force-new-cluster"),
        ({"require": {"pods-replaced": "1h"}}, "no workload"),
        ({"flags": {MANAGER: {"pod-eviction-timeout": "30s"}}}, "was removed"),
        ({"flags": {"kube-apiserver": {"etcd-servers": "https://192.0.2.1:2379"}}}, "no known member"),
        ({"release": "1.18", "failures": ["silent-machine"], "require": {"api-writes": "5m"}}, "15 minutes"),
        ({"release": "1.25", "fencing": "1m"}, "out-of-service"),
        ({"release": "1.25", "workloads": [make_workload(schedulingGates=[{"name": "a"}])]}, "needs Kubernetes 1.27"),
        ({"release": "1.18", "failures": ["silent-machine"]}, "15 minutes"),
        (
            {
                "distribution": "k3s",
                "zones": make_zones(3, workers=0),
                "workloads": [make_workload()],
                "story": [{"lose": "etcd on cp-1"}],
            },
            "k3s exits",
        ),
        ({"zones": make_zones(3), "failures": ["partition"]}, "no failure `partition`"),
        ({"workloads": [make_workload(schedulerName="other")], "failures": ["worker"]}, "scheduler of its own"),
    ],
)
def test_what_was_not_checked_does_not_hold(tmp_path, keys, reason):
    results = check_failover([write(tmp_path, **{"failures": ["machine"]} | keys)], Limits(), seeds=0)
    [result] = [result for result in results if result.verdict != "holds"]
    assert result.verdict == "unknown"
    assert reason in result.message


def test_a_time_limit_is_unknown(tmp_path):
    assert check_failover([write(tmp_path)], expire_after(checks=12), seeds=0)[-1].verdict == "unknown"


def test_the_command_writes_a_table_json_and_a_page_in_which_names_stay_text(tmp_path):
    path = write(tmp_path, failures=[], stories={"<b>two": [{"lose": ["cp-1", "cp-2"]}]})
    files = ["--report", "page.html", "--junit", "junit.xml", "--sarif", "sarif.json"]
    done = run(["failover", path, *files], tmp_path)
    assert done.returncode == 1
    assert ["<b>two", *["permanent"] * 3] in map(str.split, done.stdout.splitlines())
    page = (tmp_path / "page.html").read_text()
    assert "<b>two" not in page
    assert page.count('<i class="never"') == 3
    result, missing = map(json.loads, run(["failover", "--json", path, "missing.yaml"], tmp_path).stdout.splitlines())
    assert (result["failure"], result["times"]["api-writes"]["worst"], missing["verdict"]) == ("<b>two", None, "invalid")


def test_the_bounds_are_previewed_before_any_simulation(tmp_path, monkeypatch):
    path = tmp_path / "cluster.yaml"
    path.write_text("zones: {a: {control-plane: 3}}")
    results = check_failover([str(path)], Limits(), seeds=0)
    previewed = []
    monkeypatch.setattr("kubeproof.conformance.outages.result.simulate", lambda *_: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        check_failover([str(path)], Limits(), preview=previewed.extend)
    assert [row.times for row in previewed] == [result.details.times for result in results]
