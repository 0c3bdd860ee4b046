"""The members of one run and the messages between them. Every step goes through here, and is checked."""

from collections.abc import Iterable, Sequence

from kubeproof.conformance.nodes.causes import name_panic
from kubeproof.conformance.nodes.long_runs.authority import Authority
from kubeproof.conformance.nodes.long_runs.features import Features
from kubeproof.conformance.nodes.long_runs.members import READ, SERVED, TICK, Library, Outcome
from kubeproof.conformance.nodes.long_runs.properties import Failed, Record
from kubeproof.conformance.nodes.long_runs.reads import Reads
from kubeproof.conformance.nodes.long_runs.safety import Safety
from kubeproof.conformance.nodes.long_runs.steps import Packet, Step, read_targets
from kubeproof.conformance.nodes.node import CAMPAIGN, PROPOSE, Event, Panic, Role
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.raft.model.member import CHANGE, WRITE

CAMPAIGN_WHILE_WRITING = "a sole voter fails an assertion as it campaigns during a write"


class Cluster:
    """A new cluster. A step raises Failed for a violation after which the run cannot go on."""

    def __init__(self, library: Library, features: Features) -> None:
        self.library = library
        self.features = features
        self._members = dict(enumerate(library.members[: features.members], 1))
        self.views = {
            number: member.start(number, features.members, features.options) for number, member in self._members.items()
        }
        if not any(view.membership.voters for view in self.views.values()):  # Each quorum would seem too small.
            raise InvalidInput(library.name, None, "expected `voters` in the response to `observe` in a long run, got none")
        self.flight: list[Packet] = []
        self.history: list[Step] = []
        self.record = Record()
        self.checked = self.record.checked
        self.safety = Safety(self.record)
        self.authority = Authority(self.record, as_v2=bool(features.options.get("as_v2")))
        self.reads = Reads(self.record, by_lease=bool(features.options.get("lease_based_reads")))
        self.dismissed: set[int] = set()
        """The members whose removal or demotion was requested."""
        self._removed: set[int] = set()

    def find_leader(self, among: frozenset[int] | None = None) -> int:
        """Return the leader with the highest term, or 0."""
        leaders = [
            (view.state.term, number)
            for number, view in self.views.items()
            if view.state.role is Role.LEADER and (among is None or number in among)
        ]
        return max(leaders)[1] if leaders else 0

    def is_allowed(self, event: Event) -> bool:
        """Return whether an administrator may do this. In etcd-io/raft, the id of a removed member must not be used again."""
        if event.name != CHANGE:
            return True
        return self._removed.isdisjoint(read_targets(event, "vl"))

    def take(self, number: int, event: Event, label: int) -> None:
        """Take an event. The label also names a command or a read."""
        if event.name in (PROPOSE, READ):
            event = Event(event.name, label)
        if event.name == CHANGE:
            self._removed |= read_targets(event, "r")
            self.dismissed |= read_targets(event, "rl")
        self.step(number, [event], [label])

    def deliver(self, packet: Packet, label: int) -> None:
        """Deliver a message. The caller takes it out of `flight`."""
        self.step(packet.message.to, [packet], [label])

    def step(self, number: int, causes: Sequence[Event | Packet], labels: Iterable[int]) -> None:
        """Let a member take some ticks and messages in a row."""
        outcomes = self._members[number].step(causes)
        for cause, label in zip(causes, labels, strict=False):
            event, packet = (cause, None) if isinstance(cause, Event) else (None, cause)
            try:
                outcome = next(outcomes)
            except Panic as panic:
                raise self._explain_panic(panic, label, number, event, packet) from None
            self._check(outcome, label, number, event, packet)

    def _check(self, outcome: Outcome, label: int, number: int, event: Event | None, packet: Packet | None) -> None:
        view, sends, results = outcome
        step = Step(label, number, event, packet, self.views[number], view, sends, results)
        self.history.append(step)
        self.views[number] = view
        self.safety.check(step)
        self.authority.check(step)
        self.reads.note(step)
        for result in results:
            self.safety.check_result(step, result)
            if result.name == READ and result.error:
                self.reads.refused.add(result.argument)
        for message in sends:
            if message.type == SERVED:
                self.reads.check(step, message)
            elif message.to in self.views:
                self.flight.append(Packet(number, message, label, view))

    def _explain_panic(self, panic: Panic, label: int, number: int, event: Event | None, packet: Packet | None) -> Failed:
        view = self.views[number]
        self.history.append(Step(label, number, event, packet, view, view, ()))
        text = str(panic).strip().partition("\n")[0]
        cause = name_panic(text)
        is_timeout = event is not None and event.name in (CAMPAIGN, TICK) and view.state.role is Role.FOLLOWER
        if is_timeout and view.membership.electorate == {number} and view.offers(WRITE) and text.startswith("assertion"):
            cause = CAMPAIGN_WHILE_WRITING
        return Failed("no_panic", cause, f"member {number} panics: {shortened(text)}")
