"""Describes API writes in English, for the steps of counterexamples and reports.

A reader wants "the scheduler binds pod web-1 to node-2", not an HTTP request or two versions of an object.
`describe_write_request` and `describe_object_change` turn these into a `Clause`. They use Kubernetes' own verb where there is
one (bind, scale, cordon, adopt), and otherwise list the changed fields. `compose_sentence` joins the clauses of one step.
"""

import json
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import groupby
from typing import Any, NamedTuple

from kubeproof.conformance.run.text.english import join_with_and, pluralize
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values, conceal
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import Object, collection_of

FIELDS_SHOWN = 3
"""An update names this many of the fields that it has changed, and counts the others."""
VALUE_LENGTH_MAX = 40
_BOOKKEEPING = frozenset(
    {"resourceVersion", "generation", "managedFields", "lastTransitionTime", "lastUpdateTime", "lastHeartbeatTime"}
    | {"lastProbeTime", "timeAdded"}
)
"""Fields that change with other fields, and so explain nothing."""
_CONTROLLERS = {"PodDisruptionBudget": "disruption", "Node": "node lifecycle", "ResourceQuota": "quota"}
_VERBS = {"POST": "create", "PUT": "update", "PATCH": "update", "DELETE": "delete"}


class Target(NamedTuple):
    """What a clause is about: "the status of pod", "web-1". Several names can share a noun, which may be empty."""

    noun: str
    name: str

    def __str__(self) -> str:
        return f"{self.noun} {self.name}" if self.noun else self.name

    def prefix(self, words: str) -> Target:
        """Return it with some words before its noun."""
        return Target(_join_words(words, self.noun), self.name)


class Clause(NamedTuple):
    """The words for a write, or for an attempt that the API server has rejected.

    `verb` is in its base form, and `detail` follows the object: "bind", "pod web-1", "to node-2".
    """

    verb: str
    object: Target
    detail: str = ""
    rejection: str = ""
    gist: str | None = None
    """The detail up to its remark in parentheses, if it has one."""
    part: str = ""
    """The part of the object that the clause is about: a subresource such as `status`, or `finalizers`."""
    new_image: str = ""
    """The new image of a container, if the detail tells only that."""
    status_reason: str = ""
    """The `status.reason` of a pod that the write ends."""


def compose_sentence(actor: str, writes: Iterable[Clause]) -> str:
    """Return what an actor has done in one step. Neighbouring writes that differ only in the name share their verb."""
    clauses = []
    for (verb, noun, detail, rejection), alike in groupby(writes, _omit_name):
        names = [*dict.fromkeys(write.object.name for write in alike)]
        what = _join_words(pluralize(noun) if noun and len(names) > 1 else noun, join_with_and(names), detail)
        clauses.append(f"tries to {verb} {what}, which is rejected: {rejection}" if rejection else f"{pluralize(verb)} {what}")
    separator = "; " if any("," in clause for clause in clauses) else ", "
    return f"{actor} {separator.join(clauses) or 'writes nothing'}"


def describe_write_request(request: Request, response: Response | None = None, before: Object | None = None) -> Clause | None:
    """Describe a request, or return None if it only reads. Given the object `before`, the clause says what has changed."""
    if request.method not in _VERBS:
        return None
    sent = _decode_body(request.body)
    received = _coerce_to_mapping(response.body if response else None)
    is_rejected = response is not None and response.code >= 400
    stored = {} if is_rejected or received.get("kind") == "Status" else received
    resource, namespace = collection_of(request.path)
    name, _, subresource = request.path.removeprefix(resource.path(namespace)).strip("/").partition("/")
    # The bodies of these subresources have a kind of their own, such as Eviction, so they do not tell the target's kind.
    subject = before or ({} if subresource in ("binding", "eviction", "scale", "token") else stored or sent)
    kind = (
        _load_kinds().get(resource.everywhere)
        or (subject.get("kind") != "DeleteOptions" and subject.get("kind"))
        or resource.plural
    )
    target = make_target(kind, name or _get_name(stored) or _get_name(sent), namespace)
    if request.method == "DELETE" and not name:
        plural = kind if kind == resource.plural else pluralize(kind)
        clause = Clause("delete", Target("", f"all {plural}"), namespace and f"in {namespace}")
    elif subresource == "binding":
        clause = Clause("bind", target, f"to {_get_field(sent, 'target', 'name')}")
    elif subresource == "eviction":
        clause = Clause("evict", target)
    elif subresource == "scale" and (replicas := _get_field(stored or sent, "spec", "replicas")) is not None:
        clause = Clause("scale", target, f"to {replicas}")
    elif before and stored and request.method in ("PUT", "PATCH") and subresource != "scale":
        clause = describe_object_change(before, stored, kind)
    else:
        clause = Clause(
            _VERBS[request.method], target.prefix(f"the {subresource} of") if subresource else target, part=subresource
        )
    return clause._replace(rejection=_explain_rejection(response)) if response and is_rejected else clause


def describe_object_change(
    before: Object | None, after: Object | None, kind: str = "", known: frozenset[str] = frozenset()
) -> Clause:
    """Describe the write that has turned `before` into `after`. None stands for an absent object.

    Confidential values are hidden, and so are copies of the `known` ones of other objects.
    """
    value = after or before or {}
    kind = kind or value.get("kind", "object")
    target = make_target(kind, _get_name(value), _get_field(value, "metadata", "namespace") or "")
    if before is None:
        return Clause("create", target)
    if after is None:
        return Clause("remove" if _get_field(before, "metadata", "deletionTimestamp") else "delete", target)
    # What a controller writes into a ConfigMap or an annotation is often the finding.
    concealer = Concealer(known=known | collect_values((before, after)), shows_config_maps=True, shows_annotations=True)
    changes = [*_diff(concealer.conceal(before, kind=kind), concealer.conceal(after, kind=kind), "")]
    for write, explained in _find_idioms(kind, target, before, after):
        others = [change for change in changes if not change[0].startswith(explained)]
        return _add_changes(write, others)
    if changes and all(path.partition(".")[0] == "status" for path, _, _ in changes):
        status_changes = [(path.removeprefix("status."), old, new) for path, old, new in changes]
        return _add_changes(Clause("update", target.prefix("the status of"), part="status"), status_changes)
    return _add_changes(Clause("update", target), changes)


def _add_changes(write: Clause, changes: list[tuple[str, Any, Any]]) -> Clause:
    """Return a clause with the changed fields as a remark."""
    if not changes:
        return write
    path, _, new = changes[0]
    if len(changes) == 1 and path.endswith(".image") and not write.detail:
        write = write._replace(new_image=_format_value(new))
    if write.gist is None:
        write = write._replace(gist=write.detail)
    return write._replace(detail=_join_words(write.detail, _format_changes(changes)))


def format_object_name(kind: str, name: str, namespace: str = "") -> str:
    """Format a kind and a name as Kubernetes' documentation does: "pod web-1". The namespace `default` is omitted."""
    return str(make_target(kind, name, namespace))


def make_target(kind: str, name: str, namespace: str = "") -> Target:
    """Return a kind and a name as the target of a clause."""
    return Target("pod" if kind == "Pod" else kind, qualify_name(name, namespace))


def qualify_name(name: str, namespace: str) -> str:
    """Return a name with its namespace, unless that is `default`."""
    return name if namespace in ("", "default") else f"{namespace}/{name}"


def format_kind_and_name(value: Object) -> str:
    """Return the kind and the name of an object."""
    return str(read_target(value))


def read_target(value: Object) -> Target:
    """Return an object as the target of a clause."""
    return make_target(value.get("kind", "object"), _get_name(value), _get_field(value, "metadata", "namespace") or "")


def name_controller(kind: str) -> str:
    """Return the controller that reconciles a kind, as the actor of a sentence."""
    return f"the {_CONTROLLERS.get(kind, kind)} controller"


def _find_idioms(kind: str, target: Target, before: Object, after: Object) -> Iterator[tuple[Clause, tuple[str, ...]]]:
    """Yield the updates for which Kubernetes has a verb, each with the fields that this verb explains."""

    def get_both(*path: str) -> tuple[Any, Any]:
        return _get_field(before, *path), _get_field(after, *path)

    old, new = get_both("metadata", "deletionTimestamp")
    if new and not old:
        yield Clause("delete", target), ("metadata.deletion", "status")
    old, new = get_both("spec", "nodeName")
    if kind == "Pod" and new and not old:
        yield Clause("bind", target, f"to {new}"), ("spec.nodeName", "status")
    old, new = get_both("spec", "replicas")
    if old != new and None not in (old, new):
        yield Clause("scale", target, f"from {old} to {new}"), ("spec.replicas", "metadata.annotations.deployment.kubernetes.io")
    old, new = get_both("spec", "unschedulable")
    if kind == "Node" and bool(old) != bool(new):
        yield Clause("cordon" if new else "uncordon", target), ("spec.unschedulable",)
    old, new = (_format_taints(before), _format_taints(after)) if kind == "Node" else ([], [])
    untainted = Clause("untaint", target, "({})", gist="")
    yield from _find_list_idioms(old, new, Clause("taint", target, "with {}"), untainted, "spec.taints")
    old, new = (finalizers or [] for finalizers in get_both("metadata", "finalizers"))
    added = Clause("add", Target("finalizer", "{}"), f"to {target}", part="finalizers")
    removed = Clause("remove", Target("finalizer", "{}"), f"from {target}", part="finalizers")
    yield from _find_list_idioms(old, new, added, removed, "metadata.finalizers")
    old, new = (
        [format_object_name(owner["kind"], owner["name"]) for owner in owners or ()]
        for owners in get_both("metadata", "ownerReferences")
    )
    adopted = Clause("adopt", target, "for {}")
    if kind == "PersistentVolumeClaim":  # Its StatefulSet does this so that the claim is deleted with its owner.
        adopted = Clause("make", Target("", "{}"), f"the owner of {target}")
    released = Clause("release", target, "from {}")
    yield from _find_list_idioms(old, new, adopted, released, "metadata.ownerReferences")
    old, new = get_both("spec", "holderIdentity")
    if kind == "Lease" and (old or new):
        if old == new:
            yield Clause("renew", target), ("spec",)
        else:
            yield Clause("acquire" if new else "release", target), ("spec",)
    if kind in ("Pod", "Node") and _is_ready(before) != _is_ready(after):
        yield Clause("mark", target, "ready" if _is_ready(after) else "not ready"), ("status",)


def _find_list_idioms(
    old: list[str], new: list[str], added: Clause, removed: Clause, field: str
) -> Iterator[tuple[Clause, tuple[str, ...]]]:
    """Yield `added` if a list has only gained members, or `removed` if it has only lost some. They replace `{}` in the clause."""
    gained = [member for member in new if member not in old]
    lost = [member for member in old if member not in new]
    if bool(gained) != bool(lost):
        write, members = (added, join_with_and(gained)) if gained else (removed, join_with_and(lost))
        target = Target(write.object.noun, write.object.name.replace("{}", members))
        yield write._replace(object=target, detail=write.detail.replace("{}", members)), (field,)


def _format_taints(node: Object) -> list[str]:
    return [f"{taint.get('key')}:{taint.get('effect')}" for taint in _get_field(node, "spec", "taints") or ()]


def _is_ready(value: Object) -> bool:
    conditions = _get_field(value, "status", "conditions") or ()
    return any(condition.get("type") == "Ready" and condition.get("status") == "True" for condition in conditions)


def _diff(before: Any, after: Any, path: str) -> Iterator[tuple[str, Any, Any]]:
    """Yield each field that differs, with both values. Members of lists are identified by name or type where they have one."""
    if before == after:
        return
    old = _index_members(before)
    new = _index_members(after)
    if old is None or new is None:
        yield path, before, after
        return
    for name in old | new:
        if name not in _BOOKKEEPING:
            yield from _diff(old.get(name), new.get(name), f"{path}.{name}" if path else name)


def _index_members(value: Any) -> dict[str, Any] | None:
    """Return the children of a map, or of a list with unique names or types. Return None for a value that is compared whole."""
    if value is None or isinstance(value, dict):
        return value or {}
    if not isinstance(value, list):
        return None
    for key in ("name", "type"):
        members = {item[key]: item | {key: None} for item in value if isinstance(_get_field(item, key), str)}
        if len(members) == len(value):
            return members
    return None


def _format_changes(changes: list[Any]) -> str:
    shown = [f"{path}: {_format_value(old)} -> {_format_value(new)}" for path, old, new in changes[:FIELDS_SHOWN]]
    more = [f"{len(changes) - len(shown)} more"] if len(changes) > len(shown) else []
    return f"({', '.join(shown + more)})"


def _format_value(value: Any) -> str:
    if value is None:
        return "none"
    text = value if isinstance(value, str) and value else json.dumps(value)
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[:VALUE_LENGTH_MAX]}..."


def _explain_rejection(response: Response) -> str:
    """Return the message of an error. For a rejected eviction that is generic, so return the cause, which names the budget."""
    causes = _get_field(response.body, "details", "causes") or ()
    budgets = [cause["message"] for cause in causes if _get_field(cause, "reason") == "DisruptionBudget" and "message" in cause]
    message = str(next(iter(budgets), None) or conceal(_get_field(response.body, "message")) or f"status {response.code}")
    # The API server's words for a conflict repeat the object, and give advice to its client.
    return "its resourceVersion is outdated" if "the object has been modified" in message else message


@cache
def _load_kinds() -> dict[str, str]:
    """Return the built-in kinds by the paths of their collections."""
    from kubeproof.impl.apiserver.registry.kinds import KINDS

    return {f"/{'apis' if kind.group else 'api'}/{kind.api_version}/{kind.plural}": kind.name for kind in KINDS}


def _omit_name(write: Clause) -> tuple[str, str, str, str]:
    return write.verb, write.object.noun, write.detail, write.rejection


def _get_name(value: Object) -> str:
    prefix = _get_field(value, "metadata", "generateName")
    return str(_get_field(value, "metadata", "name") or (f"{prefix}*" if prefix else ""))


def _join_words(*parts: str) -> str:
    return " ".join(filter(None, parts))


def _get_field(value: Any, *path: str) -> Any:
    for name in path:
        value = _coerce_to_mapping(value).get(name)
    return value


def _coerce_to_mapping(value: Any) -> Object:
    return value if isinstance(value, dict) else {}


def _decode_body(body: bytes) -> Object:
    """Return the object in a request. A JSON patch and a body in another format have none."""
    try:
        return _coerce_to_mapping(json.loads(body))
    except ValueError, RecursionError:
        return {}
