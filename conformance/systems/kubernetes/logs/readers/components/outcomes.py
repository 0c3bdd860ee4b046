"""The ids of the properties that ordinary logs can decide, and the collector of the results.

The checks in raft.py, leases.py and damage.py all report to one `Outcomes`. logs/ordinary.py then adds it to the account.
"""

from dataclasses import dataclass, field

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry

ELECTION_SAFETY = "election_safety"
ONE_VOTE = "one_vote_per_term"
MONOTONE_TERM = "monotone_term"
DURABLE = "durable_state"
UP_TO_DATE = "vote_up_to_date"
SAME_HASH = "same_hash"
ONE_STORE = "etcd_single_cluster"
RECOVERS = "control_plane_recovers"
OF_RAFT = (ELECTION_SAFETY, ONE_VOTE, MONOTONE_TERM, DURABLE, UP_TO_DATE, SAME_HASH, ONE_STORE)


@dataclass(slots=True)
class Outcomes:
    """What the checks have found, by property id.

    `checked` has the properties that could have failed. `obstacles` say why a property cannot be reported as holding. `doubts`
    say why one may be violated, which makes the whole verdict `unknown`. `suspects` are lines that may complete a violation.
    """

    checked: set[str] = field(default_factory=set)
    obstacles: dict[str, str] = field(default_factory=dict)
    doubts: dict[str, str] = field(default_factory=dict)
    violations: list[tuple[Entry, TraceFinding]] = field(default_factory=list)
    suspects: list[tuple[Entry, str]] = field(default_factory=list)

    def report_violation(self, id_: str, reason: str, *lines: tuple[Entry, str], hazard: str = "") -> None:
        """Note a violation, which the last of the lines completes. A `hazard` is a cause that Kubernetes allows."""
        self.checked.add(id_)
        evidence = [entry.to_evidence(what) for entry, what in (lines[-1], *lines[:-1])]
        last = lines[-1][0]
        finding: TraceFinding = Finding(
            id_, reason, objects=(last.log.name,), evidence=evidence, cause=hazard, is_hazard=bool(hazard)
        )
        self.violations.append((last, finding))
