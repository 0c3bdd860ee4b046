"""Pods that a controller ends say why: by the condition DisruptionTarget, from which Jobs know that it was not their fault."""

from kubeproof.impl.client.conditions import observe_generation
from kubeproof.impl.client.controller import Work, sent_unless_gone
from kubeproof.impl.client.requests import PODS, Object, delete, delete_by_name, patch
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.release import Release


def end_pod(
    release: Release,
    fixes: Fixes,
    pod: Object,
    now: float,
    reason: str = "",
    message: str = "",
    phase: str = "",
    *,
    is_forced: bool = False,
) -> Work:
    """Write the reason and the phase into the status of a pod, then delete it by its name. Forced, it is removed immediately."""
    metadata, change = pod["metadata"], Object()
    if phase:
        change["phase"] = phase
        change |= observe_generation(release, pod)
    if reason:
        target: Object = {"type": "DisruptionTarget", "status": "True", "reason": reason, "message": message}
        old = condition(pod, "DisruptionTarget")
        if old is None or old["status"] != "True":
            target["lastTransitionTime"] = timestamp(now)
        if old and old.get("lastProbeTime"):  # The new condition replaces the old one (UpdatePodCondition).
            target["lastProbeTime"] = None
        change["conditions"] = [target | observe_generation(release, pod)]
    path = PODS.path(*key_of(pod))
    if change and not (yield from sent_unless_gone(patch(f"{path}/status", metadata["uid"], {"status": change}))):
        return
    options = {"gracePeriodSeconds": 0} if is_forced else {}
    if fixes.deletes_with_uid:
        yield from sent_unless_gone(delete(path, metadata["uid"], **options))
    else:
        yield from sent_unless_gone(delete_by_name(path, **options))
