"""The causes of hazards in which a controller never completes what an error or a restart has interrupted."""

from math import inf

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.conform.known_flaws.hazards.caches import is_withheld
from kubeproof.conformance.conform.known_flaws.hazards.rivals import is_unacknowledged
from kubeproof.conformance.conform.known_flaws.queries import get_witness, get_wrong
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, LASTING_ERRORS
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    condition,
    controller,
    has,
    items,
    name,
    namespace,
    node_of,
    owners,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, CREATES, Write
from kubeproof.conformance.systems.kubernetes.rules.devices import find_device_claims
from kubeproof.conformance.systems.kubernetes.rules.nodes import FAILURES, collect_taint_keys, collect_wrong_taints

# ---- nodes


def drops_taint(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a node's NoSchedule taints are only out of date, and a request for it has failed since its last change."""
    node = get_wrong(finding)
    positions = scene.list_positions(node)
    for position in positions:
        write = scene.history[position]
        if write.old and write.new and scene.recorded[position].replica:
            changed = collect_taint_keys(write.old, ("NoSchedule",)) ^ collect_taint_keys(write.new, ("NoSchedule",))
            if changed & collect_wrong_taints(write.new) & collect_wrong_taints(node):
                return False
    return _has_failed_request(scene, finding.objects[0], since=max(positions, default=-1) + 1)


def abandons_eviction(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether all requests have failed for a while since a pod and its node's taints have met, and no leader has started."""
    pod = get_wrong(finding)
    node = scene.objects.get("nodes", node_of(pod), "")
    positions = scene.list_positions(node) if node else []
    changes = [each for each in positions if _changes_evicting_taints(scene.history[each])]
    changes += [*scene.list_positions(pod, CREATES), *scene.list_positions(pod, BINDS)]
    later = {fault.kind for fault, position in scene.faults.items() if position > max(changes, default=-1)}
    return not later.isdisjoint(LASTING_ERRORS) and not any("restart" in CONDITIONS_BY_FAULT[kind] for kind in later)


def _changes_evicting_taints(write: Write) -> bool:
    return taints(write.old, "NoExecute") != taints(write.new, "NoExecute")


def drops_work_on_node(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the controller was interrupted after it had declared a ready pod's node unreachable, or has dropped a taint."""
    if finding.code != "ready-pod":
        # The controller tries again to remove a NoExecute taint.
        return not collect_taint_keys(get_wrong(finding), ("NoExecute",)) & FAILURES and drops_taint(finding, scene)
    pod, node = get_witness(finding).values
    declared = find_declaration(scene, node)
    if declared is None or not _is_interrupted(scene, declared):
        return False
    return all(has(scene.history[position].old, "Ready") for position in scene.list_positions(pod) if position > declared)


def find_declaration(scene: Scene, node: Object) -> int | None:
    """Return the position of the last write by which the component has declared a node unreachable, if any."""
    for position in reversed(scene.list_positions(node)):
        write = scene.recorded[position]
        before, after = (condition(value, "Ready").get("status") for value in (write.old, write.new))
        if write.replica and before != after == "Unknown":
            return position
    return None


def _has_failed_request(scene: Scene, node: Key, since: int) -> bool:
    """Whether a write of a node's spec has failed since a position, or the read that comes before it."""
    if any(error.key == node and not error.subresource and error.position >= since for error in scene.errors):
        return True
    for fault, position in scene.faults.items():
        is_at_node = fault.point and fault.point.resource == node.resource and fault.point.name in (node.name, ANY_NAME)
        if position >= since and (fault.kind in LASTING_ERRORS or (fault.kind == "fail-read" and is_at_node)):
            return True
    return False


def _is_interrupted(scene: Scene, position: int) -> bool:
    """Whether the sender of a write has lost its response, or has been replaced at a request of the same step."""
    for fault, reached in scene.faults.items():
        is_in_step = fault.point and fault.step == scene.recorded[position].step
        # The write of a paused leader comes after its fault.
        is_sender = reached > position or scene.recorded[position].point is None
        if is_in_step and is_sender and "restart" in CONDITIONS_BY_FAULT[fault.kind]:
            return True
    return is_unacknowledged(scene, position)


# ---- unschedulable pods


def abandons_condition(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the status patch of each pod without the condition PodScheduled has failed in an outage, with no restart since."""
    outages = [position for fault, position in scene.faults.items() if fault.kind in LASTING_ERRORS]
    restarts = [position for fault, position in scene.faults.items() if "restart" in CONDITIONS_BY_FAULT[fault.kind]]
    since = max([min(outages, default=inf), *restarts])
    failed = {error.key for error in scene.errors if error.subresource == "status" and error.position >= since}
    pods = zip(finding.objects, get_witness(finding).values, strict=True)
    unreported = {key for key, pod in pods if not condition(pod, "PodScheduled")}
    return bool(unreported) and unreported <= failed


# ---- CronJobs


def forgets_job(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether a CronJob has Jobs, and its controller was kept from listing each of them."""
    cron_job = get_wrong(finding)
    jobs = scene.objects.list_controlled("jobs", uid(cron_job))
    return bool(jobs) and not items(cron_job, "status", "active") and all(_is_forgotten(job, scene) for job in jobs)


def overlooks_job(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the cached status of a CronJob may have lacked all its other Jobs when one was created."""
    position = get_witness(finding).position
    others = scene.get_state(position).list_controlled("jobs", controller(get_wrong(finding)))
    for job in others:
        listed = _find_listing(job, scene)
        if not (_is_forgotten(job, scene) if listed is None else listed > position or is_withheld(scene, listed, position)):
            return False
    return bool(others)


def _is_forgotten(job: Object, scene: Scene) -> bool:
    """Whether a Job was never listed as active, since its creator was interrupted or has failed to write the status."""
    if _find_listing(job, scene) is not None:
        return False
    cron_jobs = [Key("cronjobs.batch", namespace(job), owner["name"]) for owner in owners(job)]
    return any(
        _is_interrupted(scene, created) or any(error.key in cron_jobs and error.position > created for error in scene.errors)
        for created in scene.list_positions(job, CREATES)
    )


def _find_listing(job: Object, scene: Scene) -> int | None:
    for position, write in enumerate(scene.history):
        if write.kind == "cronjobs" and any(active.get("uid") == uid(job) for active in items(write.new, "status", "active")):
            return position
    return None


# ---- devices


def follows_failed_binding(finding: KeyedFinding, scene: Scene) -> bool:
    """Whether the scheduler has just failed to bind each pod whose reservation it removes, or to prepare one of its claims."""
    witness = get_witness(finding)
    if witness.write is None:
        return False
    errors = [error for error in scene.errors if witness.write.observed <= error.position <= witness.position]
    unobserved = {write.key for write in scene.list_unobserved(witness.position) if write.replica}
    objects = scene.get_state(witness.position)
    claim = witness.write.key

    def has_failed(pod_name: str) -> bool:
        key = Key("pods", claim.namespace, pod_name)
        if any(error.key == key and error.subresource == "binding" for error in errors):
            return True
        # A replica that has missed the pod's binding may fail earlier, at its outdated version of any claim of the pod.
        used = find_device_claims(objects.get("pods", pod_name, claim.namespace) or {}, objects)
        claims = {claim, *(claim._replace(name=name(other)) for other in used if other)}
        return key in unobserved and any(error.key in claims for error in errors)

    before, after = (items(value, "status", "reservedFor") for value in (witness.write.old, witness.write.new))
    return all(has_failed(consumer["name"]) for consumer in before if consumer not in after)
