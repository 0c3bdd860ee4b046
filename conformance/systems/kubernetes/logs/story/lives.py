"""Works out what each write did to an object. A `Life` is one object from its creation to its removal; a name may have many."""

from dataclasses import dataclass, field, replace
from math import inf
from typing import Any

import msgspec

from kubeproof.conformance.run.results.details.story import StepAction, StepOutcome
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches
from kubeproof.conformance.systems.kubernetes.logs.story.index import WriteIndex
from kubeproof.conformance.systems.kubernetes.logs.story.names import WantedObject
from kubeproof.conformance.systems.kubernetes.logs.story.requests import (
    CLOCK_SKEW_S,
    LoggedWrite,
    ObjectName,
    read_maps,
    read_number,
    read_text,
    read_time,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, qualify_resource

NODE_USER = "system:node:"
COMPONENT_AGENTS = ("kube-controller-manager/", "kube-scheduler/", "kubelet/")
"""These send no dry runs."""
_SUBRESOURCES: dict[str, StepAction] = {"binding": "bind", "eviction": "evict", "scale": "scale", "status": "report"}


@dataclass(eq=False, slots=True)
class LifeStep:
    """A write with the states of its object `before` and `after` it. A state that the log does not show is empty."""

    life: Life
    write: LoggedWrite
    action: StepAction
    outcome: StepOutcome
    before: Object
    after: Object
    is_repeated: bool = False
    """Whether it deletes an object that was already terminating."""

    @property
    def may_have_effect(self) -> bool:
        return self.outcome in ("done", "unknown")

    @property
    def is_certain(self) -> bool:
        """Whether it took effect. kubectl puts the dry run of a deletion into the body, which a log may lack."""
        write = self.write
        may_be_dry_run = write.is_deletion and not write.has_options and not write.agent.startswith(COMPONENT_AGENTS)
        return self.outcome == "done" and not may_be_dry_run

    def compare(self) -> tuple[Object, Object] | None:
        """Return the old and the new values of what the write may have changed, or None if the log does not show that.

        Another write may be missing from the log. So a patch is only credited with the fields that it names.
        """
        write = self.write
        is_partial = write.verb == "patch" and isinstance(write.sent, dict) and "kind" not in write.sent
        if not (self.before and self.after):
            return ({}, _select(write.sent, write.sent)) if is_partial else None
        if is_partial:
            return _select(self.before, write.sent), _select(self.after, write.sent)
        old = read_number(self.before, "metadata", "generation")
        new = read_number(self.after, "metadata", "generation")
        if old and new and new > old + 1:
            return None
        return self.before, self.after

    def count_replicas(self) -> tuple[int | None, int | None]:
        """Return the replicas before and after it. Without an earlier state, the status still has the former number."""
        body = self.write.response or self.write.sent
        old = read_number(self.before, "spec", "replicas")
        if self.action == "create":
            old = 0
        elif old is None and isinstance(at(self.write.response, "status"), dict):
            old = read_number(body, "status", "replicas") or 0
        new = read_number(body, "spec", "replicas")
        if new is None and at(body, "kind") == "Scale":  # It omits a zero.
            new = 0
        return old, new


@dataclass(eq=False)
class Life:
    """One object. `state` is its latest state, which is empty after a write whose effect the log does not show."""

    name: ObjectName
    uid: str = ""
    steps: list[LifeStep] = field(default_factory=list)
    state: Object = field(default_factory=dict)
    earlier_deletions: list[LifeStep] = field(default_factory=list)
    """The deletions of collections before its creation. The log does not show whether they had an object with its name."""

    @property
    def creation(self) -> LifeStep | None:
        return next(iter(self.list_done("create")), None)

    @property
    def has_existed(self) -> bool:
        """Whether a write proves that. The deletion of a collection succeeds whatever is in it."""
        return any(step.outcome == "done" and (step.after or step.write.verb != "deletecollection") for step in self.steps)

    @property
    def node(self) -> str:
        """The node of a pod. Without bodies, the user of its kubelet tells it."""
        for step in self.list_done("create", "bind", "change", "report", "delete", "remove"):
            if node := read_text(step.after, "spec", "nodeName") or read_text(step.write.sent, "target", "name"):
                return node
            if step.write.user.startswith(NODE_USER):
                return step.write.user.removeprefix(NODE_USER)
        return ""

    def list_done(self, *actions: StepAction) -> list[LifeStep]:
        """Return the accepted steps with one of some actions."""
        return [step for step in self.steps if step.outcome == "done" and step.action in actions]

    def list_deletions(self) -> list[LifeStep]:
        """Return the requests of which one has started its deletion. There are several if the log leaves open which."""
        found = []
        for step in self.steps:
            if step.outcome == "done" and (step.is_repeated or step.action == "remove"):
                break
            if step.write.is_deletion and step.may_have_effect and not step.is_repeated and step.action != "remove":
                found.append(step)
                if step.is_certain:
                    break
            elif step.outcome == "done" and step.write.version and step.action != "scale":
                is_later = all(deletion.write.ended < step.write.began for deletion in found)
                if is_later and not at(step.after, "metadata", "deletionTimestamp"):
                    found.clear()  # The object has survived them.
        return found

    def find_deletion(self) -> LifeStep | None:
        """Return the request that has deleted it, if the log leaves no doubt about its sender."""
        deletions = self.list_deletions()
        if len({(step.write.user, step.write.actor) for step in deletions}) != 1:
            return None
        return next((step for step in deletions if step.outcome == "done"), None)

    def find_state(self, write: LoggedWrite) -> Object:
        """Return the last state that the log shows up to a write."""
        states = (step.after for step in reversed(self.steps) if step.write is write or step.write.precedes(write))
        return next(filter(None, states), {})


class Lives:
    """The lives of all objects in a log. Each is worked out when it is first requested."""

    def __init__(self, index: WriteIndex) -> None:
        self.index = index
        self._lives: dict[ObjectName, list[Life]] = {}
        self._definitions: dict[str, ObjectName] = {}
        for name in index.list_names():
            if name.resource == "customresourcedefinitions":
                plural, _, group = name.name.partition(".")
                self._definitions[qualify_resource(plural, group)] = name

    def list_named(self, name: ObjectName) -> list[Life]:
        """Return the objects that have had a name, the oldest first."""
        if name not in self._lives:
            writes = self.index.load_writes(name) + self.index.load_writes(name._replace(name=""))
            writes += self._load_definition_deletions(name.resource)
            self._lives[name] = _split_lives(name, _sort_writes(writes))
        return self._lives[name]

    def list_in_namespace(self, resource: str, namespace: str, prefix: str = "") -> list[Life]:
        """Return the objects of a resource whose names start with a prefix."""
        names = [name for name in self.index.list_names() if name[:2] == (resource, namespace) and name.name]
        return [life for name in names if name.name.startswith(prefix) for life in self.list_named(name)]

    def find_at(self, name: ObjectName, write: LoggedWrite) -> Life | None:
        """Return the last object that had a name before a write."""
        return next((life for life in reversed(self.list_named(name)) if life.steps[0].write.precedes(write)), None)

    def find_owner(self, reference: Object, step: LifeStep) -> Life | None:
        """Return the object that an ownerReference named at the time of a step."""
        group = read_text(reference, "apiVersion").rpartition("/")[0]
        wanted = WantedObject(read_text(reference, "kind"), group, step.life.name.namespace, read_text(reference, "name"))
        for name in filter(wanted.matches, self.index.list_names()):
            for life in self.list_named(name):
                if life.uid == reference.get("uid"):
                    return life
            if (latest := self.find_at(name, step.write)) and not latest.uid:
                return latest
        return None

    def _load_definition_deletions(self, resource: str) -> list[LoggedWrite]:
        """Return each deletion of a resource's CustomResourceDefinition as one of the whole collection.

        The API server deletes the objects directly in its storage, so they get no audit event (apiextensions, crd_finalizer.go).
        """
        writes = self.index.load_writes(self._definitions[resource]) if resource in self._definitions else []
        return [
            replace(write, verb="deletecollection", response=None, status_details=None, deletes_definition=True)
            for write in writes
            if write.verb == "delete" and _classify_outcome(write) != "refused"
        ]


def _sort_writes(writes: list[LoggedWrite]) -> list[LoggedWrite]:
    """`precedes` is no total order, so it only corrects the order of the times."""
    ordered: list[LoggedWrite] = []
    for write in sorted(writes, key=lambda write: write.began):
        position = len(ordered)
        while position and write.precedes(ordered[position - 1]):
            position -= 1
        ordered.insert(position, write)
    return ordered


def _split_lives(name: ObjectName, writes: list[LoggedWrite]) -> list[Life]:
    lives = [Life(name)]
    for write in writes:
        outcome = _classify_outcome(write)
        returned = _read_returned(write, name) if outcome == "done" else {}
        life = _choose_life(lives, write, returned) if outcome == "done" else lives[-1]
        if write.verb == "deletecollection" and not read_maps(write.response, "items"):
            is_member = _is_member(life, write)
            if is_member is False:
                continue
            if is_member is None and outcome == "done":
                outcome = "unknown"
        _add_step(life, write, outcome, returned)
    for life in lives:
        _mark_late_deletions(life)
    return [life for life in lives if life.steps]


def _choose_life(lives: list[Life], write: LoggedWrite, returned: Object) -> Life:
    """Return the object of an accepted write, and add it to the lives if it is a new one."""
    uid = (
        read_text(returned, "metadata", "uid")
        or read_text(write.status_details, "uid")
        or read_text(write.response, "details", "uid")
    )
    for life in reversed(lives):
        if uid and life.uid == uid:
            return life
    life = lives[-1]
    is_binding = write.subresource == "binding"  # A pod is bound only once, and never after its deletion.
    if _is_creation(write):
        deletions = life.list_deletions()
        # A deletion by name that has timed out suggests an earlier object. That of a collection does not.
        is_new = life.has_existed or any(step.write.verb != "deletecollection" for step in deletions)
        if not is_new:
            life.earlier_deletions = deletions
    else:
        is_new = bool((uid and life.uid) or (is_binding and life.list_done("bind", "remove")))
    if is_new:
        life = Life(life.name)
        lives.append(life)
    elif (_is_creation(write) or is_binding) and not life.has_existed:
        life.steps = [step for step in life.steps if step.action in ("create", "bind")]
    life.uid = life.uid or uid
    return life


def _add_step(life: Life, write: LoggedWrite, outcome: StepOutcome, returned: Object) -> None:
    step = LifeStep(life, write, _classify_action(write, life.name, returned), outcome, life.state, {})
    if outcome == "done":
        step.after = _compute_state(step, returned)
    step.is_repeated = write.is_deletion and _was_terminating(step)
    life.steps.append(step)
    if step.after or (step.may_have_effect and step.action in ("change", "scale")):
        life.state = step.after


def _is_creation(write: LoggedWrite) -> bool:
    """Server-side apply creates an object with a patch."""
    return not write.subresource and (write.verb == "create" or write.code == 201)


def _classify_outcome(write: LoggedWrite) -> StepOutcome:
    if write.get_option("dryRun"):
        return "dry-run"
    if 200 <= write.code < 300:
        return "done"
    # A write may be committed after its timeout, and a collection may be deleted in part before a conflict.
    may_be_done = write.code in (408, 499) or (write.code == 409 and write.verb == "deletecollection")
    return "refused" if 300 <= write.code < 500 and not may_be_done else "unknown"


def _classify_action(write: LoggedWrite, name: ObjectName, returned: Object) -> StepAction:
    if write.subresource in _SUBRESOURCES:
        return _SUBRESOURCES[write.subresource]
    if _is_creation(write):
        return "create"
    if not write.is_deletion:
        return "change"
    # A kubelet only completes a deletion that another client has requested, unless the pod mirrors a static one.
    is_mirror = at(returned, "metadata", "annotations", "kubernetes.io/config.mirror")
    return "remove" if write.actor == "kubelet" and name.resource == "pods" and not is_mirror else "delete"


def _read_returned(write: LoggedWrite, name: ObjectName) -> Object:
    objects = read_maps(write.response, "items") if write.verb == "deletecollection" else [write.response]
    return next((value for value in objects if read_text(value, "metadata", "name") == name.name), {})


def _compute_state(step: LifeStep, returned: Object) -> Object:
    write = step.write
    if step.action == "bind":
        return _set_in_spec(step.before, "nodeName", read_text(write.sent, "target", "name") or None)
    if step.action == "scale":
        return _set_in_spec(step.before, "replicas", step.count_replicas()[1])
    if returned.get("kind") == "PartialObjectMetadata":
        return step.before | {"metadata": returned["metadata"]}
    sends_object = write.verb in ("create", "update") and step.action != "evict" and isinstance(write.sent, dict)
    return returned or (write.sent if sends_object else {})


def _set_in_spec(state: Object, name: str, value: object) -> Object:
    spec = state.get("spec")
    return state | {"spec": spec | {name: value}} if isinstance(spec, dict) and value is not None else {}


def _was_terminating(step: LifeStep) -> bool:
    """The deletion of a collection returns the objects as they were before it."""
    states = [step.before, step.after] if step.write.verb == "deletecollection" else [step.before]
    return any(at(state, "metadata", "deletionTimestamp") for state in states)


def _mark_late_deletions(life: Life) -> None:
    """The response to an eviction has no pod, so only a later state may show that the pod was already terminating."""
    first = min(filter(None, (_read_deletion_start(step.after) for step in life.steps)), default=inf)
    for step in life.steps:
        if step.write.is_deletion and step.write.began - CLOCK_SKEW_S > first:
            step.is_repeated = True


def _read_deletion_start(state: Object) -> int | None:
    """Return the latest time at which the deletion of a terminating object can have started.

    A deletionTimestamp is the time of the first request plus the grace period, rounded down to seconds.
    """
    deadline = read_time(state, "metadata", "deletionTimestamp")
    grace_s = read_number(state, "metadata", "deletionGracePeriodSeconds") or 0
    return None if deadline is None else int(deadline) + 1 - grace_s


def _is_member(life: Life, write: LoggedWrite) -> bool | None:
    """Whether a deleted collection whose items are not logged has contained an object; None if the log does not show that."""
    # A kubelet soon confirms the deletion of a pod. Until then, a request without a body may have been a dry run.
    if any(step.is_certain or life.name.resource != "pods" for step in life.list_done("delete", "evict", "remove")):
        return False
    if write.actor == "namespace-controller" or write.deletes_definition:  # These select all objects, and no new one can follow.
        return True
    if not write.has_query or "limit" in write.query:
        return None
    labels = write.query.get("labelSelector", "")
    fields = write.query.get("fieldSelector", "")
    if not labels and not fields:
        return life.has_existed or None  # Without bodies, a later creation with a generated name is not recognised.
    if not life.state or "status." in fields:  # Many policies omit the writes of a status.
        return None
    return matches(msgspec.json.encode(life.state), labels, fields)


def _select(value: Any, patch: Any) -> Any:
    """Return the fields of a value that a patch names, without the directives of a strategic merge patch."""
    if not isinstance(value, dict) or not isinstance(patch, dict):
        return value
    parts = {key.removeprefix("$deleteFromPrimitiveList/"): part for key, part in patch.items()}
    if "stringData" in parts:  # A Secret stores it as data.
        parts["data"] = None
    return {key: _select(value[key], part) for key, part in parts.items() if key in value and not key.startswith("$")}
