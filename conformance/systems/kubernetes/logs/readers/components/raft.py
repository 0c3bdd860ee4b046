"""Checks the safety properties of Raft that the ordinary logs of its members can disprove.

For etcd and hashicorp/raft, no term may have two leaders. For etcd also: a member's term never falls, it votes once in a term
and only for an up-to-date candidate, and it keeps its stored entries across restarts. The checks allow for a crash between
logging a change and storing it. logs/ordinary.py calls them for each cluster that members.py has found.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import Cluster, Process
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import (
    DURABLE,
    ELECTION_SAFETY,
    MONOTONE_TERM,
    ONE_VOTE,
    UP_TO_DATE,
    Outcomes,
)


class Witness(NamedTuple):
    """A line in which a `member` names the `leader` of a term, which may be itself."""

    member: str
    leader: str
    term: int
    entry: Entry


def find_leader_witnesses(cluster: Cluster) -> Iterator[Witness]:
    """Yield the lines that name a leader, in the order of time.

    Before version 1.7, hashicorp/raft names the term only when it becomes a candidate.
    """
    entries = cluster.list_entries()
    logged = _find_logged_candidacies(entries)
    candidacies: dict[str, int | None] = {}
    for member, entry in entries:
        if entry.kind is Kind.ENTERS:
            candidacies[member] = entry.term
        elif entry.kind is Kind.WINS and (term := entry.term or logged.get(entry) or candidacies.get(member)):
            yield Witness(member, member, term, entry)
        elif entry.term and (entry.kind is Kind.KNOWS or (entry.kind, entry.other) == (Kind.ROLE, "leader")):
            yield Witness(member, entry.other if entry.kind is Kind.KNOWS else member, entry.term, entry)


def _find_logged_candidacies(entries: Sequence[tuple[str, Entry]]) -> dict[Entry, int | None]:
    """Return for each win the term of the state before it in its own log. A clock may go back, but the lines keep their order."""
    logs = {entry.log for _, entry in entries if entry.kind is Kind.WINS and entry.term is None}
    members = {entry: member for member, entry in entries} if logs else {}
    found = {}
    for log in logs:
        terms: dict[str, int | None] = {}
        for entry in filter(members.__contains__, log.entries):
            if entry.kind is Kind.ENTERS:
                terms[members[entry]] = entry.term
            elif entry.kind is Kind.WINS:
                found[entry] = terms.get(members[entry])
    return found


def check_cluster(cluster: Cluster, outcomes: Outcomes) -> None:
    """Run all checks on one cluster. None of them compares the clocks of two members."""
    _check_leaders(cluster, outcomes)
    for member, processes in cluster.members.items():
        if processes[0].is_etcd:
            _check_terms(cluster.name_member(member), processes, outcomes)
            _check_votes(cluster, member, outcomes)
            _check_log(cluster.name_member(member), processes, outcomes)


def check_across_clusters(clusters: Sequence[Cluster], outcomes: Outcomes) -> None:
    """Put `election_safety` in doubt if a term has two wins, which may or may not be in one cluster."""
    identified = {cluster.id for cluster in clusters if cluster.is_identified}
    first: dict[tuple[str, int], tuple[Cluster, Witness]] = {}
    for cluster in clusters:
        for witness in find_leader_witnesses(cluster):
            other, earlier = first.setdefault((cluster.logger, witness.term), (cluster, witness))
            is_repeated = earlier.member == witness.member and witness.entry.kind is Kind.WINS
            if is_repeated and witness.entry.log is earlier.entry.log and witness.entry.time != earlier.entry.time:
                why = f"{witness.entry.log.path} has two wins of term {witness.term}, but does not tell its servers apart"
                outcomes.doubts.setdefault(ELECTION_SAFETY, why)
            if other.id != cluster.id and not {other.id, cluster.id} <= identified:
                both = f"{other.name_member(earlier.leader)} and {cluster.name_member(witness.leader)}"
                what = f"{both} both win term {witness.term}, but may be in two clusters"
                outcomes.doubts.setdefault(ELECTION_SAFETY, f"{what}: add their logs from the start, or check each cluster alone")
                outcomes.suspects.append((witness.entry, what))
                return


def _check_leaders(cluster: Cluster, outcomes: Outcomes) -> None:
    by_term: dict[int, dict[str, Witness]] = {}
    for witness in find_leader_witnesses(cluster):
        if len(cluster.members) > 1:
            outcomes.checked.add(ELECTION_SAFETY)
        by_term.setdefault(witness.term, {}).setdefault(witness.leader, witness)
    for term, leaders in by_term.items():
        if len(leaders) > 1:
            names = [cluster.name_member(leader) for leader in leaders]
            lines = []
            for witness, name in zip(leaders.values(), names, strict=True):
                action = "wins" if witness.member == witness.leader else f"follows {name} in"
                lines.append((witness.entry, f"{cluster.name_member(witness.member)} {action} term {term}"))
            outcomes.report_violation(ELECTION_SAFETY, f"{' and '.join(names)} are both leader of term {term}", *lines)


def _check_terms(name: str, processes: Sequence[Process], outcomes: Outcomes) -> None:
    """Check that a member's term never falls. After a restart, only the last term that it had certainly `stored` counts."""
    last: Entry | None = None
    stored: Entry | None = None
    for process in processes:
        for entry in process.entries:
            if entry.term is None:
                if entry.kind is Kind.STOPS:
                    stored = last
                continue
            if last is not None and entry.time >= last.time:
                outcomes.checked.add(MONOTONE_TERM)
                if entry.term < (last.term or 0):
                    _report_term(name, entry, stored if entry.kind is Kind.START else last, outcomes)
                    stored = None
            # etcd logs a term before it stores it. By the time that it knows the leader, it has had a message of that term.
            last = entry
            if entry.kind in (Kind.START, Kind.KNOWS):
                stored = entry


def _report_term(name: str, entry: Entry, earlier: Entry | None, outcomes: Outcomes) -> None:
    if earlier is None or (earlier.term or 0) <= (entry.term or 0):
        why = f"{name} restarts in term {entry.term}, but may have crashed before it had stored the next one"
        outcomes.obstacles.setdefault(MONOTONE_TERM, why)
        return
    now = f"{name} {'restarts' if entry.kind is Kind.START else 'is'} in term {entry.term}"
    outcomes.report_violation(
        MONOTONE_TERM, f"{now} after term {earlier.term}", (earlier, f"{name} is in term {earlier.term}"), (entry, now)
    )


def _check_votes(cluster: Cluster, member: str, outcomes: Outcomes) -> None:
    name = cluster.name_member(member)
    votes = dict[int, tuple[str, Entry]]()
    for process in cluster.members[member]:
        unsent: set[int] = set()
        for entry in process.entries:
            is_candidate = (entry.kind, entry.other) == (Kind.ROLE, "candidate")
            if entry.kind in (Kind.KNOWS, Kind.STOPS):
                unsent.clear()
            if entry.term is None or not (is_candidate or entry.kind is Kind.VOTE):
                continue
            outcomes.checked.add(ONE_VOTE)
            vote = member if is_candidate else entry.other, entry
            first = votes.setdefault(entry.term, vote)
            unsent = {entry.term}
            if first[0] != vote[0]:
                both = [(line, f"{name} votes for {cluster.name_member(candidate)}") for candidate, line in (first, vote)]
                first_choice = cluster.name_member(first[0])
                reason = f"{name} votes for {first_choice} and for {cluster.name_member(vote[0])} in term {entry.term}"
                outcomes.report_violation(ONE_VOTE, reason, *both)
        for term in unsent:  # The process may have crashed before it stored its last vote. Then it never sent it.
            del votes[term]


def _check_log(name: str, processes: Sequence[Process], outcomes: Outcomes) -> None:
    """Check that a member's Raft log shrinks only by a logged truncation, and that it votes only for up-to-date candidates.

    etcd stores entries before the term, so a member that starts in a term must have all entries that it had before.
    """
    previous: Entry | None = None
    entries = [entry for process in processes for entry in process.entries if entry.last or entry.kind is Kind.TRUNCATES]
    for entry in entries:
        # `last` and `offered` are (term, index), or () if the line lacks them. So `() < x` tests that x is known.
        if entry.last and entry.commit > entry.last[1]:
            outcomes.report_violation(DURABLE, f"{name} has lost entries up to its commit index {entry.commit}", _cite_log(entry))
        elif (
            previous
            and () < entry.last < previous.last
            and (previous.term or 0) <= (entry.term or 0)
            and previous.time <= entry.time
        ):
            outcomes.report_violation(
                DURABLE, f"{name} has lost entries that it had stored", _cite_log(previous), _cite_log(entry)
            )
        if () < entry.offered < entry.last:
            outcomes.report_violation(UP_TO_DATE, f"{name} votes for a candidate whose log is behind its own", _cite_log(entry))
        previous = entry


def _cite_log(entry: Entry) -> tuple[Entry, str]:
    return entry, f"its log ends with entry {entry.last[1]} of term {entry.last[0]}"
