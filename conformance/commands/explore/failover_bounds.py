"""Says in words how far a search of a failover has gone: its sizes, its bounds, and the kinds of fault that it has not tried."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and

SIZES = {
    "masters": ("control-plane node", "control-plane nodes"),
    "nodes": ("worker", "workers"),
    "replicas": ("replica", "replicas"),
}
BOUNDS = {
    "faults": ("fault", "faults"),
    "delays": ("late write or stale cache", "late writes or stale caches"),
    "lag": ("outdated object per stale cache", "outdated objects per stale cache"),
    "deletions": ("pod deletion by a user", "pod deletions by a user"),
    "scalings": ("scaling", "scalings"),
    "outages": ("extra kubelet outage", "extra kubelet outages"),
}
"""What each setting counts, in the singular and the plural."""
GUARANTEES = {
    "bound_once": "no pod is bound twice",
    "no_lost_write": "no update is lost",
    "one_pod_per_ordinal": "no ordinal runs twice",
    "no_lost_pod": "the workload can converge",
}


def state_guarantees(held: Sequence[str], *, has_hazards: bool) -> str:
    """Return what holds within the bounds. The properties of users and of elections have only their names."""
    clauses = [clause for name, clause in GUARANTEES.items() if name in held]
    for name in held:
        if name not in GUARANTEES:
            from kubeproof.conformance.failover.search.result import ALL_HAZARDS

            clauses.append(f"the hazard {name} cannot happen" if name in ALL_HAZARDS else f"the property {name} holds")
    if has_hazards:
        return f"within the bounds, and apart from the hazards below, {join_with_and(clauses)}"
    return f"within the bounds, {join_with_and(clauses)}; no hazard is reachable"


def is_failover(details: ExplorationDetails) -> bool:
    """Whether a result is that of a failover, with or without files."""
    return bool(details.settings or details.searches)


def read_settings(text: str) -> dict[str, str]:
    """Return the settings of a search by their names."""
    return dict(setting.partition("=")[::2] for setting in text.split())


def name_faults(settings: Mapping[str, str]) -> str:
    """Return how many faults a run may have, and of which kinds."""
    if not _has_faults(settings):
        return "no fault"
    is_single = settings.get("faults", "1") == "1"
    if not _list_untried([settings]):
        return "all kinds of fault" if is_single else f"{settings['faults']} faults of all kinds"
    return f"fault {settings['fault']}" if is_single else f"{settings['faults']} faults of {settings['fault']}"


def format_bounds(details: ExplorationDetails) -> Iterator[str]:
    """Yield each bound of the searches, and what they have not tried. With files, a table has their sizes."""
    yield from format_amounts(_list_settings(details), has_sizes=not details.searches)
    yield from format_untried(details)


def tabulate_bounds(details: ExplorationDetails) -> Iterator[tuple[str, str, str]]:
    """Yield the same sizes and bounds for the page: what each counts, its values, and the option that changes it."""
    searches = [_omit_unused_bound(read_settings(text)) for text in _list_settings(details) if text]
    for name, (_, plural) in (BOUNDS if details.searches else SIZES | BOUNDS).items():
        if values := sorted({int(settings[name]) for settings in searches if name in settings}):
            yield plural, str(values[0]) if len(values) == 1 else f"{values[0]} to {values[-1]}", f"--set {name}=N"


def format_untried(details: ExplorationDetails) -> Iterator[str]:
    """Yield the kinds of fault that no search has tried, if there are any."""
    searches = [read_settings(text) for text in _list_settings(details) if text]
    if searches and (untried := _list_untried(searches)):
        yield f"faults not tried: {', '.join(untried)}; `kubeproof failover --search` tries all, unless you --set fault"


def advise_on_limit(details: ExplorationDetails, options: str) -> str:
    """Return how to finish searches that a limit has stopped, if they have several kinds of fault. `options` raise that limit."""
    texts = _list_settings(details)
    first = next(filter(None, texts), "")
    faults = read_settings(first).get("fault", "").split(",")
    if details.complete or len(faults) == 1:
        return ""
    example = "pause" if "pause" in faults else faults[0]
    raising = f"run it again with a higher {options}, or " if options else ""
    advice = f"next: {raising}search fewer kinds of fault at a time, as with --set fault={example}"
    if len(texts) > 1:
        return f"{advice}; the searches share a --time-limit, and --set workload=NAME selects those of one workload"
    return advice


def format_amounts(texts: Sequence[str], *, has_sizes: bool = True) -> Iterator[str]:
    """Yield the sizes and bounds in the settings of some searches. An election has none: its simplifications name them."""
    if searches := [read_settings(text) for text in texts if text]:
        if has_sizes:
            yield f"cluster: {_count(SIZES, searches)}"
        yield f"bounds (--set changes them): {_count(BOUNDS, [*map(_omit_unused_bound, searches)])}"


def _list_settings(details: ExplorationDetails) -> list[str]:
    """Return the settings of each search. Those of an election are empty."""
    return [search.settings for search in details.searches or ()] or [details.settings or ""]


def _has_faults(settings: Mapping[str, str]) -> bool:
    return settings["fault"] != "none"


def _omit_unused_bound(settings: Mapping[str, str]) -> Mapping[str, str]:
    """With fault=none, no run has a fault, however many the bound allows."""
    return settings if _has_faults(settings) else {name: value for name, value in settings.items() if name != "faults"}


def _count(nouns: Mapping[str, tuple[str, str]], searches: Sequence[Mapping[str, str]]) -> str:
    amounts = []
    for name, (singular, plural) in nouns.items():
        if values := sorted({int(settings[name]) for settings in searches if name in settings}):
            noun = singular if values == [1] else plural
            if len(values) == 1:
                amounts.append(f"{values[0]} {noun} ({name}={values[0]})")
            else:
                amounts.append(f"{values[0]} to {values[-1]} {noun} ({name}, depending on the search)")
    return join_with_and(amounts)


def _list_untried(searches: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the kinds of fault that none of the searches has."""
    from kubeproof.conformance.systems.kubernetes.model.failover.faults import KINDS

    tried = {kind for settings in searches for kind in settings["fault"].split(",")}
    return [kind for kind in KINDS if kind not in tried]


def may_stop_by_lost_nodes(details: ExplorationDetails) -> bool:
    """Whether the search can lose so many control-plane nodes that no write is accepted. A restore does that at any size."""
    from kubeproof.conformance.systems.kubernetes.model.failover.faults import MACHINE, stops_cluster

    for text in [details.settings or "", *[search.settings for search in details.searches or ()]]:
        settings = read_settings(text)
        if MACHINE in settings.get("fault", "").split(","):
            return stops_cluster(int(settings["masters"]), int(settings["faults"]), settings["etcd"])
    return False
