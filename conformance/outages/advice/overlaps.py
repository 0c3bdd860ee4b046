"""Says for how long the timers of a cluster's elections allow two leaders, by the formulas of `failover --lease`.

Even the default timers allow two. So a cluster is compared with these.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from fractions import Fraction

from kubeproof.conformance.outages.advice.locating import ELECTION_FLAGS
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.records import ELECTED, Process
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.results.details.failover import Concern
from kubeproof.conformance.run.results.details.timing import UNAVOIDABLE, state_condition
from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
from kubeproof.conformance.systems.election.failover_time import Timing, analyze_component


def list_unsafe_timers(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield a concern for each component whose timers allow two leaders for longer than the defaults, in some failure."""
    for component in (*ELECTED, *spec.plane.operators):
        for process in {own.timers.election: own for own in spec.plane.list_processes(component)}.values():
            timing = process.timers.election
            defaults = Timing(release_on_cancel=timing.release_on_cancel)
            usual = _find_overlaps([replace(process, timers=process.timers._replace(election=defaults))])
            worse = {name: time for name, time in _find_overlaps([process]).items() if name not in usual or time > usual[name]}
            if worse:
                failure = max(worse, key=worse.__getitem__)
                seconds = map(float, (timing.lease_duration, timing.renew_deadline, timing.retry_period))
                command = "kubeproof failover --lease {:g}s --renew {:g}s --retry {:g}s".format(*seconds)
                place = spec.lines.locate_flag(process, *ELECTION_FLAGS)
                if component not in ELECTED:
                    place = spec.lines.locate_key("operators", component, "election")
                    command += " --step-down" if timing.release_on_cancel else " --component kube-controller-manager"
                yield Concern(
                    f"the timers of {component} allow two leaders {_format_overlap(worse[failure])}",
                    [f"that happens {state_condition([failure])}; {_state_usual(usual.get(failure))}"],
                    [place],
                    f"lengthen the lease of {component}; `{command}` says by how much",
                )


def _find_overlaps(processes: Iterable[Process]) -> dict[str, Fraction]:
    """Return the longest time with two leaders for each failure in which other timers could prevent them."""
    overlaps: dict[str, Fraction] = {}
    for process in processes:
        analyze = analyze_coordinated if process.timers.is_coordinated else analyze_component
        for failure in analyze(process.timers.election, Fraction(1)):
            if failure.together is not None and failure.name not in UNAVOIDABLE:
                overlaps[failure.name] = max(failure.together, overlaps.get(failure.name, failure.together))
    return overlaps


def _state_usual(seconds: Fraction | None) -> str:
    return "the default timers never allow it" if seconds is None else f"the default timers allow it {_format_overlap(seconds)}"


def _format_overlap(seconds: Fraction) -> str:
    return f"for up to {format_seconds(float(seconds))}" if seconds else "for an instant"
