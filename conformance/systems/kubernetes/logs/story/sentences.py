"""Words a step of an object's life, such as "alice scaled Deployment shop/web from 2 to 1". Confidential values are hidden."""

from collections.abc import Iterator
from http.client import responses

from kubeproof.conformance.run.results.details.story import StepAction
from kubeproof.conformance.systems.kubernetes.logs.facts.content import shorten_value
from kubeproof.conformance.systems.kubernetes.logs.incident.diffs import list_changed_fields
from kubeproof.conformance.systems.kubernetes.logs.story.lives import NODE_USER, LifeStep
from kubeproof.conformance.systems.kubernetes.logs.story.names import describe_object
from kubeproof.conformance.systems.kubernetes.logs.story.requests import (
    LoggedWrite,
    read_condition,
    read_maps,
    read_number,
    read_text,
)
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at

MAX_FIELDS = 3
MAX_VALUE = 60
MAX_MESSAGE = 200
_VERBS: dict[StepAction, tuple[str, str]] = {
    "create": ("create", "created"),
    "bind": ("bind", "bound"),
    "change": ("change", "changed"),
    "scale": ("scale", "scaled"),
    "report": ("update", "updated"),
    "evict": ("evict", "evicted"),
    "delete": ("delete", "deleted"),
    "remove": ("confirm", "confirmed"),
}
_PARTS = {"report": "status", "remove": "deletion"}
_BOOKKEEPING = ("status.", "metadata.uid", "metadata.annotations.deployment.kubernetes.io/")


def name_sender(write: LoggedWrite) -> str:
    """Return who has sent a write. Any client can choose its user agent, so that never replaces the name of another user."""
    name = write.user or "an unauthenticated client"
    if name.startswith(NODE_USER):
        name = f"the kubelet of {name.removeprefix(NODE_USER)}"
    elif name.startswith(("system:serviceaccount:kube-system:", "system:kube-controller-manager", "system:kube-scheduler")):
        name = write.actor
    elif write.actor and write.actor != f"user {write.user}":
        name += f" ({write.actor})"
    return f"{name} (as {write.impersonated})" if write.impersonated else name


def describe_step(step: LifeStep, target: str = "") -> str:
    """Return who did what. `target` replaces the name of the object."""
    write = step.write
    sender = name_sender(write)
    target = target or describe_object(step.life.name)
    verb, past = _VERBS[step.action]
    if step.action == "delete" and write.actor == "kube-scheduler" and step.life.name.resource == "pods":
        verb, past = "preempt", "preempted"
    elif part := _PARTS.get(step.action):
        if disruption := step.outcome == "done" and describe_disruption(step, target):
            return f"{sender} {disruption}"
        target = f"its {part}" if target == "it" else f"the {part} of {target}"
    if step.outcome == "dry-run":
        return f"{sender} tried to {verb} {target} in a dry run, which changed nothing"
    if step.outcome == "refused":
        return f"{sender} tried to {verb} {target}, but was refused with {_describe_error(write)}"
    if not 200 <= write.code < 300:
        ending = f"failed with {_describe_error(write)}" if write.code else "has no response in the log"
        return f"{sender} may have {past} {target}: the request {ending}"
    if step.outcome == "unknown" or not step.life.has_existed or step in step.life.earlier_deletions:
        return f"{sender} deleted {_describe_collection(step)}, which may have included {target}"
    return f"{sender} {past} {target}{''.join(_list_particulars(step))}"


def describe_disruption(step: LifeStep, target: str) -> str:
    """Return what a write of a pod's status has announced about its end or about a preemption, or ""."""
    sent = step.write.sent

    def read_new(field: str) -> str:
        value = read_text(sent, "status", field)
        return "" if value == at(step.before, "status", field) else value

    def quote_reason(value: object) -> str:
        text = ": ".join(filter(None, (read_text(value, "reason"), read_text(value, "message").strip())))
        concealer = Concealer(known=collect_values([step.before, step.after]))
        return f" ({shorten_value(concealer.conceal(text), MAX_MESSAGE)})" if text else ""

    if step.life.name.resource != "pods":
        return ""
    if node := read_new("nominatedNodeName"):
        return f"nominated {node} for {target}"
    if read_new("phase") == "Failed" and not at(step.after or step.before, "metadata", "deletionTimestamp"):
        return f"marked {target} as failed{quote_reason(at(sent, 'status'))}"
    condition = read_condition(sent, "DisruptionTarget")
    # A kubelet may repeat the condition that another component has set.
    is_own = step.write.actor != "kubelet" or condition.get("reason") == "TerminationByKubelet"
    if is_own and condition.get("status") == "True" and read_condition(step.before, "DisruptionTarget").get("status") != "True":
        return f"marked {target} for termination{quote_reason(condition)}"
    return ""


def _describe_error(write: LoggedWrite) -> str:
    """The message of an error may quote any part of the object, so only that of a PodDisruptionBudget is given."""
    text = f"{write.code} {responses.get(write.code, '')}".strip()
    for cause in read_maps(write.status_details or at(write.response, "details"), "causes"):
        if cause.get("reason") == "DisruptionBudget":
            text += f" ({shorten_value(read_text(cause, 'message'), MAX_MESSAGE)})"
    return text


def _describe_collection(step: LifeStep) -> str:
    resource, namespace, _ = step.life.name
    write = step.write
    if write.deletes_definition:
        return f"the CustomResourceDefinition of {resource}"
    text = f"all {resource}" if write.has_query else f"a collection of {resource}"
    if selector := ",".join(filter(None, map(write.query.get, ("labelSelector", "fieldSelector")))):
        text += f" with {selector}"
    return f"{text} in {namespace}" if namespace else text


def _list_particulars(step: LifeStep) -> Iterator[str]:
    write = step.write
    if step.action == "create":
        for owner in read_maps(step.after, "metadata", "ownerReferences")[:1]:
            yield f" for {read_text(owner, 'kind')} {read_text(owner, 'name')}"
        if maximum := read_number(step.after, "spec", "maxReplicas"):
            yield f" with maxReplicas {maximum}"
    elif step.action == "bind" and step.life.node:
        yield f" to {step.life.node}"
    elif step.action == "scale":
        old, new = step.count_replicas()
        if new is not None:
            yield f" from {old} to {new}" if step.before and old is not None else f" to {new}"
    elif step.action == "change":
        yield _describe_change(step)
    elif step.action == "delete":
        if step.is_repeated:
            yield " again"
        if write.verb == "deletecollection":
            yield f" along with {_describe_collection(step)}"
        if write.get_option("gracePeriodSeconds") in (0, "0"):
            yield " without a grace period"
        if write.get_option("propagationPolicy") == "Orphan":
            yield ", and left its dependents"


def _describe_change(step: LifeStep) -> str:
    compared = step.compare()
    if compared is None:
        replicas = read_number(step.after, "spec", "replicas")
        return "" if replicas is None else f", after which spec.replicas was {replicas}"
    before, after = compared
    fields = []
    for path, old, new in list_changed_fields(_spell_taints(before), _spell_taints(after)):
        if path.startswith(_BOOKKEEPING):
            continue
        if not new:
            fields.append(f"removed {path}")
        elif path.endswith(".value") and not path.endswith("].value"):
            # Outside of a list, a patch omits the name beside the value, which may be that of a password.
            fields.append(f"set {path}")
        elif old:
            fields.append(f"set {path} from {shorten_value(old, MAX_VALUE)} to {shorten_value(new, MAX_VALUE)}")
        elif new == '""':
            fields.append(f"added {path}")
        else:
            fields.append(f"set {path} to {shorten_value(new, MAX_VALUE)}")
    if len(fields) > MAX_FIELDS:
        fields[MAX_FIELDS:] = [f"and {len(fields) - MAX_FIELDS:,} more"]
    return f": {', '.join(fields)}" if fields else ""


def _spell_taints(value: Object) -> Object:
    """Name each taint by its key and effect, since its position in the list means nothing."""
    taints = read_maps(value, "spec", "taints")
    if not taints:
        return value
    named = {f"taints[{read_text(taint, 'key')}:{read_text(taint, 'effect')}]": read_text(taint, "value") for taint in taints}
    return value | {"spec": value["spec"] | {"taints": None} | named}
