"""Plants wrong writes of controllers in an audit log, and finds what `kubeproof check` calls them.

Each mutation alters a value that an accepted write has set, or aims a deletion at an object that stayed. It is flagged if the
result names its line as a violation, as unconfirmed or as unexplained, and does not for the unedited log. To save time, mutations
in different namespaces share a log, in which only the mutated controllers of these namespaces are compared with the reference.

Mutations know nothing of controllers, so a few are legal, as when two pods tie for deletion. An altered name refers to nothing.
"""

import random
import re
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from copy import deepcopy
from datetime import datetime
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

import msgspec

from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.kubernetes.logs import explanations
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation import engine
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation
from kubeproof.conformance.systems.kubernetes.write_validation.budget import Budget
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.explainer import Explainer
from kubeproof.conformance.systems.kubernetes.write_validation.omissions import Roster
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Subject
from kubeproof.impl.client.requests import Object

Field = tuple[str | int, ...]

BATCHES = 8
"""By default, a namespace gets at most so many mutations."""
COMPONENTS = ("kube-controller-manager/", "kube-scheduler/")
BODIES = ("requestObject", "responseObject")
FLAGGED = ("violated", "unconfirmed", "unexplained")
UNALTERED = re.compile(
    r"^(kind|apiVersion|metadata\.(name|generateName|namespace|uid|resourceVersion|generation))$"
    r"|managedFields|\$|(?i:time|timestamp|message)$"
)
"""The identity of an object, the directives of patches, times and prose."""
METADATA_ONLY_ON_EKS = ("coordination.k8s.io", "discovery.k8s.io", "resource.k8s.io")
"""The policy in aws/aws-eks-best-practices lists the groups whose bodies are logged, and these are not among them."""


class Mutation(NamedTuple):
    """One wrong write: its index in the log, a description, and the events that differ because of it."""

    position: int
    what: str
    edits: dict[int, Object]


def list_values(value: Any, field: Field = ()) -> Iterator[tuple[Field, Any]]:
    """Yield each scalar of a body with its path."""
    if isinstance(value, dict | list):
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            yield from list_values(part, (*field, key))
    elif value not in (None, ""):
        yield field, value


def format_field(field: Field) -> str:
    """Return a path with dots."""
    return ".".join(map(str, field))


def alter(value: Any) -> Any:
    """Return another value of the same form."""
    if isinstance(value, bool):
        return not value
    if not isinstance(value, str):
        return value + 1
    if value in ("True", "False"):
        return str(value == "False")
    altered, count = re.subn(r"^\d+", lambda number: str(int(number[0]) + 1), value)
    return altered if count else value + "x"


def alter_field(body: Any, field: Field, value: Any) -> bool:
    """Alter a field of a body if it has this value, and tell whether it had."""
    if (field, value) not in list_values(body):
        return False
    for key in field[:-1]:
        body = body[key]
    body[field[-1]] = alter(value)
    return True


def get_uid(event: Object) -> str:
    """Return the uid of the object in a response, or an empty string."""
    return str(event.get("responseObject", {}).get("metadata", {}).get("uid", ""))


def is_controller_write(event: Object) -> bool:
    """Tell whether this is an accepted write of one object by a built-in controller, other than of a Lease."""
    if not event.get("userAgent", "").startswith(COMPONENTS) or event["verb"] not in ("create", "update", "patch", "delete"):
        return False
    return "requestObject" in event and event["responseStatus"]["code"] < 300 and event["objectRef"]["resource"] != "leases"


class Mutator:
    """Draws mutations of one log."""

    def __init__(self, events: list[Object], seed: int) -> None:
        self._events = events
        self._random = random.Random(seed)
        self._versions: dict[str, list[int]] = defaultdict(list)
        for position, event in enumerate(events):
            if get_uid(event) and event["responseObject"]["kind"] != "Scale":
                self._versions[get_uid(event)].append(position)

    def draw_batches(self, count: int, per_namespace: int = BATCHES) -> list[list[Mutation]]:
        """Return up to `count` mutations of different writes, in batches that have at most one in each namespace."""
        writes = [position for position, event in enumerate(self._events) if is_controller_write(event)]
        self._random.shuffle(writes)
        batches: dict[tuple[bool, int], list[Mutation]] = defaultdict(list)
        drawn: dict[str, Counter[bool]] = defaultdict(Counter)
        for position in writes:
            own = drawn[self._events[position]["objectRef"].get("namespace", "")]
            # An object that outlives its deletion looks like a restore of etcd, which is a gap for the whole log.
            is_deletion = self._events[position]["verb"] == "delete"
            if count and own.total() < per_namespace and (mutation := self._mutate(position)):
                batches[is_deletion, own[is_deletion]].append(mutation)
                own[is_deletion] += 1
                count -= 1
        return [*batches.values()]

    def _mutate(self, position: int) -> Mutation | None:
        if self._events[position]["verb"] == "delete":
            return self._redirect_deletion(position)
        if self._events[position]["objectRef"].get("subresource") == "binding":
            return self._redirect_binding(position)
        return self._alter_write(position)

    def _alter_write(self, position: int) -> Mutation | None:
        """Alter a value that the write has changed, also in the later versions of the object that keep it."""
        event = self._events[position]
        versions = self._versions.get(get_uid(event), [])
        earlier = [self._events[version]["responseObject"] for version in versions if version < position]
        changed = set(list_values(event["responseObject" if versions else "requestObject"]))
        if earlier:
            changed -= set(list_values(earlier[-1]))
        sent = list_values(event["requestObject"])
        choices = [(field, value) for field, value in sent if (field, value) in changed]
        choices = [(field, value) for field, value in choices if not UNALTERED.search(format_field(field))]
        if event["objectRef"].get("subresource") == "status":
            choices = [(field, value) for field, value in choices if field[0] != "spec"]  # The API server ignores it.
        if not choices:
            return None
        field, value = self._random.choice(choices)
        edits = {}
        for later in [position, *[version for version in versions if version > position]]:
            edited = deepcopy(self._events[later])
            altered = [alter_field(edited.get(body), field, value) for body in BODIES]
            if not any(altered):
                break
            edits[later] = edited
        return Mutation(position, f"{format_field(field)}: {value} becomes {alter(value)}", edits)

    def _redirect_binding(self, position: int) -> Mutation:
        """Bind a pod to a node that does not exist. Its later versions agree, or the log would seem to lack a request."""
        binding = self._events[position]["requestObject"]
        node = binding["target"]["name"]
        versions = self._versions.get(binding["metadata"]["uid"], [])
        edits = {version: deepcopy(self._events[version]) for version in [position, *versions]}
        alter_field(edits[position]["requestObject"], ("target", "name"), node)
        for event, body in product(edits.values(), BODIES):
            alter_field(event.get(body), ("spec", "nodeName"), node)
        return Mutation(position, f"binds to {alter(node)} instead", edits)

    def _redirect_deletion(self, position: int) -> Mutation | None:
        """Delete another object of the collection, which a later response shows as not deleted."""
        event = deepcopy(self._events[position])
        deleted = event["responseObject"]
        staying = [
            other
            for other in self._list_staying(position)
            if other["kind"] == deleted["kind"] and other["metadata"].get("namespace") == deleted["metadata"].get("namespace")
        ]
        if not staying:
            return None
        other = self._random.choice(staying)
        name = other["metadata"]["name"]
        marks = {key: value for key, value in deleted["metadata"].items() if key.startswith(("deletion", "resourceVersion"))}
        event["requestURI"] = f"{event['requestURI'].rpartition('/')[0]}/{name}"
        event["objectRef"]["name"] = name
        event["responseObject"] = other | {"metadata": other["metadata"] | marks}
        if "preconditions" in event["requestObject"]:
            event["requestObject"]["preconditions"] = {"uid": other["metadata"]["uid"]}
        return Mutation(position, f"deletes {name} instead", {position: event})

    def _list_staying(self, position: int) -> Iterator[Object]:
        for versions in self._versions.values():
            earlier = [self._events[version]["responseObject"] for version in versions if version < position]
            later = [self._events[version]["responseObject"] for version in versions if version > position]
            if earlier and later and position not in versions and "deletionTimestamp" not in later[0]["metadata"]:
                yield earlier[-1]


def lower_to_eks(event: Object) -> Object:
    """Return an event without the bodies that EKS omits."""
    target = event.get("objectRef", {})
    if event["level"] == "Metadata" or target.get("apiGroup") in METADATA_ONLY_ON_EKS:
        return {key: part for key, part in event.items() if key not in BODIES} | {"level": "Metadata"}
    is_kubelet_status = target.get("subresource") == "status" and "system:nodes" in event["user"].get("groups", ())
    if is_kubelet_status or event["verb"] in ("get", "list", "deletecollection"):
        return {key: part for key, part in event.items() if key != "responseObject"} | {"level": "Request"}
    return event


def check_log(events: list[Object], is_eks: bool, snapshot: Path | None) -> Result:
    """Check a log, and list all writes that are not explained."""
    with tempfile.TemporaryDirectory() as folder, patch.object(explanations, "LISTED", sys.maxsize):
        path = Path(folder, "audit.log")
        path.write_bytes(msgspec.json.Encoder().encode_lines(map(lower_to_eks, events) if is_eks else events))
        if snapshot:
            return check_merged([str(path), str(snapshot)], None, Limits())
        return check_file(str(path), None, Limits())


def list_outcomes(result: Result) -> dict[int | None, str]:
    """Return what a result calls each line that it names."""
    details = result.get_details(CheckDetails)
    outcomes: dict[int | None, str] = {}
    for write in details.unexplained_writes or ():
        if write.status != "missing":
            outcomes[write.line] = write.status if write.doubt else "violated"
    for outcome, violations in (("unconfirmed", details.unconfirmed), ("violated", details.violations)):
        for violation in violations or ():
            # Rules of the store cite two lines that contradict each other, which the editing itself can cause.
            if len(violation.evidence) == 1 and outcomes.get(violation.evidence[0].line) != "violated":
                outcomes[violation.evidence[0].line] = outcome
    return outcomes


class _ShortExplainer(Explainer):
    """Spends nothing on the writes after the last mutated one. They often differ because of it, and do not count."""

    last_began = 0.0

    def _explain(self, call: Call) -> Deviation | None:
        if call.began > self.last_began:
            self._budget = Budget(0)
        return super()._explain(call)


@contextmanager
def explain_only(events: list[Object]) -> Iterator[None]:
    """Skip the independent groups of writes that have none of some events, and the search for missing writes."""
    times = {round(datetime.fromisoformat(event["stageTimestamp"]).timestamp(), 4) for event in events}

    def make_explainer(subject: Subject, store: Store, calls: list[Call], budget: Budget, hinted: Store | None) -> Explainer:
        mutated = [call for call in calls if round(call.ended, 4) in times]
        keys = {key for call in mutated if call.body is not None for key in subject.find_keys(call, store)}
        if mutated and subject.name == SCHEDULER:  # Its group has all namespaces, but each pod is explained by itself.
            calls = [call for call in calls if call in mutated or not keys.isdisjoint(subject.find_keys(call, store))]
        explainer = _ShortExplainer(subject, store, calls if mutated else [], budget, hinted)
        explainer.last_began = max((call.began for call in mutated), default=0)
        return explainer

    with (
        patch.object(engine, "Explainer", make_explainer),
        patch.object(Roster, "find_omissions", lambda *_: ()),
    ):
        yield


def check_batch(events: list[Object], batch: list[Mutation], is_eks: bool, snapshot: Path | None = None) -> dict[int, str]:
    """Return the outcome of each mutation by its line."""
    edits = {position: event for mutation in batch for position, event in mutation.edits.items()}
    with explain_only([events[mutation.position] for mutation in batch]):
        result = check_log([edits.get(position, event) for position, event in enumerate(events)], is_eks, snapshot)
    named = list_outcomes(result)
    return {mutation.position + 1: named.get(mutation.position + 1, "unnoticed") for mutation in batch}
