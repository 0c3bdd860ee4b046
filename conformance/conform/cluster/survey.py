"""Finds out which controllers run in a cluster. One that does not react at all is absent, and one that reacts wrongly is not.

The namespace controller can be busy for minutes, so it is absent only if it removes none of the test's namespaces during the
whole run. If it has reacted late, or if its plan has a difference, that plan runs after all others, once their namespaces are
removed.

If the scheduler is absent or ignores selectors, the plans for controllers assign nodes to their pods themselves. If a kind
cannot be watched, it is polled, so only its converged states are checked.
"""

import time
from collections.abc import Collection, Mapping
from contextlib import closing
from functools import cache
from math import inf
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import describe_response
from kubeproof.conformance.conform.cluster.isolation import SANDBOX
from kubeproof.conformance.conform.cluster.refusals import is_refusal
from kubeproof.conformance.conform.cluster.sandbox import RELIST_S, Sandbox, Stopped, Testbed
from kubeproof.conformance.conform.cluster.steps import furnish, take_step
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import Plan, read_plan
from kubeproof.conformance.record.kubernetes.retries import RETRY_S
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_deleted, items, name, node_of, selects_node
from kubeproof.impl.control_plane.names import SCHEDULER

SWEEPER = "namespace-controller"
"""It searches all resources for the content of each deleted namespace, so those of ended sandboxes can keep it busy for long."""
DELAYS_S = {SWEEPER: 5, "pod-garbage-collector-controller": 20}
"""These react only after some time, so only the plans about them wait for that."""
OF_NODES = ("daemonset-controller", "node-lifecycle-controller", "taint-eviction-controller")
"""These can only be tested with the test's own nodes."""
PERIOD_S = 0.3
OF_CONDITIONS = ("not-ready", "unreachable", "unschedulable", "memory-pressure", "disk-pressure", "pid-pressure")
EXPECTED_TAINTS = frozenset({SANDBOX, *(f"node.kubernetes.io/{key}" for key in OF_CONDITIONS)})
"""The keys of the test's own taints, and of those that follow from what it writes."""


class Survey(NamedTuple):
    """The components that have reacted, and whether a scheduler keeps pods on the nodes of their sandbox."""

    present: frozenset[str]
    confines_pods: bool
    hindered: Mapping[str, str] = {}
    """The components that the environment keeps from being tested, each with the reason."""
    taints: frozenset[str] = frozenset()
    """The keys of the taints that others have given to its nodes."""
    strays: tuple[str, ...] = ()


@cache
def _load_plan() -> Plan:
    return read_plan(str(Path(__file__).with_suffix(".yaml")))


def load_probes() -> dict[str, Invariant]:
    """Return the components that a client can test, each with the sign that it runs."""
    return {invariant.name.replace("_", "-"): invariant for invariant in _load_plan().invariants}


def list_unserved(component: str, served: Collection[str]) -> list[str]:
    """Return the resources that a cluster lacks for the sign of a component."""
    return sorted(kind.plural for kind in load_probes()[component].kinds if kind.name not in served)


def find_foreign_taints(sandbox: Sandbox, planned: Collection[str]) -> frozenset[str]:
    """Return the keys of the taints on the nodes of a sandbox that neither its plan nor its environment explains."""
    keys = frozenset(taint["key"] for node in sandbox.list_own("Node") for taint in items(node, "spec", "taints"))
    return keys.difference(EXPECTED_TAINTS, planned, sandbox.bed.environment.taints)


def survey_cluster(bed: Testbed, awaited: Collection[str]) -> Survey:
    """Wait until some components have reacted, or until no further one does. Raises InvalidInput."""
    plan = _load_plan()
    missing = {
        component: probe
        for component, probe in load_probes().items()
        if component in awaited and any(kind.name in bed.kinds for kind in probe.kinds)
    }
    kinds = {*bed.kinds} - {"DaemonSet"} if bed.image else {*bed.kinds}
    if all(component in DELAYS_S for component in awaited):
        kinds &= {"Namespace", "Pod"}
    present = set()
    refused: dict[str, str] = {}
    with closing(Sandbox(bed)) as sandbox:
        furnish(sandbox, plan.nodes, creates_account=True)
        for steps in ([Step("create", manifest.value) for manifest in plan.setup], plan.steps):
            for step in steps:
                kind = step.value.get("kind", "Pod")
                taken = take_step(sandbox, step, RETRY_S) if kind in kinds else None
                if taken and taken.rejection and is_refusal(taken.rejection):
                    refused[kind] = f"the cluster refuses to {step.verb} a {kind} with {describe_response(taken.rejection)}"
            sandbox.wait(bed.patience_s, lambda: sandbox.is_current)
        progress_at = time.monotonic()
        evaluated = 0.0
        while any(time.monotonic() < progress_at + bed.patience_s + DELAYS_S.get(component, 0) for component in missing):
            sandbox.wait(PERIOD_S)
            if evaluated == sandbox.changed_at:
                continue
            evaluated = sandbox.changed_at
            for component in [component for component in missing if _has_reacted(sandbox, component)]:
                del missing[component]
                present.add(component)
                progress_at = time.monotonic()
        _require_usable(sandbox)
        hindered = {
            component: refused[kind.name] for component, probe in missing.items() for kind in probe.kinds if kind.name in refused
        }
        if reason := _find_misdirection(sandbox):
            hindered[SCHEDULER] = reason
        nodes = {name(pod): node_of(pod) for pod in sandbox.list_own("Pod")}
        return Survey(
            present=frozenset(present.difference(hindered)),
            confines_pods=nodes.get("fits") in sandbox.kubelets.machines and not (nodes.get("fits-nowhere") or sandbox.strays),
            hindered=hindered,
            taints=find_foreign_taints(sandbox, ["leave"]),
            strays=tuple(sandbox.strays.values()),
        )


def await_sweeps(bed: Testbed) -> None:
    """Wait until the deleted namespaces of the test are removed, for as long as that makes progress. Raises Stopped."""
    fewest = inf
    progress_at = time.monotonic()
    while time.monotonic() < progress_at + bed.patience_s + DELAYS_S[SWEEPER]:
        _, namespaces = bed.api.list_objects("Namespace", RETRY_S)
        left = sum(is_deleted(value) for value in namespaces if bed.watches.find_sandbox(value))
        if not left:
            return
        if left < fewest:
            fewest = left
            progress_at = time.monotonic()
        if bed.stopped.wait(RELIST_S):
            raise Stopped


def _require_usable(sandbox: Sandbox) -> None:
    """Raise InvalidInput if no plan could get its pods onto its nodes."""
    url = sandbox.bed.api.access.url
    if sandbox.loss:
        raise InvalidInput(url, None, f"another client has deleted {sandbox.loss}; for a cloud's nodes, try --cluster-nodes")
    for pod in sandbox.list_own("Pod"):
        for gate in items(pod, "spec", "schedulingGates") if name(pod) == "fits" else ():
            raise InvalidInput(url, None, f"expected that new pods can be scheduled, but they keep the gate {at(gate, 'name')}")


def _has_reacted(sandbox: Sandbox, component: str) -> bool:
    return (component == SCHEDULER and bool(sandbox.strays)) or sandbox.meets(load_probes()[component])


def _find_misdirection(sandbox: Sandbox) -> str:
    """Return why a right scheduler does not put an ordinary pod on the simulated nodes, or ""."""
    nodes = sandbox.list_own("Node")
    for pod in sandbox.list_own("Pod") if nodes else ():
        if name(pod) == "fits" and not any(selects_node(pod, node) for node in nodes):
            return "admission gives new pods a node affinity that excludes the simulated nodes"
    if nodes and f"spec.nodeSelector.{SANDBOX}" in sandbox.bed.environment.changed_fields:
        return "the cluster does not keep the nodeSelector of a new pod"
    return ""
