"""A rule does not wait for objects that cannot change its verdict. Each log lacks some, and has a wrong write or a right one."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, ZONE
from tests.conformance.systems.kubernetes.logs.cluster_logs import STEP_S, Logs, pod_spec
from tests.conformance.systems.kubernetes.logs.variants import check_events, pad

ACCOUNT = "system:serviceaccount:kube-system:"
SETS, DAEMONS, DEPLOYMENTS = (f"{ACCOUNT}{name}-controller" for name in ("statefulset", "daemon-set", "deployment"))
COLLECTOR = f"{ACCOUNT}generic-garbage-collector"
SCHEDULER = "system:kube-scheduler"


def add_workload(logs, kind, *, is_old=True, **spec):
    """Return the metadata of a new workload's dependents. The log lacks the creation of an old one."""
    resource = f"{kind.lower()}s"
    for _ in range(2):
        spec = {"replicas": 3, "template": {"metadata": {}, "spec": pod_spec()}} | spec
        logs.write("admin", resource, "team/db", spec=spec, status={"observedGeneration": 9})
    if is_old:
        del logs.audit[-2]
    uid = logs.objects[resource, "team/db"]["metadata"]["uid"]
    owner = {"kind": kind, "name": "db", "uid": uid, "controller": True, "blockOwnerDeletion": True}
    return {"ownerReferences": [owner], "labels": {"controller-revision-hash": "db-1"}}


def add_pod(logs, name, metadata=None, user="admin", *, is_ready=True, **spec):
    ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": "2025-01-01T00:00:00Z"}
    status = {"phase": "Running", "conditions": [ready]}
    logs.write(user, "pods", f"team/{name}", metadata=metadata, spec=pod_spec(**spec), status=status)


def add_node(logs, labels):
    logs.write("admin", "nodes", "/a", metadata={"labels": labels}, spec={}, status={"allocatable": {"cpu": "9"}})


def delete_below_partition(logs, is_wrong):
    add_pod(logs, "db-1", add_workload(logs, "StatefulSet", updateStrategy={"rollingUpdate": {"partition": 1 + is_wrong}}))
    logs.delete(SETS, "pods", "team/db-1")


def update_despite_on_delete(logs, is_wrong):
    add_pod(logs, "db-2", add_workload(logs, "StatefulSet", updateStrategy={"type": "OnDelete" if is_wrong else "RollingUpdate"}))
    logs.delete(SETS, "pods", "team/db-2")


def update_out_of_turn(logs, is_wrong):
    owned = add_workload(logs, "StatefulSet", is_old=False)
    for ordinal in range(3):
        add_pod(logs, f"db-{ordinal}", owned)
    logs.delete(SETS, "pods", "team/db-0" if is_wrong else "team/db-2")


def start_early(logs, is_wrong):
    owned = add_workload(logs, "StatefulSet")
    add_pod(logs, "db-1", owned, is_ready=not is_wrong)
    add_pod(logs, "db-2", owned, SETS, hostname="db-2")


def change_hostname(logs, is_wrong):
    add_pod(logs, "db-0", add_workload(logs, "StatefulSet"), SETS, hostname="other" if is_wrong else "db-0")


def omit_second_claim(logs, is_wrong):
    owned = add_workload(logs, "StatefulSet", volumeClaimTemplates=[{"metadata": {"name": name}} for name in "ab"])
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": f"{name}-db-0"}} for name in ("a" if is_wrong else "ab")]
    add_pod(logs, "db-0", owned, SETS, hostname="db-0", volumes=volumes)


def delete_used_revision(logs, is_wrong):
    owned = add_workload(logs, "StatefulSet")
    add_pod(logs, "db-0", owned)
    name = "team/db-1" if is_wrong else "team/db-0"
    logs.write("admin", "controllerrevisions", name, metadata=owned | {"labels": {}}, data={}, revision=4)
    logs.delete(SETS, "controllerrevisions", name)


def add_second_daemon(logs, is_wrong):
    owned = add_workload(logs, "DaemonSet")
    add_pod(logs, "x", owned, DAEMONS, nodeName="a")
    add_pod(logs, "y", owned, DAEMONS, nodeName="a" if is_wrong else "b")


def update_daemon_despite_on_delete(logs, is_wrong):
    add_node(logs, {})
    owned = add_workload(logs, "DaemonSet", is_old=False, updateStrategy={"type": "OnDelete" if is_wrong else "RollingUpdate"})
    add_pod(logs, "x", owned, nodeName="a")
    logs.delete(DAEMONS, "pods", "team/x")


def omit_min_ready_seconds(logs, is_wrong):
    owned = add_workload(logs, "Deployment", minReadySeconds=5 * is_wrong, strategy={"type": "Recreate"})
    logs.write(DEPLOYMENTS, "replicasets", "team/x", metadata=owned, spec={"replicas": 0, "template": {"metadata": {}}})


def delete_active_replica_set(logs, is_wrong):
    owned = add_workload(Logs(), "Deployment")
    logs.write("admin", "replicasets", "team/x", metadata=owned, spec={"replicas": int(is_wrong)})
    logs.delete(DEPLOYMENTS, "replicasets", "team/x")


def collect_despite_second_owner(logs, is_wrong):
    live = add_workload(logs, "ReplicaSet")["ownerReferences"]
    add_pod(logs, "x", {"ownerReferences": [{"kind": "Widget", "name": "w", "uid": "w"}, *live * is_wrong]})
    logs.delete(COLLECTOR, "pods", "team/x")


def finalize_namespace_with_pod(logs, is_wrong):
    for _ in range(2):
        logs.write("admin", "namespaces", "/team", spec={"finalizers": ["kubernetes"]})
    del logs.audit[0]
    logs.write("admin", "services", "team/x", spec={})
    if is_wrong:
        add_pod(logs, "x")
    logs.write(f"{ACCOUNT}namespace-controller", "namespaces", "/team", spec={})


def bind_outside_zones(logs, is_wrong):
    add_node(logs, {} if is_wrong else {ZONE: "z"})
    term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "db"}}}
    spread = term | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    add_pod(logs, "x", affinity={"podAffinity": {REQUIRED: [term]}}, topologySpreadConstraints=[spread])
    logs.bind(SCHEDULER, "team/x", "a")


def bind_next_to_second_rival(logs, is_wrong):
    add_node(logs, {ZONE: "z"})
    add_pod(logs, "far", {"labels": {"app": "db"}}, nodeName="b")
    add_pod(logs, "near", {"labels": {"app": "db" if is_wrong else "web"}}, nodeName="a")
    term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "db"}}}
    add_pod(logs, "x", affinity={"podAntiAffinity": {REQUIRED: [term]}})
    logs.bind(SCHEDULER, "team/x", "a")


def bind_with_second_claim_unbound(logs, is_wrong):
    add_node(logs, {})
    logs.write("admin", "persistentvolumeclaims", "team/b" if is_wrong else "team/c", spec={}, status={"phase": "Pending"})
    add_pod(logs, "x", volumes=[{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in "ab"])
    logs.bind(SCHEDULER, "team/x", "a")


def give_volume_away(logs, is_wrong):
    logs.write("admin", "persistentvolumes", "/v", spec={"claimRef": {"uid": "old"}})
    logs.write(
        f"{ACCOUNT}persistent-volume-binder", "persistentvolumes", "/v", spec={"claimRef": {"uid": "new"}} if is_wrong else {}
    )


@pytest.mark.parametrize(
    ("rule", "act"),
    [
        ("ordinals_end_in_order", delete_below_partition),
        ("ordinals_end_in_order", update_despite_on_delete),
        ("ordinals_end_in_order", update_out_of_turn),
        ("ordinals_start_in_order", start_early),
        ("ordinals_keep_their_identity", change_hostname),
        ("ordinals_keep_their_identity", omit_second_claim),
        ("used_revisions_stay", delete_used_revision),
        ("one_daemon_per_node", add_second_daemon),
        ("daemons_stay_available", update_daemon_despite_on_delete),
        ("new_pods_wait_as_specified", omit_min_ready_seconds),
        ("history_is_cleaned_up_safely", delete_active_replica_set),
        ("owned_objects_stay", collect_despite_second_owner),
        ("namespaces_end_empty", finalize_namespace_with_pod),
        ("affinity_is_kept", bind_outside_zones),
        ("skew_is_kept", bind_outside_zones),
        ("anti_affinity_is_kept", bind_next_to_second_rival),
        ("volumes_are_usable", bind_with_second_claim_unbound),
        ("volumes_keep_their_claim", give_volume_away),
    ],
)
def test_missing_objects_excuse_only_what_they_could_justify(rule, act):
    def decide(*, is_wrong):
        logs = Logs()
        act(logs, is_wrong)
        return check_events(pad(logs.audit)).properties.get(rule, "not checked")

    assert decide(is_wrong=True) == "violated"
    assert decide(is_wrong=False) == ("holds" if act is omit_min_ready_seconds else "not checked")


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_cache_may_have_a_predecessor_from_before_its_first_logged_write(is_deleted):
    logs = Logs()
    owned = add_workload(logs, "StatefulSet")
    add_pod(logs, "db-0", owned)
    logs.audit.pop()
    if is_deleted:
        logs.delete("admin", "pods", "team/db-0")
    else:
        add_pod(logs, "db-0", owned, is_ready=False)
    logs.now -= STEP_S - 2
    add_pod(logs, "db-1", owned, SETS, hostname="db-1")
    assert "ordinals_start_in_order" not in check_events(pad(logs.audit)).properties


@pytest.mark.parametrize(("phase", "verdict"), [("Failed", None), ("Running", "violated")])
def test_a_pod_below_the_partition_may_have_ended_before_the_log(phase, verdict):
    logs = Logs()
    owned = add_workload(logs, "StatefulSet", updateStrategy={"rollingUpdate": {"partition": 2}})
    for _ in range(2):
        logs.write("admin", "pods", "team/db-1", metadata=owned, spec=pod_spec(), status={"phase": phase})
    del logs.audit[-2]
    logs.delete(SETS, "pods", "team/db-1")
    assert check_events(pad(logs.audit)).properties.get("ordinals_end_in_order") == verdict
