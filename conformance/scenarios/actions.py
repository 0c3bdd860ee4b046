"""Checks that the shipped scenarios take every action of every specification. The guards of any other action bind no code."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import cast

from kubeproof.conformance.run.properties import judged_as
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.models.catalogue import NAMES, load

ALL_TAKEN = "every_action_is_taken"
NOT_TAKEN = {
    "conditional_binding": "it is a proposal, which no scheduler implements",
    "control_plane": "it adds fencing tokens, which Kubernetes does not have",
    "rolling_update": "it waits for the pods of a reduced ReplicaSet, which Kubernetes does not; surge has what it does",
    "lease_reads": "explored members have no clocks",
    "reads.read_by_lease": "explored members have no clocks",
    "election.elector_lose": "a leader that takes it releases its Lease while it works, which election rejects",
    "cloud.lose_request": "the mapping observes the resources of the cloud, not the requests to it",
    "nodes.stop": "the mapping supposes one controller that has observed every renewal",
}
"""The specifications and actions that no scenario takes, each with the reason."""


def taken_actions(explorations: Sequence[Result]) -> Result:
    """Return whether these explorations together take exactly the actions that are not in NOT_TAKEN."""
    if any(result.verdict is Verdict.UNKNOWN for result in explorations):
        return Result("actions", "exploration", Verdict.UNKNOWN, message="not all scenarios were explored")
    taken = Counter[str]()
    for result in explorations:
        for name, refined in cast(Mapping[str, Mapping[str, Mapping[str, int]]], result.details.get("refines", {})).items():
            taken.update({f"{name}.{action}": steps for action, steps in refined["actions"].items()})
    actions = [f"{name}.{action}" for name in NAMES for action in load(name).actions]
    excused = {action for action in actions if action in NOT_TAKEN or action.partition(".")[0] in NOT_TAKEN}
    wrong = [f"no scenario takes {action}" for action in actions if not taken[action] and action not in excused]
    wrong += [f"{action} is taken, but listed as not taken" for action in sorted(excused) if taken[action]]
    if wrong:
        return Result("actions", "exploration", Verdict.VIOLATED, ALL_TAKEN, "; ".join(wrong), details=judged_as((), [ALL_TAKEN]))
    message = f"scenarios take {len(actions) - len(excused)} of {len(actions)} actions; the others are known to bind no code"
    return Result("actions", "exploration", Verdict.HOLDS, None, message, details=judged_as([ALL_TAKEN], (), NOT_TAKEN))
