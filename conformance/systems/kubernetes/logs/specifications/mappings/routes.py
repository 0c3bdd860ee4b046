"""Maps the route controller's writes of the condition NetworkUnavailable to models/routes.py."""

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cloud import SHARED_ACCOUNT
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import condition, items
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, REMOVES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models import routes as spec

NEEDS = "a node whose network the route controller declares available, with its bodies"
CHOICES = f"the cloud has created a route exactly if the controller says so; {ANY_LAG}"


def _explain(*actions: str, has_range: bool) -> Run:
    state: Tuples = {spec.nodes: [(0,)], spec.read: [(0,)], spec.has_range: list_if(has_range, (1, "node", "range"))}
    calls: list[Proposal] = [("change_nodes", {"r": 1}), ("start_pass", {"r": 1})]
    return Run.of(spec.routes, state, calls + [(action, {"n": "node", "c": "range"}) for action in actions])


def _decide(checker: StepChecker, write: Write, history: History) -> Decision | None:
    status = condition(write.new, "NetworkUnavailable").get("status")
    if status == condition(write.old, "NetworkUnavailable").get("status"):
        return None
    if status != "False":
        return follow(checker, _explain("mark_unavailable", has_range=False))
    nodes = history.find_cached("nodes", make_object_key(write.value))
    if any(items(node, "spec", "podCIDRs") for node in nodes):
        return decide(checker, [_explain("create_route", "mark_available", has_range=True)])
    return add_doubt(decide(checker, [_explain("mark_available", has_range=False)]), nodes)


def _follow_removal(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    if write.new or condition(write.old, "NetworkUnavailable").get("status") != "False":
        return None
    return follow(checker, _explain("flip_condition", has_range=False))


ORACLES = (
    WriteOracle("routes", _decide, NEEDS, ("nodes",), ("route-controller", SHARED_ACCOUNT), (UPDATES,), choices=CHOICES),
    WriteOracle("routes", _follow_removal, NEEDS, ("nodes",), changes=(DELETES, REMOVES), is_selective=True),
)
