"""The options of the Raft model: the cluster's size, the features to enable, and the faults to inject.

Scenario files and `kubeproof explore` set the fields of `Setup` by name. Most numbers are budgets, which keep the state space
finite: with `crashes: 1`, at most one crash happens on any path. The package's docstring says which event each option enables.
"""

from collections.abc import Collection
from dataclasses import dataclass
from itertools import combinations

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.raft.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.raft.types import NO_LIMIT, ConfState

NO_WINDOW = 2**31 - 1
"""A limit on in-flight appends that is never reached."""

EXPLORED_APPLICATION_BUGS = (
    "vote_not_stored",
    "hard_state_not_stored",
    "sent_before_written",
    "last_entries_lost_at_restart",
    "empty_disk_at_restart",
    "snapshot_labelled_with_last_index",
    "conf_change_applied_when_proposed",
    "entries_applied_over_snapshot",
    "read_served_locally",
    "read_served_before_applied",
)
"""The bugs of impl/cluster/bugs.py that the model supports, as it replaces the application."""

DIVERGED = "diverged"
INHERITED = "inherited"
OPENINGS = (DIVERGED, INHERITED)
"""The histories with which a search can begin after the first election (prepare.py)."""


@dataclass(frozen=True, slots=True)
class Setup:
    """The options of a model.

    The last `spares` members are not in the first membership; of the others, the last `learners` do not vote.

    Numbers of events are budgets. Numbers of members select the last ones; 0 selects all, or none for `slow_...`. Raises
    InvalidInput for unknown bugs.
    """

    members: int = 3
    terms: int = 2  # members do not campaign beyond this term, except for a leader transfer
    proposals: int = 0
    crashes: int = 0  # a crash and the following restart are one step
    heartbeats: int = 0
    drops: int = 0
    duplicates: int = 0
    messages: int = 4  # in flight at once

    learners: int = 0
    spares: int = 0
    leaving: int = 0  # the first membership is joint, and these voters are only in its outgoing half
    candidates: int = 0  # members that campaign without a leader transfer
    fragile: int = 0  # members that crash
    stops: int = 0  # a leader stops permanently
    partitions: int = 0  # a member is cut off: its messages are lost, and messages to it wait
    transfers: int = 0
    changes: int = 0  # of membership, from the menu below
    compactions: int = 0  # by leaders, which keep no log entries that the snapshot covers
    reads: int = 0
    read_retries: int = 0
    slow_writes: int = 0  # members whose append thread writes in a later step
    slow_answers: int = 0  # members whose node receives the responses of the append thread in a later step
    slow_applies: int = 0  # members whose apply thread applies in a later step
    window: int = 0  # unacknowledged appends to one follower, 0: no limit
    page_bytes: int = 0  # of entries in a message, 0: no limit
    apply_bytes: int = 0  # of entries applied at once, 0: no limit

    pre_vote: bool = False
    pre_vote_rollout: bool = False  # members use PreVote only after a restart
    check_quorum: bool = False
    forget_leader: bool = False
    forward_proposals: bool = False  # followers accept proposals and forward them
    step_down_on_removal: bool = False
    vote_request_after_write: bool = False
    lease_based_reads: bool = False
    apply_while_writing: bool = False  # committed entries are applied while the same Ready is being written
    report_snapshots: bool = False  # the transport reports whether a snapshot was delivered
    endless_heartbeats: bool = False
    lossy: bool = False  # any number of messages may be lost
    unaware: bool = False  # all messages to member 1 of terms after the first are lost
    client: bool = False  # check the clients' view even without reads

    add: bool = False  # the menu of membership changes: a spare becomes a voter
    add_learner: bool = False  # a spare becomes a learner
    promote: bool = False  # a learner becomes a voter
    demote: bool = False  # the last voter becomes a learner
    remove: bool = False  # the last voter is removed
    remove_leader: bool = False  # the first member is removed
    remove_two: bool = False  # the last voter but one may be removed as well
    replace: bool = False  # the last voter is replaced by the first spare or learner in a joint change
    explicit: bool = False  # a joint membership is left by a further proposal, not automatically by the leader
    as_v2: bool = False  # single changes are proposed as ConfChangeV2

    elected: bool = False  # start with member 1 as leader of term 1, its first entry committed everywhere
    opening: str = ""  # one of OPENINGS: what has happened after that election
    comeback: bool = False  # member 1 may campaign as well as the last `candidates`
    symmetry: bool = False
    recovery: bool = False  # check that the cluster can recover from every state

    bugs: Collection[str] = ()

    def __post_init__(self) -> None:
        require_known("bugs", self.bugs, (*KNOWN_BUGS, *EXPLORED_APPLICATION_BUGS))
        if self.learners + self.spares >= self.members:
            raise InvalidInput("size", None, "expected more members than learners and spares")
        voters = len(self.voter_ids)
        if not 0 <= self.leaving < voters:
            raise InvalidInput("size", None, f"leaving: expected 0 to {voters - 1}, got {self.leaving}")
        if self.opening:
            require_known("opening", (self.opening,), OPENINGS)
            if not self.elected or voters < 3 or self.terms < 2 or self.check_quorum or self.leaving:
                needs = "elected, at least three voters and two terms, and neither check_quorum nor leaving"
                raise InvalidInput("options", None, f"opening: expected {needs}")

    @property
    def library(self) -> Bugs:
        return Bugs(**{name: True for name in self.bugs if name in KNOWN_BUGS})

    @property
    def application(self) -> ApplicationBugs:
        return ApplicationBugs(**{name: True for name in self.bugs if name not in KNOWN_BUGS})

    @property
    def ids(self) -> tuple[int, ...]:
        return tuple(range(1, self.members + 1))

    @property
    def conf_state(self) -> ConfState:
        """The first membership, which every member knows from the start, including spares."""
        voters = self.voter_ids
        learners = self.ids[len(voters) : self.members - self.spares]
        return ConfState(voters[: len(voters) - self.leaving], learners, voters if self.leaving else ())

    @property
    def voter_ids(self) -> tuple[int, ...]:
        """The voters of the first membership, in either half."""
        return self.ids[: self.members - self.spares - self.learners]

    @property
    def quorums(self) -> list[frozenset[int]]:
        """The smallest sets that have a majority of each half of the first membership."""
        voters = self.voter_ids
        halves = voters, self.conf_state.voters
        sets = [frozenset(ids) for size in range(len(voters)) for ids in combinations(voters, size + 1)]
        deciding = {ids for ids in sets if all(2 * len(ids.intersection(half)) > len(half) for half in halves)}
        return [ids for ids in sets if ids in deciding and not any(ids - {member} in deciding for member in ids)]

    @property
    def spare_ids(self) -> tuple[int, ...]:
        return self.ids[self.members - self.spares :]

    @property
    def asynchronous(self) -> bool:
        """Whether members have an append thread and an apply thread."""
        return bool(self.slow_writes or self.slow_answers or self.slow_applies)

    @property
    def has_client(self) -> bool:
        return self.client or self.reads > 0

    @property
    def max_inflight(self) -> int:
        return self.window or NO_WINDOW

    @property
    def max_size_per_msg(self) -> int:
        return self.page_bytes or NO_LIMIT

    def collect_budgets(self) -> dict[str, int | None]:
        """Return the limit of each budget, or None for no limit. Network faults occur only if they are listed."""
        counted = ("proposals", "crashes", "heartbeats", "stops", "partitions", "transfers", "changes", "compactions")
        network = {"drops": None if self.lossy else self.drops, "duplicates": self.duplicates}
        client = {"reads": self.reads, "read_retries": self.read_retries} if self.has_client else {}
        return {
            **{name: getattr(self, name) for name in counted},
            **client,
            **{name: budget for name, budget in network.items() if budget != 0},
            "timeouts": None,
            "quorum_checks": None,
        }

    def is_among_last(self, member: int, count: int, among: tuple[int, ...]) -> bool:
        """Return whether a member is one of the last `count` of `among`."""
        return member in among[len(among) - count :] if count else False

    def may_campaign(self, member: int) -> bool:
        voters = self.voter_ids if self.candidates else self.ids
        return self.is_among_last(member, self.candidates or len(voters), voters) or (self.comeback and member == self.ids[0])

    def may_crash(self, member: int) -> bool:
        return self.is_among_last(member, self.fragile or self.members, self.ids)
