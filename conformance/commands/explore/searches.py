"""Formats what `kubeproof explore failover` has made of a user's files: its searches, their sizes, and what they lack."""

from collections.abc import Callable, Iterator, Sequence

from kubeproof.conformance.commands.explore.failover_bounds import has_second_delay, is_open, read_settings
from kubeproof.conformance.report.diagnosis import Note, make_table
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, WorkloadSearch
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

Group = list[WorkloadSearch]
"""The searches of one activity of a workload, which differ in their faults."""
NOTES_MAX = 3
COUNTED_PODS = "counted_pods"
ACTIVITIES = {
    "rollout": "a rollout",
    "creation": "its creation",
    "run": "a run",
    "deletion": "the deletion of a pod",
    "eviction": "evictions",
    "scaling": "scaling",
    "election": "its leader election",
}
FEWER_REPLICAS = "the search has fewer replicas than your manifests, and misses what needs more; --set replicas=N changes that"


def state_scope(details: ExplorationDetails) -> Iterator[str]:
    """Yield which workloads were searched, and the most important ways in which the searches differ from the files."""
    by_workload: dict[str, list[Group]] = {}
    for group in _group_searches(details):
        by_workload.setdefault(group[0].workload, []).append(group)
    yield from _keep_first([*map(_state_searches, by_workload.values())], "workload")
    yield from _state_simplifications(details.searches or ())
    elected = [search.workload for search in details.searches or () if search.activity == "election"]
    if operators := [name for name in dict.fromkeys(elected) if name not in (CONTROLLER_MANAGER, SCHEDULER)]:
        yield f"the search assumes a correct elector in {join_with_and(operators)}; to test that code, run `kubeproof operator`"
    if details.is_plane_given:
        yield "the search checks no duration or limit of an outage; for those, run `kubeproof failover` without --search"
    for name, reason in (details.accepted_if_slow or {}).items():
        yield f"{name} holds only as long as no component is slow or loses a status write, which you have accepted: {reason}"
    yield from _keep_first([f"not modelled: {text}" for text in details.not_modelled or ()], "omission")


def _state_searches(groups: list[Group]) -> str:
    """Return what has happened to one workload, and with how many replicas."""
    first = groups[0][0]
    if not first.activity:
        return f"the search covers the built-in workload {first.workload} with {_state_replicas(groups[0])}"
    text = f"for {first.workload}, the search covers {_state_activities(groups, _state_replicas)}"
    if deeper := _state_activities(groups, _state_second_delay):
        return f"{text}; with a second delay, it covers {deeper}"
    return text


def _state_activities(groups: list[Group], state_size: Callable[[Group], str]) -> str:
    """Return the activities that have a size, and these sizes."""
    activities: dict[str, list[str]] = {}
    for group in groups:
        if size := state_size(group):
            activities.setdefault(size, []).append(ACTIVITIES[group[0].activity])
    return ", and ".join(f"{join_with_and(names)} with {size}" for size, names in activities.items())


def _state_second_delay(group: Group) -> str:
    """Return the size that was searched with two delays, and the faults for which that is unfinished."""
    deeper = [search for search in group if has_second_delay(search)]
    if not deeper:
        return ""
    text = format_count(deeper[0].replicas, "replica")
    unfinished = [search for search in deeper if search.verdict is Verdict.UNKNOWN]
    if len(unfinished) == len(deeper):
        return f"{text} (only in part)"
    if unfinished:
        return f"{text} (only in part under {join_with_and(map(_name_group, unfinished))})"
    return text


def _state_simplifications(searches: Sequence[WorkloadSearch]) -> Iterator[str]:
    """Yield the reductions on which the claims of most searches rest, such as those of evictions or with a second delay."""
    reduced = [search for search in searches if search.simplifications and search.held]
    if names := sorted({name for search in reduced for name in search.simplifications}):
        noun = "simplification" if len(names) == 1 else "simplifications"
        text = f"all but the first and smallest search of a workload rest on the {noun} {join_with_and(names)}"
        if COUNTED_PODS in names:
            text += ", so only that search shows that no pod is bound twice"
        yield text


def _name_group(search: WorkloadSearch) -> str:
    faults = _list_faults(search)
    return "the faults of the control plane" if len(faults) > 2 else join_with_and(faults)


def _list_faults(search: WorkloadSearch) -> list[str]:
    return name_faults(read_settings(search.settings).get("fault", "")).split(",")


def _state_replicas(group: Group) -> str:
    """Return the largest size, and the faults that were searched at a smaller one."""
    faults: dict[int, list[str]] = {}
    for search in [search for search in group if search.purpose == "main"] or group:
        faults.setdefault(search.replicas, []).extend(_list_faults(search))
    largest, *smaller = sorted(faults, reverse=True)
    real = group[0].real_replicas
    text = format_count(largest, "replica")
    if real and real != largest:
        text = f"{largest} of its {real} replicas" if largest < real else f"{text} instead of its {real}"
    exceptions = [f"only {size} under {join_with_and(dict.fromkeys(faults[size]))}" for size in smaller]
    return f"{text} ({'; '.join(exceptions)})" if exceptions else text


def _group_searches(details: ExplorationDetails) -> list[Group]:
    groups: dict[tuple[str, str], Group] = {}
    for search in details.searches or ():
        groups.setdefault((search.workload, search.activity), []).append(search)
    return [*groups.values()]


def _keep_first(lines: list[str], noun: str) -> list[str]:
    if len(lines) <= NOTES_MAX:
        return lines
    return [*lines[: NOTES_MAX - 1], f"and {len(lines) - NOTES_MAX + 1:,} more {noun}s"]


def note_searches(details: ExplorationDetails) -> Iterator[Note]:
    """Yield a table with a row for each activity, and all that they lack. A scenario without files has none."""
    if not details.control_plane:
        return
    searches = details.searches or ()
    lines = [f"control plane: {details.control_plane}"]
    if any(search.replicas < (search.real_replicas or 0) for search in searches if search.purpose == "main"):
        lines.append(FEWER_REPLICAS)
    lines += [f"simplified: {text}" for text in details.reductions or ()]
    if names := sorted({name for search in searches for name in search.simplifications}):
        lines.append(f"simplified: generated/simplifications.md in the manual explains {join_with_and(names)}")
    lines += [f"not modelled: {text}" for text in details.not_modelled or ()]
    table = make_table([("workload", "during", "size", "nodes used", "result"), *map(_format_row, _group_searches(details))])
    yield Note("searches", tuple(lines), table if searches else None)


def _format_row(group: Group) -> tuple[str, ...]:
    first = group[0]
    nodes = _format_size(max(search.nodes for search in group), first.real_nodes)
    return (
        first.workload,
        first.activity or "a built-in example",
        _state_replicas(group),
        nodes,
        "; ".join(_list_outcomes(group)),
    )


def _format_size(size: int, real: int | None) -> str:
    if real is None or real == size:
        return str(size)
    return f"{size} of {real}" if size < real else f"{size}, not {real}"


def _list_outcomes(group: Group) -> list[str]:
    outcomes = [*dict.fromkeys(_name_failure(search) for search in group if search.property or is_open(search))]
    if hazards := dict.fromkeys(hazard for search in group for hazard in search.hazards):
        outcomes.append(f"hazards: {', '.join(hazards)}")
    return outcomes or ["nothing found in this search"]


def _name_failure(search: WorkloadSearch) -> str:
    from kubeproof.conformance.failover_search.result import ALL_HAZARDS

    if not search.property:
        return search.verdict.value
    return f"forbidden hazard: {search.property}" if search.property in ALL_HAZARDS else f"violates {search.property}"
