"""The entry point of `kubeproof schedule`: predicts kube-scheduler's decision about a pod, or about all pods of a manifest.

`place` reads the dump of a cluster. An existing pod is scheduled again as if it had no node, while a manifest is installed with
its controllers (`installation`). The verdict is `violated` if a pod fits nowhere. The result explains one decision in detail,
with each node's scores or reason for rejection, and warns if the dump lacks kinds on which that decision depends.
"""

import json
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import redirect_stdout
from dataclasses import replace
from functools import partial

from msgspec import UNSET

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.placement import (
    NodeRejection,
    PlacedPod,
    PlacementDetails,
    Preemption,
    PreemptionCandidate,
)
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.settings.releases import GivenRelease, choose_release
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.schedule.applying import plan_change
from kubeproof.conformance.schedule.blame import blame_fields, locate_field
from kubeproof.conformance.schedule.configuration import load_configuration
from kubeproof.conformance.schedule.demands import account_for_dumps, account_for_plugins, account_for_pod
from kubeproof.conformance.schedule.installation import Attempt, Installed, build_snapshot, install
from kubeproof.conformance.systems.kubernetes.inputs.applying.admission import make_object_error
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import list_reported_versions
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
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
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding, has_unusable_claim
from kubeproof.impl.scheduler.plugins.volume_matching import NO_PROVISIONER

KIND = "placement"
SCHEDULABLE = "schedulable"
"""The property that is violated if no node fits."""
NEEDED = {
    "persistentVolumeClaim": ("persistentvolumeclaims", "persistentvolumes"),
    "namespaceSelector": ("namespaces",),
}
"""The resources on which a decision depends if the pod has a field."""
NO_DEVICES = "no new claims to deallocate"
"""The plugin DynamicResources says this of a pending pod, even if that claims no device."""
NAMED_MAX = 3
VERSION_LABELS = ("pod-template-hash", "controller-revision-hash")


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
    release: GivenRelease = None,
) -> Result:
    """Decide where pods would go. `wanted` is the name of one in the cluster, or a file with manifests. Raises InvalidInput.

    `config` and `plugins` are files (configuration.py). What plugins print goes to standard error. The decision has the known
    bugs of kube-scheduler, as it is to predict what that does.
    """
    started = time.perf_counter()
    try:
        dumps = {file: [*read_manifests([file], limits)] for file in dict.fromkeys(files)}
        dump = [manifest for own in dumps.values() for manifest in own]
        choice = choose_release(release, list_reported_versions(dump))
        decoder = Decoder(is_strict=False, choice=choice)
        cluster = decoder.decode_all(dump)
        manifest = _read_wanted(wanted, cluster, decoder, limits)
        if not any(found.kind.name == "Node" for found in (*cluster, *manifest)):
            raise InvalidInput("--cluster", None, "expected the nodes of a cluster, too: kubectl get nodes,pods -A -o json")
        workloads = [found for found in manifest if find_pod_template(found.value)]
        with redirect_stdout(sys.stderr), load_configuration(config, plugins, limits) as (configuration, custom):
            profiles = [
                profile._replace(bugs=CORRECT) if without_bugs else profile
                for profile in configuration.with_release(choice.model).profiles
            ]
            choose = partial(_schedule_pod, wanted, profiles)
            if len(workloads) == 1 and _is_admitted_pod(workloads[0], cluster):
                installed = _reschedule(workloads[0], [*cluster, *manifest], choose)
            else:
                change = plan_change(cluster, manifest)
                installed = install(change, choose, limits, choice)
                workloads = change.workloads
        limits.check()
    except LimitReached as limit:
        return report_gap(wanted, KIND, limit.make_gap(), seconds=time.perf_counter() - started)
    _require_admitted(installed, workloads)
    account = _build_account(installed)
    account.extend(account_for_pod(wanted, installed))
    account.extend(account_for_dumps(dumps, cluster, {found.ref for found in manifest}))
    account.extend(account_for_plugins(custom, [each.decision.state.profile for each in installed.attempts.values()] or profiles))
    example = _choose_example(installed)
    summary, *replicas = _summarize(account, example, installed, workloads)
    notes = [*replicas]
    if account.gaps and not account.findings:
        notes.append(account.gaps[0].reason)
    notes += _list_omissions(installed, [*cluster, *manifest], decoder)
    message = " ".join([summary, *[f"({note})" for note in notes]])
    details = _explain_decision(example) if example else PlacementDetails()
    details.notes = notes or UNSET
    details.replicas = replicas or UNSET
    details.rejections = {str(ref): reason for ref, reason in installed.rejections.items()} or UNSET
    if not details.node and (written := _find_written(example, installed, workloads, manifest)):
        details.place = locate_field(written) or UNSET
        details.blamed = blame_fields(written, details.refused or {})
    details.pods = [
        PlacedPod(str(attempt.workload), _name_pod(attempt), attempt.decision.node or None)
        for attempt in installed.attempts.values()
    ]
    details.release = choice.model.value
    details.cluster_release = choice.cluster_release
    details.ignored = dict(decoder.ignored)
    decision = decide(account)
    if decision.unmet and not (account.findings or account.gaps):
        message = decision.explain()
    return decision.make_summary(wanted, KIND, details, message=message, seconds=time.perf_counter() - started)


# ---- what is placed


def _read_wanted(wanted: str, cluster: Sequence[Found], decoder: Decoder, limits: Limits) -> list[Found]:
    """Return the objects in a file or folder, or the cluster's pod [NAMESPACE/]NAME, by default in the namespace default."""
    pods = {"/".join(pod.ref[1:]): pod for pod in cluster if pod.kind.name == "Pod"}
    given = wanted.removeprefix("pod/")  # as `kubectl get -o name` prints it
    name = given if "/" in given else f"default/{given}"
    if wanted == "-" or os.path.isfile(wanted) or (name not in pods and os.path.isdir(wanted)):
        found = replace(decoder, is_strict=True).decode_all(read_manifests([wanted], limits))
        if not any(find_pod_template(entry.value) for entry in found):
            kinds = join_with_and(dict.fromkeys(entry.kind.name for entry in found)) or "none"
            raise InvalidInput(wanted, None, f"expected a Pod, or an object with the template of one, got {kinds}")
        return found
    if name not in pods:
        elsewhere = [other for other in pods if other.endswith(f"/{given}")]
        hint = f", did you mean {' or '.join(elsewhere[:3])}?" if elsewhere else suggest_similar(name, pods)
        raise InvalidInput("--pod", None, f"expected a file or a pod of the cluster, got {given}{hint}")
    return [pods[name]._replace(is_saved=True)]


def _is_admitted_pod(found: Found, cluster: Iterable[Found]) -> bool:
    """Whether an object is a pod that has passed admission, which gives every pod a priority. A UID alone is no proof."""
    is_known = "priority" in found.value["spec"] or any(other.ref == found.ref for other in cluster)
    return found.kind.name == "Pod" and found.is_saved and is_known


def _reschedule(found: Found, cluster: Iterable[Found], choose: Callable[[PodInfo, Snapshot], Decision]) -> Installed:
    """Decide about a pod of the cluster as if it had no node yet."""
    spec = {name: content for name, content in found.value["spec"].items() if name != "nodeName"}
    pod = found.value | {"spec": spec, "status": {} if "nodeName" in found.value["spec"] else found.value.get("status", {})}
    others = {other.ref: other for other in cluster if other.ref != found.ref}
    return Installed({"": Attempt(found.ref, choose(PodInfo(pod), build_snapshot(others.values())))})


def _schedule_pod(wanted: str, profiles: Sequence[Profile], pod: PodInfo, snapshot: Snapshot) -> Decision:
    profile = next((candidate for candidate in profiles if candidate.scheduler_name == pod.scheduler_name), None)
    if profile is None:
        names = " or ".join(candidate.scheduler_name for candidate in profiles)
        raise InvalidInput(wanted, None, f"spec.schedulerName: expected {names}, got {pod.scheduler_name}")
    for plugin in profile.pre_enqueue:
        if status := plugin.pre_enqueue(pod):
            raise InvalidInput(wanted, None, f"the pod is not scheduled yet: {', '.join(status.reasons)}")
    decision = schedule(profile._replace(percentage_of_nodes_to_score=100, score=profile.score or (AllEqual(),)), pod, snapshot)
    if decision.rejection and not decision.rejection.is_rejection:
        raise InvalidInput(wanted, None, decision.message)
    return decision


# ---- the result


def _require_admitted(installed: Installed, workloads: Sequence[Found]) -> None:
    """Raise InvalidInput for a workload of which the API server rejects every pod."""
    attempts = [*installed.attempts.values()]
    for workload in workloads:
        if workload.ref in installed.rejections and not any(ref == workload.ref for ref, _ in (*attempts, *installed.kept)):
            raise make_object_error(workload, f"the API server rejects what it creates: {installed.rejections[workload.ref]}")


def _build_account(installed: Installed) -> Account:
    """Return a finding for each pod that is rejected or fits nowhere, and a gap for each that only lacks its volume."""
    account = Account(checked=[SCHEDULABLE])
    for ref, reason in installed.rejections.items():
        account.findings.append(Finding(SCHEDULABLE, f"the API server rejects a pod of {ref}: {reason}", "rejected", (ref,)))
    for attempt in installed.attempts.values():
        if attempt.decision.node:
            continue
        if _awaits_volume(attempt.decision):
            reason = "the provisioner chooses the zone of a new volume before the pod is scheduled"
            account.gaps.append(Gap(GapKind.UNSETTLED, reason))
        else:
            account.findings.append(Finding(SCHEDULABLE, _describe_attempt(attempt), "pending", (attempt.workload,)))
    return account


def _choose_example(installed: Installed) -> Attempt | None:
    """Return the attempt to explain: the worst one, unless a rejection by the API server is worse."""
    pending = [attempt for attempt in installed.attempts.values() if not attempt.decision.node]
    for attempt in pending:
        if not _awaits_volume(attempt.decision):
            return attempt
    if installed.rejections:
        return None
    return next(iter(pending or installed.attempts.values()), None)


def _find_written(
    example: Attempt | None, installed: Installed, workloads: Sequence[Found], manifest: Sequence[Found]
) -> Found | None:
    """Return the explained or the rejected workload as the user has written it. A CronJob is installed as a Job."""
    ref = example.workload if example else next(iter(installed.rejections), None)
    origins = [workload.origin for workload in workloads if workload.ref == ref]
    return next((found for found in manifest if found.origin in origins), None)


def _summarize(account: Account, example: Attempt | None, installed: Installed, workloads: Sequence[Found]) -> list[str]:
    """Return the message of the result, and the notes on how many replicas were placed."""
    notes = [text for workload in workloads for text in _describe_count(workload, installed, is_named=len(workloads) > 1)]
    if example:
        return [_describe_attempt(example), *notes]
    if account.findings:
        return [account.findings[0].message, *notes]
    return [f"{join_with_and(str(workload.ref) for workload in workloads)}: no new pod is created"]


def _describe_count(workload: Found, installed: Installed, *, is_named: bool) -> Iterator[str]:
    """Yield how many of a workload's new replicas were placed, unless it is the only workload and has at most one."""
    decisions = [attempt.decision for attempt in installed.attempts.values() if attempt.workload == workload.ref]
    versions = {tuple(map(decision.state.pod.labels.get, VERSION_LABELS)) for decision in decisions}
    kept = sum(ref == workload.ref and tuple(map(pod.labels.get, VERSION_LABELS)) in versions for ref, pod in installed.kept)
    wanted = max(len(decisions), workload.value["spec"].get("replicas", 0) - kept) if decisions else 0
    if wanted > 1 or is_named:
        placed = sum(1 for decision in decisions if decision.node)
        prefix = f"{workload.ref}: " if is_named else ""
        yield f"{prefix}{placed} of {wanted} new replicas were placed"


def _awaits_volume(decision: Decision) -> bool:
    """Whether a pod is only pending because no provisioner runs here."""
    pod = decision.state.pod
    snapshot = decision.state.snapshot
    is_rejected_for_claims = decision.rejection is not None and decision.rejection.plugin == VolumeBinding.name
    if not is_rejected_for_claims or has_unusable_claim(snapshot, pod):
        return False
    claims = [claim(snapshot, pod.namespace, name) for name in all_claim_names(pod)]
    classes = [storage_class(snapshot, found) for found in claims if found and not is_bound(found)]
    return all(class_ and class_.object.get("provisioner", "") not in NO_PROVISIONER for class_ in classes)


def _name_pod(attempt: Attempt) -> str:
    """Return a pod's name for the result. A pod with a generated name is named after its workload."""
    pod = attempt.decision.state.pod
    return f"{pod.namespace}/{pod.name if attempt.workload.kind in ('Pod', 'StatefulSet') else attempt.workload.name}"


def _describe_attempt(attempt: Attempt) -> str:
    decision = attempt.decision
    text = " ".join(_explain_pending(decision)).rstrip()
    preemption = decision.post_filter and decision.post_filter.chosen
    if decision.node:
        named = decision.best[:NAMED_MAX]
        others = len(decision.best) - NAMED_MAX
        text = f"{_name_pod(attempt)} goes to {' or '.join(named)}{f' or one of {others} others' if others > 0 else ''}"
    elif preemption:
        victims = ", ".join("/".join(victim.key) for victim in preemption.victims)
        text += f" The scheduler evicts {victims} for it on {preemption.node}."
    return text


def _explain_pending(decision: Decision) -> tuple[str, str]:
    """Return the scheduler's message, without its remark on devices: why no node fits, and what it has tried then."""
    reasons = decision.post_filter.reasons if decision.post_filter else ()
    attempts = ", ".join(reason for reason in reasons if reason != NO_DEVICES)
    return decision._replace(post_filter=None).message, attempts


def _list_omissions(installed: Installed, objects: Sequence[Found], decoder: Decoder) -> Iterator[str]:
    """Yield what the files lack although the decisions may depend on it, and what they contain that was ignored."""
    specs = json.dumps([attempt.decision.state.pod.spec for attempt in installed.attempts.values()])
    needed = ["pods", *[resource for field, resources in NEEDED.items() if f'"{field}"' in specs for resource in resources]]
    present = {found.kind.plural for found in objects}
    if missing := [resource for resource in needed if resource not in present]:
        yield f"the files have no {' and no '.join(missing)}; if the cluster has some, add them, as they may change the result"
    namespaces = sorted({found.ref.namespace for found in objects if found.kind.name == "Pod" and found.is_saved})
    if "namespaces" not in present and "kube-system" in namespaces and len(namespaces) <= 2:  # `cluster-info dump` without -A
        yield f"the files have no pods outside of {join_with_and(namespaces)}"
    if ignored := decoder.ignored + Counter({"hook of Helm": len(decoder.hooks)}):
        yield f"ignored: {', '.join([f'{count} {kind}' for kind, count in sorted(ignored.items())])}"
    yield from [*decoder.remarks.values()][:NAMED_MAX]


def _explain_decision(attempt: Attempt) -> PlacementDetails:
    """Return the fields of a result that explain the decision about one pod."""
    decision = attempt.decision
    scores = {
        node.name: {plugin: by_node[index] for plugin, by_node in decision.scores.items()} | {"total": decision.totals[index]}
        for index, node in enumerate(decision.feasible)
        if decision.scores
    }
    why_pending, post_filter = (UNSET, UNSET) if decision.node else _explain_pending(decision)
    return PlacementDetails(
        pod=_name_pod(attempt),
        node=decision.node or None,
        best=[*decision.best],
        refused={name: _describe_rejection(status) for name, status in decision.rejected.items()},
        scores=scores,
        preemption=_describe_preemption(decision),
        why_pending=why_pending,
        post_filter=post_filter,
    )


def _describe_rejection(status: Status) -> NodeRejection:
    return NodeRejection(status.plugin or None, status.code.value, [*status.reasons])


def _describe_preemption(decision: Decision) -> Preemption | None:
    """Return the chosen node and all nodes on which evictions would help, or None if the pod fits or nothing helps."""
    result = decision.post_filter
    if result is None or result.chosen is None:
        return None
    candidates = [
        PreemptionCandidate(candidate.node, ["/".join(victim.key) for victim in candidate.victims], candidate.violations)
        for candidate in result.candidates
    ]
    return Preemption(result.chosen.node, [*result.best], candidates)
