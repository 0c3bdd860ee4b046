"""Goes through a procedure step by step: who votes after each, which further loss would be permanent, and what avoids that."""

from collections.abc import Iterator, Mapping, Sequence
from math import ceil, inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import MOMENT_S
from kubeproof.conformance.outages.bounds.outcomes import Outcome, Refusal, list_outcomes
from kubeproof.conformance.outages.inputs.failures import Failure, revise
from kubeproof.conformance.outages.inputs.faults import Fault, Schedule, list_steps
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.inputs.revisions import list_revisions
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.failover import ProcedureLayout, StepLayout
from kubeproof.conformance.run.text.english import format_count
from kubeproof.impl.control_plane.cluster import API_SERVER


def walk_through(plane: Plane, failure: Failure, limits: Limits) -> ProcedureLayout | None:
    """Return the steps of a row, if it has any. Raises LimitReached."""
    if failure.procedure is None:
        return None
    steps = _lay_out_steps(plane, failure, limits)
    layout = ProcedureLayout(failure.procedure.name, failure.procedure.origin, steps, failure.beside, _describe_risk(steps))
    layout.is_requested = failure.procedure.is_requested
    if layout.risk and len(failure.parts) == 1 and not failure.is_story:
        risks = _count_risks(steps)
        for sentence, procedure in list_revisions(plane, failure.procedure):
            revised = revise(plane, failure, procedure)
            if find_blockade(plane, revised) or _is_permanent(plane, revised.schedule):
                continue
            proposed = _lay_out_steps(plane, revised, limits)
            if _count_risks(proposed) < risks:
                remaining = _describe_risk(proposed)
                layout.proposal = f"{sentence}; but in that order, {remaining}" if remaining else sentence
                layout.proposed_steps = proposed
                break
    return layout


def find_blockade(plane: Plane, failure: Failure) -> Refusal | None:
    """Return the step at which a procedure may be stuck although nothing else fails."""
    refusals = (refusal for outcome in list_outcomes(plane, failure.parts[-1]) for refusal in outcome.refusals)
    return next((refusal for refusal in refusals if refusal.entry.is_ordered and not refusal.step.ignores_refusal), None)


def unblock(plane: Plane, failure: Failure) -> str | None:
    """Return a change with which a procedure reaches its end."""
    assert failure.procedure
    for sentence, procedure in list_revisions(plane, failure.procedure):
        revised = revise(plane, failure, procedure)
        if not find_blockade(plane, revised) and not _is_permanent(plane, revised.schedule):
            return sentence
    return None


def list_outliving(plane: Plane, failure: Failure) -> Iterator[str]:
    """Yield a note for each API server that outlives its member, with what that means for a controller behind it."""
    schedule = next(list_outcomes(plane, failure.schedule)).schedule
    for position, entry in enumerate(schedule):
        if entry.step is None or entry.step.action is not Action.REMOVE_MEMBER:
            continue
        host = entry.step.host
        bounds = Bounds(plane, schedule[: position + 1])
        server = bounds.plane.get(host, API_SERVER)
        if server and server.is_local and not _is_down(bounds, host, API_SERVER, entry.start):
            end = max((period.end for period in bounds.bound_writes(bounds.plane.endpoint)), default=entry.start)
            extent = "permanently" if end == inf else f"for up to {ceil(end - entry.start)} s"
            yield (
                f"the API server on {host} outlives its member; a controller that needs the API to stop that machine "
                f"can be cut off {extent} (`self-hosted`, or `needs: api` in a step)"
            )


def _lay_out_steps(plane: Plane, failure: Failure, limits: Limits) -> list[StepLayout]:
    """Return the state before the first step, and after each that is tried."""
    own = failure.parts[-1]
    plane = add_machines(plane, list_steps(own))
    outcome = next(list_outcomes(plane, own))
    losses = _list_losses(plane, failure)
    attempts = _list_attempts(outcome)
    first = attempts[0][0].start if attempts else 0.0
    before = tuple(entry for entry in outcome.schedule if entry.creates or entry.start < first)
    layouts = [_describe_state(Bounds(plane, before), "before the first step", first)]
    layouts[0].permanent = [name for name, loss in losses.items() if _is_permanent(plane, before + loss)]
    permanent: dict[float, list[str]] = {}
    is_lost_anyway = _is_permanent(plane, outcome.schedule)
    for entry, past, refusal in attempts:
        limits.check()
        if entry.start not in permanent:
            later = {name: tuple(fault.delay(entry.start + MOMENT_S) for fault in loss) for name, loss in losses.items()}
            permanent[entry.start] = [
                name for name, loss in later.items() if not is_lost_anyway and _is_permanent(plane, outcome.schedule + loss)
            ]
        layout = _describe_state(Bounds(plane, past), str(entry.step), entry.start)
        layout.permanent = permanent[entry.start]
        layout.refusal = refusal.reason if refusal else ""
        layouts.append(layout)
    return layouts


def _list_attempts(outcome: Outcome) -> list[tuple[Fault, Schedule, Refusal | None]]:
    """Return each step but the creations in the order of time, with the schedule up to it."""
    faults = tuple(fault for fault in outcome.schedule if fault.step is None)
    steps = tuple(entry for entry in outcome.schedule if entry.step)
    attempts: list[tuple[Fault, Schedule, Refusal | None]] = []
    creations = [entry for entry in steps if entry.creates]
    for position, entry in enumerate(steps):
        if entry not in creations:
            attempts.append((entry, (*creations, *faults, *steps[: position + 1]), None))
    for refusal in outcome.refusals:
        earlier = [entry for entry in steps if entry.start <= refusal.entry.start]
        attempts.append((refusal.entry, (*creations, *faults, *earlier), refusal))
    return sorted(attempts, key=lambda attempt: attempt[0].start)


def _list_losses(plane: Plane, failure: Failure) -> Mapping[str, Schedule]:
    """Return what to try after each step: the other failure of a pair, or else the loss of each machine and each zone."""
    if failure.beside:
        return {failure.beside: failure.parts[0]}
    hosts = [host for host in plane.machines if host.name not in plane.workers]
    losses = {f"lose {host.name}": (Fault(Manner.RESET, (host.name,)),) for host in hosts}
    for zone in plane.zones:
        inside = tuple(host.name for host in hosts if host.zone == zone)
        if zone and 1 < len(inside) < len(hosts):
            losses[f"lose zone {zone}"] = (Fault(Manner.RESET, inside),)
    return losses


def _is_permanent(plane: Plane, schedule: Schedule) -> bool:
    for outcome in list_outcomes(plane, schedule):
        bounds = Bounds(plane, outcome.schedule)
        if bounds.loses_majority or find_longest(bounds.bound_writes(bounds.plane.endpoint)).end == inf:
            return True
    return False


def _is_down(bounds: Bounds, host: str, component: str, time: float) -> bool:
    return any(fault.start <= time < fault.end for fault in bounds.list_faults(host, component))


def _describe_state(bounds: Bounds, sentence: str, time: float) -> StepLayout:
    members = bounds.membership.find_members(time)
    down = [host for host in (*members.voters, *members.learners) if _is_down(bounds, host, ETCD, time)]
    servers = [server for server in bounds.plane.list_processes(API_SERVER) if set(server.members).isdisjoint(members.voters)]
    stranded = [server.host for server in servers if not _is_down(bounds, server.host, API_SERVER, time)]
    return StepLayout(sentence, round(time, 1), [*members.voters], [*members.learners], down, stranded)


def _list_risks(steps: Sequence[StepLayout]) -> dict[int, list[str]]:
    """Return the failures after each step that the cluster would survive without the procedure."""
    risks = {number: [name for name in step.permanent if name not in steps[0].permanent] for number, step in enumerate(steps)}
    return {number: names for number, names in risks.items() if names}


def _count_risks(steps: Sequence[StepLayout]) -> int:
    return len({name for names in _list_risks(steps).values() for name in names})


def _describe_risk(steps: Sequence[StepLayout]) -> str:
    risks = _list_risks(steps)
    if not risks:
        return ""
    first = min(risks)
    last = max(risks)
    when = f"from `{steps[first].step}` (step {first} of the procedure)"
    when += f" until `{steps[last + 1].step}` (step {last + 1})" if last + 1 < len(steps) else " to the end"
    if len(risks) <= last - first:
        when = f"after the steps {', '.join(map(str, risks))} of the procedure"
    if len({len(steps[number].voters) for number in risks}) == 1:
        when += f", with {format_count(len(steps[first].voters), 'voter')}"
    names = " or ".join(f"`{name}`" for name in dict.fromkeys(name for own in risks.values() for name in own))
    return f"{when}, {names} can stop API writes permanently"
