"""Finds the writes that an operator repeats although nothing has changed, in a test with the event `resync`.

A hash over an unordered map differs between fault-free runs, so masks.py would allow it any value. But it also differs between
reconciles, and each then writes again. `resync` gives objects new resourceVersions, which starts reconciles that have nothing to
do. oracles.py reports what they write.
"""

import re
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.server import TIME
from kubeproof.conformance.operators.harness.faults.children import list_changed_fields
from kubeproof.conformance.operators.harness.record import OPERATOR, RecordedWrite
from kubeproof.conformance.operators.states import format_field_path


class Churn(NamedTuple):
    """What the operator does repeatedly, as in "changes data.hash of a ConfigMap". `heartbeats` are the times in a status."""

    needless: list[str]
    heartbeats: list[str]


def find_churn(writes: Sequence[RecordedWrite]) -> Churn:
    """Return what the operator has done more than once. A copy of a resourceVersion rightly follows its original."""
    versions = {write.new["metadata"]["resourceVersion"] for write in writes if write.new}
    counts = Counter[tuple[str, str]]()
    heartbeats = set()
    for write in writes:
        if write.actor != OPERATOR or not write.new:
            continue
        kind = write.new["kind"]
        if not write.old:
            counts[f"creates a {kind}", ""] += 1
        for field, value in list_changed_fields(write).items():
            if versions.intersection(re.findall(r"\w+", str(value))):
                return Churn([], [])  # The other writes may follow from this one, as a status does from a rollout.
            action = f"changes {format_field_path(field)} of a {kind}"
            counts[action, str(write.key)] += 1
            if field[0] == "status" and TIME.search(str(value)):
                heartbeats.add(action)
    repeated = {action for (action, _), count in counts.items() if count > 1}
    return Churn(sorted(repeated - heartbeats), sorted(repeated & heartbeats))
