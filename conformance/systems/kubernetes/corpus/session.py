"""Performs the actions of one case through an API server, real or not, and observes what comes of them.

The owner of a session calls `begin`, `perform` for each action, and `observe` at the end of the step. Meanwhile it calls `note`
for each write to an object of the case, and `note_event` for each Event. It makes the API server forbid what `refusal` names.
"""

from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.corpus.case import (
    Action,
    Answer,
    Bind,
    Create,
    Delete,
    Evict,
    Object,
    Observation,
    Patch,
    Refuse,
)
from kubeproof.conformance.systems.kubernetes.corpus.families import KINDS, Family, get_path
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import Placeholders, differ_only_in_omitted, encode
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES, create, delete_by_name, merge
from kubeproof.impl.client.times import timestamp

Send = Callable[[Request], Response]
"""Sends a request as the user."""
INVALID = 422
NODE_LIFECYCLE = "node-lifecycle-controller"
REASONS = frozenset(
    {"SuccessfulCreate", "FailedCreate", "SuccessfulDelete", "FailedDelete", "ScalingReplicaSet", "SuccessfulRescale"}
    | {"Completed", "Suspended", "Resumed", "BackoffLimitExceeded", "DeadlineExceeded", "PodFailurePolicy"}
    | {"SawCompletedJob", "MissingJob", "JobAlreadyActive", "Scheduled", "FailedScheduling", "Preempted"}
)
"""The reasons of the Events that are compared: those for which users look, and on which they alert."""


class _Stored(NamedTuple):
    kind: str
    value: Object
    step: int
    """The step in which it was created."""


class Session:
    """One case in its own namespace. `state` has the normal form of each object at the end of the last step."""

    def __init__(self, send: Send, family: Family, namespace: str) -> None:
        self.family = family
        self.namespace = namespace
        self.state: dict[str, Object] = {}
        self.refusal: Refuse | None = None
        self._send = send
        self._placeholders = Placeholders(namespace)
        self._witness = f"{namespace}-witness"
        self._start = 0.0
        self._objects: dict[str, _Stored] = {}
        self._forms: dict[str, tuple[str, Object]] = {}
        """The normal form of each object that has not changed since it was observed, as text and as a value, by its uid."""
        self._names: dict[str, str] = {}
        """The actual name of each object of `state`."""
        self._reasons: set[str] = set()
        self._answers: list[Answer] = []
        self._created = Counter[str]()
        self._events: list[str] = []
        self._last_writes: dict[str, float] = {}

    def begin(self, now: float) -> None:
        """Start the next step."""
        self._start = now
        self._placeholders.starts.append(int(now))
        if NODE_LIFECYCLE in self.family.components:
            self._renew_witness(now)

    def perform(self, action: Action, pause: Callable[[], None] = lambda: None) -> Answer:
        """Send the requests of an action, and call `pause` after each."""
        if isinstance(action, Refuse):
            self.refusal = action
            response = Response(200, {})
        else:
            given = msgspec.json.decode(self._placeholders.fill(encode(action)), type=type(action))
            if isinstance(given, Create):
                response = self._create(given.object, pause)
            else:
                assert not isinstance(action, Create)
                # A generated name that this run lacks must name no object, and must still be a valid one.
                name = self._names.get(f"{action.kind}/{action.name}", given.name.replace("~", "gone"))
                response = self._send(_make_request(given, get_path(action.kind, self.namespace, name), name))
            pause()
        self._answers.append(_summarise(response))
        return self._answers[-1]

    def note(self, kind: str, value: Object, now: float, *, is_gone: bool) -> None:
        """Take a write to an object of the case, as a watch reports it."""
        if kind not in self.family.kinds or value["metadata"]["name"].startswith(self._witness):
            return
        uid = value["metadata"]["uid"]
        known = self._objects.pop(uid, None)
        if known is None:
            self._created[kind] += 1
            self._placeholders.learn(kind, value)
        if not is_gone:
            self._objects[uid] = _Stored(kind, value, known.step if known else len(self._placeholders.starts))
        self._forms.pop(uid, None)
        # The scheduler counts the nodes of all cases in its message, so it writes that anew when a neighbour adds one.
        # An autoscaler lists its rivals in the order of a map, so any sync may write its message anew.
        has_unsteady_message = self.family.has_scheduler or kind == "HorizontalPodAutoscaler"
        if is_gone or not (known and has_unsteady_message and differ_only_in_omitted(known.value, value)):
            self._last_writes[kind] = round(now - self._start, 1)

    def note_event(self, event: Object) -> None:
        """Take an Event about an object of the case, in either of its API groups."""
        subject = event.get("involvedObject") or event["regarding"]
        text = f"{subject.get('kind')} {event.get('type')} {event.get('reason')}"
        if event.get("reason") in REASONS and text not in self._reasons:
            self._reasons.add(text)
            self._events.append(text)

    def observe(self) -> Observation:
        """End the step."""
        before, self.state = self.state, self._collect_state()
        changes: dict[str, Object | None] = {key: form for key, form in self.state.items() if before.get(key) != form}
        changes |= dict.fromkeys(sorted(before.keys() - self.state.keys()))
        observation = Observation(self._answers, changes, dict(self._created), sorted(self._events), self._last_writes)
        self._answers, self._created, self._events, self._last_writes = [], Counter(), [], {}
        return observation

    def _renew_witness(self, now: float) -> None:
        """Keep a node of another region ready. If no node of the cluster were, the controller would stop evicting, and so the
        case would depend on its neighbours."""
        status = {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": timestamp(now)}]}
        if len(self._placeholders.starts) == 1:
            metadata = {"name": self._witness, "labels": {"topology.kubernetes.io/region": self._witness}}
            self._send(create(NODES.path(""), {"metadata": metadata, "status": status}))
        else:
            self._send(merge(f"{NODES.path('', self._witness)}/status", {"status": status}))

    def _create(self, value: Object, pause: Callable[[], None]) -> Response:
        kind = value["kind"]
        # The API server refuses each patch of a ControllerRevision whose data was not compact and sorted, as kubectl sends it.
        body = encode(value | {"apiVersion": KINDS[kind].api_version}).encode()
        response = self._send(create(get_path(kind, self.namespace), {})._replace(body=body))
        if response.code < 300:
            metadata = response.body["metadata"]
            self._placeholders.learn(kind, response.body)  # The next action may need its uid before a watch reports it.
            if value.get("status") and kind != "Node":  # Only a node keeps the status with which it is created.
                pause()
                self._send(merge(f"{get_path(kind, self.namespace, metadata['name'])}/status", {"status": value["status"]}))
        return response

    def _collect_state(self) -> dict[str, Object]:
        """Return all objects by their keys. Those with generated names are numbered by their age, and then by their content."""
        for uid in self._objects.keys() - self._forms.keys():
            form = self._placeholders.normalise(self._objects[uid].kind, self._objects[uid].value)
            self._forms[uid] = encode(form), form
        state, numbers, self._names = {}, Counter[str](), {}
        for uid, stored in sorted(self._objects.items(), key=lambda pair: (pair[1].step, self._forms[pair[0]][0])):
            form = self._forms[uid][1]
            key = f"{stored.kind}/{form['metadata']['name']}"
            if key.endswith("~"):
                numbers[key] += 1
                key += str(numbers[key])
            state[key], self._names[key] = form, stored.value["metadata"]["name"]
        return state


def _make_request(action: Patch | Delete | Bind | Evict, path: str, name: str) -> Request:
    match action:
        case Patch():
            return merge(f"{path}/{action.subresource}" if action.subresource else path, action.patch)
        case Delete():
            return delete_by_name(path, **action.options)
        case Bind():
            binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"name": action.node}}
            return create(f"{path}/binding", binding)
        case Evict():
            return create(f"{path}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})


def _summarise(response: Response) -> Answer:
    if response.code != INVALID:
        return response.code
    causes = (response.body.get("details") or {}).get("causes") or ()
    return [INVALID, *sorted({cause.get("field", "") for cause in causes})]
