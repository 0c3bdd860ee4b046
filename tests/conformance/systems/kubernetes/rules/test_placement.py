"""The rules about the scheduler, in cases of real clusters that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated, select_rules_with

CHECKER = Checker(rule for rule in select_rules_with() if SCHEDULER in rule.actors)
WEB = {"labelSelector": {"matchLabels": {"app": "web"}}}


class Cluster:
    """The nodes a and b are in the zone one, and c is in the zone two. All that `settle` follows is in every cache."""

    def __init__(self):
        self.history = History(skew_s=1)
        for name, zone in ("a", "one"), ("b", "one"), ("c", "two"):
            self.put("nodes", name, {HOSTNAME: name, ZONE: zone}, "", status={"allocatable": {"cpu": "2", "pods": "110"}})
        self.settle()

    def settle(self):
        self.history.observed = self.history.count

    def write(self, actor, kind, old, new):
        write = Write(actor, kind, old, new)
        self.history.add(write)
        findings = CHECKER.check_write(write, self.history)
        return {rule: describe(finding) for rule, finding in findings.items() if is_violated(finding)}

    def put(self, kind, name, labels=None, namespace="shop", **parts):
        value = {"metadata": {"name": name, "namespace": namespace, "uid": f"{namespace}/{name}", "labels": labels}} | parts
        self.write("admin", kind, self.history.objects.get(kind, name, namespace), value)
        return value

    def create(self, name, labels=None, namespace="shop", **spec):
        return self.put("pods", name, labels or {"app": "web"}, namespace, spec={"containers": [{}]} | spec)

    def bind(self, pod, node, actor=SCHEDULER):
        return self.write(actor, "pods", pod, pod | {"spec": pod["spec"] | {"nodeName": node}})

    def place(self, name, node, **fields):
        return self.bind(self.create(name, **fields), node)


@pytest.fixture
def cluster():
    return Cluster()


def cpu(quantity):
    return {"resources": {"requests": {"cpu": quantity}}}


def affinity(kind, key, **term):
    return {kind: {REQUIRED: [WEB | {"topologyKey": key} | term]}}


def spread(**fields):
    constraint = WEB | {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"} | fields
    return {"topologySpreadConstraints": [constraint]}


@pytest.mark.parametrize(
    ("spec", "total"),
    [
        ({"containers": [cpu("1500m")], "initContainers": [cpu("2")]}, None),
        ({"containers": [cpu("1500m")], "initContainers": [cpu("1") | {"restartPolicy": "Always"}]}, "2.5"),
        ({"containers": [cpu("2")], "overhead": {"cpu": "0.25"}}, "2.25"),
        ({"containers": [cpu("1")]} | cpu("3"), "3"),
    ],
)
def test_all_parts_of_a_request_count(cluster, spec, total):
    expected = {"capacity_is_kept": f"the object a: expected requests of at most 2 cpu, got {total}"} if total else {}
    assert cluster.place("web", "a", **spec) == expected


@pytest.mark.parametrize(
    ("actor", "is_old", "is_known"), [(SCHEDULER, False, True), ("admin", False, False), ("admin", True, True)]
)
def test_the_scheduler_knows_its_own_bindings_and_old_ones(cluster, actor, is_old, is_known):
    cluster.bind(cluster.create("first", **cpu("2")), "a", actor)
    if is_old:
        cluster.settle()
    assert ("capacity_is_kept" in cluster.place("second", "a", **cpu("1"))) == is_known


def test_only_the_scheduler_must_pass_the_filters_and_only_for_its_own_pods(cluster):
    assert not cluster.bind(cluster.create("manual", nodeSelector={"disk": "ssd"}), "a", "admin")
    assert [*cluster.place("other", "a", nodeSelector={"disk": "ssd"}, schedulerName="batch")] == ["only_own_pods_are_bound"]
    assert cluster.place("lost", "d") == {"gone_nodes_get_no_pods": "expected a node that exists, got the deleted d"}


def test_a_wrong_node_is_told_with_the_selector_or_the_affinity_that_it_fails(cluster):
    broken = cluster.place("selecting", "a", nodeSelector={"disk": "ssd"})
    assert "matches its nodeSelector disk=ssd, got a with the labels " in broken["nodes_are_selected"]
    terms = [{"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd", "nvme"]}]}]
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}
    broken = cluster.place("attracted", "a", affinity=affinity)
    assert "matches its required node affinity (disk In ssd,nvme), got a " in broken["nodes_are_selected"]


def test_a_new_cordon_may_be_unknown(cluster):
    cluster.put("nodes", "a", None, "", spec={"unschedulable": True}, status={"allocatable": {"pods": "9"}})
    assert not cluster.place("early", "a")
    cluster.settle()
    assert [*cluster.place("late", "a")] == ["taints_are_tolerated"]


def test_a_node_may_be_cordoned_while_a_pod_waits_for_its_volume(cluster):
    cluster.put("persistentvolumeclaims", "data", spec={})
    pod = cluster.create("web", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    cluster.put("nodes", "a", None, "", spec={"unschedulable": True}, status={"allocatable": {"pods": "9"}})
    cluster.settle()
    assert [*cluster.bind(pod, "a")] == ["volumes_are_usable"]


@pytest.mark.parametrize(
    ("port", "collides"), [({"hostIP": "0.0.0.0"}, True), ({"hostIP": "10.0.0.2"}, False), ({"protocol": "UDP"}, False)]
)
def test_host_ports_collide_on_a_common_address(cluster, port, collides):
    sidecar = {"restartPolicy": "Always", "ports": [{"hostPort": 80, "hostIP": "10.0.0.1"}]}
    cluster.place("first", "a", initContainers=[sidecar])
    assert bool(cluster.place("second", "a", containers=[{"ports": [{"hostPort": 80} | port]}])) == collides


@pytest.mark.parametrize(
    ("term", "namespace", "is_repelled"),
    [
        ({}, "shop", True),
        ({}, "other", False),
        ({"namespaceSelector": {}}, "other", True),
        ({"namespaces": ["other"]}, "other", True),
        (
            {
                "matchLabelKeys": ["hash"],
                "labelSelector": {"matchExpressions": [{"key": "hash", "operator": "In", "values": ["1"]}]},
            },
            "shop",
            False,
        ),
        # The API server has not merged this key into the selector, so the pod has got the label later.
        ({"matchLabelKeys": ["hash"]}, "shop", True),
        ({"mismatchLabelKeys": ["hash"]}, "shop", True),
    ],
)
def test_a_bound_pod_repels_others_from_its_zone(cluster, term, namespace, is_repelled):
    cluster.place("first", "a", labels={"hash": "1"}, affinity=affinity("podAntiAffinity", ZONE, **term))
    assert bool(cluster.place("second", "b", labels={"app": "web", "hash": "2"}, namespace=namespace)) == is_repelled


def test_a_pod_may_follow_one_whose_binding_is_in_flight(cluster):
    near = {"labels": {"app": "cache"}, "affinity": affinity("podAffinity", HOSTNAME)}
    web = cluster.create("web")
    assert not cluster.place("first", "a", **near)
    cluster.bind(web, "a")
    assert [*cluster.place("second", "b", **near)] == ["affinity_is_kept"]


def test_pods_in_flight_do_not_excuse_each_other_for_the_same_affinity(cluster):
    pods = [cluster.create(f"web-{number}", affinity=affinity("podAffinity", HOSTNAME)) for number in range(3)]
    assert not cluster.bind(pods[0], "a")
    assert [*cluster.bind(pods[1], "b")] == ["affinity_is_kept"]


def test_bindings_in_flight_may_even_out_a_skew(cluster):
    pods = [cluster.create(f"web-{number}", **spread()) for number in range(4)]
    assert not cluster.bind(pods[0], "a")
    assert not cluster.bind(pods[1], "b")
    assert cluster.bind(pods[2], "a") == {"skew_is_kept": f"expected at most 1 matching pods in the {ZONE} one, got 3"}


@pytest.mark.parametrize(("fields", "is_skewed"), [({}, False), ({"minDomains": 3}, True)])
def test_missing_domains_count_as_empty(cluster, fields, is_skewed):
    cluster.place("first", "a", **spread(**fields))
    cluster.place("second", "c", **spread(**fields))
    assert bool(cluster.place("third", "a", **spread(**fields))) == is_skewed


def test_pods_of_another_revision_do_not_count_for_the_skew(cluster):
    constraint = spread(matchLabelKeys=["hash"])
    cluster.place("old", "a", labels={"app": "web", "hash": "1"}, **constraint)
    assert not cluster.place("new", "a", labels={"app": "web", "hash": "2"}, **constraint)
    assert cluster.place("next", "a", labels={"app": "web", "hash": "2"}, **constraint)


@pytest.mark.parametrize(
    ("spec", "may_preempt"), [({"priority": 1}, True), ({}, False), ({"priority": 1, "preemptionPolicy": "Never"}, False)]
)
def test_a_victim_needs_a_preemptor(cluster, spec, may_preempt):
    victim = cluster.create("victim", nodeName="a")
    cluster.create("urgent", **spec)
    assert bool(cluster.write(SCHEDULER, "pods", victim, None)) != may_preempt


@pytest.mark.parametrize(
    ("version", "is_counted"), [("v1.9.11", False), ("v1.31.2", False), ("v1.32.0-eks-1", True), ("v1.100.0", True)]
)
def test_attachments_count_from_release_1_32_on(cluster, version, is_counted):
    cluster.put("nodes", "a", {}, "", status={"allocatable": {"pods": "9"}, "nodeInfo": {"kubeletVersion": version}})
    cluster.put("csinodes", "a", {}, "", spec={"drivers": [{"name": "disk", "allocatable": {"count": 1}}]})
    for name in "old", "new":
        cluster.put("persistentvolumes", name, {}, "", spec={"csi": {"driver": "disk", "volumeHandle": name}})
    cluster.put("volumeattachments", "old", {}, "", spec={"nodeName": "a", "source": {"persistentVolumeName": "old"}})
    claim = cluster.put("persistentvolumeclaims", "data", spec={"volumeName": "new"})
    claim["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
    cluster.settle()
    found = cluster.place("db", "a", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    assert ("volumes_can_be_attached" in found) == is_counted


@pytest.mark.parametrize(("version", "is_counted"), [("v1.33.4", False), ("v1.34.0", True)])
def test_host_ports_of_sidecars_count_from_release_1_34_on(cluster, version, is_counted):
    cluster.put("nodes", "a", {}, "", status={"allocatable": {"pods": "9"}, "nodeInfo": {"kubeletVersion": version}})
    cluster.place("first", "a", initContainers=[{"restartPolicy": "Always", "ports": [{"hostPort": 80}]}])
    cluster.settle()
    assert ("ports_are_exclusive" in cluster.place("second", "a", containers=[{"ports": [{"hostPort": 80}]}])) == is_counted
