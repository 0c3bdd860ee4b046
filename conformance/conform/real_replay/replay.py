"""The entry point of `kubeproof replay --real`: confirms or refutes a counterexample on real Kubernetes components.

It starts a control plane from the PATH, takes the steps that `explore failover` has found (attempt.py), and checks for the
hazard (hazards.py). The verdict is `violated` if the hazard occurs, and `holds` if the real cluster contradicts the
counterexample. An attempt can also fail by bad timing, so there are up to three before the verdict is `unknown`.
"""

import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing

from kubeproof.conformance.conform.real_replay.attempt import Attempt, find_obstacle
from kubeproof.conformance.conform.real_replay.control_plane import ControlPlane, require_executables, start_control_plane
from kubeproof.conformance.conform.real_replay.coordinated.election import SERVER_FLAGS, Election
from kubeproof.conformance.conform.real_replay.coordinated.recipes import RECIPES
from kubeproof.conformance.conform.real_replay.counterexample import Counterexample, read_counterexample
from kubeproof.conformance.conform.real_replay.hazards import CHECKS, LASTING, Observation
from kubeproof.conformance.conform.real_replay.lasting import Lasting, explain_untimed
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, Refuted
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.server import EtcdFailed
from kubeproof.conformance.run.limits import LimitReached, Limits, explain_stop
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios.replay import REPLAY

ATTEMPTS_MAX = 3


class RealCluster:
    """Replays Runs one after the other. They share the control plane, which takes longest to start, until it is closed."""

    def __init__(self, lasting_s: float | None = None) -> None:
        self._lasting_s = lasting_s
        self._stack = ExitStack()
        self._plane: ControlPlane | None = None

    def close(self) -> None:
        """End all processes, and remove their data."""
        self._plane = None
        with defer_signals():
            self._stack.close()

    def replay(self, path: str, limits: Limits) -> Result:
        """Return `violated` if a counterexample recurs, `holds` if it is refuted, and else `unknown`. Raises InvalidInput."""
        started = time.perf_counter()
        details = ReplayDetails(version=None, attempts=0, steps=None, evidence=[])
        account = Account()
        try:
            counterexample = read_counterexample(path, limits)
            _note_steps(path, [step.sentence for step in counterexample.steps], details)
            observed = self._confirm(path, counterexample, limits, details)
            message = shortened(f"confirmed on Kubernetes {details.version}: {observed}")
            account.findings.append(Finding(counterexample.violated, message))
        except Refuted as refutation:
            message = shortened(f"refuted on Kubernetes {details.version}: {refutation}")
            account.checked.append(REPLAY)
        except (Inconclusive, LimitReached) as problem:
            message = shortened(f"neither confirmed nor refuted on real Kubernetes: {problem}")
            account.gaps.append(explain_stop(problem, message, GapKind.UNSETTLED, (REPLAY,)))
        return decide(account).make_result(path, REPLAY, details, message=message, seconds=time.perf_counter() - started)

    def _confirm(self, path: str, counterexample: Counterexample, limits: Limits, details: ReplayDetails) -> str:
        """Return how the property is violated in the real cluster, and note the attempts in `details`."""
        require_executables()
        if counterexample.violated not in (RECIPES if counterexample.elected else CHECKS) and counterexample.is_true is None:
            raise Inconclusive(f"--real has no check for {counterexample.violated or 'whether a workload converges'}")
        if obstacle := find_obstacle(counterexample.steps):
            raise Inconclusive(obstacle)
        lasting = None
        if self._lasting_s is not None:
            if obstacle := explain_untimed(counterexample.violated, counterexample.steps):
                raise Inconclusive(obstacle)
            lasting = Lasting(self._lasting_s, counterexample.plane, limits)
        reason = ""
        for attempt in range(1, ATTEMPTS_MAX + 1):
            details.attempts = attempt
            try:
                plane = self._get_plane(counterexample.members, SERVER_FLAGS if counterexample.elected else {}, limits)
                details.version = plane.client.require("GET", "/version")["gitVersion"]
                if not counterexample.elected:
                    return _attempt(plane, counterexample, limits, lasting)
                with closing(Election(plane, counterexample.elected, limits)) as election:
                    observed = RECIPES[counterexample.violated](election)
                _note_steps(path, election.steps, details)
                return observed
            except LimitReached as limit:
                self.close()
                raise Inconclusive("; before that, ".join(filter(None, (str(limit), reason)))) from None
            except (Inconclusive, EtcdFailed, Failed) as problem:
                self.close()  # The control plane may be the cause, or be left in the middle of a fault.
                reason = str(problem)
        raise Inconclusive(reason)

    def _get_plane(self, members: int, flags: Mapping[str, str], limits: Limits) -> ControlPlane:
        if self._plane is None or len(self._plane.members) != members or self._plane.flags != flags:
            self.close()
            self._plane = self._stack.enter_context(start_control_plane(members, limits, flags))
        return self._plane


def _note_steps(path: str, sentences: Sequence[str], details: ReplayDetails) -> None:
    details.steps = len(sentences)
    details.evidence = [Evidence(path, None, line) for line in number_steps(sentences)]
    details.sentences = [*sentences]


def _find_violation(counterexample: Counterexample, observed: Observation) -> str | None:
    if counterexample.is_true is None:
        return CHECKS[counterexample.violated](observed)
    return None if counterexample.is_true(observed.objects) else "the invariant is false of the real objects"


def _attempt(plane: ControlPlane, counterexample: Counterexample, limits: Limits, lasting: Lasting | None) -> str:
    is_lasting = counterexample.violated in LASTING
    with closing(Attempt(plane, counterexample.steps, limits, lasting)) as attempt:
        finding = _find_violation(counterexample, attempt.run(is_lasting=is_lasting))
    if finding is None:
        problem = f"all steps are possible, but do not lead to {counterexample.violated}"
        # A Run does not say when the timers of a controller fire, and any of them may have woken it.
        raise Inconclusive(problem) if is_lasting else Refuted(problem)
    return finding
