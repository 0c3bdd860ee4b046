"""Works out how many further pods of a workload the ResourceQuotas of its namespace admit. The model has the tightest limit."""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.admission.usage import usage_of
from kubeproof.impl.apiserver.admission.usage.scopes import is_about
from kubeproof.impl.apiserver.amounts import ZERO, parsed

POD_USAGE = usage_of("pods")
UNMODELLED = ("count/pods", "count/replicasets.apps", "count/controllerrevisions.apps", "count/jobs.batch")
"""These limits also count what has finished or is only history, which a state omits."""


class Headroom(NamedTuple):
    """What the quotas leave to a workload that has all its pods."""

    spare: int | None = None
    """The further pods that they admit; None if they set no limit that the model has."""
    quota: str = ""
    """The name of the tightest one."""
    is_complete: bool = True
    """Whether the model has all the limits that could stop the workload."""


def measure_headroom(pod: Json, quotas: Sequence[Json], present: Sequence[tuple[Json, int]], *, has_claims: bool) -> Headroom:
    """Return the headroom for a pod, in a namespace in which so many copies of each pod are `present`."""
    spares = []
    is_complete = True
    for quota in quotas:
        for name, hard in parsed(quota["spec"].get("hard")).items():
            if name in UNMODELLED or (has_claims and usage_of("persistentvolumeclaims").counts(name)):
                is_complete = False
            elif needed := _measure_usage(pod, quota, name):
                used = sum(count * _measure_usage(other, quota, name) for other, count in present)
                spares.append(((hard.nanos - used) // needed, fields.name(quota)))
    if not spares:
        return Headroom(is_complete=is_complete)
    spare, tightest = min(spares)
    if spare < 0:  # Which workload then lacks pods depends on the order of their creation.
        return Headroom(is_complete=False)
    return Headroom(spare, tightest, is_complete)


def _measure_usage(pod: Json, quota: Json, name: str) -> int:
    pod = {"status": {}} | pod
    if not is_about(quota, pod, POD_USAGE):
        return 0
    return POD_USAGE.of(pod, "").get(name, ZERO).nanos
