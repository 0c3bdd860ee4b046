"""Maps the lives of pods in logs to models/kubelets.py. The name of a pod stands for its identity."""

from functools import cache, partial

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import CREATE, DELETE, SAME, Change, PodChanges
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has, has_ended, is_deleted, items, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, KUBELET, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models import kubelets as spec

NEEDS = "writes of pods with their bodies"
CHOICES = (
    "the containers of a pod have stopped, unless its kubelet reports that it stays running and ready while it is terminating"
)
FORCED = "a pod was removed without its kubelet, which the hypothesis no_forced_deletion excludes"
NO_REMOVER = "only an audit log tells whether its kubelet has removed a pod"
MIRROR = "kubernetes.io/config.mirror"
_IDENTITIES: Tuples = {spec.identity: [("pod", "name"), ("predecessor", "name")]}


@cache
def _explain(*actions: str, is_bound: bool = False, is_deleting: bool = False) -> Run:
    """Return the run of some actions on a pod that is stored, unless they create it."""
    state: Tuples = {
        **_IDENTITIES,
        spec.created: list_if("create" not in actions, "pod"),
        spec.bound: list_if(is_bound, ("pod", "kubelet")),
        spec.deleting: list_if(is_deleting, "pod"),
    }
    return Run.of(spec.kubelets, state, [(action, {"p": "pod", "k": "kubelet"}) for action in actions])


def _decide(checker: StepChecker, write: Write, history: History) -> Decision | None:
    pod = write.value
    is_bound = bool(node_of(pod))
    if at(pod, "metadata", "annotations", MIRROR):
        return None  # It only reflects a static pod, which runs without it.
    if write.creates:
        return decide(checker, [_explain("create", "bind") if is_bound else _explain("create")])
    if write.new is None:
        return _decide_removal(checker, write, history) if is_bound else follow(checker, _explain("remove_unbound"))
    if write.change == BINDS:
        return decide(checker, [_explain("bind")])
    if write.deletes:
        return follow(checker, _explain("delete"))
    if write.actor == KUBELET and at(write.old, "status", "phase") != at(pod, "status", "phase") == "Running":
        return decide(checker, [_explain("observe", "run", is_bound=is_bound)])
    return None


def _decide_removal(checker: StepChecker, write: Write, history: History) -> Decision:
    pod = write.value
    versions = history.find_cached("pods", make_object_key(pod)).iter_versions()
    earlier = [version.write for version in versions if version.write.actor == KUBELET and uid(version.write.value) == uid(pod)]
    if write.actor == KUBELET:
        # Simulated kubelets report nothing about a termination, but their report of a start may cross the deletion.
        reported = [each.old for each in earlier if each.request.path.endswith("/status")]
        is_reported = any(old and is_deleted(old) and _is_running(old) for old in reported)
        actions = ("confirm",) if is_reported and _is_running(pod) else ("stop", "confirm")
        return decide(checker, [_explain(*actions, is_bound=True, is_deleting=is_deleted(pod))])
    # An API server needs no kubelet for a pod that has ended, and a finalizer keeps a pod beyond its kubelet's deletion.
    if any(each.request.method == "DELETE" for each in earlier) or has_ended(pod):
        return follow(checker, _explain("stop", "delete", "confirm", is_bound=True))
    return Decision(caveat=FORCED if write.actor else NO_REMOVER)


def _is_running(pod: Object) -> bool:
    statuses = items(pod, "status", "containerStatuses")
    return not has_ended(pod) and has(pod, "Ready") and any(at(status, "state", "running") for status in statuses)


def _explain_change(change: Change) -> list[Run]:
    """Map what the API server checks of a creation, a binding and a deletion."""
    action = _choose_action(change)
    if change.old is None or action is None:
        return []
    stored = "predecessor" if action == "create" and change.new.uid != SAME else "pod"
    state: Tuples = {
        **_IDENTITIES,
        spec.created: [stored],
        spec.removed: list_if(change.was_removed, stored),
        spec.deleting: list_if(change.old.is_terminating, stored),
        spec.bound: list_if(change.old.node, (stored, "other kubelet")),
    }
    return [Run.of(spec.kubelets, state, [(action, {"p": "pod", "k": "kubelet"})])]


def _choose_action(change: Change) -> str | None:
    if change.verb == CREATE:
        return "create"
    if change.binds:
        return "bind"
    if change.verb == DELETE:
        return None if change.new.node else "remove_unbound"
    return "delete" if change.new.is_terminating else None


ORACLES = (
    VersionOracle("kubelets", partial(PodChanges, _explain_change), NEEDS),
    WriteOracle("kubelets", _decide, NEEDS, ("pods",), choices=CHOICES),
)
