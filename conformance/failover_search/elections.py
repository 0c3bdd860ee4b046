"""The searches of coordinated leader election, which `kubeproof explore failover` adds if the feature gate is on.

A takeover is one step in the model of workloads, however its leader is elected. So the election is searched by itself.
"""

from collections.abc import Collection, Iterator

from msgspec.structs import replace

from kubeproof.conformance.outages.inputs.flags import split_gates
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario
from kubeproof.conformance.systems.coordinated_election.model import FIXES, SYSTEM
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS, ONE_LEADER
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.election.failover_time import Timing

ACTIVITY = "election"
CANDIDATES_MAX = 2
"""Each hazard needs no more, and a fault can start further ones."""
REDUCTION = (
    f"an election has the default durations, up to {CANDIDATES_MAX} candidates at first, and 2 faults unless you set them "
    f"(`kubeproof explore {SYSTEM}` has more)"
)
TIMED_PROPERTIES = ("two_leaders", ONE_LEADER.id, *HAZARDS)
"""Other timers could change these."""


def names_gate(scenario: Scenario) -> bool:
    """Whether the settings of a scenario turn the gate on or off."""
    gates = str(scenario.options.get("feature_gates", ""))
    return GATE in gates and GATE not in split_gates(gates)[1]


def list_elections(plane: Plane | None, scenario: Scenario, stated: Collection[str]) -> Iterator[Scenario]:
    """Yield a scenario for each component that has the gate. A setting overrides the files."""
    components = plane.coordinated if plane else []
    if names_gate(scenario):
        components = [*ELECTED] if split_gates(str(scenario.options["feature_gates"]))[0] else []
    for component in components:
        processes = plane.list_running(component) if plane else []
        count = len(processes) if processes and "masters" not in stated else scenario.size["masters"]
        size = {"candidates": min(count, CANDIDATES_MAX)}
        if "faults" in stated:
            size["faults"] = scenario.size["faults"]
        fixes = [name for name in _list_fixes(scenario) if name in FIXES]
        options: dict[str, bool | str] = {"component": component, "fixes": ",".join(fixes)}
        if minors := sorted(process.minor for process in processes if process.minor):
            chosen = [*minors[:-1][: size["candidates"] - 1], minors[-1]]
            options["versions"] = ",".join(f"1.{minor}" for minor in chosen)
        yield validate_scenario("--set", Scenario(SYSTEM, size=size, options=options))


def list_unsearched_timers(plane: Plane) -> Iterator[str]:
    """Yield the timers for which the search of an election has the defaults."""
    for component in plane.coordinated:
        timings = plane.list_timings(component)
        if any(timing != Timing(release_on_cancel=timing.release_on_cancel) for timing in timings):
            yield f"your timers in the coordinated election of {component}"


def omit_election(scenario: Scenario) -> Scenario:
    """Return a scenario without the settings that only the searches of elections take."""
    options = {
        "feature_gates": split_gates(str(scenario.options.get("feature_gates", "")))[1],
        "fixes": ",".join(name for name in _list_fixes(scenario) if name not in FIXES),
    }
    return replace(scenario, options={key: options.get(key, value) for key, value in scenario.options.items()})


def _list_fixes(scenario: Scenario) -> list[str]:
    return str(scenario.options.get("fixes", "")).split(",")
