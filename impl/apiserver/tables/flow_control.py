"""Tables of API priority and fairness."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, NONE, Column, Layout, at, field, text

_QUEUING = "spec.limited.limitResponse.queuing"


def _dangling(schema: Object, _now: str) -> str:
    """Whether the priority level is missing, as far as a controller has noted it."""
    conditions = at(schema, "status.conditions", ())
    return next((each.get("status", "") for each in conditions if each.get("type") == "Dangling"), "?")


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("flowcontrol.apiserver.k8s.io", "FlowSchema"): (
        NAME,
        text("PriorityLevel", "spec.priorityLevelConfiguration.name"),
        Column("MatchingPrecedence", field("spec.matchingPrecedence", 0)),
        text("DistinguisherMethod", "spec.distinguisherMethod.type", NONE),
        AGE,
        Column("MissingPL", _dangling),
    ),
    ("flowcontrol.apiserver.k8s.io", "PriorityLevelConfiguration"): (
        NAME,
        text("Type", "spec.type"),
        text("NominalConcurrencyShares", "spec.limited.nominalConcurrencyShares", NONE),
        text("Queues", f"{_QUEUING}.queues", NONE),
        text("HandSize", f"{_QUEUING}.handSize", NONE),
        text("QueueLengthLimit", f"{_QUEUING}.queueLengthLimit", NONE),
        AGE,
    ),
}
