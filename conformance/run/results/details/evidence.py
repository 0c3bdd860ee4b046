"""The parts with which several kinds of result explain a violation: lines of the input, and the rejected event."""

from enum import StrEnum

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.place import Place as Place


class Evidence(Struct, frozen=True, order=True):
    """A line of the input, or a step of a counterexample, that has led to a violation."""

    file: str | None
    """The file; null if it stands in none."""
    line: int | None
    """The line, counted from 1; null for a step of a counterexample, and in multi-line JSON."""
    what: str
    """What happened there."""


class Citation(StrEnum):
    """What the evidence of a checker is, unless it is lines of which the first completes the violation."""

    TRACE_ORDER = "trace-order"
    """Lines in the order of the trace, so that the last completes the violation."""
    INVOCATIONS = "invocations"
    """The invocations in a client history. Their completions are in `wrong_response`."""
    STEPS = "steps"
    """The steps of a counterexample."""


class Edit(Struct, frozen=True, order=True):
    """Replaces whole lines of a file. An absent file is created, and one of which nothing remains is deleted."""

    file: str
    """The file."""
    line: int
    """The first line, counted from 1 before any edit."""
    removed: int
    """How many lines are replaced. With 0, the text is inserted before the line."""
    text: str
    """The new lines, with their line breaks."""

    def locate(self) -> Place:
        """Return the first line that it replaces, or the one after which it inserts."""
        return Place("", self.file, self.line if self.removed else max(self.line - 1, 1))


class FailedGuard(Struct, frozen=True):
    """The precondition in a specification that forbids what happened."""

    spec: str
    """The name of the specification."""
    action: str
    """The action that the event would have to be."""
    guard: str
    """The name of the precondition that does not hold."""


class PropertyViolation(Struct):
    """One violation of a property, with its evidence."""

    property: str
    """The id of the property."""
    message: str
    """What is wrong, in one sentence."""
    evidence: list[Evidence]
    """What has led to it."""
    guard: FailedGuard | UnsetType = UNSET
    """The guard that forbids it, if a specification has one."""
    advice: str | UnsetType = UNSET
    """What to do about it."""
    cause: str | UnsetType = UNSET
    """Why it has happened."""
    is_hazard: bool | UnsetType = UNSET
    """True if the evidence shows a cause that Kubernetes allows, such as a second scheduler."""
    sentence: str | UnsetType = UNSET
    """The news alone, if the message also has its place or its cause."""


class EvidenceDetails(Details, kw_only=True):
    """The fields of a result that can point at lines of its input."""

    line: int | UnsetType | None = UNSET
    """The line of the violation or of the invalid input; null if there is none, or if it is in one of several files."""
    evidence: list[Evidence] | UnsetType = UNSET
    """What has led to the first violation."""


class RejectionDetails(EvidenceDetails, kw_only=True):
    """The fields that describe the first event that a trace checker has rejected."""

    citation: Citation | UnsetType = UNSET
    """What `evidence` has: lines in `trace-order`, `invocations` of clients, or `steps`. Otherwise its first line is at fault."""
    request: str | UnsetType = UNSET
    """In a trace of an API server, the request whose response differs from the reference's."""
    step: int | UnsetType = UNSET
    """In a trace of controllers or of the corpus, the step after which the state differs from the reference's."""
    object: str | UnsetType = UNSET
    """The object that differs after that step."""
    case: str | UnsetType = UNSET
    """In a trace of a scheduler or of the corpus, the case that differs from the reference."""
    event: int | UnsetType = UNSET
    """In a trace of Raft, the number of the rejected event, counted from 1."""
    accepted: int | UnsetType = UNSET
    """The number of events before the rejected one."""
    node: str | UnsetType | None = UNSET
    """The Raft node of the event, or the node about which a scheduler has decided differently."""
    plugin: str | UnsetType | None = UNSET
    """The scheduler plugin whose result differs."""
    reason: str | UnsetType = UNSET
    """Why the Raft event was rejected."""
    rules: str | UnsetType = UNSET
    """`raft` if the trace was checked by the rules of the Raft paper, or `etcd` if it violates those of etcd's library."""
    guard: FailedGuard | UnsetType = UNSET
    """The guard that forbids the event, if a specification has one."""
    field: str | UnsetType = UNSET
    """The field that is wrong."""
    expected: str | UnsetType = UNSET
    """The value that this field should have."""
    seen: str | UnsetType = UNSET
    """The value that it has."""
