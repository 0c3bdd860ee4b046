"""DynamicResources: claims of devices, which are not supported (kube-scheduler, plugins/dynamicresources)."""

from collections.abc import Mapping

from kubeproof.impl.scheduler.framework import SKIP, Change, Code, CycleState, Plugin, PodInfo, Setting, Status, unschedulable

UNSUPPORTED = Status(Code.ERROR, ("claims of devices (spec.resourceClaims) are not supported",))


class DynamicResources(Plugin):
    """Holds back pods with such claims, as the release does until the claims exist. A decision about one is an error."""

    name = "DynamicResources"

    @classmethod
    def configured(cls, arguments: Setting) -> DynamicResources:
        """Its arguments limit how long it looks for devices."""
        arguments.allow("filterTimeout", "bindingTimeout")
        return cls()

    def pre_enqueue(self, pod: PodInfo) -> Status | None:
        return UNSUPPORTED if _needs_claims(pod) else None

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        return change.is_update_of(pod) and not _needs_claims(pod)

    def pre_filter(self, state: CycleState) -> Status:
        if _needs_claims(state.pod):
            return UNSUPPORTED
        state.data[self.name] = ()
        return SKIP

    def post_filter(self, state: CycleState, rejected: Mapping[str, Status]) -> Status | None:
        if self.name in state.data:
            return unschedulable("no new claims to deallocate")
        # A plugin before this one has rejected the pod for all nodes.
        return Status(Code.ERROR, ("not found",)) if state.profile.bugs.nomination_outlives_rejection else None


def _needs_claims(pod: PodInfo) -> bool:
    """A template needs no claim if the pod's status has an entry for it that names none (resourceclaim.Name)."""
    unneeded = [each["name"] for each in pod.status.get("resourceClaimStatuses") or () if not each.get("resourceClaimName")]
    return any(each.get("resourceClaimName") or each["name"] not in unneeded for each in pod.spec.get("resourceClaims") or ())
