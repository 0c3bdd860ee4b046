"""The hazards below the table that come with coordinated leader election, whatever the workloads are."""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.run.results.details.failover import FailoverHazard

FAULTS = {
    "leaderless_after_lost_write": "crash,lose_write",
    "election_stalled": "crash,lose_grant",
    "two_leaders_by_clock": "skew",
}
"""The hazards that need one further fault, each with the faults that reproduce it."""


def list_election_hazards(components: Iterable[str]) -> Iterator[FailoverHazard]:
    """Yield the hazards of the components whose leaders a failure makes the API server elect."""
    for component in components:
        from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS  # Most clusters need no model checker.

        for name, faults in FAULTS.items():
            command = f"kubeproof explore coordinated-election --set component={component} fault={faults} --forbid {name}"
            yield FailoverHazard(name, component, *HAZARDS[name], command)
