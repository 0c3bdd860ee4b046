"""Says in words how far a search of a failover has gone: its sizes, its bounds, and the kinds of fault that it has not tried."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.commands.explore.failover_claims import GUARANTEES
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, WorkloadSearch
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.text.english import format_count, join_with_and, pluralize
from kubeproof.conformance.scenarios.scenario import is_goal

SIZES = {
    "masters": ("control-plane node", "control-plane nodes"),
    "nodes": ("worker", "workers"),
    "replicas": ("replica", "replicas"),
}
BOUNDS = {
    "faults": ("fault", "faults"),
    "delays": ("late write or stale cache", "late writes or stale caches"),
    "lag": ("outdated object in a stale cache", "outdated objects in a stale cache"),
    "deletions": ("pod deletion by a user", "pod deletions by a user"),
    "scalings": ("change of replicas", "changes of replicas"),
    "outages": ("worker outage", "worker outages"),
}
"""What each setting counts, in the singular and the plural."""
MAIN_BOUNDS = ("delays", "deletions", "scalings", "outages")
FAULT_NOUNS = {
    "crash": "leader crash",
    "pause": "leader pause",
    "partition": "leader partition",
    "apiserver": "apiserver loss",
    "etcd-leader": "etcd leader change",
    "machine": "control-plane machine loss",
    "restore": "etcd restore",
    "node": "worker node loss",
}
"""Each noun contains the words of the name for `--set fault`, so that it explains that name."""


def is_failover(details: ExplorationDetails) -> bool:
    """Whether a result is that of a failover, with or without files."""
    return bool(details.settings or details.searches)


def has_second_delay(search: WorkloadSearch) -> bool:
    """Whether a search adds a second delay to the main ones."""
    return search.purpose in ("second_delay", "forbidden") and search.delays == 2


def is_open(search: WorkloadSearch) -> bool:
    """Whether a search has no verdict although the result needs one."""
    return search.verdict is Verdict.UNKNOWN and search.purpose != "second_delay"


def read_settings(text: str) -> dict[str, str]:
    """Return the settings of a search by their names."""
    return dict(setting.partition("=")[::2] for setting in text.split())


def summarize_bounds(texts: Sequence[str], *, has_sizes: bool = True) -> str:
    """Return the main sizes and bounds of some searches in one line."""
    searches = [_omit_unused_bounds(read_settings(text)) for text in texts if text]
    if not searches:
        return ""
    most = {name: max(_list_values(name, searches), default=0) for name in SIZES | BOUNDS}
    tried = _list_tried(searches)
    amounts = [f"{most[name]} {BOUNDS[name][most[name] != 1]}" for name in MAIN_BOUNDS if most[name]]
    if tried:
        kinds = (
            f"of any of {len(tried)} kinds" if len(tried) == len(FAULT_NOUNS) else f"only {' or '.join(map(name_faults, tried))}"
        )
        amounts.insert(0, f"{format_count(most['faults'], 'fault')} ({kinds})")
    clauses = []
    if has_sizes:
        workloads = dict.fromkeys(settings.get("workload") or "replicaset" for settings in searches)
        sizes = [format_count(most[name], noun) for name, (noun, _) in SIZES.items() if most[name]]
        clauses.append(f"the search covers the built-in {', '.join(workloads)} with {join_with_and(sizes)}")
    if not tried:
        clauses.append("no fault happens")
    if amounts:
        clauses.append(f"each run has at most {join_with_and(amounts)}")
    return "; ".join(clauses)


def state_budgets(texts: Sequence[str], *, has_second_delay: bool = False) -> str:
    """Return the budgets that all of some searches have had, such as "with at most 1 fault and 1 delay".

    With `has_second_delay`, return those of the further searches for forbidden hazards.
    """
    searches = [read_settings(text) for text in texts if text]
    if not searches:
        return "within the bounds of the search"
    faults = min(int(settings["faults"]) if _list_kinds(settings) else 0 for settings in searches)
    amounts = {"fault": faults}
    if has_second_delay:
        amounts = {"fault": min(faults, 1), "delay": 2}
    elif delays := _list_values("delays", searches):  # The model with informers has no such budget.
        amounts["delay"] = delays[0]
    allowed = [format_count(count, noun) for noun, count in amounts.items() if count]
    lacking = [f"no {noun}" for noun, count in amounts.items() if not count]
    limits = [f"at most {join_with_and(allowed)}"] if allowed else []
    return f"with {join_with_and([*lacking, *limits])}"


def format_bounds(details: ExplorationDetails) -> Iterator[str]:
    """Yield each bound of the searches, and what they have not tried. With files, a table has their sizes."""
    yield from format_amounts(list_settings(details), has_sizes=not details.searches)
    yield from format_untried(details)
    if details.limits:
        yield f"{_name_limits(details.limits)}; generated/simplifications.md in the manual explains these, and all others"


def summarize_limits(details: ExplorationDetails, checked: Iterable[str]) -> Iterator[str]:
    """Yield the limits of the model that have applied, if an invariant or a forbidden hazard has passed. They can hide it."""
    if details.limits and any(name not in GUARANTEES and not is_goal(name) for name in checked):
        yield _name_limits(details.limits)


def _name_limits(names: Sequence[str]) -> str:
    return f"limits of the model that may have left out steps: {', '.join(names)}"


def format_untried(details: ExplorationDetails) -> Iterator[str]:
    """Yield the kinds of fault that no search has tried, if there are any."""
    searches = [read_settings(text) for text in list_settings(details) if text]
    if searches and (untried := _list_untried(searches)):
        yield f"faults not tried: {', '.join(untried)}; `kubeproof failover --search` tries all by default"


def advise_on_limit(details: ExplorationDetails) -> str:
    """Return how to finish searches that a limit has stopped, if they have several kinds of fault."""
    texts = list_settings(details)
    stopped = [search.settings for search in details.searches or () if is_open(search)]
    first = next(filter(None, stopped or texts), "")
    faults = read_settings(first).get("fault", "").split(",")
    if details.complete or len(faults) == 1:
        return ""
    example = "pause" if "pause" in faults else name_faults(faults[0])
    advice = f"search fewer kinds of fault at a time, as with --set fault={example}"
    if len(texts) > 1:
        return f"{advice}; the searches share a --time-limit, and --set workload=NAME selects those of one workload"
    return advice


def format_amounts(texts: Sequence[str], *, has_sizes: bool = True) -> Iterator[str]:
    """Yield the sizes, faults and bounds in the settings of some searches. An election has none: its simplifications do."""
    searches = [_omit_unused_bounds(read_settings(text)) for text in texts if text]
    if not searches:
        return
    if has_sizes:
        yield f"cluster: {join_with_and(_count(name, SIZES, searches) for name in SIZES if _list_values(name, searches))}"
    tried = _list_tried(searches)
    nouns = dict(BOUNDS)
    if len(tried) == 1:
        noun = FAULT_NOUNS[tried[0]]
        nouns["faults"] = noun, pluralize(noun)
    elif tried:
        yield f"faults tried: {', '.join(FAULT_NOUNS[kind] for kind in tried)}"
    if "node" in tried:
        nouns["outages"] = "further worker outage", "further worker outages"
    yield f"bounds (--set changes them): {_state_bounds(nouns, searches)}"


def list_settings(details: ExplorationDetails) -> list[str]:
    """Return the settings of each main search. Those of an election are empty."""
    return [search.settings for search in details.searches or () if search.purpose == "main"] or [details.settings or ""]


def _list_kinds(settings: Mapping[str, str]) -> list[str]:
    """Return the kinds of fault that can happen in a search."""
    if settings.get("faults") == "0":
        return []
    return [kind for kind in FAULT_NOUNS if kind in settings["fault"].split(",")]


def _omit_unused_bounds(settings: Mapping[str, str]) -> Mapping[str, str]:
    """With fault=none no run has a fault, and with delays=0 no cache is stale, whatever their bounds allow."""
    is_unused = {"faults": settings["fault"] == "none", "lag": settings.get("delays") == "0"}
    return {name: value for name, value in settings.items() if not is_unused.get(name)}


def _list_values(name: str, searches: Sequence[Mapping[str, str]]) -> list[int]:
    return sorted({int(settings[name]) for settings in searches if name in settings})


def _state_bounds(nouns: Mapping[str, tuple[str, str]], searches: Sequence[Mapping[str, str]]) -> str:
    """Return what a run may have, and then what it lacks."""
    most = {name: values[-1] for name in nouns if (values := _list_values(name, searches))}
    allowed = [_count(name, nouns, searches) for name, value in most.items() if value and name != "lag"]
    lacking = [f"no {nouns[name][0]} ({name}=0)" for name, value in most.items() if not value]
    clauses = [f"at most {join_with_and(allowed)}"] if allowed else []
    if most.get("lag"):
        clauses.append(f"a cache lags by up to {_count('lag', {'lag': ('object', 'objects')}, searches)}")
    if lacking:
        clauses.append(", ".join(lacking))
    return "; ".join(clauses)


def _count(name: str, nouns: Mapping[str, tuple[str, str]], searches: Sequence[Mapping[str, str]]) -> str:
    """Return the greatest value of a setting with its noun, and how to set it."""
    values = _list_values(name, searches)
    singular, plural = nouns[name]
    fewest = f"only {values[0]}" if values[0] else "none"
    least = f"; {fewest} in some searches" if len(values) > 1 else ""
    return f"{values[-1]} {singular if values[-1] == 1 else plural} ({name}={values[-1]}{least})"


def _list_tried(searches: Sequence[Mapping[str, str]]) -> list[str]:
    return [kind for kind in FAULT_NOUNS if any(kind in _list_kinds(settings) for settings in searches)]


def _list_untried(searches: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the nouns of the faults that none of the searches has."""
    tried = _list_tried(searches)
    if any(_list_values("outages", searches)):
        tried.append("node")
    return [noun for kind, noun in FAULT_NOUNS.items() if kind not in tried]
