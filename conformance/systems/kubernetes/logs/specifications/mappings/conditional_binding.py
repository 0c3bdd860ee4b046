"""Maps what the API server does with pods in logs to models/conditional_binding.py.

refinement/real_writes/capacity.py maps the scheduler.
"""

from functools import partial

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import Change, PodChanges
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, REMOVES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.cluster import BINDINGS_NEEDED
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models import conditional_binding as spec

NAME = spec.conditional_binding.name
_SHARES: Tuples = {spec.node: [("share", "node")], spec.share: [("pod", "share")]}
_REMOVAL = Run.of(spec.conditional_binding, _SHARES, [("delete", {"p": "pod"})])


def _follow_removal(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    return None if write.new else follow(checker, _REMOVAL)


def _explain_change(change: Change) -> list[Run]:
    """Map what the API server checks of a binding, whoever has sent it."""
    if change.old is None or not change.binds:
        return []
    state: Tuples = {
        **_SHARES,
        spec.sent: [("pod", "share")],
        spec.requested: [("pod", "share")],
        spec.bound: list_if(change.old.node, ("pod", "other node")),
        spec.deleted: list_if(change.was_removed, "pod"),
    }
    return [Run.of(spec.conditional_binding, state, [("bind", {"p": "pod", "h": "share"})])]


ORACLES = (
    VersionOracle(NAME, partial(PodChanges, _explain_change), BINDINGS_NEEDED),
    WriteOracle(NAME, _follow_removal, BINDINGS_NEEDED, ("pods",), changes=(DELETES, REMOVES), is_selective=True),
)
