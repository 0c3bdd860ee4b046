"""The records of a run: messages in flight, and the steps that members have taken."""

from collections.abc import Iterable, Sequence

from msgspec import Struct

from kubeproof.conformance.nodes.causes import name_step
from kubeproof.conformance.nodes.long_runs.members import View
from kubeproof.conformance.nodes.node import Event
from kubeproof.conformance.nodes.protocol import Message, Result


class Packet(Struct, frozen=True, gc=False):
    """A message, with the label of the step that has sent it, and the sender's view after that step."""

    sender: int
    message: Message
    origin: int
    view: View


class Step(Struct, frozen=True, gc=False):
    """An event or a delivery at a member. Its `label` stays the same when other steps are removed from the run."""

    label: int
    member: int
    event: Event | None
    packet: Packet | None
    before: View
    after: View
    sends: Sequence[Message]
    results: Sequence[Result] = ()

    @property
    def name(self) -> str:
        """The name of the event, or the purpose of the message."""
        if self.packet:
            return self.packet.message.purpose or "message"
        assert self.event
        return self.event.name

    @property
    def is_refused(self) -> bool:
        """Whether the library has responded to the event with an error immediately."""
        return any(result.error is not None and (result.name, result.argument) == self.event for result in self.results)

    def name_cause(self) -> str:
        """Return the cause of a failure at this step, as a search names it."""
        return name_step(self.packet.message.type if self.packet else self.name)

    def has_sent(self, *purposes: str) -> bool:
        return any(message.purpose in purposes for message in self.sends)


def read_targets(change: Event, kinds: str) -> set[int]:
    """Return the members that a change such as "r3 v4" makes voters (v), makes non-voters (l), or removes (r)."""
    return {int(word[1:]) for word in str(change.argument).split() if word[0] in kinds and word[1:].isdecimal()}


def name_members(numbers: Iterable[int]) -> str:
    """Return words such as "members 1 and 3"."""
    names = [str(number) for number in sorted(numbers)]
    if len(names) > 1:
        return f"members {', '.join(names[:-1])} and {names[-1]}"
    return f"member {names[0]}" if names else "no member"
