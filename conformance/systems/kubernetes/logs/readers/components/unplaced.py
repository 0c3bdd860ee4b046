"""Makes a verdict `unknown` if a relevant log line could not be used.

A line such as "successfully acquired lease" is "unplaced" if it lacks its timestamp, or is cut off before it names its Lease or
term. It might be the very line that shows a violation, so skipping it must not lead to `holds`. This module maps such lines to
the properties that they concern, and tells the user how to save a better log.
"""

from collections.abc import Collection, Mapping

from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import LEASE_KINDS
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import (
    DURABLE,
    ELECTION_SAFETY,
    MONOTONE_TERM,
    ONE_VOTE,
    SAME_HASH,
    Outcomes,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import Unplaced

NO_TIMES = "save the log with kubectl logs --timestamps, or journalctl -o short-iso"
OTHER_LIBRARIES = (
    "only the logs of etcd and hashicorp/raft are read; let another library print its votes and entries as JSON in the format "
    "raft-facts (`kubeproof help checking-traces.md`)"
)

_PROPERTIES = {
    **dict.fromkeys((Kind.ACQUIRES, Kind.RENEWS, Kind.FAILS, Kind.SOME_LEASE), ONE_LEADER),
    **dict.fromkeys((Kind.ROLE, Kind.KNOWS, Kind.LOSES, Kind.ENTERS, Kind.WINS, Kind.SOME_TERM), ELECTION_SAFETY),
    **dict.fromkeys((Kind.LOG_LOST, Kind.DAMAGED), DURABLE),
    Kind.OTHER_RAFT: ELECTION_SAFETY,
    Kind.START: MONOTONE_TERM,
    Kind.VOTE: ONE_VOTE,
    Kind.CORRUPT: SAME_HASH,
}
_UNCLEAR = {
    Kind.SOME_LEASE: "does not name its Lease: save whole lines with all fields",
    Kind.SOME_TERM: f"tells of an election, but is cut off or in an unknown format: {OTHER_LIBRARIES}",
}


def list_concerned(kinds: Collection[Kind]) -> list[str]:
    """Return the properties of Raft, that of Leases, or all if the kinds of the messages do not tell."""
    ids = {ONE_LEADER if kind in LEASE_KINDS else _PROPERTIES.get(kind) for kind in kinds} - {None}
    if ids == {ONE_LEADER}:
        return [ONE_LEADER]
    of_raft = [ELECTION_SAFETY, MONOTONE_TERM, ONE_VOTE]
    if ids and ONE_LEADER not in ids:
        return of_raft
    return [*of_raft, ONE_LEADER]


def doubt_unplaced(unplaced: Mapping[Kind, Unplaced], outcomes: Outcomes) -> None:
    """Put each property in doubt that such a message is about."""
    for kind, (path, line, has_time) in unplaced.items():
        if kind in _PROPERTIES:
            if kind is Kind.OTHER_RAFT:
                problem = f"is an election of another Raft library: {OTHER_LIBRARIES}"
            elif has_time:
                problem = _UNCLEAR[kind]
            else:
                problem = f"has no time: {NO_TIMES}"
            outcomes.doubts.setdefault(_PROPERTIES[kind], f"{path}:{line} could not be checked, since it {problem}")
