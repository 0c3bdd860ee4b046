"""Finds the changes of a workload that its controller was still carrying out when it created, scaled or deleted a dependent.

A change calls for a write if it has the right direction: fewer replicas for a deletion, more for a creation, and a new template
for either. It stops doing so once the workload's status says that it is carried out, or once as many pods as it called for were
created or deleted. So yesterday's scaling is not blamed for a pod that is deleted today.
"""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.logs.story.lives import Life, LifeStep
from kubeproof.conformance.systems.kubernetes.logs.story.requests import read_number, read_text
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at

REACTION_S = 60
"""A change counts as pending for longer than this only if a status shows that it is."""
ROLLING = frozenset({"deployments", "statefulsets", "daemonsets"})


def find_pending_changes(owner: Life, step: LifeStep, siblings: Sequence[Life]) -> dict[LifeStep, bool]:
    """Return the writes to an owner that may call for a step, the latest first, each with whether the log shows that it does."""
    found: dict[LifeStep, bool] = {}
    is_in_progress = False
    has_template = False
    for change in reversed(owner.steps):
        if not change.may_have_effect or not change.write.precedes(step.write):
            continue
        if change.action == "report" and change.after:
            has_unlogged_change = change.write.version and change.before and change.before.get("spec") != change.after.get("spec")
            if has_unlogged_change or _has_converged(owner, change.after):
                break
            is_in_progress = True
        if change.action not in ("create", "change", "scale") or change.write.actor == step.write.actor:
            continue
        scales = _calls_for_scaling(change, step, siblings)
        rolls = False if has_template else _calls_for_rollout(change, step)
        has_template = has_template or bool(rolls)  # The latest template replaces all earlier ones.
        if scales is not False or rolls is not False:
            is_pending = is_in_progress or step.write.began - change.write.ended < REACTION_S
            found[change] = bool(scales or rolls) and is_pending and change.is_certain
    return found


def _has_converged(owner: Life, state: Object) -> bool:
    def count(*path: str) -> int:
        return read_number(state, *path) or 0

    if count("status", "observedGeneration") < count("metadata", "generation"):
        return False
    if owner.name.resource == "daemonsets":
        return count("status", "updatedNumberScheduled") == count("status", "desiredNumberScheduled")
    if owner.name.resource in ROLLING and count("status", "updatedReplicas") != count("spec", "replicas"):
        return False
    return count("status", "replicas") == count("spec", "replicas")


def _measure_growth(step: LifeStep) -> int | None:
    """Return by how many pods a step changes a workload, if the log shows that."""
    if step.life.name.resource == "pods":
        return 1 if step.action == "create" else -1
    if step.action == "delete" or step.life.name.resource == "daemonsets":
        return 0
    if step.action == "change" and (compared := step.compare()):
        before, after = compared
        if at(before, "spec", "replicas") == at(after, "spec", "replicas"):
            return 0
    old, new = step.count_replicas()
    return None if old is None or new is None else new - old


def _calls_for_scaling(change: LifeStep, step: LifeStep, siblings: Sequence[Life]) -> bool | None:
    wanted = _measure_growth(change)
    made = _measure_growth(step)
    if change.action == "create" and step.action != "create" and (made or 0) <= 0:
        return False
    if wanted is None or made is None:
        return False if 0 in (wanted, made) else None
    if wanted * made <= 0:
        return False
    if change.life.name.resource == "statefulsets":
        old, new = change.count_replicas()
        if _is_beyond(step, change.after, old) == _is_beyond(step, change.after, new):
            return False
    done = [other.write for life in siblings for other in life.list_done(step.action)[:1] if life is not step.life]
    spent = sum(write.actor == step.write.actor and change.write.precedes(write) and write.precedes(step.write) for write in done)
    return spent < abs(wanted)


def _calls_for_rollout(change: LifeStep, step: LifeStep) -> bool | None:
    resource = change.life.name.resource
    if resource not in ROLLING or change.action == "scale":
        return False
    if change.action == "create":
        return step.action == "create" and resource != "statefulsets"
    owner = change.life.find_state(step.write)
    if read_text(owner, "spec", "updateStrategy", "type") == "OnDelete":
        return False
    if resource == "statefulsets" and (
        step.action == "create" or _is_beyond(step, owner, read_number(owner, "spec", "replicas"))
    ):
        return False
    compared = change.compare()
    if compared is None:
        return None
    before, after = compared
    return bool(at(before, "spec", "template") != at(after, "spec", "template"))


def _is_beyond(step: LifeStep, owner: Object, replicas: int | None) -> bool:
    """Whether a StatefulSet with so many replicas has no pod with the ordinal of a step's pod."""
    ordinal = step.life.name.name.rpartition("-")[2]
    start = read_number(owner, "spec", "ordinals", "start") or 0
    return replicas is not None and ordinal.isdecimal() and float(ordinal) >= start + replicas
