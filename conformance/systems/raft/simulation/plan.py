"""Builds and validates the `Plan` of a Raft simulation: its size, seed, faults, injected bugs and settings.

The simulation is deterministic, so equal plans produce equal traces. A plan comes from the arguments of `kubeproof simulate`,
or is drawn at random from a seed. It is also written to the trace's header, from which `kubeproof replay` rebuilds it.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

import msgspec

from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.raft.simulation.options import DEFAULTS, draw_settings, find_changed_options
from kubeproof.conformance.systems.raft.simulation.registry import BUGS, collect_needed_options
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.raft.types import NO_LIMIT
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.sim.world import SEED_MAX

NODES_MAX = 99
EVENTS_MAX = 2**63 - 1
TIME_MAX = 100_000
TIMES = frozenset({"election_tick", "tick_ms", "disk_ms", "apply_ms", "answer_ms"})
"""Settings that are limited to TIME_MAX, because larger values would stop all progress for a long time."""
DEFAULT_SETTINGS = Settings()


@dataclass(frozen=True, slots=True)
class Plan:
    """Everything that determines one simulated run.

    `events` limits the phase with faults. `client_ms` and `fault_ms` are the average intervals of client calls and of faults.
    With `reads`, clients send linearizable reads. With `liveness`, all faults end after that phase and the cluster must
    recover.
    """

    nodes: int
    seed: int
    events: int
    faults: tuple[str, ...] = ()
    bugs: tuple[str, ...] = ()
    settings: Settings = DEFAULT_SETTINGS
    reads: bool = True
    liveness: bool = False
    client_ms: int = 5
    fault_ms: int = 60

    def options(self) -> dict[str, Any]:
        """Return the options for the trace's header: size, seed, and everything that differs from the defaults."""
        described = find_changed_options(self)
        return described | find_changed_options(described.pop("settings", DEFAULT_SETTINGS))


def build_plan(
    *,
    nodes: int,
    seed: int,
    events: int,
    faults: Collection[str],
    bugs: Collection[str],
    options: Mapping[str, Any],
    liveness: bool,
) -> Plan:
    """Build the plan for a user's arguments. Raises InvalidInput for an invalid one."""
    ordered_faults = _order_known("--faults", faults, ENVIRONMENT_FAULTS)
    ordered_bugs = _order_known("--bug", bugs, BUGS)
    settings = replace(Settings(), **{**collect_needed_options(ordered_bugs), **options})
    # Lease-based reads need a stricter bound on clocks than this world satisfies (__init__.py). They are checked only on
    # request.
    reads = not settings.lease_based_reads or "lease_outlives_election" in ordered_bugs
    _require_range("--nodes", nodes, 1, NODES_MAX)
    _require_range("--events", events, 1, EVENTS_MAX)
    return _validate(Plan(nodes, seed, events, ordered_faults, ordered_bugs, settings, reads, liveness))


def read_plan(options: Mapping[str, Any]) -> Plan:
    """Rebuild a plan from the options in a trace's header. Raises InvalidInput for an invalid one."""
    parts: dict[str, Any] = {"settings": {}}
    for name, value in options.items():
        if name in DEFAULTS:
            parts["settings"][name] = value
        elif name in Plan.__slots__ and name != "settings":
            parts[name] = value
        else:
            raise InvalidInput("options", None, f"unknown option {name!r}")
    try:
        plan = msgspec.convert(parts, Plan)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, explain_validation_error(str(error), Plan)) from error
    faults = _order_known("faults", plan.faults, ENVIRONMENT_FAULTS)
    bugs = _order_known("bugs", plan.bugs, BUGS)
    return _validate(replace(plan, faults=faults, bugs=bugs))


def _validate(plan: Plan) -> Plan:
    """Return the plan if all values are in range, and otherwise raise InvalidInput."""
    times = (1, TIME_MAX)
    bounds = {"nodes": (1, NODES_MAX), "seed": (0, SEED_MAX), "events": (1, EVENTS_MAX), "client_ms": times, "fault_ms": times}
    for name, (least, most) in bounds.items():
        _require_range(name, getattr(plan, name), least, most)
    for name, value in asdict(plan.settings).items():
        least = 1 if name == "tick_ms" else 0
        most = TIME_MAX if name in TIMES else NO_LIMIT
        _require_range(name, value, least, most)
    return plan


def _require_range(name: str, value: int | tuple[int, int], least: int, most: int) -> None:
    first, last = value if isinstance(value, tuple) else (value, value)
    if not least <= first <= last <= most:
        raise InvalidInput(name, None, f"expected {least} to {most}, got {value}")


def draw_plan(seed: int, events: int) -> Plan:
    """Draw the size, settings and faults from the seed. Each fault is likely, and the run ends with a check of recovery.

    A cluster that starts with one voter gets no reads: a single voter serves them immediately, which is a known flaw (the bug
    single_voter_reads_at_once).
    """
    stream = Stream(seed, "plan")
    nodes = stream.choose((1, 2, 3, 3, 3, 4, 5, 5, 7))
    faults = tuple(name for name in ENVIRONMENT_FAULTS if stream.chance(0.7))
    fault_ms = stream.choose((20, 60, 200))
    return Plan(nodes, seed, events, faults, settings=draw_settings(seed), reads=nodes > 1, liveness=True, fault_ms=fault_ms)


def _order_known(option: str, names: Collection[str], known: Iterable[str]) -> tuple[str, ...]:
    """Return the names in the order of `known`. Raises InvalidInput for an unknown one."""
    ordered = tuple(name for name in known if name in names)
    unknown = sorted(set(names) - set(ordered))
    if unknown:
        raise InvalidInput(option, None, explain_unknown_value(unknown[0], known))
    return ordered
