"""Predicts what kube-scheduler decides about one pod."""

from __future__ import annotations

import json
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import redirect_stdout

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.schedule.configuration import configured
from kubeproof.conformance.schedule.new_pod import Wanted, find_pod
from kubeproof.conformance.schedule.objects import read_objects
from kubeproof.impl.scheduler.framework import (
    CycleState,
    Decision,
    NodeInfo,
    Plugin,
    PodInfo,
    Profile,
    Snapshot,
    Status,
    schedule,
)
from kubeproof.impl.scheduler.framework.bugs import CORRECT

KIND = "placement"
SCHEDULABLE = "schedulable"
"""The property that is violated if no node fits."""
NEEDED = {
    "persistentVolumeClaim": ("persistentvolumeclaims", "persistentvolumes"),
    "namespaceSelector": ("namespaces",),
}
"""The resources on which a decision depends if the pod has a field."""
NAMED_MAX = 3
UNBOUND = "unbound immediate PersistentVolumeClaims"
"""Part of kube-scheduler's message about a pod that waits for the volume controller."""


class AllEqual(Plugin):
    """Without scores, kube-scheduler takes the first node that it finds: each that fits may be the one."""

    name = "AllEqual"

    def score(self, state: CycleState, node: NodeInfo) -> int:  # noqa: ARG002
        return 0


def place(
    files: Iterable[str],
    wanted: str,
    config: str | None,
    limits: Limits,
    plugins: str | None = None,
    *,
    without_bugs: bool = False,
) -> Result:
    """Decide where a pod of a cluster would go. `wanted` is its name, or the file of its manifest. Raises InvalidInput.

    `config` and `plugins` are files (configuration.py). What plugins print goes to standard error. The decision has the known
    bugs of kube-scheduler, as it is to predict what that does.
    """
    begun = time.perf_counter()
    try:
        ignored: Counter[str] = Counter()
        found = find_pod(wanted, [each for path in files for each in read_objects(path, limits, ignored)], limits, ignored)
        with redirect_stdout(sys.stderr), configured(config, plugins, limits) as configuration:
            profiles = [each._replace(bugs=CORRECT) if without_bugs else each for each in configuration.profiles]
            decision, placed = _decide_replicas(found, wanted, _profile(found, wanted, profiles), limits)
        limits.check()
    except LimitReached as limit:
        return Result(wanted, KIND, Verdict.UNKNOWN, message=str(limit), seconds=time.perf_counter() - begun)
    verdict, broken = (Verdict.HOLDS, None) if decision.node else (Verdict.VIOLATED, SCHEDULABLE)
    notes = [f"{placed} of {found.replicas} new replicas were placed"] if found.replicas > 1 else []
    if undecided := _undecided(found, decision, placed):
        verdict, broken, notes = Verdict.UNKNOWN, None, [*notes, undecided]
    message = " ".join([_message(decision), *[f"({each})" for each in (*notes, *_omissions(found, ignored))]])
    fields = details(decision) | {"ignored": dict(ignored)}
    return Result(wanted, KIND, verdict, broken, message, time.perf_counter() - begun, fields)


def _decide_replicas(found: Wanted, wanted: str, profile: Profile, limits: Limits) -> tuple[Decision, int]:
    """The decision about the first replica, or about the first that fits nowhere, and how many were placed before that."""
    first = decision = _decide(found, wanted, profile)
    value, snapshot, placed = found.pod, first.state.snapshot, 0
    while decision.node:
        placed += 1
        if placed == found.replicas or _depends_on_others(found):
            return first, placed
        limits.check()
        bound = PodInfo(value | {"spec": value["spec"] | {"nodeName": decision.node}})
        snapshot = snapshot.with_node(snapshot.nodes[decision.node].with_pod(bound))
        name = f"{first.state.pod.name}-replica-{placed + 1}"
        value = value | {"metadata": value["metadata"] | {"name": name, "uid": name}}
        decision = schedule(profile, PodInfo(value), snapshot)
    return decision, placed


def _depends_on_others(found: Wanted) -> bool:
    """Whether a further replica depends on what controllers do about the first: they bind volumes and count quotas."""
    namespace = found.pod["metadata"]["namespace"]
    has_quota = any(each["metadata"]["namespace"] == namespace for each in found.lists.get("resourcequotas", []))
    return has_quota or any(each.keys() & {"persistentVolumeClaim", "ephemeral"} for each in found.pod["spec"].get("volumes", []))


def _undecided(found: Wanted, decision: Decision, placed: int) -> str | None:
    """Why the decision does not settle whether all pods get a node."""
    if decision.node:
        return "the others depend on volumes or quotas, and were not checked" if placed < found.replicas else None
    offered = {each["metadata"]["name"] for each in found.lists.get("storageclasses", [])}
    offered |= {each["spec"].get("storageClassName", "") for each in found.lists.get("persistentvolumes", [])}
    may_be_bound = any(each["spec"].get("storageClassName", "") in offered for each in found.new_claims)
    return "the volume controller may bind the new claim first" if may_be_bound and UNBOUND in decision.message else None


def _decide(found: Wanted, wanted: str, profile: Profile) -> Decision:
    if not found.lists.get("nodes"):
        raise InvalidInput("--cluster", None, "expected the nodes of a cluster, too: kubectl get nodes,pods -A -o json")
    decision = schedule(profile, PodInfo(found.pod), Snapshot.of_lists(found.lists))
    if decision.rejection and not decision.rejection.is_rejection:
        raise InvalidInput(wanted, None, decision.message)
    return decision


def _profile(found: Wanted, wanted: str, profiles: Sequence[Profile]) -> Profile:
    pod = PodInfo(found.pod)
    profile = next((each for each in profiles if each.scheduler_name == pod.scheduler_name), None)
    if profile is None:
        names = " or ".join(each.scheduler_name for each in profiles)
        raise InvalidInput(wanted, None, f"spec.schedulerName: expected {names}, got {pod.scheduler_name}")
    for plugin in profile.pre_enqueue:
        if status := plugin.pre_enqueue(pod):
            raise InvalidInput(wanted, None, f"the pod is not scheduled yet: {', '.join(status.reasons)}")
    return profile._replace(percentage_of_nodes_to_score=100, score=profile.score or (AllEqual(),))


def _message(decision: Decision) -> str:
    pod, made = decision.state.pod, decision.post_filter and decision.post_filter.chosen
    text = decision.message
    if decision.node:
        named, others = decision.best[:NAMED_MAX], len(decision.best) - NAMED_MAX
        text = f"{'/'.join(pod.key)} goes to {' or '.join(named)}{f' or one of {others} others' if others > 0 else ''}"
    elif made:
        text += f" Evicting {', '.join(['/'.join(each.key) for each in made.victims])} makes room on {made.node}."
    return text


def _omissions(found: Wanted, ignored: Counter[str]) -> Iterator[str]:
    """What the decision may depend on and the files lack, and what they have that was not considered."""
    spec = json.dumps(found.pod["spec"])
    needed = ["pods", *[each for field, resources in NEEDED.items() if f'"{field}"' in spec for each in resources]]
    if missing := [each for each in needed if each not in found.lists]:
        yield f"the files have no {', '.join(missing)}"
    if ignored:
        yield f"ignored: {', '.join([f'{count} {kind}' for kind, count in sorted(ignored.items())])}"


def details(decision: Decision) -> dict[str, object]:
    """The decision as JSON, with the names of recorded decisions."""
    scores = {
        node.name: {plugin: each[place] for plugin, each in decision.scores.items()} | {"total": decision.totals[place]}
        for place, node in enumerate(decision.feasible)
        if decision.scores
    }
    return {
        "pod": "/".join(decision.state.pod.key),
        "node": decision.node or None,
        "best": [*decision.best],
        "refused": {name: _refusal(status) for name, status in decision.rejected.items()},
        "scores": scores,
        "preemption": _preemption(decision),
    }


def _refusal(status: Status) -> dict[str, object]:
    return {"by": status.plugin or None, "code": status.code.value, "reasons": [*status.reasons]}


def _preemption(decision: Decision) -> dict[str, object] | None:
    """The chosen node, and all on which evicting pods helps; None if the pod fits or nothing helps."""
    result = decision.post_filter
    if result is None or result.chosen is None:
        return None
    candidates = [
        {"node": each.node, "victims": ["/".join(victim.key) for victim in each.victims], "pdbViolations": each.violations}
        for each in result.candidates
    ]
    return {"node": result.chosen.node, "best": [*result.best], "candidates": candidates}
