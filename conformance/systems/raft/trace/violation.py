"""The exception by which the Raft trace checkers reject an event, and its wording for users.

A `WrongEvent` names the broken property, the node, and the expected and actual value. Its `Evidence` cites the earlier lines
that make the event wrong, such as the first vote when a node votes twice. If the trace is at fault instead of the
implementation, the checkers raise `CannotBeJudged`.
"""

from collections.abc import Iterable
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.run.reading.format import CannotBeJudged, Rejected, TraceFinding
from kubeproof.conformance.run.results.details import evidence as reported
from kubeproof.conformance.run.text.english import LONGEST_TEXT, shortened
from kubeproof.conformance.systems.raft.trace.guards import VOTED_FOR_NO_OTHER, Guard
from kubeproof.conformance.systems.raft.trace.properties import NO_PANIC, Property

__all__ = ["CannotBeJudged", "Deed", "Evidence", "WrongEvent", "shortened"]

FIELD_WORDS = {
    "actor": "the leader",
    "args.changes": "the change",
    "args.index": "the index",
    "args.term/payload": "the applied entry",
    "args.voters": "the voters",
    "log": "its log",
    "message": "the message",
    "message.commit": "the commit index in the message",
    "message.entries": "the entries in the message",
    "message.from": "the sender of the message",
    "message.index": "the index in the message",
    "message.log_term": "the log term in the message",
    "message.log_term/index": "the last entry in its request",
    "message.reject_hint": "the index that its rejection suggests",
    "message.snapshot.index": "the index of the snapshot",
    "message.term": "the term of the message",
    "message.to": "the receiver of the message",
    "last term/index of the candidate": "the candidate's last entry",
    "state.commit": "its commit index",
    "state.last_index": "its last log index",
    "state.role": "its role",
    "state.term": "its term",
    "state.term/vote": "its term and vote",
    "state.vote": "its vote",
    "state.voters": "its voters",
    "state.voters_outgoing": "its outgoing voters",
}
"""What messages call the fields of an event. The others, such as "action", need no mention."""


class Evidence(NamedTuple):
    """An earlier event that matters here: its line and what happened there."""

    line: int
    what: str


class Deed(NamedTuple):
    """What a node does wrong, as a sentence without its subject: "votes twice"."""

    predicate: str


class WrongEvent(Rejected):
    """Raised when the current event breaks a property.

    `reason` says briefly what is wrong. `field` is the event's field that reveals it, with the `expected` and the `seen` value.
    `guard` is the precondition in a specification that the event fails, if there is one. `index` is that of the wrong entry,
    if the field has several.

    The checker sets the rest afterwards. `line` and `event` count from 1, and all earlier events were accepted. `proviso` is an
    assumption about the trace. If `happened` describes the event in a sentence, the message omits the names of fields.
    """

    def __init__(
        self,
        broken: Property,
        node: str,
        reason: Deed | str,
        field: str = "",
        expected: object = "",
        seen: object = "",
        evidence: Iterable[Evidence | None] = (),
        guard: Guard | None = None,
        *,
        index: int | None = None,
    ) -> None:
        self.node = shortened(node)
        if isinstance(reason, Deed):
            predicate = shortened(reason.predicate, LONGEST_TEXT - len("it "))
            self.reason = f"it {predicate}"
            self._news = f"node {self.node} {predicate}"
        else:
            self.reason = shortened(reason)
            self._news = f"node {self.node}: {self.reason}"
        super().__init__(broken.id, self.reason)
        position = "" if index is None else f", index {index}"
        self.field = field + position
        self._field_words = FIELD_WORDS[field] + position if field in FIELD_WORDS else ""
        self.expected = shortened(str(expected))
        self.seen = shortened(str(seen))
        self.evidence = tuple(sorted(Evidence(line, shortened(what)) for line, what in filter(None, evidence)))
        self.guard = guard
        self.line = 0
        self.event = 0
        self.proviso = self.happened = ""

    @property
    def message(self) -> str:
        """One sentence for people."""
        return self._describe_difference() + self.proviso

    def make_finding(self) -> TraceFinding:
        """Return the violation, with the wrong value as its cause."""
        return TraceFinding(self.property, self.message, sentence=self._news + self.proviso, cause=self._contrast())

    def _describe_difference(self) -> str:
        return "; ".join(filter(None, (self._news, self._contrast())))

    def _contrast(self) -> str:
        # The reasons of a second vote name both votes.
        if self.guard == VOTED_FOR_NO_OTHER or not self.expected or self.property == NO_PANIC.id:
            return ""
        field = f"{self._field_words}: " if self._field_words and not self.happened else ""
        return f"{field}expected {self.expected}, got {self.seen}"

    def details(self, path: str | None) -> reported.RejectionDetails:
        """Return the violation as details of a result. `path` is the file of the trace."""
        evidence = [*self.evidence, Evidence(self.line, shortened(self.happened) or self._describe_difference())]
        return reported.RejectionDetails(
            citation=reported.Citation.TRACE_ORDER,
            line=self.line,
            event=self.event,
            accepted=self.event - 1,
            node=self.node,
            reason=self.reason,
            rules="raft" if self.happened else "etcd",
            guard=UNSET if self.guard is None else reported.FailedGuard(*self.guard),
            field=self.field,
            expected=self.expected,
            seen=self.seen,
            evidence=[reported.Evidence(path, line, what) for line, what in evidence],
        )
