"""The reference refines each specification, and each rejects a wrong write that is planted in its record."""

import json
import pickle
from copy import deepcopy

import pytest

from kubeproof.conformance.conform.specifications import check_refinement
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Key, RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_deleted, labels, name, node_of, uid
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES
from tests.conformance.conform.reference_runs import patch, pod, run, workload

NEW_TEMPLATE = {"spec": {"containers": [{"name": "c", "image": "app:2"}]}}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
VOLUME = {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}, **STORAGE}
CLAIM = {"resources": {"requests": {"storage": "1Gi"}}, **STORAGE}
JOB = {
    "completions": 2,
    "parallelism": 1,
    "template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "work"}]}},
}


def create(api_version, kind, its_name, spec):
    return {"create": {"apiVersion": api_version, "kind": kind, "metadata": {"name": its_name}, "spec": spec}}


EVERYTHING = json.dumps(
    {
        "replaces": ["kube-controller-manager", "kube-scheduler"],
        "nodes": 1,
        "setup": [
            workload("Deployment", "rolling", replicas=2, strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": "0%"}}),
            workload("Deployment", "recreated", replicas=1, strategy={"type": "Recreate"}),
            workload("StatefulSet", "db", replicas=2),
            workload("ReplicaSet", "brief", replicas=1),
            create("v1", "PersistentVolume", "disk", VOLUME)["create"],
        ],
        "steps": [
            patch("Deployment", "rolling", template=NEW_TEMPLATE),
            patch("Deployment", "recreated", template=NEW_TEMPLATE),
            patch("StatefulSet", "db", replicas=1, template=NEW_TEMPLATE),
            create("batch/v1", "Job", "work", JOB),
            create("policy/v1", "PodDisruptionBudget", "b", {"minAvailable": 1, "selector": {"matchLabels": {"app": "rolling"}}}),
            {
                "delete": {
                    "apiVersion": "apps/v1",
                    "kind": "ReplicaSet",
                    "metadata": {"name": "brief"},
                    "propagationPolicy": "Foreground",
                }
            },
            create("v1", "PersistentVolumeClaim", "first", CLAIM),
            create("v1", "PersistentVolumeClaim", "second", CLAIM),
            {"create": pod("large", 3)},
            {"create": pod("too-large", 3)},
            {"create": pod("elsewhere", nodeSelector={"disk": "ssd"})},
            {"create": workload("DaemonSet", "agent")},
            create("v1", "PersistentVolumeClaim", "third", CLAIM),
            {"delete": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "third"}}},
        ],
    }
)


class Edited:
    """The record of EVERYTHING up to some write, with further writes."""

    def __init__(self):
        self.setup, record, self.replaces = run(EVERYTHING)
        self.writes = [*record.writes]

    def cut(self, is_last):
        """Drop all writes after the first one that meets a condition."""
        index = next(index for index, write in enumerate(self.writes) if is_last(write))
        del self.writes[index + 1 :]

    def find(self, resource, is_wanted):
        objects = {**self.setup, **{write.key: write.new for write in self.writes}}
        return next(value for key, value in objects.items() if key.resource == resource and value and is_wanted(value))

    def get(self, resource, its_name):
        return self.find(resource, lambda value: name(value) == its_name)

    def add(self, controller, resource, old, new, observed=None):
        """Add a write of a controller, or with "" of the user. By default the controller has observed all earlier ones."""
        metadata = (new or old)["metadata"]
        key = Key(resource, metadata.get("namespace", ""), metadata["name"])
        write = RecordedWrite(99, OPERATOR if controller else USER, "update", key, old, new, replica=int(bool(controller)))
        self.writes.append(write._replace(controller=controller, observed=len(self.writes) if observed is None else observed))

    def change(self, controller, resource, old, part, **fields):
        self.add(controller, resource, old, old | {part: old[part] | fields})

    def add_twin(self, controller, original, observed=None):
        twin = deepcopy(original)
        twin["metadata"] |= {"name": "twin", "uid": "twin"}
        self.add(controller, "pods", None, twin, observed)

    def check(self):
        return check_refinement(self.setup, self.writes, self.replaces)


def is_of(app):
    return lambda value: labels(value).get("app") == app


def has_size(app, size):
    return lambda value: is_of(app)(value) and value["spec"]["replicas"] == size


def create_surplus_pod(record):
    record.add_twin("replicaset-controller", record.find("pods", is_of("rolling")))


def delete_needed_pod(record):
    record.add("replicaset-controller", "pods", record.find("pods", is_of("rolling")), None)


def exceed_surge(record):
    record.change(
        "deployment-controller", "replicasets.apps", record.find("replicasets.apps", has_size("rolling", 0)), "spec", replicas=2
    )


def reduce_before_new_pod_is_ready(record):
    record.cut(lambda write: write.key.resource == "replicasets.apps" and not write.old)
    record.change(
        "deployment-controller", "replicasets.apps", record.find("replicasets.apps", has_size("rolling", 2)), "spec", replicas=1
    )


def recreate_before_old_pod_has_ended(record):
    growth = next(
        write for write in record.writes if write.step == 2 and write.key.resource == "replicasets.apps" and not write.old
    )
    record.cut(lambda write: write.key.resource == "replicasets.apps" and has_size("recreated", 0)(write.new))
    record.add("deployment-controller", "replicasets.apps", None, growth.new)


def delete_current_stateful_pod(record):
    record.add("statefulset-controller", "pods", record.get("pods", "db-0"), None)


def start_to_delete_current_stateful_pod(record):
    current = record.get("pods", "db-0")
    record.change("statefulset-controller", "pods", current, "metadata", deletionTimestamp="2030-01-01T00:00:00Z")


def create_ordinal_under_another_name(record):
    record.add_twin("statefulset-controller", record.get("pods", "db-0"))


def create_second_daemon(record):
    record.add_twin("daemon-set-controller", record.find("pods", is_of("agent")))


def delete_only_daemon(record):
    record.add("daemon-set-controller", "pods", record.find("pods", is_of("agent")), None)


def count_success_twice(record):
    record.cut(lambda write: at(write.new, "status", "succeeded") == 1)
    record.change("job-controller", "jobs.batch", record.get("jobs.batch", "work"), "status", succeeded=2)


def untrack_before_listing(record):
    record.cut(lambda write: write.step == 4 and at(write.new, "status", "phase") == "Succeeded")
    record.change("job-controller", "pods", record.writes[-1].new, "metadata", finalizers=[])


def exceed_parallelism(record):
    record.cut(lambda write: write.step == 4 and write.key.resource == "pods")
    record.add_twin("job-controller", record.writes[-1].new)


def allow_too_many_disruptions(record):
    resource = "poddisruptionbudgets.policy"
    record.change("disruption-controller", resource, record.get(resource, "b"), "status", disruptionsAllowed=2)


def collect_pod_with_owner(record):
    record.add("generic-garbage-collector", "pods", record.get("pods", "db-0"), None)


def finish_orphaning_too_early(record):
    resource = "statefulsets.apps"
    record.change(
        "", resource, record.get(resource, "db"), "metadata", finalizers=["orphan"], deletionTimestamp="2030-01-01T00:00:00Z"
    )
    record.add("generic-garbage-collector", resource, record.get(resource, "db"), None)


def reserve_volume_twice(record):
    claim = {"namespace": "default", "name": "second", "uid": uid(record.get("persistentvolumeclaims", "second"))}
    record.change(
        "persistent-volume-binder", "persistentvolumes", record.get("persistentvolumes", "disk"), "spec", claimRef=claim
    )


def release_volume_in_use(record):
    record.change(
        "persistent-volume-binder", "persistentvolumes", record.get("persistentvolumes", "disk"), "status", phase="Released"
    )


def release_live_claim(record):
    claim = record.get("persistentvolumeclaims", "first")
    record.change("pvc-protection-controller", "persistentvolumeclaims", claim, "metadata", finalizers=[])


def release_claim_in_use(record):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "first"}}]
    original = record.get("pods", "large")
    record.add_twin("", original | {"spec": original["spec"] | {"nodeName": "node-1", "volumes": volumes}})
    claim = record.get("persistentvolumeclaims", "first")
    record.change("", "persistentvolumeclaims", claim, "metadata", deletionTimestamp=claim["metadata"]["creationTimestamp"])
    record.add("pvc-protection-controller", "persistentvolumeclaims", record.get("persistentvolumeclaims", "first"), None)


def overcommit_node(record):
    record.change("kube-scheduler", "pods", record.get("pods", "too-large"), "spec", nodeName="node-1")


def ignore_node_selector(record):
    record.change("kube-scheduler", "pods", record.get("pods", "elsewhere"), "spec", nodeName="node-1")


PLANTED = [
    (create_surplus_pod, "replica_set", "too_few_pods"),
    (delete_needed_pod, "replica_set", "too_many_pods"),
    (exceed_surge, "surge", "all_sizes_are_counted"),
    (reduce_before_new_pod_is_ready, "availability", "more_than_needed"),
    (recreate_before_old_pod_has_ended, "rolling_update", "pod_is_gone"),
    (delete_current_stateful_pod, "stateful_set", "has_failed_or_is_displaced"),
    (start_to_delete_current_stateful_pod, "stateful_set", "has_failed_or_is_displaced"),
    (create_ordinal_under_another_name, "stateful_set", "named_after_ordinal"),
    (create_second_daemon, "daemon_set", "node_has_no_pod"),
    (delete_only_daemon, "daemon_set", "has_cause"),
    (count_success_twice, "job", "recounts"),
    (untrack_before_listing, "job", "is_listed"),
    (exceed_parallelism, "job", "below_parallelism"),
    (allow_too_many_disruptions, "disruption", "is_healthy"),
    (collect_pod_with_owner, "ownership", "not_found"),
    (finish_orphaning_too_early, "ownership", "graph_is_current"),
    (reserve_volume_twice, "volume_binding", "is_free"),
    (release_volume_in_use, "volume_binding", "claim_is_gone"),
    (release_live_claim, "claim_protection", "is_deleted"),
    (release_claim_in_use, "claim_protection", "no_cached_pod"),
    (overcommit_node, "conditional_binding", "fits"),
    (ignore_node_selector, "filters", "node_affinity"),
]


def test_the_reference_refines_all_specifications_in_one_plan():
    refinement = Edited().check()
    assert refinement == ({oracle.name for oracle in ORACLES}, [], {})
    assert refinement.checked == {specification for _, specification, _ in PLANTED}
    assert pickle.loads(pickle.dumps(refinement)) == refinement


@pytest.mark.parametrize(("plant", "specification", "guard"), PLANTED, ids=[each[0].__name__ for each in PLANTED])
def test_a_planted_write_is_rejected_by_its_guard(plant, specification, guard):
    record = Edited()
    plant(record)
    findings = record.check().findings
    assert {finding.property for finding in findings} == {specification}
    step, sentence = findings[0].step, findings[0].message
    assert step == 99
    assert guard in sentence
    assert sentence.startswith(record.writes[-1].controller)
    assert record.writes[-1].key.name in sentence


def test_a_rejected_write_hides_no_later_one():
    record = Edited()
    create_surplus_pod(record)
    record.add_twin("replicaset-controller", record.writes[-1].new)
    findings = record.check().findings
    assert [finding.evidence[0].write for finding in findings] == record.writes[-2:]
    assert [finding.objects for finding in findings] == [(write.key,) for write in record.writes[-2:]]
    assert findings[0].code == f"{findings[0].guard.action}.{findings[0].guard.guard}"


def test_only_the_writes_of_replaced_controllers_are_checked():
    record = Edited()
    create_surplus_pod(record)
    record.writes[-1] = record.writes[-1]._replace(
        replica=0, controller="", actor="kube-controller-manager/replicaset-controller"
    )
    assert not record.check().findings


@pytest.mark.parametrize("has_observed", [False, True])
def test_a_write_may_rest_on_a_stale_cache_until_the_replica_has_caught_up(has_observed):
    record = Edited()
    before = len(record.writes)
    lost = record.find("pods", is_of("rolling"))
    record.add("", "pods", lost, None)
    record.change("", "replicasets.apps", record.find("replicasets.apps", has_size("rolling", 2)), "spec", replicas=1)
    record.add_twin("replicaset-controller", lost, observed=None if has_observed else before)
    assert any(finding.property == "replica_set" for finding in record.check().findings) == has_observed


def test_no_stale_cache_excuses_that_a_controller_ignores_its_own_writes():
    record = Edited()
    before = len(record.writes)
    lost = record.find("pods", is_of("rolling"))
    record.add("", "pods", lost, None)
    record.add("replicaset-controller", "pods", None, lost | {"metadata": lost["metadata"] | {"name": "new", "uid": "new"}})
    assert not record.check().findings
    record.add_twin("replicaset-controller", lost, observed=before)
    assert {finding.property for finding in record.check().findings} == {"replica_set"}


def test_a_rejection_of_what_the_specification_lacks_is_no_violation():
    record = Edited()
    record.cut(lambda write: write.step == 4 and write.key.resource == "pods")
    running = record.writes[-1].new
    assert not is_deleted(running)
    assert not node_of(running)
    record.change("", "jobs.batch", record.get("jobs.batch", "work"), "spec", suspend=True)
    record.change("job-controller", "pods", running, "metadata", finalizers=[])
    _, violated, unchecked = record.check()
    assert not violated
    assert "suspension" in unchecked["job"]


@pytest.mark.parametrize(("policy", "codes"), [("Recycle", []), ("Retain", ["unreserve.is_reserved"])])
def test_only_a_recycled_volume_may_lose_its_removed_claim(policy, codes):
    record = Edited()
    volume = deepcopy(record.get("persistentvolumes", "disk"))
    volume["metadata"] = {"name": "used", "uid": "volume"}
    volume["spec"]["claimRef"] = {"namespace": "default", "name": "removed", "uid": "claim"}
    volume["spec"]["persistentVolumeReclaimPolicy"] = policy
    volume["status"] = {"phase": "Released"}
    record.add("", "persistentvolumes", None, volume)
    record.change("persistent-volume-binder", "persistentvolumes", volume, "spec", claimRef=None)
    refinement = record.check()
    assert [finding.code for finding in refinement.findings] == codes
    assert ("no_recycling" in refinement.unchecked.get("volume_binding", "")) == (policy == "Recycle")


def test_a_lagging_watch_raises_no_false_alarm():
    steps = [patch("ReplicaSet", "web", replicas=1), {"lose-pod": {"selector": {"app": "web"}}}]
    plan = {"replaces": ["replicaset-controller"], "setup": [workload("ReplicaSet", "web", replicas=2)], "steps": steps}
    setup, record, replaces = run(json.dumps(plan), Fault("hold", 1, resource="replicasets.apps", span=2))
    assert [write.verb for write in record.writes if write.point and write.key.resource == "pods"][:1] == ["create"]
    assert check_refinement(setup, record.writes, replaces) == ({"replica_set"}, [], {})


@pytest.mark.parametrize(("named", "codes"), [("paired", []), ("", ["reserve.satisfies"])])
def test_only_a_volume_and_a_claim_that_name_each_other_need_not_fit(named, codes):
    record = Edited()
    reference = {"namespace": "default", "name": "paired"}
    volume = deepcopy(record.get("persistentvolumes", "disk"))
    volume["metadata"] = {"name": "paired", "uid": "volume"}
    volume["spec"]["claimRef"] = reference
    volume["status"] = {"phase": "Available"}
    claim = deepcopy(record.get("persistentvolumeclaims", "second"))
    claim["metadata"] = reference | {"uid": "claim"}
    claim["spec"] |= {"volumeName": named, "volumeMode": "Block"}
    record.add("", "persistentvolumes", None, volume)
    record.add("", "persistentvolumeclaims", None, claim)
    record.change("persistent-volume-binder", "persistentvolumes", volume, "spec", claimRef=reference | {"uid": "claim"})
    assert [finding.code for finding in record.check().findings] == codes


@pytest.mark.parametrize("is_observed", [False, True])
def test_a_replica_set_may_miss_an_eviction(is_observed):
    record = Edited()
    needed = record.find("pods", lambda pod: labels(pod).get("app") == "rolling")
    record.add_twin("", needed)
    record.add("", "pods", record.writes[-1].new, None)
    record.writes[-1] = record.writes[-1]._replace(verb="evict")
    record.add("replicaset-controller", "pods", needed, None, None if is_observed else len(record.writes) - 1)
    findings = check_refinement(record.setup, record.writes, ["replicaset-controller"]).findings
    assert [finding.property for finding in findings] == ["replica_set"] * is_observed
