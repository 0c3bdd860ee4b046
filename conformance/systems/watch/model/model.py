"""The entry point of the model of etcd's watches: builds what `kubeproof explore` searches from a scenario's options.

`model` creates the members, the watching clients and the scripted log of writes that replaces Raft, and selects the properties
that apply. `WatchSystem` routes each step to its component, and `describe` formats states for counterexamples.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Event, Local, Message, Model, Step
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.store.model import labels as store_labels
from kubeproof.conformance.systems.store.model.log import COMPACTIONS, PROPOSALS, Proposed, Script
from kubeproof.conformance.systems.store.model.member import CRASHES, Entry, Fetch, Member, MemberComponent
from kubeproof.conformance.systems.store.model.model import VERBS as STORE_VERBS
from kubeproof.conformance.systems.store.model.model import describe as describe_store
from kubeproof.conformance.systems.store.model.model import describe_revisions, select_store_bugs
from kubeproof.conformance.systems.watch.model import labels, menu, properties
from kubeproof.conformance.systems.watch.model.client import PROGRESS, Client, ClientComponent, Watched
from kubeproof.conformance.systems.watch.model.member import BREAKS, SNAPSHOTS, WatchedMember
from kubeproof.conformance.systems.watch.model.messages import Ended, FetchSnapshot, Open, RequestProgress, Sent, Snapshot
from kubeproof.impl import store
from kubeproof.impl.store import Options, StreamState, WatchOptions
from kubeproof.impl.store.requests import WatchResponse
from kubeproof.impl.store.watch_state import Queued

VERBS = {
    **STORE_VERBS,
    "sync_unsynced": "$actor catches up its watchers that are behind",
    "retry_victims": "$actor retries the watchers whose stream was full",
    "send": "$actor sends the next response of a stream",
    "notify_progress": "$actor queues a progress notification",
    "stream_ends": "a stream of $actor breaks",
    "restore_snapshot": "$actor restores a snapshot of member $argument",
    "open_stream": "$actor opens a watch stream to member $argument",
    "request_progress": "$actor requests a progress notification",
}
"""The sentence for each kind of step."""


@dataclass(frozen=True, slots=True)
class WatchSystem:
    """The system: the members, then the clients, then the log."""

    members: tuple[WatchedMember, ...]
    clients: tuple[ClientComponent, ...]
    log: Script
    must_deliver: bool = False

    def initial(self) -> tuple[Local, ...]:
        """Return the state with empty stores, no streams and an empty log."""
        members = (member.store.initial() for member in self.members)
        return (*members, *(client.initial() for client in self.clients), Proposed())

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Yield the events of a component."""
        match state:
            case Member():
                yield from self.members[component].events(state)
            case Client():
                yield from self._get_client(component).events(state)
            case Proposed():
                yield from self.log.events(state)

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply an event. None if it is disabled."""
        match state:
            case Member():
                return self.members[component].step(state, event)
            case Client():
                return self._get_client(component).step(state, event)
        assert isinstance(state, Proposed)
        return self.log.step(state, event)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Apply a message. All messages are synchronous."""
        match state, message.body:
            case Member(), Entry() | Open() | RequestProgress() | FetchSnapshot() | Snapshot() as body:
                return self.members[component].receive(state, body)
            case Client(), Sent() | Ended() as body:
                return self._get_client(component).receive(state, body)
            case Proposed(), Fetch() as body:
                return self.log.receive(state, body)
        raise AssertionError(message)

    def _get_client(self, component: int) -> ClientComponent:
        return self.clients[component - len(self.members)]


def model(
    members: int = 1,
    clients: int = 1,
    watches: int = 1,
    start: int = 2,
    proposals: int = 3,
    compactions: int = 0,
    crashes: int = 0,
    breaks: int = 0,
    snapshots: int = 0,
    progress: int = 0,
    room: int = 1,
    batch: int = 1,
    *,
    mixed: bool = False,
    filters: bool = False,
    notifications: bool = False,
    any_progress: bool = False,
    bugs: Collection[str] = (),
    delivery: bool = False,
) -> Model:
    """Build the model: clients with `watches` each on one stream, served by any of the members, which apply one log.

    - Watches begin at revision `start`; the first write has revision 2. The first watch is of one key, the second of all keys.
    - `proposals`, `compactions`, `crashes`, `snapshots` fetched from another member, broken streams (`breaks`) and requests for
      `progress` are budgets, each shared by all components.
    - A stream buffers up to `room` responses. A watch that is behind receives up to `batch` revisions in one response.
    - The log holds puts of the first key; with `mixed` a transaction on two keys, a deletion, a put of another key and a put.
    - `filters` hide deletions. With `notifications`, members also send progress without a request.
    - With `any_progress`, progress may be requested any number of times, and must be notified eventually.
    - With `delivery`, a refinement also checks that each event is delivered in the end. That needs the whole state graph.

    Raises InvalidInput if the settings contradict each other.
    """
    if not 1 <= watches <= 2:
        raise InvalidInput("size", None, f"watches: expected 1 or 2, got {watches}")
    if snapshots and members == 1:
        raise InvalidInput("size", None, "snapshots: expected 0 with one member")
    options = Options(watch=WatchOptions(room, batch, watchers_per_sync=1), bugs=select_store_bugs(bugs))
    requests = menu.watches(watches, start, filters=filters, progress_notify=notifications)
    script = Script(menu.MIXED if mixed else menu.PUTS)
    has_victims = room < sum(properties.count_expected_revisions(request, script.list_first(proposals)) for request in requests)
    requests_progress = progress > 0 or any_progress
    log = members + clients
    budgets = {PROPOSALS: proposals, COMPACTIONS: compactions, CRASHES: crashes, BREAKS: breaks, SNAPSHOTS: snapshots}
    recoverable = [properties.define_catches_up(requests)]
    if any_progress:
        recoverable.append(properties.define_progress_is_told(requests))
    witnesses = (
        (has_victims, properties.A_VICTIM),
        (compactions, properties.A_CANCELED_WATCH),
        (start > 2, properties.A_FUTURE_WATCH),
        (breaks or crashes, properties.A_BROKEN_STREAM),
        (requests_progress, properties.PROGRESS_TOLD),
    )
    label_groups = (
        (True, (store_labels.APPLIED, *labels.ALWAYS)),
        (has_victims, (labels.RETRIED,)),
        (compactions, (store_labels.SCHEDULED, labels.CANCELED)),
        (crashes, (store_labels.COMMITTED, *store_labels.OF_CRASHES)),
        (crashes and compactions, (store_labels.CRASHED_WITHIN_COMPACTION,)),
        (breaks, (labels.BROKEN,)),
        (breaks or crashes, (labels.ENDED,)),
        (snapshots, labels.OF_SNAPSHOTS),
        (requests_progress, labels.OF_PROGRESS),
        (requests_progress and notifications, (labels.NOTIFIED,)),
    )
    return Model(
        WatchSystem(
            tuple(
                WatchedMember(
                    MemberComponent(options, number, log, asked=False, crashes=crashes > 0),
                    tuple(other for other in range(members) if snapshots and other != number),
                    breaks=breaks > 0,
                    notifies=notifications,
                )
                for number in range(members)
            ),
            tuple(ClientComponent(members + number, members, requests, requests_progress) for number in range(clients)),
            script,
            delivery,
        ),
        (*(f"member {number}" for number in range(members)), *(f"client {number}" for number in range(clients)), "log"),
        messages_max=0,
        budgets={**budgets, PROGRESS: None if any_progress else progress},
        faults=(CRASHES, BREAKS),
        always=properties.list_invariants(requests),
        recoverable=tuple(recoverable),
        sometimes=tuple(witness for is_possible, witness in witnesses if is_possible),
        labels=tuple(label for is_possible, group in label_groups if is_possible for label in group),
        describe=describe,
        verbs=VERBS,
    )


def describe(value: object) -> str:
    """Describe a local state or a message in one line."""
    match value:
        case Member(server, log):
            at = f"{describe_revisions(server.revision, server.compact_revision)}, {value.applied} of {len(log)} applied"
            return "; ".join([at, *map(_describe_stream, server.watches)])
        case Client(watches, member):
            at = "no stream" if member is None else f"stream at member {member}"
            return "; ".join([at, *(f"watch {id_} {_describe_watched(watched)}" for id_, watched in enumerate(watches, start=1))])
        case Open(_, requests):
            return ", ".join(f"watch {request.watch_id} from {request.start_revision}" for request in requests)
        case Sent(response):
            contents = _describe_contents(response.events, _get_revision(response), response.compact_revision)
            return f"watch {response.watch_id}: {contents}"
        case FetchSnapshot(_, revision):
            return f"requests a snapshot newer than revision {revision}"
        case Snapshot(member, _, log):
            return f"the store of member {member} after {len(log)} entries"
        case Ended():
            return "the stream ends"
        case RequestProgress():
            return "requests progress"
    return describe_store(value)


def _describe_stream(state: StreamState) -> str:
    """Describe a stream, like `watch 1 unsynced from 3, waiting: a at revision 2`."""
    watchers = ", ".join(
        f"watch {watcher.watch.id} {watcher.group.name.lower()} from {watcher.min_revision}" for watcher in state.watchers
    )
    waiting = [
        _describe_contents(queued.events, queued.revision, queued.compact_revision)
        for queued in state.waiting
        if isinstance(queued, Queued)
    ]
    return f"{watchers}, waiting: {', '.join(waiting) or 'nothing'}"


def _describe_watched(watched: Watched) -> str:
    """Describe what a watch has received, like `has a at revision 2, progress 4`."""
    progress = f", progress {watched.progress}" if watched.progress else ""
    canceled = f", canceled at {watched.compacted}" if watched.compacted else ""
    return f"has {_describe_events(watched.got) or 'nothing'}{progress}{canceled}"


def _describe_contents(events: Sequence[store.Event], revision: int, compact_revision: int) -> str:
    return _describe_events(events) or (f"canceled at {compact_revision}" if compact_revision else f"progress {revision}")


def _describe_events(events: Sequence[store.Event]) -> str:
    return ", ".join(f"{event.kv.key.decode()} at revision {event.kv.mod_revision}" for event in events)


def _get_revision(response: WatchResponse) -> int:
    assert response.header is not None
    return response.header.revision
