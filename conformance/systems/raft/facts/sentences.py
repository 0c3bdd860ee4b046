"""Describes a line of a `raft-facts` trace in English, for violation messages and reports.

For example, `{"node":1,"fact":"apply","index":7}` becomes "node 1 applies entry 7".
"""

from collections.abc import Container

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.cluster import membership
from kubeproof.conformance.systems.raft.facts.steps import convert_message
from kubeproof.conformance.systems.raft.paper.durable import describe_vote
from kubeproof.conformance.systems.raft.paper.sentences import describe_receive, describe_send
from kubeproof.conformance.systems.raft.trace.node import format_voters


def describe_fact(fact: lines.Fact, ids: Container[lines.Id], *, has_run: bool) -> str:
    """Return the sentence for a fact. `ids` are those of all nodes, and `has_run` says whether the node has started before."""
    if isinstance(fact, lines.Start):
        last = fact.base + len(fact.entries or ())
        vote = describe_vote(lines.normalize_vote(fact, ids))
        log = f"its last log index is {last}" if last else "its log is empty"
        return f"node {fact.node} {'restarts' if has_run else 'starts'} in term {fact.term} {vote}, and {log}"
    return f"node {fact.node} {_describe_action(fact, ids)}"


def _describe_action(fact: lines.Fact, ids: Container[lines.Id]) -> str:
    match fact:
        case lines.Term():
            return f"enters term {fact.term}"
        case lines.Vote():
            vote = lines.normalize_vote(fact, ids)
            return f"votes for node {vote} in term {fact.term}" if vote else f"has no vote in term {fact.term}"
        case lines.Role():
            return f"becomes {fact.role}" + ("" if fact.term is None else f" of term {fact.term}")
        case lines.Append(entries=[only]):
            return f"appends entry {fact.index} of term {only.term}"
        case lines.Append(entries=[_, *others]):
            return f"appends the entries {fact.index} to {fact.index + len(others)}"
        case lines.Append():
            return f"removes its entries from {fact.index} on"
        case lines.Commit():
            return f"commits the entries up to {fact.index}"
        case lines.Apply():
            return f"applies entry {fact.index}"
        case lines.Snapshot():
            return f"has a snapshot of entry {fact.index} of term {fact.term}"
        case lines.Config():
            return f"takes the voters {format_voters(*membership(fact.voters, fact.outgoing))}"
        case lines.Send():
            return describe_send(convert_message(fact.message))
        case lines.Receive():
            return describe_receive(convert_message(fact.message))
        case lines.ReadRequest():
            return f"gets the request for the read {fact.id}"
        case lines.ReadServed():
            return f"serves the read {fact.id} as of entry {fact.index}"
        case lines.Failed():
            return f"resumes without its write {fact.write}, which has failed"
        case lines.Crash():
            return "crashes"
        case lines.Panic():
            return "panics"
    return "has stored what it has written"
