"""Notices when the policies or the other clients of a cluster, and not its components, decide the course of a plan.

A plan ends if the cluster refuses a step or the objects of a workload, deletes its namespace or one of its ready nodes, or adds
a taint. A plan that ends in this way makes its features and the result `UNKNOWN`. The invariants of a plan are written for a
bare cluster. If one is false while admission changes pods, or while other pods compete for the simulated nodes, it is also
`UNKNOWN`. The rules read the objects as they are stored, so they still apply.
"""

from collections.abc import Iterator

from kubeproof.conformance.conform.cluster.admission import Admission
from kubeproof.conformance.conform.cluster.api import OWNERS
from kubeproof.conformance.conform.cluster.isolation import list_fields
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.refusals import (
    can_forbid,
    find_refusal_in_events,
    find_refusal_in_status,
    find_refused_dependent,
    is_refusal,
)
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.conform.cluster.survey import find_foreign_taints
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, name, node_of
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.names import SCHEDULER

STRAYS_MAX = 10
"""A controller replaces each pod that the test deletes from a real node, and the scheduler may bind that one there, too."""


class Interference:
    """That with one run of a plan. Each `find_` method returns a reason, or ""."""

    def __init__(self, sandbox: Sandbox, case: Case) -> None:
        self.admission = Admission(sandbox)
        self._sandbox = sandbox
        self._case = case
        self._can_forbid = can_forbid(case.steps)
        self._planned_keys = [value for step in case.steps for key, value in list_fields(step.value) if key == "key"]
        self._admitted: list[Object | None] = []
        """The specs of the workloads whose dependents the cluster has admitted in a dry run."""

    def has_refused(self, rejection: Response, *, may_fail: bool) -> bool:
        """Whether a policy has rejected a step. One that `may_fail` can also be rejected because of the plan's own objects."""
        return is_refusal(rejection, may_be_planned=may_fail and self._can_forbid)

    def has_lost_only_unready_nodes(self) -> bool:
        """Whether a cloud explains all losses. It deletes an unready node without a machine (cloud-provider, MonitorNodes).

        A node that has recovered still counts, since the cloud may have read it before.
        """
        sandbox = self._sandbox
        return bool(sandbox.lost) and sandbox.lost.keys() <= sandbox.unready

    def find_disturbance(self) -> str:
        """Return why the sandbox is no longer the one that the plan describes."""
        sandbox = self._sandbox
        if sandbox.loss:
            return f"another client has deleted {sandbox.loss}"
        if keys := find_foreign_taints(sandbox, self._planned_keys):
            return f"another client has given a simulated node the taint {join_names(sorted(keys))}"
        return "the scheduler keeps binding its pods to real nodes" if len(sandbox.strays) > STRAYS_MAX else ""

    def find_refused_controller(self, *, is_doubtful: bool) -> str:
        """Return why a controller cannot do its work. Its writes would be missing, or the rules would no longer expect any."""
        return next(filter(None, self._look_for_refusals(is_doubtful=is_doubtful)), "")

    def _look_for_refusals(self, *, is_doubtful: bool) -> Iterator[str]:
        """Each spec gets one dry run. If the present state `is_doubtful`, it gets another, and the Events are read."""
        sandbox = self._sandbox
        owners = [value for kind in OWNERS for value in sandbox.list_own(kind) if not is_deleted(value)]
        # A quota of the cluster admits the same pod only until it is used up.
        has_foreign_quota = bool(sandbox.list_own("ResourceQuota")) and "ResourceQuota" not in self._case.kinds
        for owner in owners if sandbox.bed.environment.has_dry_run else ():
            if is_doubtful or has_foreign_quota or owner.get("spec") not in self._admitted:
                yield find_refused_dependent(sandbox.bed.api, owner, may_be_planned=self._can_forbid)
                self._admitted.append(owner.get("spec"))
        yield from map(find_refusal_in_status, owners)
        for namespace in sandbox.list_own("Namespace") if is_doubtful else ():
            yield find_refusal_in_events(sandbox.bed.api, name(namespace))

    def find_influence(self) -> str:
        """Return what may rightly lead to another state than the invariants of the plan describe."""
        sandbox = self._sandbox
        if fields := sandbox.bed.environment.admitted_fields:
            return f"admission sets {join_names(fields)} in each pod"
        if unusual := self.admission.unusual_fields:
            return f"admission sets {join_names(sorted(unusual))} in the pods of its workloads"
        is_about_placement = SCHEDULER in self._case.features or not all(map(node_of, sandbox.list_own("Pod")))
        return "others have pods on the simulated nodes" if sandbox.has_foreign_pods and is_about_placement else ""
