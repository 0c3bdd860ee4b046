"""SchedulingGates: pods wait until their `schedulingGates` are removed."""

from kubeproof.impl.scheduler.framework import Change, Plugin, PodInfo, Status, unresolvable


class SchedulingGates(Plugin):
    """Gates are removed by other components, for example when a quota allows the pod."""

    name = "SchedulingGates"

    def pre_enqueue(self, pod: PodInfo) -> Status | None:
        gates = [gate["name"] for gate in pod.spec.get("schedulingGates") or ()]
        return unresolvable(f"waiting for scheduling gates: [{' '.join(gates)}]") if gates else None

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        return change.new is not None and change.new.uid == pod.uid and not change.new.spec.get("schedulingGates")
