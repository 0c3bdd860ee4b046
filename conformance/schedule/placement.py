"""Predicts what kube-scheduler decides about a pod, or about all pods of a manifest."""

from __future__ import annotations

import json
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import redirect_stdout
from dataclasses import replace
from functools import partial

from kubeproof.conformance.run.details.placement import (
    NodeRejection,
    PlacedPod,
    PlacementDetails,
    Preemption,
    PreemptionCandidate,
)
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.names import similar
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.schedule.applying import change_of
from kubeproof.conformance.schedule.configuration import configured
from kubeproof.conformance.schedule.installation import Attempt, Installed, install, snapshot_of
from kubeproof.conformance.systems.kubernetes.inputs.admission import invalid
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder, Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.files import read_manifests
from kubeproof.conformance.systems.kubernetes.objects.sentences import listed
from kubeproof.impl.release import MIXED, Release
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
from kubeproof.impl.scheduler.plugins.claims import all_claim_names, claim, is_bound, storage_class
from kubeproof.impl.scheduler.plugins.volume_matching import NO_PROVISIONER

KIND = "placement"
SCHEDULABLE = "schedulable"
"""The property that is violated if no node fits."""
NEEDED = {
    "persistentVolumeClaim": ("persistentvolumeclaims", "persistentvolumes"),
    "namespaceSelector": ("namespaces",),
}
"""The resources on which a decision depends if the pod has a field."""
NAMED_MAX = 3
VERSION_LABELS = ("pod-template-hash", "controller-revision-hash")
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
    release: Release = MIXED,
) -> Result:
    """Decide where pods would go. `wanted` is the name of one in the cluster, or a file with manifests. Raises InvalidInput.

    `config` and `plugins` are files (configuration.py). What plugins print goes to standard error. The decision has the known
    bugs of kube-scheduler, as it is to predict what that does.
    """
    begun = time.perf_counter()
    decoder = Decoder(is_strict=False, release=release)
    try:
        cluster = decoder.decoded(read_manifests(files, limits))
        manifest = _manifest(wanted, cluster, decoder, limits)
        if not any(each.kind.name == "Node" for each in (*cluster, *manifest)):
            raise InvalidInput("--cluster", None, "expected the nodes of a cluster, too: kubectl get nodes,pods -A -o json")
        workloads = [each for each in manifest if template_of(each.value)]
        with redirect_stdout(sys.stderr), configured(config, plugins, limits) as configuration:
            profiles = [
                each._replace(bugs=CORRECT) if without_bugs else each for each in configuration.with_release(release).profiles
            ]
            decide = partial(_decide, wanted, profiles)
            if len(workloads) == 1 and _is_admitted_pod(workloads[0], cluster):
                installed = _placed_anew(workloads[0], [*cluster, *manifest], decide)
            else:
                change = change_of(cluster, manifest)
                installed, workloads = install(change, decide, limits, release), change.workloads
        limits.check()
    except LimitReached as limit:
        return Result(wanted, KIND, Verdict.UNKNOWN, message=str(limit), seconds=time.perf_counter() - begun)
    verdict, texts, shown = _judged(installed, workloads)
    omissions = _omissions(installed, [*cluster, *manifest], decoder)
    message = " ".join([texts[0], *[f"({each})" for each in (*texts[1:], *omissions)]])
    details = _explain_decision(shown) if shown else PlacementDetails()
    details.pods = [
        PlacedPod(str(each.workload), _name(each), each.decision.node or None) for each in installed.attempts.values()
    ]
    details.release = release.label
    details.ignored = dict(decoder.ignored)
    broken = SCHEDULABLE if verdict is Verdict.VIOLATED else None
    return Result(wanted, KIND, verdict, broken, message, time.perf_counter() - begun, details)


# ---- what is placed


def _manifest(wanted: str, cluster: Sequence[Found], decoder: Decoder, limits: Limits) -> list[Found]:
    """The objects in a file or folder, or the pod NAMESPACE/NAME; without a namespace, that of the namespace default."""
    pods = {"/".join(each.ref[1:]): each for each in cluster if each.kind.name == "Pod"}
    given = wanted.removeprefix("pod/")  # as `kubectl get -o name` prints it
    name = given if "/" in given else f"default/{given}"
    if wanted == "-" or os.path.isfile(wanted) or (name not in pods and os.path.isdir(wanted)):
        found = replace(decoder, is_strict=True).decoded(read_manifests([wanted], limits))
        if not any(template_of(each.value) for each in found):
            kinds = listed(dict.fromkeys(each.kind.name for each in found)) or "none"
            raise InvalidInput(wanted, None, f"expected a Pod, or an object with the template of one, got {kinds}")
        return found
    if name not in pods:
        elsewhere = [each for each in pods if each.endswith(f"/{given}")]
        hint = f", did you mean {' or '.join(elsewhere[:3])}?" if elsewhere else similar(name, pods)
        raise InvalidInput("--pod", None, f"expected a file or a pod of the cluster, got {given}{hint}")
    return [pods[name]._replace(is_saved=True)]


def _is_admitted_pod(found: Found, cluster: Iterable[Found]) -> bool:
    """Admission gives every pod a priority. One that only has a uid still needs its class and its defaults."""
    is_known = "priority" in found.value["spec"] or any(each.ref == found.ref for each in cluster)
    return found.kind.name == "Pod" and found.is_saved and is_known


def _placed_anew(found: Found, cluster: Iterable[Found], decide: Callable[[PodInfo, Snapshot], Decision]) -> Installed:
    """Decide about a pod of the cluster as if it had no node yet."""
    spec = {name: each for name, each in found.value["spec"].items() if name != "nodeName"}
    pod = found.value | {"spec": spec, "status": {} if "nodeName" in found.value["spec"] else found.value.get("status", {})}
    others = {each.ref: each for each in cluster if each.ref != found.ref}
    return Installed({"": Attempt(found.ref, decide(PodInfo(pod), snapshot_of(others.values())))})


def _decide(wanted: str, profiles: Sequence[Profile], pod: PodInfo, snapshot: Snapshot) -> Decision:
    profile = next((each for each in profiles if each.scheduler_name == pod.scheduler_name), None)
    if profile is None:
        names = " or ".join(each.scheduler_name for each in profiles)
        raise InvalidInput(wanted, None, f"spec.schedulerName: expected {names}, got {pod.scheduler_name}")
    for plugin in profile.pre_enqueue:
        if status := plugin.pre_enqueue(pod):
            raise InvalidInput(wanted, None, f"the pod is not scheduled yet: {', '.join(status.reasons)}")
    decision = schedule(profile._replace(percentage_of_nodes_to_score=100, score=profile.score or (AllEqual(),)), pod, snapshot)
    if decision.rejection and not decision.rejection.is_rejection:
        raise InvalidInput(wanted, None, decision.message)
    return decision


# ---- the result


def _judged(installed: Installed, workloads: Sequence[Found]) -> tuple[Verdict, list[str], Attempt | None]:
    """The verdict, its message and notes, and the decision that shows it: the first pod that fits nowhere, or the first pod."""
    attempts = [*installed.attempts.values()]
    for each in workloads:
        if each.ref in installed.rejections and not any(ref == each.ref for ref, _ in (*attempts, *installed.kept)):
            raise invalid(each, f"the API server rejects what it creates: {installed.rejections[each.ref]}")
    counts = [text for each in workloads for text in _counted(each, installed, is_named=len(workloads) > 1)]
    pending = sorted((each for each in attempts if not each.decision.node), key=lambda each: _awaits_volume(each.decision))
    if pending and not _awaits_volume(pending[0].decision):
        return Verdict.VIOLATED, [_message(pending[0]), *counts], pending[0]
    if installed.rejections:
        ref, reason = next(iter(installed.rejections.items()))
        return Verdict.VIOLATED, [f"the API server rejects a pod of {ref}: {reason}", *counts], None
    if pending:
        note = "the provisioner chooses the zone of a new volume before the pod is scheduled"
        return Verdict.UNKNOWN, [_message(pending[0]), *counts, note], pending[0]
    if not attempts:
        return Verdict.HOLDS, [f"{listed(str(each.ref) for each in workloads)}: no new pod is created"], None
    return Verdict.HOLDS, [_message(attempts[0]), *counts], attempts[0]


def _counted(workload: Found, installed: Installed, *, is_named: bool) -> Iterator[str]:
    decisions = [each.decision for each in installed.attempts.values() if each.workload == workload.ref]
    versions = {tuple(map(each.state.pod.labels.get, VERSION_LABELS)) for each in decisions}
    kept = sum(ref == workload.ref and tuple(map(pod.labels.get, VERSION_LABELS)) in versions for ref, pod in installed.kept)
    wanted = max(len(decisions), workload.value["spec"].get("replicas", 0) - kept) if decisions else 0
    if wanted > 1 or is_named:
        placed = sum(bool(each.node) for each in decisions)
        yield f"{f'{workload.ref}: ' * is_named}{placed} of {wanted} new replicas were placed"


def _awaits_volume(decision: Decision) -> bool:
    """Whether a pod is only pending because no provisioner runs here."""
    pod = decision.state.pod
    snapshot = decision.state.snapshot
    claims = [claim(snapshot, pod.namespace, name) for name in all_claim_names(pod)]
    classes = [storage_class(snapshot, each) for each in claims if each and not is_bound(each)]
    return UNBOUND in decision.message and all(
        each and each.object.get("provisioner", "") not in NO_PROVISIONER for each in classes
    )


def _name(attempt: Attempt) -> str:
    """A pod with a random name is called as its workload."""
    pod = attempt.decision.state.pod
    return f"{pod.namespace}/{pod.name if attempt.workload.kind in ('Pod', 'StatefulSet') else attempt.workload.name}"


def _message(attempt: Attempt) -> str:
    decision = attempt.decision
    text = decision.message
    made = decision.post_filter and decision.post_filter.chosen
    if decision.node:
        named = decision.best[:NAMED_MAX]
        others = len(decision.best) - NAMED_MAX
        text = f"{_name(attempt)} goes to {' or '.join(named)}{f' or one of {others} others' if others > 0 else ''}"
    elif made:
        text += f" Evicting {', '.join(['/'.join(each.key) for each in made.victims])} frees capacity on {made.node}."
    return text


def _omissions(installed: Installed, objects: Sequence[Found], decoder: Decoder) -> Iterator[str]:
    """What the decisions may depend on and the files lack, and what they have that was not considered."""
    specs = json.dumps([each.decision.state.pod.spec for each in installed.attempts.values()])
    needed = ["pods", *[each for field, resources in NEEDED.items() if f'"{field}"' in specs for each in resources]]
    present = {each.kind.plural for each in objects}
    if missing := [each for each in needed if each not in present]:
        yield f"the files have no {', '.join(missing)}"
    namespaces = sorted({each.ref.namespace for each in objects if each.kind.name == "Pod" and each.is_saved})
    if "namespaces" not in present and "kube-system" in namespaces and len(namespaces) <= 2:  # `cluster-info dump` without -A
        yield f"the files have no pods outside of {listed(namespaces)}"
    if ignored := decoder.ignored + Counter({"hook of Helm": len(decoder.hooks)}):
        yield f"ignored: {', '.join([f'{count} {kind}' for kind, count in sorted(ignored.items())])}"
    yield from [*decoder.remarks.values()][:NAMED_MAX]


def _explain_decision(attempt: Attempt) -> PlacementDetails:
    """Return the fields of a result that explain the decision about one pod."""
    decision = attempt.decision
    scores = {
        node.name: {plugin: each[place] for plugin, each in decision.scores.items()} | {"total": decision.totals[place]}
        for place, node in enumerate(decision.feasible)
        if decision.scores
    }
    return PlacementDetails(
        pod=_name(attempt),
        node=decision.node or None,
        best=[*decision.best],
        refused={name: _refusal(status) for name, status in decision.rejected.items()},
        scores=scores,
        preemption=_preemption(decision),
    )


def _refusal(status: Status) -> NodeRejection:
    return NodeRejection(status.plugin or None, status.code.value, [*status.reasons])


def _preemption(decision: Decision) -> Preemption | None:
    """The chosen node, and all on which evicting pods helps; None if the pod fits or nothing helps."""
    result = decision.post_filter
    if result is None or result.chosen is None:
        return None
    candidates = [
        PreemptionCandidate(each.node, ["/".join(victim.key) for victim in each.victims], each.violations)
        for each in result.candidates
    ]
    return Preemption(result.chosen.node, [*result.best], candidates)
