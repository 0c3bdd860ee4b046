"""Deletes Jobs some time after they have ended: ttlSecondsAfterFinished (pkg/controller/ttlafterfinished)."""

from kubeproof.impl.client.controller import Controller, Next, Step, Watched, sent_unless_gone
from kubeproof.impl.client.requests import JOBS, Object, delete, get
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.pods import is_deleted


def _reconcile(view: View, _memory: None, key: Key, now: float) -> Step:
    job = view.get(JOBS, key)
    end = None if job is None else _end(job)
    if job is None or end is None:
        return None
    if end > now:
        return Next(after_s=end - now)
    fresh = yield from sent_unless_gone(get(JOBS.path(*key)))  # the time may have been changed in the meantime
    end = None if fresh is None else _end(fresh)
    if fresh is None or end is None:
        return None
    if end > now:
        return Next(after_s=end - now)
    yield from sent_unless_gone(delete(JOBS.path(*key), fresh["metadata"]["uid"], propagationPolicy="Foreground"))
    return None


def _end(job: Object) -> float | None:
    """When a Job is to be deleted, or None."""
    conditions = job["status"].get("conditions") or ()
    ended = next((each for each in conditions if each["type"] in ("Complete", "Failed") and each["status"] == "True"), None)
    lifetime_s = job["spec"].get("ttlSecondsAfterFinished")
    if ended is None or not ended.get("lastTransitionTime") or lifetime_s is None or is_deleted(job):
        return None
    return seconds(ended["lastTransitionTime"]) + int(lifetime_s)


TTL_AFTER_FINISHED = Controller("ttl-after-finished-controller", (Watched(JOBS),), _reconcile)
