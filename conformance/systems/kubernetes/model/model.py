"""Builds the explorer's model of one of the example clusters in `clusters/`. This is the entry point of the package.

`model` looks the cluster up by name, injects the selected bugs and faults, adds the API server, and converts the cluster's
property to the explorer's form. Its parameters are the sizes and options of `kubeproof explore` and of scenario files.
`describe` summarizes states for counterexamples.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Model, Property, Recoverable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.kubernetes.model.api import REPEATED, RESTORES, Api, Got, Opened, Seen, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty
from kubeproof.conformance.systems.kubernetes.model.clusters import CLUSTERS
from kubeproof.conformance.systems.kubernetes.model.lazy_delivery import LazyDelivery
from kubeproof.conformance.systems.kubernetes.model.leadership import Lock
from kubeproof.conformance.systems.kubernetes.model.manager import NOTHING, Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.narration import narrate
from kubeproof.conformance.systems.kubernetes.model.programs import API, LAG, LATE, Program, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.impl.apiserver.bugs import KNOWN_BUGS as SERVER_BUGS
from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.client.bugs import KNOWN_BUGS as CLIENT_BUGS
from kubeproof.impl.cloud.bugs import KNOWN_BUGS as CLOUD_BUGS
from kubeproof.impl.control_plane.bugs import RELEASED_NAMES
from kubeproof.impl.controllers.bugs import KNOWN_BUGS as CONTROLLER_BUGS
from kubeproof.impl.node.bugs import KNOWN_BUGS as NODE_BUGS
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.bugs import KNOWN_BUGS as SCHEDULER_BUGS
from kubeproof.impl.scheduler.framework.bugs import KNOWN_BUGS as PLUGIN_BUGS

KNOWN_BUGS = {
    **SERVER_BUGS,
    **CLIENT_BUGS,
    **CLOUD_BUGS,
    **CONTROLLER_BUGS,
    **NODE_BUGS,
    **SCHEDULER_BUGS,
    **PLUGIN_BUGS,
}
BROKEN_BY_RELEASE = "real Kubernetes can violate it through its bug {}, so this search cannot confirm it"
CHAIN_MAX = 400
"""The bound on synchronous messages per step. A step may send dozens of requests, and each notifies all watchers."""


def model(
    cluster: str = "replica-set",
    late: int = 0,
    crashes: int = 0,
    breaks: int = 0,
    lost_answers: int = 0,
    bugs: Sequence[str] = (),
    fixes: str = "",
    without: str = "",
    release: Release = DEFAULT_RELEASE,
) -> Model:
    """Build the model of a cluster, with faults in addition to its own.

    `late` is the number of steps whose writes may be delayed while other components run. `crashes`, `breaks` and `lost_answers`
    say how often controllers and schedulers may crash, their watches may break, and a scheduler may get no response.
    `fixes` names switches of impl/controllers/fixes.py, separated by commas.

    `without` names a bug of the release whose absence the cluster's property needs. It is then not reported as holding.
    """
    require_known("options.without", [without] if without else [], RELEASED_NAMES)
    require_known("bugs", bugs, KNOWN_BUGS)
    injected = Bugs(bugs, fixes, release)
    faults = {"crashes": crashes, "breaks": breaks, "lost answers": lost_answers}
    definition = _add_faults(cluster, CLUSTERS[cluster](injected), {name: count for name, count in faults.items() if count})
    if late and any(isinstance(each, Manager) and each.outside is not NOTHING for each in definition.programs.values()):
        problem = f"expected 0 for {cluster}: machines and clouds change at the end of a step, even if a write is delayed"
        raise InvalidInput("size.late", None, problem)
    watches = {name: program.paths for name, program in definition.programs.items()}
    server = Api(
        definition.setup,
        watches,
        injected.apply_to(ServerBugs()),
        definition.lagging,
        history=definition.history,
        has_repeated=REPEATED in definition.budgets,
        has_backup=RESTORES in definition.budgets,
        cancels_watches=definition.cancels_watches,
        is_normalized=definition.is_normalized,
        release=release,
    )
    budgets: dict[str, int | None] = {**definition.budgets}
    if late:
        budgets[LATE] = late
    programs = {name: set_release(program, release) for name, program in definition.programs.items()}
    system = Programs({API: server, **programs}, has_late_writes=LATE in budgets, fixes=injected.fixes)
    return Model(
        system,
        system.names,
        messages_max=0,
        chain_max=CHAIN_MAX,
        budgets=budgets,
        describe=describe,
        narrate=partial(narrate, system),
        bounds={LAG: min([lag for each in definition.programs.values() for lag in _find_lag_bounds(each)], default=0)},
        set_by={"lost answers": "lost_answers"},
        faults=("crashes", "breaks", "lost answers", "pauses", LATE, RESTORES, REPEATED),
        not_guaranteed={definition.promise.id: BROKEN_BY_RELEASE.format(without)} if without else {},
        **_convert_property(server, system.names, definition, tuple(name for name in budgets if name != "time")),
    )


def _find_lag_bounds(program: Any) -> list[int]:
    """Return the bound on the informer lag of a component, which may be wrapped. The list is empty if it has no informers."""
    if isinstance(program, Manager | SchedulerProgram):
        return [program.lag]
    return _find_lag_bounds(program.program) if hasattr(program, "program") else []


def _add_faults(name: str, cluster: Cluster, faults: Mapping[str, int]) -> Cluster:
    """Enable these faults in all components that support them. A fault that none supports is invalid input."""
    for fault in faults:
        if not any(_name_switch(fault) in _list_field_names(program) for program in cluster.programs.values()):
            raise InvalidInput(
                f"size.{_name_switch(fault)}", None, f"expected 0 for {name}: this happens to none of its components"
            )
    programs = {name: _enable_faults(program, faults) for name, program in cluster.programs.items()}
    return cluster._replace(programs=programs, budgets={**cluster.budgets, **faults})


def _name_switch(fault: str) -> str:
    return fault.replace(" ", "_")


def _list_field_names(program: Program) -> set[str]:
    if isinstance(program, LazyDelivery):
        return _list_field_names(program.program)
    return {field.name for field in fields(program)} if is_dataclass(program) else set()


def _enable_faults(program: Program, faults: Iterable[str]) -> Program:
    if isinstance(program, LazyDelivery):
        return replace(program, program=_enable_faults(program.program, faults))
    switches = {*map(_name_switch, faults)} & _list_field_names(program)
    return replace(program, **dict.fromkeys(switches, True)) if switches else program  # type: ignore[type-var]


def _convert_property(server: Api, names: Sequence[str], cluster: Cluster, faults: tuple[str, ...]) -> dict[str, Any]:
    """Return the cluster's property as a keyword argument of `Model`."""
    promise: ClusterProperty = cluster.promise

    def holds(*states: Any) -> bool:
        before: list[Any] = [state.before if isinstance(state, Suspended) else state for state in states]
        return promise.holds(View(server, before[0]), dict(zip(names, before, strict=True)))

    if not promise.is_goal:
        return {"always": (Property(promise.id, promise.sentence, holds, None),)}

    def begins(*states: Any) -> bool:
        return promise.begins(dict(zip(names, states, strict=True)))

    return {"recoverable": (Recoverable(promise.id, promise.sentence, holds, begins, faults),)}


def set_release(program: Any, release: Release) -> Any:
    """Return a component as it is in a release. It may be wrapped by others."""
    if isinstance(program, Manager):
        return replace(program, release=release)
    if isinstance(program, SchedulerProgram):
        return replace(program, configuration=program.configuration.with_release(release))
    if hasattr(program, "program"):
        return replace(program, program=set_release(program.program, release))
    return program


vars(model)["choices"] = {"cluster": tuple(CLUSTERS)}


def describe(value: Any) -> str:
    """Summarize a state or a message in a few words."""
    match value:
        case Stored():
            written = ", ".join(_describe_change(*change) for change in value.log[-1]) if value.log else "nothing"
            return f"write {len(value.log)}: {written}"
        case Managing(workers=None):
            return "stopped"
        case Managing() | Scheduling():
            return f"{sum(map(len, value.pending))} pending events"
        case Sent():
            return f"{value.method} {value.url}"
        case Seen():
            return f"{value.type} {json.loads(value.text).get('metadata', {}).get('name', '')}"
        case Lock(record=record):
            holder = f"held by {record.holder_identity}" if record else "free"
            return f"{holder}{', not renewed' if value.is_silent else ''}"
        case Got():
            return str(value.code)
        case Opened():
            return f"{len(value.first)} events"
        case tuple():
            return ", ".join(map(describe, value)) or "nothing yet"
    return str(value)


def _describe_change(key: str, data: str | None) -> str:
    name = key.removeprefix("/registry/")
    if data is None:
        return f"{name} deleted"
    value = json.loads(data)
    node = value.get("spec", {}).get("nodeName") if value.get("kind") == "Pod" else None
    terminating = " terminating" if "deletionTimestamp" in value.get("metadata", {}) else ""
    return name + (f" on {node}" if node else "") + terminating
