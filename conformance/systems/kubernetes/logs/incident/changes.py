"""Adds the state of the control plane (state/) to the incident: a band and a sentence for each failure, and the outages."""

from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.run.results.details.check import Incident, IncidentOutage, StatePeriod
from kubeproof.conformance.systems.kubernetes.logs.incident.state.outages import Outage, find_shutdown
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    PROCESSES,
    Period,
    Status,
    Subject,
    get_start,
    subtract,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import RETRY_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.wording import describe_period, word_period
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Band, Mark, Timeline, Weight
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import shorten_lease_name

MAX_PERIODS = 1000
"""A result has this many of the latest periods, and all that are open."""
MAX_OUTAGES = 20
_PROCESSES_OF = {Subject.API: Subject.API_SERVER, Subject.ELECTION: Subject.CANDIDATE}


def build_incident(timeline: Timeline, periods: Sequence[Period], outages: Sequence[Outage], files: Sequence[str]) -> Incident:
    """Draw the state, and return the field `incident` of a result. `files` are its audit logs and watches."""
    periods = sorted(periods, key=get_start)
    failures = [period for period in periods if period.is_failure and period.subject in (Subject.STORES, *PROCESSES)]
    services = [period for outage in outages for period in (outage.main, *outage.others)]
    worsened = {(period.name, period.start) for period in failures}
    outside = {period.place for period in subtract(failures, [(period.start - RETRY_S, period.span[1]) for period in services])}
    for period in *failures, *services:
        lane = _name_lane(period)
        kind = "down" if period.subject in PROCESSES else "outage"
        timeline.add(lane, Band(period.start, period.end, kind, _label_band(period), period.place))
        # In an outage all clients fail, which needs no sentence for each.
        if period.value != Status.FAILING or period.place in outside:
            for mark in _list_changes(period, has_ended=not period.is_open and (period.name, period.end) not in worsened):
                timeline.add(lane, mark)
    for period in periods:
        if (period.subject, period.value) == (Subject.MEMBER, Status.REMOVED):
            timeline.add(
                period.name, Mark(period.start, Weight.FAULT, f"{period.name} is removed from its cluster", period.place)
            )
    main = next(iter([outage.main for outage in outages] or [period for period in failures if period.is_open]), None)
    kept = [period for period in periods[:-MAX_PERIODS] if period.is_open] + periods[-MAX_PERIODS:]
    return structs.replace(
        timeline.build_incident(files, main.start if main else None),
        states=[*map(_export_period, kept)],
        outages=[_export_outage(outage, failures) for outage in outages[:MAX_OUTAGES]],
        is_shut_down=find_shutdown(periods) is not None,
    )


def _list_changes(period: Period, *, has_ended: bool) -> Iterator[Mark]:
    """Yield the start of a failure, and its end unless a process fails only briefly. Both cite the line of its start."""
    phrases = word_period(period)
    is_process = period.subject in PROCESSES
    weight = Weight.FAULT if is_process else Weight.OUTAGE
    if phrases.starts:
        yield Mark(period.start, weight, phrases.starts, period.place)
    if phrases.ends and has_ended and (period.duration_s >= LASTING_S or not is_process):
        yield Mark(period.end, Weight.LEADER if is_process else weight, phrases.ends, period.place)


def _label_band(period: Period) -> str:
    if period.value == Status.LOST:
        return "no quorum" if period.subject is Subject.QUORUM else "no leader"
    return "failing in these logs" if period.value == Status.DOUBTFUL else str(period.value)


def _name_lane(period: Period) -> str:
    if period.subject is Subject.ELECTION:
        name = shorten_lease_name(period.name)
        return f"every {name}" if period.value == Status.CRASHED else f"election of {name}"
    return "the API" if period.subject is Subject.API else period.name or "etcd"


def _export_period(period: Period) -> StatePeriod:
    subject, name, value, start, end, is_open, place, error, cause, *_ = period
    sentence = describe_period(period, " UTC") if period.is_failure else ""
    return StatePeriod(str(subject), name, str(value), start, end, is_open, *place, sentence, error, cause)


def _export_outage(outage: Outage, failures: Sequence[Period]) -> IncidentOutage:
    """Return an outage with the last failure of each process in it. The members come first, since they are the cause."""
    main = outage.main
    during = [period for period in failures if period.overlaps(main.span) and (period.is_open or not main.is_open)]
    processes = sorted({(period.subject, period.name): period for period in during}.values(), key=get_start)
    # A failed service stands for its processes, unless it is the main one.
    implied = {_PROCESSES_OF.get(period.subject) for period in outage.others} - {_PROCESSES_OF.get(main.subject)}
    shown = [period for period in processes if period.subject not in implied or period.value != Status.FAILING]
    shown.sort(key=lambda period: period.subject is not Subject.MEMBER)
    named = {period.name for period in processes}
    others = [period for period in outage.others if period.subject is not Subject.WITNESS or period.name not in named]
    return IncidentOutage(**structs.asdict(_export_period(main)), parts=[*map(describe_period, [*shown, *others])])
