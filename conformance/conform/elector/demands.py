"""The demands of `--forbid` and `--stopped`: a test must have had the event that provokes a hazard, or the line of a marker."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.conform.elector.campaign import Plan
from kubeproof.conformance.conform.elector.scripts import RELEASE
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.systems.election.trace import hazards
from kubeproof.conformance.systems.election.trace.changes import list_releases
from kubeproof.conformance.systems.election.trace.events import ADMIN, Trace


class Trigger(NamedTuple):
    """What provokes a hazard: a pattern for `--only`, and whether a trace has it."""

    tests: str
    occurs_in: Callable[[Trace], bool]


def _has_fault(trace: Trace, *faults: str) -> bool:
    return any(event.args.fault in faults for event in trace.events)


def _settles_timers(trace: Trace) -> bool:
    """Timers with a margin rule the hazard out. Others show it only if the requests of a leader fail."""
    timers = trace.options.timers
    return timers.lease > timers.retry + 2 * timers.renew or any(event.args.fault for event in trace.events)


def _has_deletion(trace: Trace) -> bool:
    return any((event.action, event.actor, event.args.record) == ("write", ADMIN, None) for event in trace.events)


TRIGGERS = {
    hazards.PAUSED: Trigger("^pause", lambda trace: any(event.args.signal == "SIGSTOP" for event in trace.events)),
    hazards.DELAYED: Trigger("late-", lambda trace: _has_fault(trace, "late-request", "late-response", "stalled")),
    hazards.UNSAFE_TIMERS: Trigger("^partition", _settles_timers),
    hazards.DELETED: Trigger("^lock-(deleted|replaced)", _has_deletion),
    hazards.RELEASES_FIRST: Trigger(f"^{RELEASE}", lambda trace: trace.options.test == RELEASE or bool(list_releases(trace))),
    hazards.NEEDS_PINGS: Trigger("hanging", lambda trace: _has_fault(trace, "hanging")),
}


def account_for_demands(plan: Plan, traces: Sequence[Trace]) -> Account:
    """Return what the user has named, and what the tests have used of it."""
    account = Account()
    for name in plan.forbidden:
        trigger = TRIGGERS[name]
        problem = f"the hazard {name} is forbidden, but no test that has run could provoke it"
        account.demands.append(
            Demand(DemandKind.HAZARD, name, problem, f"run the tests of --only '{trigger.tests}' too, or do not forbid it")
        )
        if any(map(trigger.occurs_in, traces)):
            account.used.add(account.demands[-1])
    if plan.names_stop:
        problem = f"no line of the driver has matched --stopped {plan.markers.stopped.pattern}, not even after SIGTERM"
        account.demands.append(Demand(DemandKind.VALUE, "--stopped", problem))
        if any(event.action == "stopped" and event.is_of_driver for trace in traces for event in trace.events):
            account.used.add(account.demands[-1])
    return account
