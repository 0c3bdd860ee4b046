"""Warns of the entries of `accept` that no failure has needed, since each would hide its outage if that came back."""

from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.spec import ClusterSpec, name_entry
from kubeproof.conformance.run.results.details.failover import STUCK_CLIENTS, Concern, FailoverDetails
from kubeproof.conformance.run.results.result import Result

FIX = "remove it, since it would hide an outage if that came back"


def warn_of_unneeded(results: Sequence[Result], spec: ClusterSpec) -> None:
    """Add a concern to the row of each accepted failure that holds by itself, as do the other rows that its entry covers."""
    rows = [result.get_details(FailoverDetails) for result in results]
    unsettled = [row for row, result in zip(rows, results, strict=True) if row.accepted is not None or not result]
    needed = {name for row in unsettled for name in (row.failure, *row.within)}
    needed |= {name_entry(STUCK_CLIENTS, name) for name in needed}
    needed |= {name_entry(excess.property, row.failure) for row in rows for excess in row.excesses}
    for row in rows:
        for entry in spec.accepted:
            if row.failure not in (entry, entry.partition(" on ")[2]) or entry in needed:
                continue
            sentence = f'this run has not needed the entry "{entry}" of `accept`'
            row.concerns.append(Concern(sentence, [], [spec.lines.locate_key("accept")], FIX))
