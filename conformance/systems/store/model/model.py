"""Assembles the model of etcd's store for `kubeproof explore`, from the sizes and options of a scenario.

`model` creates the members (member.py) and their shared log (log.py), and selects the requests (menu.py) and the properties
(properties.py). A *budget* limits how often an event, such as a crash, may happen on one path. The package's docstring lists
the events and the abstractions.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Event, Local, Message, Model, Step
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.store.model import labels, menu, properties
from kubeproof.conformance.systems.store.model.log import COMPACTIONS, PROPOSALS, LogComponent, Proposed
from kubeproof.conformance.systems.store.model.member import CRASHES, Entry, Fetch, Member, MemberComponent, ReadIndex
from kubeproof.impl.store import KNOWN_BUGS, Bugs, Options, Server, StoreError
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest, Request

VERBS = {
    "propose": "a client's write is committed to the log",
    "propose_compaction": "a compaction is committed to the log",
    "apply": "$actor applies the next entry",
    "replay": "$actor applies an entry again after its restart",
    "backend_commit": "$actor commits its backend to disk",
    "compact_remove_batch": "$actor removes a batch of compacted records",
    "crash": "$actor crashes and restarts",
    "read": "$actor serves a read at revision $argument",
    "tell_revision": "$actor tells a client its revision",
    "read_sorted": "$actor gets a read with an unknown sort target",
}
"""The sentence for each kind of step."""


@dataclass(frozen=True, slots=True)
class StoreSystem:
    """The system: the members, then the log."""

    members: tuple[MemberComponent, ...]
    log: LogComponent

    def initial(self) -> tuple[Local, ...]:
        """Return empty stores and an empty log."""
        return (*(member.initial() for member in self.members), Proposed())

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Yield the events of a member, or the proposals of clients."""
        if isinstance(state, Member):
            yield from self.members[component].events(state)
        else:
            yield from self.log.events(_cast_to_log(state))

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply an event. Returns None if it is disabled."""
        if isinstance(state, Member):
            return self.members[component].step(state, event)
        return self.log.step(_cast_to_log(state), event)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Apply a message. All messages are synchronous calls of the log and its responses."""
        body = message.body
        if isinstance(state, Member):
            assert isinstance(body, Entry)
            return self.members[component].receive(state, body)
        assert isinstance(body, Fetch | ReadIndex)
        return self.log.receive(_cast_to_log(state), body)


def model(
    members: int = 1,
    keys: int = 1,
    proposals: int = 3,
    compactions: int = 0,
    crashes: int = 0,
    batch: int = 1,
    *,
    compares: bool = False,
    past_reads: bool = False,
    leases: bool = False,
    open_ranges: bool = False,
    keep_values: bool = False,
    unknown_sort: bool = False,
    any_changes: bool = False,
    any_history: bool = False,
    bugs: Collection[str] = (),
) -> Model:
    """Build the model: members that apply one log.

    - Clients put `keys` keys and delete the first one. `proposals`, `compactions` and `crashes` are budgets, each shared by all
      members.
    - A compaction removes `batch` records between two sync points. The backend may also commit at any other moment.
    - Crashes may occur at any moment.
    - With `compares`, transactions have compares; with `past_reads`, they read a revision that may be compacted.
    - `leases` are granted, checkpointed and revoked.
    - `open_ranges` and `keep_values` delete to the end of the key space and put a deleted key, unless that is rejected.
    - `unknown_sort` reads a range with an unknown sort target.
    - `any_changes` disables the check that a revision changes a key only once, `any_history` the check of the history kept for
      watchers. Only the consequences are checked then.

    Raises InvalidInput if the settings contradict each other.
    """
    if not 1 <= keys <= len(menu.KEYS):
        raise InvalidInput("size", None, f"keys: expected 1 to {len(menu.KEYS)}, got {keys}")
    options = Options(compaction_batch_limit=batch, bugs=select_store_bugs(bugs))
    requests: list[Request] = [PutRequest(key, menu.VALUE) for key in menu.KEYS[:keys]]
    requests.append(DeleteRangeRequest(menu.KEYS[0]))
    if compares:
        requests += [menu.TOGGLE, menu.DELETE_FIRST]
    if past_reads:
        requests.append(menu.PUT_AND_READ_PAST)
    if leases:
        requests += menu.LEASES
    if open_ranges:
        requests.append(menu.PUT_AGAIN)
    if keep_values:
        requests.append(menu.KEEP_VALUE)
    expected_labels = [*labels.ALWAYS]
    if compactions:
        expected_labels += labels.OF_COMPACTIONS
    if crashes:
        expected_labels += labels.OF_CRASHES
    if crashes and compactions:
        expected_labels.append(labels.CRASHED_WITHIN_COMPACTION)
    if unknown_sort:
        expected_labels.append(labels.READ_REFUSED)
    if leases or (past_reads and compactions):
        expected_labels.append(labels.REFUSED)
    witnesses = [properties.A_PAST]
    if crashes:
        witnesses.append(properties.A_REPLAY)
    if compactions:
        witnesses.append(properties.AN_INTERRUPTED_COMPACTION)
    if compactions and members > 1:
        witnesses.append(properties.MEMBERS_APART)
    invariants = properties.make_invariants(options)
    omitted = {
        "members_agree": members == 1,
        "one_change_of_a_key": any_changes,
        "history_is_kept": any_history,
        "leases_are_of_log": not leases,
    }
    return Model(
        StoreSystem(
            tuple(
                MemberComponent(options, number, members, asked=number == 0, crashes=crashes > 0, sorts=unknown_sort)
                for number in range(members)
            ),
            LogComponent(tuple(_filter_accepted(options, requests))),
        ),
        (*(f"member {number}" for number in range(members)), "log"),
        messages_max=0,
        budgets={PROPOSALS: proposals, COMPACTIONS: compactions, CRASHES: crashes},
        faults=(CRASHES,),
        always=tuple(invariant for id_, invariant in invariants.items() if not omitted.get(id_)),
        sometimes=tuple(witnesses),
        labels=tuple(expected_labels),
        describe=describe,
        verbs=VERBS,
    )


def describe(value: object) -> str:
    """Return a short description of a local state or a message."""
    match value:
        case Member(server, log, panic):
            records = ", ".join(f"{main}.{sub}" for (main, sub), _ in server.written.key)
            at = describe_revisions(server.revision, server.compact_revision)
            kept = f"records {records or 'none'} ({len(server.committed.key)} committed)"
            return f"panicked: {panic}" if panic else f"{at}, {value.applied} of {len(log)} applied, {kept}"
        case Proposed(log):
            return ", ".join(map(menu.describe_request, log)) or "nothing"
        case Fetch(_, place):
            return f"requests entry {place + 1}"
        case Entry(request):
            return menu.describe_request(request)
    return "checks whether it has the complete log"


def describe_revisions(revision: int, compact_revision: int) -> str:
    """Describe a store's revision, and that of its compaction if it has had one."""
    return f"revision {revision}, compacted {compact_revision}" if compact_revision > 0 else f"revision {revision}"


def _filter_accepted(options: Options, requests: Collection[Request]) -> Iterator[Request]:
    """Yield the requests that a server does not reject before consensus."""
    server = Server(options)
    for request in requests:
        try:
            server.check(request)
        except StoreError:
            continue
        yield request


def _cast_to_log(state: Local) -> Proposed:
    assert isinstance(state, Proposed)
    return state


def select_store_bugs(names: Collection[str]) -> Bugs:
    """Return the bugs with these names. Raises InvalidInput for an unknown name."""
    require_known("bugs", names, KNOWN_BUGS)
    return Bugs(**dict.fromkeys(names, True))
