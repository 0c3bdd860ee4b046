"""Runs the reference scheduler on one pod, and converts its decision to the format of recordings (recording.py).

checker.py can then compare it field by field with the real kube-scheduler's. A recording has more than a scheduling cycle
normally computes, such as the verdict of every filter on every node, so that is computed here in addition.
"""

from typing import Literal

from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.recording import (
    Decision,
    Preemption,
    Rejection,
    Victims,
)
from kubeproof.impl.scheduler.framework import Decision as Decided
from kubeproof.impl.scheduler.framework import PodInfo, PostFilterResult, Profile, Snapshot, Status, schedule
from kubeproof.impl.scheduler.framework.explanation import all_rejections


def decide(profile: Profile, pod: PodInfo, snapshot: Snapshot) -> Decision:
    """Schedule a pod, and return the decision with all the details that a recording has."""
    outcome = schedule(profile, pod, snapshot)
    has_preempted = outcome.post_filter is not None and outcome.post_filter.chosen is not None
    result: Literal["bound", "nominated", "pending"]
    if outcome.node:
        result = "bound"
    elif has_preempted:
        result = "nominated"
    else:
        result = "pending"
    return Decision(
        result=result,
        best=list(outcome.best) if outcome.node else [],
        prefilter=_convert_rejection(outcome.rejection) if outcome.rejection else None,
        refused=_collect_rejections(profile, pod, snapshot, outcome),
        alone={node: [*map(_convert_rejection, statuses)] for node, statuses in all_rejections(profile, pod, snapshot).items()},
        scores=_convert_scores(outcome),
        preemption=_convert_preemption(outcome.post_filter) if outcome.post_filter and has_preempted else None,
        message=outcome.message,
    )


def _collect_rejections(profile: Profile, pod: PodInfo, snapshot: Snapshot, found: Decided) -> dict[str, Rejection]:
    """Return the rejection of each node, even if the scheduler has skipped the other nodes for the pod's nominated one."""
    if found.rejection:
        return {}
    if found.node and found.node == pod.nominated_node:
        status = {name: value for name, value in pod.status.items() if name != "nominatedNodeName"}
        found = schedule(profile, PodInfo({**pod.object, "status": status}), snapshot)
    return {node: _convert_rejection(rejection) for node, rejection in found.rejected.items()}


def _convert_rejection(status: Status) -> Rejection:
    return Rejection(status.code.value, list(status.reasons), status.plugin)


def _convert_scores(found: Decided) -> dict[str, dict[str, int]]:
    """Return the scores by node and plugin. There are none if only one node was feasible."""
    return {
        node.name: {**{plugin: scores[number] for plugin, scores in found.scores.items()}, "total": found.totals[number]}
        for number, node in enumerate(found.feasible)
        if found.scores
    }


def _convert_preemption(result: PostFilterResult) -> Preemption:
    """Convert the result of preemption. The pods that lose their nomination are recorded only if there is one best node."""
    return Preemption(
        {
            candidate.node: Victims(["/".join(pod.key) for pod in candidate.victims], candidate.violations)
            for candidate in result.candidates
        },
        list(result.best),
        ["/".join(pod.key) for pod in result.cleared] if len(result.best) == 1 else [],
    )
