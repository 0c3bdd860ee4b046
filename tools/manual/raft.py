"""The faults, options and properties of simulated Raft, as the manual lists them."""

from kubeproof.conformance.systems.raft.simulation.options import DEFAULTS
from kubeproof.conformance.systems.raft.trace import PROPERTIES
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS
from kubeproof.impl.raft.types import NO_LIMIT


def as_typed(value: object) -> str:
    """Return the value of an option as it is written on the command line."""
    if isinstance(value, tuple):
        return "-".join(map(str, value))
    return str(value).lower()


def properties() -> list[tuple[str, str, str]]:
    """Return the id, the sentence and the source of each property of traces."""
    return [(f"`{each.id}`", each.sentence, each.source) for each in PROPERTIES]


FAULTS = ENVIRONMENT_FAULTS
OPTIONS = {name: "no limit" if value == NO_LIMIT else as_typed(value) for name, value in DEFAULTS.items()}
