"""Decisions of the reference as recordings have them."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.answers.scheduler.recording import Decision, Preemption, Rejection, Victims
from kubeproof.impl.scheduler.framework import Decision as Decided
from kubeproof.impl.scheduler.framework import PodInfo, PostFilterResult, Profile, Snapshot, Status, schedule
from kubeproof.impl.scheduler.framework.explanation import all_rejections


def decide(profile: Profile, pod: PodInfo, snapshot: Snapshot) -> Decision:
    """Decide about a pod, and say all that recordings say."""
    found = schedule(profile, pod, snapshot)
    made_room = found.post_filter is not None and found.post_filter.chosen is not None
    return Decision(
        result="bound" if found.node else "nominated" if made_room else "pending",
        best=list(found.best) if found.node else [],
        prefilter=_rejection(found.rejection) if found.rejection else None,
        refused=_refused(profile, pod, snapshot, found),
        alone={node: [*map(_rejection, each)] for node, each in all_rejections(profile, pod, snapshot).items()},
        scores=_scores(found),
        preemption=_preemption(found.post_filter) if found.post_filter and made_room else None,
        message=found.message,
    )


def _refused(profile: Profile, pod: PodInfo, snapshot: Snapshot, found: Decided) -> dict[str, Rejection]:
    """The rejections of all nodes, also if the pod has taken the one for which it was nominated."""
    if found.rejection:
        return {}
    if found.node and found.node == pod.nominated_node:
        status = {name: each for name, each in pod.status.items() if name != "nominatedNodeName"}
        found = schedule(profile, PodInfo({**pod.object, "status": status}), snapshot)
    return {node: _rejection(each) for node, each in found.rejected.items()}


def _rejection(status: Status) -> Rejection:
    return Rejection(status.code.value, list(status.reasons), status.plugin)


def _scores(found: Decided) -> dict[str, dict[str, int]]:
    """One node alone is taken without scores."""
    return {
        node.name: {**{plugin: scores[number] for plugin, scores in found.scores.items()}, "total": found.totals[number]}
        for number, node in enumerate(found.feasible)
        if found.scores
    }


def _preemption(result: PostFilterResult) -> Preemption:
    """Which pods lose their nomination is only recorded if there is one best node."""
    return Preemption(
        {each.node: Victims(["/".join(pod.key) for pod in each.victims], each.violations) for each in result.candidates},
        list(result.best),
        ["/".join(pod.key) for pod in result.cleared] if len(result.best) == 1 else [],
    )
