"""Checks a `raft-facts` trace that omits kinds of fact, or starts midway, for what it does show.

Nothing is rebuilt here, so an unprinted past or log is simply unknown. Each rule compares two facts that no run of Raft can have
together, whatever has happened between them: two leaders of a term, or two commands at one index. Only the order within a node
matters, except for reads.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from heapq import merge
from math import inf, isnan
from typing import Any

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.cluster import NO_DATA, NO_READS, PendingVote
from kubeproof.conformance.systems.raft.facts.machines import Clock, StateMachines
from kubeproof.conformance.systems.raft.facts.omissions import Omissions
from kubeproof.conformance.systems.raft.facts.order import LINE_BITS, Failure
from kubeproof.conformance.systems.raft.facts.streams import LISTED_WRITES, FactStream
from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.paper.cluster import PaperCluster, Server
from kubeproof.conformance.systems.raft.trace import properties, safety
from kubeproof.conformance.systems.raft.trace.ledger import Leadership
from kubeproof.conformance.systems.raft.trace.properties import PROPERTIES
from kubeproof.conformance.systems.raft.trace.times import parse_timestamp
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

_NEEDS_ALL = "not every term, vote and entry since the cluster's first start"
_LACKING = {
    properties.ELECTION_SAFETY.id: "no elected leader",
    properties.ONE_VOTE_PER_TERM.id: "no stored vote",
    properties.MONOTONE_TERM.id: "no term that follows a stored one",
    properties.MONOTONE_COMMIT.id: "no change of a commit index in a trace that has the starts",
    properties.LOG_MATCHING.id: "no entry whose `data` two nodes have appended",
    properties.STATE_MACHINE_SAFETY.id: NO_DATA,
    properties.READS_ARE_LINEARIZABLE.id: NO_READS,
    properties.NO_PANIC.id: "no sign that a panic would be printed",
}


class PartialCluster(PaperCluster):
    """What the facts of one group have shown so far."""

    def __init__(self, omissions: Omissions, ids: Set[lines.Id], clock: Clock) -> None:
        super().__init__()
        self.count = 0
        self.has_times = False
        self.ids = ids
        self.nodes: dict[str, Server] = {}
        self._hooks = omissions.hooks
        self._has_starts = lines.Start in omissions.hooks
        self._machines = StateMachines(self, clock)
        self._clock = clock
        self._pending: dict[str, list[PendingVote]] = {}
        # The term and the data of the committed entry at each index, and the data of each entry with its first writer.
        self._committed_terms: dict[int, tuple[int, Evidence]] = {}
        self._committed_data: dict[int, tuple[Any, int, str]] = {}
        self._written: dict[tuple[int, int], tuple[Any, int, str]] = {}

    def not_judged(self) -> dict[str, str]:
        """Return the properties that this trace could not check, each with the reason."""
        return {each.id: _LACKING.get(each.id, _NEEDS_ALL) for each in PROPERTIES if each.id not in self.checked}

    def check(self, streams: Sequence[FactStream]) -> None:
        """Check the facts of all files. Raises Failure."""
        self._has_starts &= all(stream.can_repeat for stream in streams)  # A restart may be among the facts that are lost.
        files = [_number_facts(at << LINE_BITS, stream.read_again(), self._clock) for at, stream in enumerate(streams)]
        for time, self.line, fact in merge(*files):
            self.count += 1
            self.has_times = time > -inf
            name = str(fact.node)
            if name not in self.nodes:
                self.nodes[name] = Server(name, self.empty)
            try:
                self._take(self.nodes[name], fact)
            except WrongEvent as violation:
                raise Failure(self.line, fact, violation) from None

    def _take(self, node: Server, fact: lines.Fact) -> None:
        match fact:
            case lines.Apply():
                self._apply(node, fact)
            case lines.Append():
                self._compare_entries(node, fact.index, fact.entries or ())
            case lines.Commit():
                self._commit(node, fact.index)
            case lines.Term() | lines.Vote():
                self._write_vote(node, fact)
            case lines.Stored():
                self._end_writes(node, fact)
            case lines.Role(role="leader"):
                self._elect(node, fact)
            case lines.Snapshot():
                self._take_snapshot(node, fact)
            case lines.Start():
                self._start(node, fact)
            case lines.Crash():
                self._forget_volatile_state(node)
            case lines.ReadRequest():
                self._machines.request_read(node.id, fact)
            case lines.ReadServed():
                self._machines.serve_read(node.id, fact)
            case lines.Panic():
                raise safety.explain_panic(node, fact.reason)

    # ---- terms, votes and leaders

    def _write_vote(self, node: Server, fact: lines.Term | lines.Vote) -> None:
        vote = lines.normalize_vote(fact, self.ids) if isinstance(fact, lines.Vote) else ""
        if node.durable.term and not vote:  # Another thread may have raised the term while a vote was written.
            self.checked.add(properties.MONOTONE_TERM.id)
            if fact.term < node.durable.term:
                reason = Deed(f"goes back from term {node.durable.term} to term {fact.term}")
                raise WrongEvent(properties.MONOTONE_TERM, node.id, reason, evidence=node.durable.term_shown)
        if fact.term > node.term or vote:
            node.term = fact.term
            node.vote = vote
        what = f"votes for node {vote} in term {fact.term}" if vote else f"enters term {fact.term}"
        pending = fact.write or 0, fact.term, vote, Evidence(self.line, f"node {node.id} {what}")
        if fact.write is None and (LISTED_WRITES in self._hooks or lines.Stored not in self._hooks):
            self._store_vote(node, pending)
        elif lines.Stored in self._hooks:
            self._pending.setdefault(node.id, []).append(pending)

    def _end_writes(self, node: Server, fact: lines.Stored) -> None:
        """Store the votes that the fact covers. If restarts are not printed, it may belong to a later start than they do."""
        remaining = []
        for pending in self._pending.pop(node.id, ()):
            number = pending[0]
            is_named = number == fact.write or number in (fact.writes or ())
            is_earlier = fact.writes is None and (fact.write is None or number < fact.write)
            if is_named or (is_earlier and self._has_starts):
                self._store_vote(node, pending)
            elif self._has_starts:
                remaining.append(pending)
        self._pending[node.id] = remaining

    def _store_vote(self, node: Server, pending: PendingVote) -> None:
        _, term, vote, written = pending
        node.durable.keep_vote(term, vote, written)
        if vote:
            self.checked.add(properties.ONE_VOTE_PER_TERM.id)
            safety.count_vote(self, term, node.id, vote, written)

    def _elect(self, node: Server, fact: lines.Role) -> None:
        term = node.term if fact.term is None and node.vote == node.id else fact.term
        if not term:
            return
        self.checked.add(properties.ELECTION_SAFETY.id)
        first = self.reigns.setdefault(term, Leadership(node.id, term, self.empty, self.line))
        if first.leader != node.id:
            reason = Deed(f"becomes leader of term {term}, in which node {first.leader} is leader too")
            evidence = Evidence(first.line, f"node {first.leader} becomes leader of term {term}")
            raise WrongEvent(properties.ELECTION_SAFETY, node.id, reason, evidence=(evidence,))
        node.term = max(node.term, term)

    # ---- restarts

    def _start(self, node: Server, fact: lines.Start) -> None:
        vote = lines.normalize_vote(fact, self.ids)
        if vote == lines.UNNAMED:
            vote = node.durable.vote if fact.term == node.durable.term else ""
        node.durable.require_vote(fact.term, vote)
        self._forget_volatile_state(node)
        node.term = fact.term
        node.vote = vote
        node.commit = fact.commit
        node.applied = max(fact.applied, fact.base)
        node.commit_line = node.applied_line = self.line
        self._store_vote(node, (0, fact.term, vote, Evidence(self.line, f"node {node.id} starts in term {fact.term}")))
        if fact.base:
            self._compare_committed_term(node, fact.base, fact.base_term)
        self._compare_entries(node, fact.base + 1, fact.entries or ())
        if fact.digest is not None:
            self._machines.compare_digest(node.id, node.applied, fact.digest)

    def _forget_volatile_state(self, node: Server) -> None:
        node.begin(self.empty, 0)
        self._pending.pop(node.id, None)

    # ---- entries

    def _compare_entries(self, node: Server, first: int, entries: Iterable[lines.Entry]) -> None:
        for index, entry in enumerate(entries, first):
            if entry.data is None:
                continue
            here = entry.data, self.line, node.id
            data, line, writer = self._written.setdefault((index, entry.term), here)
            if writer == node.id:  # A leader that has lost a write may write another entry in its place.
                self._written[index, entry.term] = here
                continue
            self.checked.add(properties.LOG_MATCHING.id)
            if data != entry.data:
                reason = Deed(f"has entry {index} of term {entry.term} with other data than node {writer}")
                evidence = Evidence(line, f"node {writer} has {safety.describe_entry(index, entry.term, data)}")
                raise WrongEvent(properties.LOG_MATCHING, node.id, reason, evidence=(evidence,))

    def _commit(self, node: Server, index: int) -> None:
        if self._has_starts and node.commit:
            self.checked.add(properties.MONOTONE_COMMIT.id)
            rules.require_commit_not_lower(node, index)
        node.commit = index
        node.commit_line = self.line

    def _apply(self, node: Server, fact: lines.Apply) -> None:
        if self._has_starts and fact.index <= (node.applied or 0):
            reason = Deed(f"applies entry {fact.index} to a state machine that has it already")
            raise WrongEvent(properties.STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_applied(),))
        node.applied = fact.index
        node.applied_line = self.line
        if fact.data is not None:
            self._compare_committed_data(node, fact)
        if fact.term is not None:
            self._compare_committed_term(node, fact.index, fact.term)
        if fact.digest is not None:
            self._machines.compare_digest(node.id, fact.index, fact.digest)
        self._machines.note_apply(node.id, fact)

    def _take_snapshot(self, node: Server, fact: lines.Snapshot) -> None:
        if fact.restored is not False:
            node.applied = fact.index if fact.restored else min(fact.index, node.applied or 0)
            node.applied_line = self.line
        self._compare_committed_term(node, fact.index, fact.term)
        if fact.digest is not None:
            self._machines.compare_digest(node.id, fact.index, fact.digest)

    def _compare_committed_data(self, node: Server, fact: lines.Apply) -> None:
        data, line, other = self._committed_data.setdefault(fact.index, (fact.data, self.line, node.id))
        if data != fact.data:
            reason = Deed(f"applies {fact.data!r} at index {fact.index}, where node {other} has applied {data!r}")
            evidence = Evidence(line, f"node {other} applies entry {fact.index}")
            raise WrongEvent(properties.STATE_MACHINE_SAFETY, node.id, reason, evidence=(evidence,))
        if line != self.line:
            self.checked.add(properties.STATE_MACHINE_SAFETY.id)

    def _compare_committed_term(self, node: Server, index: int, term: int) -> None:
        if index not in self._committed_terms:
            shown = Evidence(self.line, f"node {node.id} takes entry {index} of term {term} for committed")
            self._committed_terms[index] = term, shown
        known, shown = self._committed_terms[index]
        if known != term:
            reason = Deed(f"takes entry {index} of term {term} for committed, but that of term {known} is committed")
            raise WrongEvent(properties.STATE_MACHINE_SAFETY, node.id, reason, evidence=(shown,))


def _number_facts(first: int, facts: Iterable[lines.Numbered], clock: Clock) -> Iterator[tuple[float, int, lines.Fact]]:
    """Yield the facts of a file with their numbers, and with times by which several files can be merged."""
    latest = -inf
    for line, fact in facts:
        if clock.skew is not None and fact.time is not None and not isnan(time := parse_timestamp(fact.time)):
            latest = max(latest, time)
        yield latest, first + line, fact
