"""Describes a counterexample of `kubeproof manifests` in English, like an incident report.

`describe_incident` says where the pods are at first, gives a numbered sentence for each step, such as "kubectl drain evicts
pod web-1 from node-2", and ends with what is stuck and why. The steps of the installation are omitted unless the violation
happens in them. Each step also carries the nodes and pods that it has changed, so that reports can draw the cluster.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from msgspec import UNSET

from kubeproof.conformance.manifests.outcomes import Counterexample, Placement, Step, Write
from kubeproof.conformance.manifests.reading.accepted import format_entry
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.manifests import ClusterStep, ManifestViolation, NodeState, Place, PodState
from kubeproof.conformance.run.text.english import format_count, join_with_and, number_sentences
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import name_controller
from kubeproof.conformance.systems.kubernetes.objects.unschedulable import shorten_scheduler_message

INSTALL = "install"
NAMES_SHOWN = 12
"""A sentence names this many pods or nodes, and counts the others."""
BUDGET_REFUSAL = re.compile(r"The disruption budget (\S+) needs (\d+) healthy pods and has (\d+) currently")
"""The message of kube-apiserver."""
ACTORS = {
    "drain": "kubectl drain",
    "deployer": "the deployment tool",
    "kube-controller-manager": "the controller manager",
    "deployment-controller": name_controller("Deployment"),
    "replicaset-controller": name_controller("ReplicaSet"),
    "statefulset-controller": name_controller("StatefulSet"),
    "daemon-set-controller": name_controller("DaemonSet"),
    "job-controller": name_controller("Job"),
    "cronjob-controller": name_controller("CronJob"),
    "node-controller": name_controller("Node"),
}
_STATES = {
    "start": ("starts", "start", "{node}, not ready yet"),
    "ready": ("becomes ready", "become ready", "{node}"),
    "available": ("has been ready for minReadySeconds", "have been ready for minReadySeconds", ""),
    "complete": ("completes", "complete", ""),
    "terminated": ("terminates", "terminate", "{node}"),
}
"""What happens to a pod by itself: the verb for one pod and for several, and where."""


def describe_incident(counterexample: Counterexample, places: Sequence[Place]) -> ManifestViolation:
    """Return a counterexample as it stands under `violations` in a result."""
    violation = counterexample.violation
    start, steps = skip_installation(counterexample)
    placements = [start, *[step.placement for step in steps]]
    texts = [*map(narrate_step, steps)]
    first = _describe_start(start, counterexample)
    last = [*describe_ending(counterexample)]
    story = [*filter(None, [first]), *number_sentences(texts), *last, *describe_delays(counterexample)]
    slow = [overtaking.component for overtaking in counterexample.overtakings]
    return ManifestViolation(
        property=violation.property,
        message=violation.message,
        object=format_ref(counterexample.subject) if counterexample.subject else None,
        file=places[0].file if places else None,
        line=places[0].line if places else None,
        places=[*places],
        evidence=[
            *[Evidence(place.file, place.line, place.what) for place in places],
            *[Evidence(None, None, text) for text in story],
        ],
        start=describe_step(first, Placement((), ()), start),
        steps=[describe_step(text, placements[at], placements[at + 1]) for at, text in enumerate(texts)],
        ending=last,
        slow_components=slow if counterexample.needs_delay else UNSET,
    )


def format_ref(ref: Ref) -> str:
    """Return the kind and name of an object for a sentence."""
    return sentences.format_object_name(ref.kind, ref.name, ref.namespace)


def describe_step(sentence: str, before: Placement, after: Placement) -> ClusterStep:
    """Return a step with the nodes and pods that are new or different, by name. A pod that no longer exists is None."""
    nodes = {node.name: NodeState(node.zone, node.phase) for node in after.nodes if node not in before.nodes}
    old = _index_pods(before)
    new = _index_pods(after)
    return ClusterStep(sentence, nodes, {name: new.get(name) for name in old | new if old.get(name) != new.get(name)})


def narrate_step(step: Step) -> str:
    """Return the sentence of a step, with all its writes."""
    actor = ACTORS.get(step.actor, f"the {step.actor.replace('-', ' ')}")
    clauses: list[str] = []
    for is_action, group in groupby(step.writes, lambda write: _describe_action(write) is not None):
        writes = [*group]
        clauses += (
            [sentences.compose_sentence(actor, filter(None, map(_describe_action, writes)))]
            if is_action
            else _describe_happenings(writes)
        )
    return "; ".join(clauses) or sentences.compose_sentence(actor, ())


def _describe_action(write: Write) -> sentences.Clause | None:
    """Return the clause for a write that is told as the actor's action, or None for one that just happens to an object."""
    target = _make_target(write.target)
    on_node = write.node and f"on {write.node}"
    remark = write.detail and f"({write.detail})"
    if write.after is not None:
        created = f"with {format_count(write.after, 'replica')}"
    else:
        created = f"for {write.node}" if write.node else ""
    forms = {
        "apply": ("update", write.detail and f"to {write.detail}"),
        "update": ("update", remark),
        "create": ("create", created),
        "scale": ("scale", f"from {write.before} to {write.after}"),
        "delete": ("delete", on_node),
        "healthy": ("find", "complete" if write.target.kind == "Job" else "healthy"),
        "bind": ("bind", f"to {write.node}"),
        "nominate": ("nominate", f"for {write.node}"),
        "preempt": ("preempt", f"{on_node} for {write.detail}"),
        "reject_pod": ("reject", f"{on_node} {remark}"),
        "evict": ("evict", f"from {write.node}"),
        "taint": ("taint", "as unreachable, and marks its pods as not ready"),
    }
    if write.verb == "clear_nomination":
        return sentences.Clause("clear", target.prefix("the nomination of"))
    if write.verb == "report":
        return sentences.Clause("update", target.prefix("the status of"), remark)
    if write.verb not in forms:
        return None
    verb, detail = forms[write.verb]
    return sentences.Clause(verb, target, detail.strip())


def _describe_happenings(writes: Sequence[Write]) -> Iterator[str]:
    """Yield the clauses that have the written object as their subject, such as "pod web-1 becomes ready"."""
    for (verb, node), group in groupby(writes, lambda write: (write.verb, write.node if write.verb in _STATES else "")):
        alike = [*group]
        if verb in _STATES:
            one, several, where = _STATES[verb]
            names = [write.target.name for write in alike]
            subject = f"pod {names[0]} {one}" if len(names) == 1 else f"pods {abbreviate_names(names)} {several}"
            yield subject + (f" on {where.format(node=node)}" if where and node else "")
        elif verb == "fail":
            yield _describe_failure(alike)
        else:
            yield from map(_describe_happening, alike)


def _describe_happening(write: Write) -> str:
    match write.verb:
        case "reject_eviction":
            return _explain_refusal(write.target.name, write.detail)
        case "admit_eviction":
            return f"the eviction of {write.target.name} is allowed"
        case "reject_create":
            return f"a new pod of {_format_short(write.target)} is rejected: {write.detail}"
        case "reject_request":
            request, _, reason = write.detail.partition(": ")
            return f"{request} of {_format_short(write.target)} is rejected: {reason}"
        case "unready":
            return f"{_format_short(write.target)} is no longer ready: {write.detail}"
        case "provision":
            volume = write.detail if write.detail.startswith("the ") else f"a volume {write.detail}"
            return f"{_format_short(write.target)} gets {volume}"
        case "take_over":
            return f"a new leader of {write.target.name} takes over"
        case "cordon" | "uncordon":
            return f"{_format_short(write.target)} is {write.verb}ed"
    return f"{_format_short(write.target)} is {write.verb}"


def _explain_refusal(pod: str, message: str) -> str:
    """Return why an eviction is rejected. "Needs 1 and has 1", as the API server puts it, sounds as if all were well."""
    if not (match := BUDGET_REFUSAL.fullmatch(message)):
        return f"the eviction of {pod} is rejected: {message}"
    name, needed, healthy = match.groups()
    pods = format_count(int(needed), "healthy pod")
    return f"PodDisruptionBudget {name} needs {pods} and has {healthy}, so {pod} cannot be evicted"


def _describe_failure(writes: Sequence[Write]) -> str:
    first, *others = [write.target for write in writes]
    if first.kind == "Component":
        return f"the leader of {first.name} fails ({writes[0].detail})"
    return f"{_format_short(first)} fails" + (f": {abbreviate_names([node.name for node in others])}" if others else "")


def skip_installation(counterexample: Counterexample) -> tuple[Placement, Sequence[Step]]:
    """Return where the event starts, and its steps. The installation is told only if the violation happens in it."""
    steps = counterexample.steps
    count = next((at for at, step in enumerate(steps) if step.stage != INSTALL), len(steps))
    if counterexample.event == INSTALL or not count or count == len(steps):
        return counterexample.start, steps
    return steps[count - 1].placement, steps[count:]


def _describe_start(start: Placement, example: Counterexample) -> str:
    zones = {node.name: node.zone for node in start.nodes}
    pods = []
    for pod in sorted(start.pods, key=lambda pod: (len(pod.name), pod.name)):
        if example.workloads and pod.workload not in example.workloads:
            continue
        text = f"{pod.name} on {pod.node}" if pod.node else f"{pod.name} without a node"
        if pod.node and zones.get(pod.node):
            text += f" ({zones[pod.node]})"
        if pod.phase != "ready":
            text += f" [{pod.phase}]"
        pods.append(text)
    when = "at first, at the autoscaler's minimum" if example.is_at_minimum else "at first"
    if sizes := [str(size) for ref, size in example.sizes if ref in example.group]:
        when += f", autoscaled to {' and '.join(sizes)} replicas"
    return f"{when}: {abbreviate_names(pods)}" if pods else ""


def describe_ending(counterexample: Counterexample) -> Iterator[str]:
    """Yield what persists after the last step: a loop, rejected requests, and waiting pods with the scheduler's message."""
    steps = counterexample.steps
    last = steps[-1].placement if steps else counterexample.start
    if counterexample.loop is not None:
        yield f"the last {format_count(len(steps) - counterexample.loop, 'step')} can repeat forever"
    yield from dict.fromkeys(map(_describe_happening, counterexample.blocked))
    workloads = counterexample.workloads
    waiting: dict[str, list[str]] = {}
    for pod in last.pods:
        if pod.message and pod.phase == "unready":  # It may be what the concerned pods wait for.
            waiting.setdefault(f"not ready: {pod.message}", []).append(pod.name)
        elif pod.message and (pod.workload in workloads or not workloads):
            waiting.setdefault(f"Pending: {shorten_scheduler_message(pod.message)}", []).append(pod.name)
    for message, names in waiting.items():
        subject = f"pod {names[0]} is" if len(names) == 1 else f"pods {abbreviate_names(names)} are"
        yield f"{subject} {message}"


def describe_delays(counterexample: Counterexample) -> Iterator[str]:
    """Yield which components are slow or fail in the steps, and how to accept a violation that needs this."""
    opening = "this needs a delay" if counterexample.needs_delay else "these steps have a delay, which others may not need"
    for component, index, skips_status in counterexample.overtakings:
        name = ACTORS.get(component, f"the {component.replace('-', ' ')}")
        step = narrate_step(counterexample.steps[index])
        if skips_status:
            yield f"these steps need a failed request: a status write of {name} must fail before {step}"
        else:
            yield f"{opening}: {name} must be slow or fail, so that it is still behind when {step}"
    if counterexample.conflict is not None:
        step = narrate_step(counterexample.steps[counterexample.conflict])
        yield f"a status write of the Deployment controller fails with a conflict, which is common, before {step}"
    if counterexample.needs_delay:
        entry = format_entry(counterexample.violation.property, None, if_slow=True)
        yield f"to accept only such orders, add to kubeproof.toml `accept = [{entry}]`"


def _index_pods(placement: Placement) -> dict[str, PodState]:
    pods = {}
    for pod in placement.pods:
        name = sentences.qualify_name(pod.name, pod.workload.namespace)
        message = shorten_scheduler_message(pod.message)
        pods[name] = PodState(format_ref(pod.workload), pod.node, pod.phase, pod.revision, message)
    return pods


def _format_short(ref: Ref) -> str:
    return str(_make_target(ref))


def _make_target(ref: Ref) -> sentences.Target:
    """Return an object without its namespace, which the head of a report has. The name of a node or zone says enough."""
    if ref.kind in ("Node", "Zone"):
        return sentences.Target("" if ref.kind.lower() in ref.name else ref.kind.lower(), ref.name)
    return sentences.make_target(ref.kind, ref.name)


def abbreviate_names(names: Sequence[str], most: int = NAMES_SHOWN) -> str:
    """Return an enumeration of names, or of the first of many."""
    others = len(names) - most
    return join_with_and([*names[:most], format_count(others, "other")] if others > 1 else names)
