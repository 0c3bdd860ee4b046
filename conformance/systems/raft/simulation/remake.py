"""Runs a Raft simulation again from the header of the trace that it wrote, for `kubeproof replay`.

The simulator is deterministic, so the header is enough. It has either the seed and options of a random run, or the name of a
scripted schedule and the bug that it reproduces.
"""

from collections.abc import Callable, Mapping
from functools import partial

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.replay.simulation import Outcome
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.systems.raft.simulation.demonstrate import demonstrate
from kubeproof.conformance.systems.raft.simulation.plan import Plan, read_plan
from kubeproof.conformance.systems.raft.simulation.registry import BUGS, Bug
from kubeproof.conformance.systems.raft.simulation.simulate import run_into


def remake(options: Mapping[str, object]) -> Callable[[Limits, LineSink], object] | None:
    """Return a function that writes the trace with these header options again, or None if the simulator did not write it.

    Raises InvalidInput if the trace cannot be reproduced.
    """
    if "schedule" in options:
        return partial(_demonstrate, _find_scheduled_bug(options))
    return partial(_simulate, read_plan(options)) if "seed" in options else None


def _find_scheduled_bug(options: Mapping[str, object]) -> Bug:
    """Return the bug that the header's schedule demonstrates."""
    known = {bug.steps.__name__: bug for bug in BUGS.values() if options.get("bugs") == [bug.name]}
    schedule = options["schedule"]
    if not isinstance(schedule, str) or schedule not in known:
        raise InvalidInput("options", None, "expected the schedule of a documented bug, with that bug as the only one in bugs")
    return known[schedule]


def _demonstrate(bug: Bug, limits: Limits, sink: LineSink) -> Result:
    return demonstrate(bug, on=True, limits=limits, file=sink)


def _simulate(plan: Plan, limits: Limits, sink: LineSink) -> Outcome:
    outcome = run_into(plan, limits, sink)
    if outcome.verdict is Verdict.UNKNOWN:
        raise LimitReached(outcome.message, limit=None)
    return outcome
