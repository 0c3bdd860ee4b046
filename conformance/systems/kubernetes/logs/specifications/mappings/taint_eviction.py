"""Maps the evictions for taints in logs to models/taint_eviction. Each taint NoExecute counts like that of a lost node."""

from fractions import Fraction
from functools import cache
from math import ceil, inf

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, has, items, node_of, taints, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision, make_step_checker
from kubeproof.conformance.systems.kubernetes.refinement.taint_eviction import CONTROLLER, explain_eviction, explain_taint
from kubeproof.conformance.systems.kubernetes.rules.nodes import NODE_CONTROLLER, compute_toleration_s
from kubeproof.models.taint_eviction import state as spec

NEEDS = "a pod that is evicted for a taint, with the bodies of its node"
CHOICES = f"{ANY_LAG}; a pod's shortest toleration counts, from the first taint NoExecute that the cache may have had"
SUCCESSOR = "the controller evicts by name, and has hit the successor of a pod that was due"
_CONFIGURATION: Tuples = {spec.grace.symbol: [(Fraction(0),)], spec.zone: [("node", "zone")]}


def _decide_eviction(checker: StepChecker, write: Write, history: History) -> Decision:
    pods = history.find_cached("pods", make_object_key(write.value))
    versions = [pod for pod in pods if pod and node_of(pod)]
    own = [write.value, *(pod for pod in versions if uid(pod) == uid(write.value))]
    nodes = history.find_cached("nodes", ("", node_of(write.value)))
    decision = decide(checker, [_explain(own, nodes, history)])
    if not decision.rejection:
        return decision
    earlier = {uid(pod): pod for pod in versions if uid(pod) != uid(write.value)}
    runs = [_explain([pod], history.find_cached("nodes", ("", node_of(pod))), history, "successor") for pod in earlier.values()]
    if runs and not (by_name := decide(_make_released_checker(), runs)).rejection:
        # The specification allows that without another leader, too. But then nothing tells it from a needless eviction.
        if any(version.write.is_of_other_leader(write) for version in pods.iter_versions()):
            return by_name._replace(is_unfenced=True)
        return decision._replace(caveat=SUCCESSOR)
    return add_doubt(decision, nodes)


@cache
def _make_released_checker() -> StepChecker:
    return make_step_checker(spec.taint_eviction.without(spec.BY_UID))


def _explain(pods: list[Object], nodes: Cached, history: History, victim: str = "pod") -> Run:
    tainted = [node for node in nodes if taints(node, "NoExecute")]
    tolerated_s = min((compute_toleration_s(pod, node) for pod in pods for node in tainted), default=0)
    # The timer of a taint keeps running when another taint replaces it (pkg/controller/tainteviction, processPodOnNode).
    limits = [toleration.get("tolerationSeconds", inf) for pod in pods for toleration in items(pod, "spec", "tolerations")]
    toleration_s = 0 if tolerated_s == inf else max(min(tolerated_s, *limits, inf), 0)
    passed_s = min(history.now + history.skew_s - _find_first_taint(nodes), toleration_s) if tainted else 0
    state: Tuples = {
        **_CONFIGURATION,
        spec.node: [("pod", "node"), ("successor", "node")],
        spec.tolerates: list_if(tolerated_s == inf, "pod"),
        spec.toleration: [("pod", Fraction(toleration_s)), ("successor", Fraction(0))],
        spec.name: [("pod", "name"), ("successor", "name")],
        spec.tainted: list_if(tainted, "node"),
    }
    calls: list[Proposal] = [
        ("bind", {"p": "pod"}),
        ("restart", {"c": CONTROLLER}),
        ("observe", {"c": CONTROLLER, "p": "pod"}),
        ("time_passes", {"d": Fraction(max(ceil(passed_s), 0))}),
    ]
    if victim != "pod":
        calls += [("delete", {"p": "pod"}), ("bind", {"p": victim})]
    calls += explain_eviction(CONTROLLER, "pod", victim)
    return Run.of(spec.taint_eviction, state, calls)


def _find_first_taint(nodes: Cached) -> float:
    """Return since when the node has had the earliest taint that the cache may have had."""
    versions = [*nodes.iter_versions()]
    first = next((version for version in reversed(versions) if taints(version.write.new, "NoExecute")), versions[-1])
    for version in iter_version_chain(first):
        if version.write.old and not taints(version.write.old, "NoExecute"):
            return version.write.time if taints(version.write.new, "NoExecute") else -inf
    return -inf


def _follow_node(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    calls: list[Proposal] = []
    is_tainted = bool(taints(write.new, "NoExecute"))
    if bool(taints(write.old, "NoExecute")) != is_tainted:
        calls += explain_taint(CONTROLLER, "node") if is_tainted else [("untaint", {"n": "node"})]
    if has(write.old, "Ready") != has(write.new, "Ready"):
        calls.append(("report_ready" if has(write.new, "Ready") else "mark_unready", {"n": "node"}))
    if not calls:
        return None
    return follow(checker, Run.of(spec.taint_eviction, {**_CONFIGURATION, spec.leads: [CONTROLLER]}, calls))


ORACLES = (
    WriteOracle(
        "taint_eviction",
        _decide_eviction,
        NEEDS,
        ("pods",),
        (NODE_CONTROLLER, "taint-eviction-controller"),
        (DELETES,),
        choices=CHOICES,
    ),
    WriteOracle("taint_eviction", _follow_node, NEEDS, ("nodes",), changes=(UPDATES,), is_selective=True),
)
