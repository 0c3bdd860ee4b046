"""Says which failures of a cluster have passed, how far that reaches, and what only `-v` prints."""

from collections.abc import Callable, Iterable, Iterator, Sequence

from kubeproof.conformance.commands.failover.outages import SUBJECTS, find_excess, name_column, name_first
from kubeproof.conformance.outages.advice.caveats import assume_correct_code
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.report.diagnosis import Note
from kubeproof.conformance.run.results.details.failover import STEPS_ACCEPTED, FailoverDetails
from kubeproof.conformance.run.text.english import join_with_and

Rows = Sequence[FailoverDetails]
FULL_SEARCH = "--search tries more faults, and explains each hazard"
NO_SINGLE_FAULT = "no single lost machine, and no dead, hung or cut-off process, stops the control plane for good"
WORST_PLACEMENT = (
    '"up to" assumes the worst placement that the required rules of the pods allow, as `kubeproof manifests --scores any` does'
)


def list_passed(rows: Rows, passed: Rows) -> Iterator[str]:
    """Yield from which failures the cluster recovers, and which pass only because the user accepts them."""
    recovered = [row.failure for row in passed if not row.excesses and not any(each.is_effect for each in row.concerns)]
    limits = ", ".join(f"{name} {format_seconds(seconds)}" for name, seconds in rows[0].limits.items())
    if recovered:
        which = f"{len(recovered)} of {len(rows)} failures"
        if len(recovered) == 1:
            which = f'"{recovered[0]}"'
        elif len(recovered) == len(rows):
            which = "both failures" if len(rows) == 2 else f"all {len(rows)} failures"
        yield f"the cluster recovers from {which}{' in time' if limits else ''}"
        if len(passed) == len(rows) > 1 and not rows[0].untried and all(map(_always_recovers, rows)):
            yield NO_SINGLE_FAULT
        if limits and len(passed) == len(rows):
            yield f"your limits are {limits}"
    accepted = {row.failure for row in rows if row.accepted is not None}
    for row in rows:
        effects = [excess.effect for excess in row.excesses if excess.is_accepted]
        effects += [concern.sentence for concern in row.concerns if concern.is_accepted]
        if effects and accepted.isdisjoint(row.within):
            reason = f" ({row.accepted})" if row.accepted else ""
            yield f'you accept "{row.failure}"{reason}: {effects[0]}'


def _always_recovers(row: FailoverDetails) -> bool:
    is_bounded = all(times.worst is not None and not times.doubt for times in row.times.values())
    return is_bounded and not any(concern.is_effect for concern in row.concerns)


def list_scope(rows: Rows, *, has_passed: bool) -> Iterator[str]:
    """Yield what a reader must know to trust the table."""
    first = rows[0]
    yield from first.input_scope
    if first.untried:
        yield "other failures were not tried; remove the key `failures` to try every single fault"
    if has_passed:
        if not first.limits:
            yield "any duration passes, as you have set no limit (the key `require`)"
        if any(row.latency for row in rows):
            yield "the table assumes that your latency is the longest; if it is not, write it as in `mean 200ms` or `p99 200ms`"
        else:
            yield from dict.fromkeys(f"the table assumes that {row.main_assumption}" for row in rows if row.main_assumption)
    if first.operators:
        yield assume_correct_code(first.operators)
    if any(times.pods and times.pods.most and not times.pods.certain for row in rows for times in row.times.values()):
        yield WORST_PLACEMENT
    if omitted := _list_omitted(rows):
        yield f"the table does not model {name_first(omitted, 1)}"
    if any(STEPS_ACCEPTED in (row.properties or {}) for row in rows):
        yield "the table does not check the tool that performs the maintenance, whose own checks or bugs can stop it"
    yield from _summarize_hazards(rows)


def _list_omitted(rows: Rows) -> list[str]:
    told = {reason for concern in rows[0].concerns for reason in concern.reasons}
    return [*dict.fromkeys(text for row in rows for text in row.not_modelled if text not in told)]


def _summarize_hazards(rows: Rows) -> Iterator[str]:
    """Yield the hazards and the limit of their search, so that nobody takes one that is not named for impossible."""
    hazards = [hazard for row in rows for hazard in row.hazards]
    if names := dict.fromkeys(hazard.id for hazard in hazards if hazard.workload in SUBJECTS):
        yield f"coordinated leader election has the hazards {join_with_and(names)}"
    if names := dict.fromkeys(hazard.id for hazard in hazards if hazard.workload not in SUBJECTS):
        yield f"a quick search found the hazard{'s' if len(names) > 1 else ''} {join_with_and(names)}; {FULL_SEARCH}"
    if stop := rows[0].hazards_incomplete:
        yield f"the search for hazards has stopped, so some may be missing: {stop}; raise that limit to finish it"
    elif rows[0].hazards_states_max and not names:
        yield f"a quick search found no hazard for your workloads, such as surplus pods; {FULL_SEARCH}"


def list_notes(rows: Rows) -> Iterator[Note]:
    """Yield the cause of each time, the other effects, the hazards and the assumptions."""
    yield Note("causes", _name_failures(rows, _explain_times))
    yield Note("effects", _name_failures(rows, lambda row: row.notes))
    yield Note("hazards", tuple(_explain_hazards(rows)))
    if len(omitted := _list_omitted(rows)) > 1:
        yield Note("not modelled", tuple(omitted))
    yield Note("assumptions", tuple(rows[0].assumptions_made))


def _name_failures(rows: Rows, explain: Callable[[FailoverDetails], Iterable[str]]) -> tuple[str, ...]:
    """Return each sentence once, after the failures that have it."""
    failures: dict[str, list[str]] = {}
    for row in rows:
        for text in dict.fromkeys(explain(row)):
            failures.setdefault(text, []).append(row.failure)
    return tuple(f"{name_first(names)}: {text}" for text, names in failures.items())


def _explain_times(row: FailoverDetails) -> Iterator[str]:
    if row.latency:
        yield from row.latency.sentences
    yield from (excess.cause for excess in row.excesses)
    others: dict[str, list[str]] = {}
    for name, times in row.times.items():
        if times.cause and not find_excess(row, name):
            others.setdefault(times.cause, []).append(name_column(row, name))
    yield from (f"{name_first(names)}: {cause}" for cause, names in others.items())
    for name, overlap in row.two_leaders.items():
        yield f"two leaders of {name} for up to {format_seconds(overlap.worst)}: {overlap.cause}"


def _explain_hazards(rows: Rows) -> Iterator[str]:
    for hazard in {(hazard.workload, hazard.id): hazard for row in rows for hazard in row.hazards}.values():
        yield f"{hazard.id} of a {hazard.workload}: {hazard.sentence} `{hazard.command}` prints its steps and its prevention"
    if most := rows[0].hazards_states_max:
        yield f"hazards change no verdict, and come from a quick search of at most {most:,} states"
