"""The rules about ReplicaSets, Deployments, StatefulSets and DaemonSets, in cases of real clusters that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, name, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules import identities, replicas
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated, select_rules_with
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED

CHECKER = Checker(rule for rule in select_rules_with() if rule.id in vars(replicas) | vars(identities))
REPLICATOR, LEGACY, DEPLOYER, STATEFUL, DAEMONS, *_ = WORKLOADS
READY = {"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "1970-01-01T00:01:40Z"}]}


def template(mode, **spec):
    """The templates differ in a variable, and not in their image."""
    return {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"image": "app", "args": [mode]}]} | spec}


def reference_to(owner):
    return {"uid": uid(owner), "name": name(owner), "kind": "Owner", "controller": True}


class Cluster:
    """All that `settle` follows is in every cache. A write returns its violations, and `last` is the written object."""

    def __init__(self):
        self.history, self.last = History(now=110), None

    def settle(self):
        self.history.forget_until(self.history.now)

    def write(self, actor, kind, old, new, **details):
        write, self.last = Write(actor, kind, old, new, **details), new
        self.history.add(write)
        return self.violations(CHECKER.check_write(write, self.history))

    def violations(self, findings):
        return {rule: describe(finding).rpartition(": ")[2] for rule, finding in findings.items() if is_violated(finding)}

    def create(self, actor, kind, its_name, owner=None, metadata=None, is_acknowledged=True, **parts):
        own = {"name": its_name, "namespace": "" if kind == "nodes" else "shop", "uid": f"{kind}/{its_name}"}
        if owner:
            own["ownerReferences"] = [reference_to(owner)]
        value = {"metadata": own | (metadata or {}), "spec": {}} | parts
        return self.write(actor, kind, None, value, is_acknowledged=is_acknowledged)

    def put(self, *arguments, **parts):
        self.create("admin", *arguments, **parts)
        return self.last

    def get(self, value):
        return self.history.objects.get_by_uid(uid(value).partition("/")[0], uid(value))

    def update(self, actor, value, **parts):
        old = self.get(value)
        new = old | {part: old.get(part, {}) | fields for part, fields in parts.items()}
        return self.write(actor, uid(value).partition("/")[0], old, new)

    def delete(self, actor, value):
        return self.update(actor, value, metadata={"deletionTimestamp": "1970-01-01T00:02:00Z"})

    def converge(self):
        return self.violations(CHECKER.check_event(CONVERGED, None, self.history))


@pytest.fixture
def cluster():
    return Cluster()


# ---- ReplicaSets


@pytest.mark.parametrize("is_acknowledged", [True, False])
def test_only_a_creation_without_a_response_may_be_repeated(cluster, is_acknowledged):
    web = cluster.put("replicasets", "web", spec={"replicas": 1})
    assert not cluster.create(REPLICATOR, "pods", "a", web, is_acknowledged=is_acknowledged)
    violations = cluster.create(REPLICATOR, "pods", "b", web)
    assert violations == ({"replicas_not_exceeded": "expected at most 1 active pods, got 2"} if is_acknowledged else {})


def test_a_slow_pass_may_create_pods_for_forgotten_replicas(cluster):
    web = cluster.put("replicasets", "web", metadata={"generation": 1}, spec={"replicas": 500})
    cluster.update("admin", web, metadata={"generation": 2}, spec={"replicas": 0})
    cluster.put("nodes", "a")
    cluster.settle()
    assert not cluster.create(REPLICATOR, "pods", "a", web)
    cluster.update(REPLICATOR, web, status={"observedGeneration": 2})
    assert "replicas_not_exceeded" in cluster.create(REPLICATOR, "pods", "b", web)


@pytest.mark.parametrize("app", ["web", "db"])
def test_a_replication_controller_adopts_by_its_plain_selector(cluster, app):
    web = cluster.put("replicationcontrollers", "web", spec={"replicas": 1, "selector": {"app": "web"}})
    pod = cluster.put("pods", "a", metadata={"labels": {"app": app}})
    violations = cluster.update(LEGACY, pod, metadata={"ownerReferences": [reference_to(web)]})
    assert [*violations] == ([] if app == "web" else ["only_orphans_are_adopted"])


@pytest.mark.parametrize(("wait_s", "expected"), [(10, []), (11, ["available_pods_are_counted"])])
def test_a_pod_is_available_after_min_ready_seconds(cluster, wait_s, expected):
    web = cluster.put("replicasets", "web", spec={"replicas": 1, "minReadySeconds": wait_s})
    cluster.put("pods", "a", web, status=READY)
    assert [*cluster.update(REPLICATOR, web, status={"availableReplicas": 1})] == expected


@pytest.mark.parametrize(("is_cached", "expected"), [(True, []), (False, ["available_pods_are_counted"])])
def test_a_replica_set_may_get_the_status_of_its_cached_predecessor(cluster, is_cached, expected):
    former = cluster.put("replicasets", "web", metadata={"uid": "replicasets/former"}, spec={"replicas": 1})
    cluster.write("admin", "replicasets", former, None)
    web = cluster.put("replicasets", "web", spec={"replicas": 1})
    if not is_cached:
        cluster.settle()
    assert [*cluster.update(REPLICATOR, web, status={"availableReplicas": 1})] == expected


@pytest.mark.parametrize(("is_cached", "expected"), [(True, []), (False, ["available_pods_are_counted"])])
def test_a_replica_set_counts_the_cached_orphan_that_it_adopts(cluster, is_cached, expected):
    orphan = cluster.put("pods", "a", status=READY)
    failed = orphan | {"status": {"phase": "Failed"}}
    cluster.write("admin", "pods", orphan, failed)
    web = cluster.put("replicasets", "web", spec={"replicas": 1})
    if not is_cached:
        cluster.settle()
    cluster.update("admin", failed, metadata={"ownerReferences": [reference_to(web)]})
    assert [*cluster.update(REPLICATOR, web, status={"availableReplicas": 1})] == expected


def test_a_replica_set_may_stay_short_only_if_it_reports_a_failure(cluster):
    web = cluster.put("replicasets", "web", spec={"replicas": 1})
    assert cluster.converge() == {"replicas_are_reached": "expected 1 active pods, got 0"}
    cluster.update(REPLICATOR, web, status={"conditions": [{"type": "ReplicaFailure", "status": "True"}]})
    assert not cluster.converge()


# ---- Deployments


def noted(revision, desired=4):
    notes = {"revision": revision, "desired-replicas": desired}
    return {"annotations": {f"deployment.kubernetes.io/{what}": str(number) for what, number in notes.items()}}


def begin_rollout(cluster, **spec):
    """Return a Deployment of four pods that has just got a new template, and its old ReplicaSet."""
    rolling = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
    web = cluster.put("deployments", "web", spec={"replicas": 4, "strategy": rolling, "template": template("new")} | spec)
    old = cluster.put("replicasets", "old", web, noted(1), spec={"replicas": 4, "template": template("old")})
    for its_name in "abcd":
        cluster.put("pods", its_name, old, status=READY)
    cluster.update(REPLICATOR, old, status={"availableReplicas": 4})
    return web, old


def create_new(cluster, web, count, revision=2):
    return cluster.create(
        DEPLOYER, "replicasets", "new", web, noted(revision), spec={"replicas": count, "template": template("new")}
    )


@pytest.mark.parametrize(("revision", "expected"), [(1, {}), (2, {"surge_is_kept": "expected at most 5 replicas in all, got 8"})])
def test_a_revision_proves_that_the_old_replica_set_was_cached(cluster, revision, expected):
    web, _ = begin_rollout(cluster)
    assert create_new(cluster, web, 4, revision) == expected


@pytest.mark.parametrize(("count", "expected"), [(1, {}), (2, {"surge_is_kept": "expected at most 5 replicas in all, got 6"})])
@pytest.mark.parametrize("is_first_recent", [True, False])
def test_a_revision_that_was_given_twice_proves_only_the_first(cluster, is_first_recent, count, expected):
    web, _ = begin_rollout(cluster)
    if not is_first_recent:
        cluster.settle()
    cluster.put("replicasets", "overlooked", web, noted(1), spec={"replicas": 4, "template": template("other")})
    assert create_new(cluster, web, count) == expected


def test_old_replicas_go_only_within_max_unavailable(cluster):
    web, old = begin_rollout(cluster)
    assert not create_new(cluster, web, 1)
    assert not cluster.update(DEPLOYER, old, spec={"replicas": 3})
    violations = cluster.update(DEPLOYER, old, spec={"replicas": 2})
    assert violations == {"old_pods_go_when_spare": "expected at least 3 available replicas to stay, got 2"}


def test_scaling_in_a_rollout_shrinks_any_replica_set(cluster):
    web, old = begin_rollout(cluster, replicas=2)
    cluster.put("replicasets", "new", web, noted(2), spec={"replicas": 1, "template": template("new")})
    assert not cluster.update(DEPLOYER, old, metadata=noted(1, desired=2), spec={"replicas": 0})


@pytest.mark.parametrize(("phase", "expected"), [("Running", ["recreated_after_the_end"]), ("Failed", [])])
def test_recreate_waits_for_terminating_pods(cluster, phase, expected):
    web, old = begin_rollout(cluster, strategy={"type": "Recreate"})
    assert not cluster.update(DEPLOYER, old, spec={"replicas": 0})
    for pod in cluster.history.objects.all("pods"):
        assert not cluster.delete(REPLICATOR, pod)
        cluster.update("kubelet", pod, status={"phase": phase})
    assert [*create_new(cluster, web, 4)] == expected


@pytest.mark.parametrize(
    ("spec", "rule"), [({"paused": True}, "paused_rollouts_rest"), ({"minReadySeconds": 5}, "new_pods_wait_as_specified")]
)
def test_a_new_replica_set_follows_its_deployment(cluster, spec, rule):
    web, _ = begin_rollout(cluster, **spec)
    assert [*create_new(cluster, web, 1)] == [rule]


def collide(cluster, web):
    cluster.update(DEPLOYER, web, status={"collisionCount": 1})


def collide_for_another_template(cluster, web):
    cluster.update("admin", web, spec={"template": template("other")})
    collide(cluster, web)
    cluster.update("admin", web, spec={"template": template("new")})


def orphan_and_adopt(cluster, web):
    new = cluster.last
    cluster.update("admin", new, metadata={"ownerReferences": []})
    collide(cluster, web)
    cluster.update(DEPLOYER, new, metadata={"ownerReferences": [reference_to(web)]})


@pytest.mark.parametrize(
    ("steps", "is_allowed"),
    [
        ([], True),
        (["create"], False),
        (["create", collide], False),
        ([collide, "create"], True),
        (["create", collide_for_another_template], True),
        (["create", orphan_and_adopt], True),
        ([lambda cluster, web: cluster.put("replicasets", "own", web, spec={"template": template("new")})], True),
    ],
)
def test_only_a_name_that_may_be_taken_excuses_a_second_replica_set(cluster, steps, is_allowed):
    web, _ = begin_rollout(cluster)
    cluster.settle()
    for step in steps:
        create_new(cluster, web, 1) if step == "create" else step(cluster, web)
    cluster.create(DEPLOYER, "replicasets", "again", web, spec={"template": template("new")})
    write = Write(DEPLOYER, "replicasets", None, cluster.last)
    assert is_violated(replicas.one_replica_set_per_template.holds(write, cluster.history)) != is_allowed


@pytest.mark.parametrize("is_paused", [True, False])
def test_only_a_paused_rollout_may_stay_incomplete(cluster, is_paused):
    begin_rollout(cluster, paused=is_paused)
    assert ("rollouts_complete" in cluster.converge()) != is_paused


# ---- StatefulSets and DaemonSets


def begin_update(cluster, kind, pods=None, **spec):
    """Return a workload that has the revisions "old" and "new"."""
    web = cluster.put(kind, "web", spec={"template": template("new", **pods or {})} | spec)
    for number, mode in enumerate(["old", "new"]):
        cluster.put("controllerrevisions", mode, web, revision=number, data={"spec": {"template": template(mode, **pods or {})}})
    return web


def of(revision):
    return {"labels": {"controller-revision-hash": revision}}


@pytest.mark.parametrize(
    ("strategy", "ordinals", "expected"),
    [
        ({}, [7], None),
        ({}, [6], "expected no pod that the update must wait for, got the ordinals [7]"),
        ({}, [7, 6], "expected no pod that the update must wait for, got the ordinals [7]"),
        ({"rollingUpdate": {"maxUnavailable": 2}}, [7, 6], None),
        ({"rollingUpdate": {"partition": 3}}, [7], "expected an update from the ordinal 8 on, got 7"),
        ({"type": "OnDelete"}, [7], "expected no update with the strategy OnDelete, got one"),
    ],
)
def test_an_update_follows_its_strategy(cluster, strategy, ordinals, expected):
    web = begin_update(cluster, "statefulsets", replicas=3, ordinals={"start": 5}, updateStrategy=strategy)
    pods = {ordinal: cluster.put("pods", f"web-{ordinal}", web, of("old"), status=READY) for ordinal in (5, 6, 7)}
    cluster.put("nodes", "a")
    cluster.settle()
    violations = [cluster.delete(STATEFUL, pods[ordinal]) for ordinal in ordinals]
    assert violations[-1].get("ordinals_end_in_order") == expected


@pytest.mark.parametrize(
    ("version", "policy", "status", "is_kept"),
    [
        ("v1.31.4", "Parallel", READY, True),
        ("v1.31.4", "Parallel", {}, False),
        ("v1.31.4", "OrderedReady", READY, False),
        ("v1.34.3", "Parallel", READY, False),
    ],
)
def test_only_old_parallel_updates_ignore_min_ready_seconds(cluster, version, policy, status, is_kept):
    strategy = {"rollingUpdate": {"partition": 0}}
    web = begin_update(
        cluster, "statefulsets", replicas=2, minReadySeconds=60, podManagementPolicy=policy, updateStrategy=strategy
    )
    old = cluster.put("pods", "web-0", web, of("old"), status=READY)
    cluster.put("pods", "web-1", web, of("new"), status=status)
    cluster.put("nodes", "a", status={"nodeInfo": {"kubeletVersion": version}})
    cluster.settle()
    assert ("ordinals_end_in_order" not in cluster.delete(STATEFUL, old)) is is_kept


def test_a_member_may_have_other_claims_and_injected_containers(cluster):
    web = begin_update(cluster, "statefulsets", replicas=1)
    spec = {"hostname": "web-0", "containers": [{"image": "proxy"}], "volumes": [{"name": "scratch", "ephemeral": {}}]}
    assert not cluster.create(STATEFUL, "pods", "web-0", web, of("new"), spec=spec)


@pytest.mark.parametrize(("limit", "expected"), [(0, []), (1, ["used_revisions_stay"])])
def test_old_revisions_stay_up_to_the_limit(cluster, limit, expected):
    begin_update(cluster, "daemonsets", revisionHistoryLimit=limit)
    assert [*cluster.delete(DAEMONS, cluster.history.objects.get("controllerrevisions", "old", "shop"))] == expected


def requiring(**term):
    return {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [term]}}}}


@pytest.mark.parametrize(
    ("pods", "taint", "suits"),
    [
        ({}, "node.kubernetes.io/unschedulable", True),
        ({}, "node.kubernetes.io/network-unavailable", False),
        ({"hostNetwork": True}, "node.kubernetes.io/network-unavailable", True),
        (requiring(matchExpressions=[{"key": "gpu", "operator": "Exists"}]), "node.kubernetes.io/unschedulable", False),
    ],
)
def test_the_template_of_a_daemon_set_decides_on_its_nodes(cluster, pods, taint, suits):
    web = begin_update(cluster, "daemonsets", pods)
    cluster.put("nodes", "a", spec={"taints": [{"key": taint, "effect": "NoSchedule"}]})
    spec = requiring(matchFields=[{"key": "metadata.name", "operator": "In", "values": ["a"]}])
    assert [*cluster.create(DAEMONS, "pods", "web-a", web, of("new"), spec=spec)] == ([] if suits else ["one_daemon_per_node"])


# ---- what a controller cannot change


@pytest.mark.parametrize("other", ["db-0", "db-1"])
def test_a_stateful_set_waits_for_a_foreign_pod_with_the_name_of_its_own(cluster, other):
    cluster.put("statefulsets", "db", spec={"replicas": 1, "template": template("a")})
    cluster.put("pods", other)
    assert ("ordinals_are_complete" in cluster.converge()) == (other != "db-0")


@pytest.mark.parametrize("node", ["present", "deleted"])
def test_a_daemon_set_leaves_the_pod_of_a_deleted_node_to_the_garbage_collector(cluster, node):
    cluster.put("nodes", "present")
    daemon_set = cluster.put("daemonsets", "agent", spec={"template": template("a", nodeSelector={"disk": "ssd"})})
    cluster.put("pods", "agent-a", daemon_set, spec={"nodeName": node})
    assert ("daemons_are_where_they_belong" in cluster.converge()) == (node == "present")
