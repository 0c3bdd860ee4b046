"""What the searches take from a user's files, without running them."""

import pytest

from kubeproof.conformance.commands.configuration import HERE
from kubeproof.conformance.commands.expectations import read_expectations
from kubeproof.conformance.failover_search.result import Expectations, read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import list_stated, load
from kubeproof.conformance.systems.kubernetes.invariants import parse_invariant_options
from tests.conformance.failover_search.files import ZONE, keep_apart, make_autoscaler, make_budget, make_workload, write_objects

THREE = "zones: {a: {control-plane: 3, workers: 3}}\n"
WEB = make_workload("Deployment", "web", 4)


@pytest.fixture
def plan(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def make_plan(*objects, cluster="", settings=(), always=()):
        files = [write_objects(tmp_path / "app.yaml", *objects)] if objects else []
        if cluster:
            (tmp_path / "cluster.yaml").write_text(cluster)
            files.append("cluster.yaml")
        scenario = load("failover", settings, files=files)
        return read_plan(
            "failover",
            scenario,
            list_stated("failover", settings),
            Expectations(parse_invariant_options(always, ()), *read_expectations(HERE)),
            Limits(),
        )[1]

    return make_plan


def list_gaps(plan):
    return [gap.reason for gap in plan.account.gaps]


@pytest.mark.parametrize(
    ("cluster", "masters", "etcd", "loses_machines"),
    [
        (THREE, 3, "stacked", False),
        ("zones: {a: {control-plane: 2, workers: 3}}", 2, "stacked", True),
        ("zones: {a: {control-plane: 2, workers: 3}}\netcd: {external: {a: 3}}", 2, "external", False),
        ("zones: {a: {control-plane: 1, workers: 3}}\netcd: managed", 1, "external", True),
        # With an arbiter, etcd survives one of the two nodes, but not both.
        ("zones: {a: {control-plane: 2, etcd: 1, workers: 3}}", 4, "stacked", False),
    ],
)
def test_the_control_plane_decides_the_size_and_the_faults(plan, cluster, masters, etcd, loses_machines):
    scenario = plan(WEB, cluster=cluster).searches[-1].scenarios[0]
    assert (scenario.size["masters"], scenario.options["etcd"]) == (masters, etcd)
    assert ("machine" in scenario.options["fault"]) == loses_machines


@pytest.mark.parametrize(
    ("settings", "groups"),
    [
        ([], ["pause,machine", "restore", "node"]),
        (["masters=2"], ["pause", "machine,restore", "node"]),
        (["faults=2"], ["pause", "machine,restore", "node", "pause,machine,restore,node"]),
        (["outages=1"], ["pause,machine", "restore", "node"]),
    ],
)
def test_kinds_of_fault_are_searched_apart_and_also_together_if_a_path_has_two(plan, settings, groups):
    searches = plan(WEB, settings=["fault=node,restore,machine,pause", *settings]).searches
    assert [search.faults for search in searches] == groups


def test_settings_override_the_files(plan):
    settings = ["masters=5", "replicas=2", "nodes=3", "fault=process", "release=1.35"]
    [scenario] = plan(WEB, cluster=THREE + "release: 1.34", settings=settings).searches[0].scenarios
    assert [scenario.size[key] for key in ("masters", "replicas", "nodes")] == [5, 2, 3]
    assert (scenario.options.get("fault", "crash"), scenario.release) == ("crash", "1.35")


def test_feature_gates_are_applied_or_are_a_gap(plan):
    flags = "flags: {kube-scheduler: {feature-gates: WatchListClient=true}, kube-controller-manager: {feature-gates: '%s'}}"
    known = plan(WEB, cluster=THREE + flags % "WatchListClient=false")
    scenario = known.searches[0].scenarios[0]
    assert (scenario.options["feature_gates"], scenario.bugs) == ("WatchListClient=true", ["any_state_at_the_start"])
    assert not list_gaps(known)
    [gap] = list_gaps(plan(WEB, cluster=THREE + flags % "Other=true"))
    assert "the feature gate Other of kube-controller-manager" in gap


def test_replicas_without_an_election_are_a_gap(plan):
    [gap] = list_gaps(plan(WEB, cluster=THREE + "flags: {kube-scheduler: {leader-elect: false}}"))
    assert "3 replicas of kube-scheduler that are active at all times" in gap


def test_components_that_share_a_lease_are_a_gap(plan):
    flags = "flags: {kube-controller-manager: {leader-elect-resource-name: kube-scheduler}}"
    [gap] = list_gaps(plan(WEB, cluster=THREE + flags))
    assert "compete for the Lease kube-system/kube-scheduler" in gap


def test_a_control_plane_alone_gets_a_built_in_workload(plan):
    [search] = plan(cluster=THREE, settings=["workload=job"]).searches
    assert (search.workload, search.scenarios[0].given) == ("job", {})


def test_budgets_and_autoscalers_add_searches_and_a_setting_selects_one(plan):
    objects = WEB, make_budget("web", maxUnavailable="25%"), make_autoscaler("web", 4, 9), make_workload("Job", "migrate")
    assert [search.activity for search in plan(*objects).searches] == ["rollout", "eviction", "scaling", "run"]
    [eviction] = plan(*objects, settings=["workload=web/eviction"]).searches
    assert [scenario.given["budget"]["min_available"] for scenario in eviction.scenarios] == [1, 2, 3]
    [scaling] = plan(*objects, settings=["workload=scaling"]).searches
    assert scaling.scenarios[0].given["sizes"] == [1, 2]
    with pytest.raises(InvalidInput, match="did you mean"):
        plan(*objects, settings=["workload=migrat"])


@pytest.mark.parametrize(
    ("replicas", "limits"), [(3, {"maxSurge": 1, "maxUnavailable": 0}), (40, {"maxSurge": 1, "maxUnavailable": 1})]
)
def test_percentages_are_resolved_at_the_real_size(plan, replicas, limits):
    scenario = plan(make_workload("Deployment", "web", replicas)).searches[0].scenarios[1]
    assert (scenario.size["replicas"], scenario.given["spec"]["strategy"]["rollingUpdate"]) == (2, limits)


@pytest.mark.parametrize(("zones", "spare"), [(2, 0), (3, 1)])
def test_a_smaller_cluster_has_a_spare_domain_only_if_the_real_one_has(plan, zones, spare):
    cluster = "zones: {" + ", ".join(f"z{number}: {{control-plane: 1, workers: 2}}" for number in range(zones)) + "}"
    search, *_ = plan(make_workload("Deployment", "web", 2, keep_apart("web", ZONE)), cluster=cluster).searches
    assert [scenario.size["nodes"] - scenario.size["replicas"] for scenario in search.scenarios] == [spare, spare]


def test_a_search_may_grow_to_five_replicas_but_not_beyond_the_real_ones(plan):
    searches = plan(make_workload("StatefulSet", "db", 9), make_workload("StatefulSet", "cache", 4)).searches
    largest = {search.workload: search.scenarios[-1].size["replicas"] for search in searches}
    assert largest == {"StatefulSet prod/db": 5, "StatefulSet prod/cache": 4}


def test_what_cannot_be_searched_is_a_gap_and_what_is_idle_is_named(plan):
    objects = [
        make_workload("Deployment", "crowded", 4, keep_apart("crowded")),
        make_workload("Deployment", "gang", 1, {"schedulerName": "volcano"}),
        make_workload("Deployment", "off", 0),
    ]
    planned = plan(*objects, cluster=THREE)
    assert (planned.searches, planned.not_modelled) == ([], ["Deployment off, as it runs no pods"])
    crowded, gang = list_gaps(planned)
    assert "only 3 of its 4 pods find a node" in crowded
    assert "volcano" in gang


def test_an_invariant_keeps_the_real_size_and_no_password(plan):
    [scenario] = plan(WEB, always=['few=objects("pods").size() <= 5']).searches[0].scenarios
    assert scenario.size["replicas"] == 4
    assert scenario.given["originals"][0]["metadata"]["name"] == "web"
    assert "hunter2" not in str(scenario.given)


@pytest.mark.parametrize(
    ("expression", "reason"),
    [
        ('objects("pods").all(p, p.status.?podIP.orValue("") != "10.0.0.1")', "it reads the value of pods.status.podIP"),
        ('objects("pods").all(p, !has(p.status.initContainerStatuses))', "it reads pods.status.initContainerStatuses"),
        ('objects("pods").filter(p, has(p.spec.nodeName)).size() > 0', "relates the details of 2 workloads"),
    ],
)
def test_an_invariant_that_no_search_can_check_is_a_gap(plan, expression, reason):
    [gap] = plan(WEB, make_workload("StatefulSet", "db", 1), always=[f"mine={expression}"]).account.gaps
    assert reason in gap.reason
    assert gap.properties == ("mine",)


def test_an_object_that_no_cluster_accepts_is_a_gap(plan):
    [gap] = list_gaps(plan(make_workload("CronJob", "sync") | {"apiVersion": "batch/v1beta1"}))
    assert "no longer serves it as batch/v1beta1" in gap


def test_the_autoscaler_of_an_operator_is_no_gap(plan):
    spec = {"scaleTargetRef": {"name": "web"}, "minReplicaCount": 2, "maxReplicaCount": 9, "triggers": []}
    keda = {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": WEB["metadata"], "spec": spec}
    planned = plan(WEB, keda)
    assert ([search.activity for search in planned.searches], list_gaps(planned)) == (["rollout", "scaling"], [])
