"""Checks Raft's safety at each step, against everything that any member has reported so far.

A ledger finds more than a comparison of the present states would, since members compact and overwrite their logs.
"""

from collections import defaultdict

from kubeproof.conformance.nodes.long_runs.members import REQUEST_SNAPSHOT, SNAPSHOT, VOTE_REQUEST, View, is_change
from kubeproof.conformance.nodes.long_runs.properties import Failed, Origin, Record
from kubeproof.conformance.nodes.long_runs.steps import Step
from kubeproof.conformance.nodes.member import find_violated_properties
from kubeproof.conformance.nodes.narration import describe_changes
from kubeproof.conformance.nodes.node import PROPOSE, RESTART, Observed, Role
from kubeproof.conformance.nodes.properties import STEP_PROPERTIES
from kubeproof.conformance.nodes.protocol import Result
from kubeproof.conformance.systems.raft.model.member import WRITE, WRITTEN

OF_STORED_VALUES = ("term_never_falls", "votes_once")
CAMPAIGN_FORGOTTEN = "a crash erases a campaign whose messages were sent"
SUPERSEDED_ENTRY = "an entry that a snapshot has superseded is sent again"
CONFLICT_KEPT = "a member installs a snapshot, and keeps entries that conflict with it"
CHANGE_UNDONE = "a delayed snapshot undoes a later change of membership"
SNAPSHOT_OF_KNOWN_ENTRY = "a member installs a snapshot although it has later entries"
OLDER_THAN_REQUESTED = "a member that has requested a snapshot installs an older one, and loses entries"


class Safety:
    """The ledger of one run."""

    def __init__(self, record: Record) -> None:
        self._record = record
        self._checked = record.checked
        self._leaders: dict[int, int] = {}
        self._entries: dict[tuple[int, int], tuple[object, int]] = {}
        """The data of each entry and the term before it, by index and term."""
        self._committed: dict[int, tuple[int, int, int]] = {}
        """The term of each committed entry, and the first member that has committed it with its term then, by index."""
        self._digests: dict[int, tuple[str, int]] = {}
        self._acknowledged: dict[tuple[int, int], int] = {}
        self._superseded: dict[tuple[int, int], int] = {}
        self._rejected: set[str] = set()
        self._announced: defaultdict[int, set[int]] = defaultdict(set)
        """The terms in which each member has sent messages as a candidate or a leader."""
        self._erased: dict[int, int] = {}
        """The member that has forgotten such a term in a crash, by term."""
        self._requested: dict[int, int] = {}
        """The index that the snapshot must have for which a member waits."""

    def check(self, step: Step) -> None:
        """Raise Failed if a step is not safe."""
        after = step.after.state
        if step.event and step.event.name == REQUEST_SNAPSHOT and not step.is_refused:
            self._requested[step.member] = step.before.last[1]
        if step.after is not step.before:
            self._check_change(step, step.before.state, after)
        for message in step.sends:
            if message.acknowledges and message.term in (None, after.term):
                key = step.member, after.term
                self._acknowledged[key] = max(self._acknowledged.get(key, 0), message.acknowledges)
            elif after.role is Role.LEADER or (after.role is Role.CANDIDATE and message.purpose == VOTE_REQUEST):
                self._announced[step.member].add(after.term)

    def check_result(self, step: Step, result: Result) -> None:
        """Raise Failed if the result of a proposal is not true. An error after the first step leaves the outcome open."""
        if result.name != PROPOSE:
            return
        self._checked["results_are_true"] += 1
        command = f"p{result.argument}"
        if result.error is not None:
            if result.argument == step.label:
                self._rejected.add(command)
        elif result.index:
            term = self._committed.get(result.index, (0,))[0]
            if self._entries.get((result.index, term), ("",))[0] != command:
                message = f"member {step.member} reports that a command is committed as entry {result.index}, which it is not"
                raise Failed("results_are_true", "a false success", message)

    def _check_change(self, step: Step, before: Observed, after: Observed) -> None:
        restarts = step.name == RESTART
        has_new_log = after.log != before.log
        is_elected = after.role is Role.LEADER and (before.role is not Role.LEADER or before.term != after.term)
        if restarts or after.role in (Role.CANDIDATE, Role.LEADER):
            self._requested.pop(step.member, None)
        if restarts:
            self._note_restart(step)
        if is_elected and after.term in self._erased:
            crash = f"member {self._erased[after.term]} has crashed before it stored term {after.term}, in which it campaigned"
            self._record.origin = Origin(CAMPAIGN_FORGOTTEN, f"{crash}, and then member {step.member} was elected in that term")
        if step.name == SNAPSHOT:
            self._note_snapshot(step)
        if step.after.applied < step.before.applied and not restarts:
            cause = SNAPSHOT_OF_KNOWN_ENTRY if step.name == SNAPSHOT else step.name_cause()
            message = (
                f"the state machine of member {step.member} goes back from entry {step.before.applied} to {step.after.applied}"
            )
            raise Failed("applied_index_never_falls", cause, message)
        if has_new_log or before[:2] != after[:2] or before[3:] != after[3:]:
            self._check_transition(step, restarts=restarts)
        if has_new_log:
            self._check_log(step)
        if has_new_log or after.commit_index != before.commit_index:
            self._check_commits(step.member, after)
        if is_elected:
            self._check_leader(step.member, step.after)
        if step.after.digest:
            self._check_digest(step.member, step.after)

    def _note_restart(self, step: Step) -> None:
        if step.before.offers(WRITE, WRITTEN):
            stored_term = step.after.state.term
            self._erased |= {term: step.member for term in self._announced[step.member] if term > stored_term}
            self._forget_unnoticed_terms(step.member, stored_term)

    def _note_snapshot(self, step: Step) -> None:
        if _undoes_change(step):
            sentence = f"member {step.member} has taken the membership of a snapshot, although it keeps a later change"
            self._record.origin = Origin(CHANGE_UNDONE, sentence)
        if step.after.state.log == step.before.state.log:
            return
        requested = self._requested.pop(step.member, 0)
        is_known = step.before.has_entry(*step.after.state.log[0][:2])
        acknowledged = max((index for (number, _), index in self._acknowledged.items() if number == step.member), default=0)
        is_promised = step.after.last[1] < acknowledged or step.before.offers(WRITE)  # An acknowledgement follows a write.
        if step.after.last[1] < requested and is_known and is_promised:
            sentence = f"member {step.member} has requested a snapshot of entry {requested}, and installed an older one"
            self._record.origin = Origin(OLDER_THAN_REQUESTED, sentence)

    def _forget_unnoticed_terms(self, number: int, stored_term: int) -> None:
        """A sole voter may lose a term in which it has sent nothing. That never had an effect, so it may be used again."""
        lost = {term for term, leader in self._leaders.items() if leader == number and term > stored_term}
        for term in lost - self._announced[number]:
            del self._leaders[term]
            self._entries = {key: entry for key, entry in self._entries.items() if key[1] != term}

    def _check_transition(self, step: Step, *, restarts: bool) -> None:
        before = step.before.state
        after = step.after.state
        acknowledged = self._acknowledged.get((step.member, after.term), 0)
        if step.packet and not self._checked["no_panic"]:
            self._checked.update(["no_panic", *STEP_PROPERTIES, "applied_index_never_falls"])
        for name in find_violated_properties(before, after, acknowledged, restarts=restarts):
            if restarts and name in OF_STORED_VALUES and step.before.offers(WRITE, WRITTEN):
                continue  # The member has observed values that it had not stored yet.
            if name == "match_index_never_falls" and step.before.membership != step.after.membership:
                continue  # A library need not keep the match index of a non-voter.
            cause = step.name_cause()
            if name == "acknowledged_entries_kept" and step.name == SNAPSHOT and step.before.has_entry(*after.log[0][:2]):
                cause = SNAPSHOT_OF_KNOWN_ENTRY
            changes = ", and ".join(describe_changes(step.member, before, after))
            raise Failed(name, cause, f"member {step.member} {changes or 'changes an entry'}")

    def _check_log(self, step: Step) -> None:
        log = step.after.state.log
        if step.name == SNAPSHOT:
            for entry in step.before.state.log[1:]:
                if entry.index <= log[0].index and self._committed.get(entry.index, (entry.term,))[0] != entry.term:
                    self._superseded[entry.index, entry.term] = step.member
        self._checked["log_matching"] += 1
        previous = log[0].term
        for entry in log[1:]:
            found = entry.data, previous
            if self._entries.setdefault((entry.index, entry.term), found) != found:
                message = f"member {step.member} has entry {entry.index} of term {entry.term}"
                if self._entries[entry.index, entry.term][0] != entry.data:
                    raise Failed("log_matching", "", f"{message} with other data than it had before", symptom="other data")
                message += " after another entry than it had before"
                if step.name == SNAPSHOT and entry in step.before.state.log:
                    raise Failed("log_matching", CONFLICT_KEPT, message)
                raise Failed("log_matching", "", message, symptom="another predecessor")
            previous = entry.term

    def _check_commits(self, number: int, state: Observed) -> None:
        self._checked["state_machine_safety"] += 1
        for entry in state.log[: max(0, state.commit_index - state.log[0].index + 1)]:
            term, other, _ = self._committed.setdefault(entry.index, (entry.term, number, state.term))
            if entry.data in self._rejected:
                message = f"member {number} commits entry {entry.index}, whose proposal was rejected"
                raise Failed("results_are_true", "a false rejection", message)
            if term == entry.term:
                continue
            message = f"member {number} commits entry {entry.index} of term {entry.term}, and member {other} one of term {term}"
            if keeper := self._superseded.get((entry.index, entry.term)):
                why = f"member {keeper} had that entry when it installed a snapshot with the other one"
                raise Failed("state_machine_safety", SUPERSEDED_ENTRY, message, why)
            raise Failed("state_machine_safety", "", message, symptom=f"a {state.role.value} commits another entry")

    def _check_leader(self, number: int, view: View) -> None:
        state = view.state
        self._checked.update(("election_safety", "leader_completeness"))
        if (other := self._leaders.setdefault(state.term, number)) != number:
            raise Failed("election_safety", "", f"members {other} and {number} are both leader in term {state.term}")
        for index, (term, other, committed_in) in self._committed.items():
            if index >= state.log[0].index and committed_in < state.term and not view.has_entry(index, term):
                message = f"member {number} is leader in term {state.term} without entry {index} of term {term}"
                raise Failed("leader_completeness", "", f"{message}, which member {other} has committed")

    def _check_digest(self, number: int, view: View) -> None:
        digest, other = self._digests.setdefault(view.applied, (view.digest, number))
        if digest != view.digest:
            message = f"after entry {view.applied}, member {number} has another state machine than member {other} had"
            raise Failed("state_machine_safety", "", message, symptom="the state machines differ")


def _undoes_change(step: Step) -> bool:
    log = step.after.state.log
    is_installed = any(message.acknowledges == log[0].index for message in step.sends)
    keeps_change = any(is_change(entry.data) for entry in log[1:])
    return is_installed and keeps_change and step.before.membership != step.after.membership
