"""The properties that long runs check, and the Failure that names one of them with its cause."""

from collections import Counter
from typing import NamedTuple

from kubeproof.conformance.nodes.causes import make_key
from kubeproof.conformance.nodes.properties import STEP_PROPERTIES

SENTENCES = {
    "no_panic": "No node panics.",
    "election_safety": "No two members are leader in the same term.",
    "log_matching": "Logs that share an entry are identical up to it.",
    "state_machine_safety": "Members agree on what is committed.",
    "leader_completeness": "A leader has all entries committed in earlier terms.",
    **STEP_PROPERTIES,
    "applied_index_never_falls": "A state machine goes back at restarts only.",
    "results_are_true": "A command that has succeeded is committed at its index, and one that was rejected is never committed.",
    "only_voters_campaign": "Only a voter starts a campaign.",
    "candidate_has_no_leader": "A member that starts a campaign no longer follows a leader.",
    "campaign_awaits_changes": "A member campaigns only after it has applied the changes that it knows to be committed.",
    "pre_vote_quorum": "A pre-candidate raises its term only after a quorum of voters has agreed.",
    "election_quorum": "A leader has the votes of a quorum of voters.",
    "commit_quorum": "A leader commits only what a quorum of voters has acknowledged.",
    "vote_needs_current_log": "A member votes only for a candidate whose log is at least as up to date as its own.",
    "refusal_has_reason": "A member refuses its vote only for a reason that Raft knows.",
    "transfer_goes_to_voter": "A leader hands over only to a voter.",
    "reads_are_linearizable": "A read reflects every command that was applied before it began.",
    "read_quorum": "A read is served only after a quorum of voters has responded.",
    "read_served_where_asked": "A read is served by the member that has received it.",
    "leader_is_elected": "After the faults, a leader is elected.",
    "commands_are_committed": "After the faults, the leader commits a command.",
    "members_catch_up": "After the faults, every member gets the leader's log and membership.",
    "reads_are_served": "After the faults, reads are served.",
    "changes_are_applied": "After the faults, a change of membership takes effect.",
    "transfers_succeed": "After the faults, a transfer of leadership succeeds.",
    "requests_are_answered": "After the faults, every request of the application gets a response.",
    "leader_stays": "A leader that reaches a quorum is not deposed.",
    "lease_quorum": "With CheckQuorum, a leader that reaches no quorum of voters steps down.",
}
STALLS = ("leader_is_elected", "commands_are_committed", "members_catch_up")
"""The properties that a cluster violates if it does not converge."""
OF_TRIALS = (
    "reads_are_served",
    "changes_are_applied",
    "transfers_succeed",
    "requests_are_answered",
    "leader_stays",
    "lease_quorum",
)
"""The properties that the trials of a converged cluster are there to check."""


class Failure(NamedTuple):
    """A violation. Its `cause` is a few words without numbers, so that it is the same in each run that has it.

    Without a cause it cannot be accepted, since its key would also be that of every other bug with this effect.
    """

    property: str
    cause: str
    message: str
    why: tuple[str, ...] = ()
    symptom: str = ""
    """What stored keys have in place of the cause."""

    def describe(self) -> str:
        """Return the message with the cause. That of a panic is its text, which the message already has."""
        return f"{self.message}: {self.cause}" if self.cause and self.property != "no_panic" else self.message

    def make_key(self) -> str:
        """Return what tells this problem from others, also in the file of `--accepted`."""
        return make_key(self.property, self.cause)

    def make_wide_key(self) -> str:
        """Return the key without a cause that a stored file may have for this problem."""
        return make_key(self.property, self.symptom)


class Origin(NamedTuple):
    """A step after which Raft's guarantees no longer hold. It is the cause of each later failure of the run."""

    cause: str
    sentence: str


class Record:
    """What the checks of a run report. `failures` has the first failure with each key, and the label of its step."""

    def __init__(self) -> None:
        self.failures: dict[str, tuple[Failure, int]] = {}
        self.checked: Counter[str] = Counter()
        """The properties that could have failed."""
        self.judged: set[str] = set()
        """The trials that the cluster has passed, or that have found what they look for."""
        self.interrupted: set[str] = set()
        """The trial that any other failure has ended."""
        self.origin: Origin | None = None

    def note(self, failure: Failure, label: int) -> None:
        """Keep a failure."""
        if self.origin:
            failure = failure._replace(cause=self.origin.cause, why=(self.origin.sentence, *failure.why))
        self.failures.setdefault(failure.make_key(), (failure, label))


class Failed(Exception):
    """Ends a run at a failure, after which anything might go wrong."""

    def __init__(self, property_: str, cause: str, message: str, *why: str, symptom: str = "") -> None:
        super().__init__(message)
        self.failure = Failure(property_, cause, message, why, symptom)
