"""Takes one long run, from its seed or from a script, and returns its failures."""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.nodes.long_runs.calm import Calm
from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.features import Features
from kubeproof.conformance.nodes.long_runs.members import Library
from kubeproof.conformance.nodes.long_runs.properties import Failed, Failure
from kubeproof.conformance.nodes.long_runs.steps import Step
from kubeproof.conformance.nodes.long_runs.storm import Move, Storm, play
from kubeproof.conformance.nodes.long_runs.trials import run_trials

_CONSEQUENCES = ("election_safety", "leader_completeness", "log_matching", "state_machine_safety")
"""The guarantees of Raft that rest on `_PREMISES`, after whose violation a run goes on."""
_PREMISES = ("campaign_awaits_changes", "election_quorum", "commit_quorum", "vote_needs_current_log")


class Case(NamedTuple):
    """All that decides a run."""

    features: Features
    script: Sequence[Move]
    has_calm: bool


class Run(NamedTuple):
    """A finished run. `failures` has each failure and the label of its step, by key."""

    script: Sequence[Move]
    cluster: Cluster
    failures: dict[str, tuple[Failure, int]]
    is_whole: bool
    """Whether no failure has ended it early, or may have hidden a later one."""

    def list_steps(self, key: str) -> list[Step]:
        """Return the steps up to a failure."""
        _, label = self.failures[key]
        return [step for step in self.cluster.history if step.label <= label]


def draw_run(library: Library, features: Features) -> Run:
    """Take a run with a random storm."""
    cluster = Cluster(library, features)
    storm = Storm(cluster)
    try:
        storm.blow()
        run_trials(Calm(cluster))
    except Failed as failed:
        return _conclude(storm.script, cluster, failed.failure)
    return _conclude(storm.script, cluster, None)


def repeat_run(library: Library, case: Case) -> Run:
    """Take a run with the storm of a script."""
    cluster = Cluster(library, case.features)
    failure = None
    try:
        play(cluster, case.script)
        if case.has_calm:
            run_trials(Calm(cluster))
    except Failed as failed:
        failure = failed.failure
    taken = {step.label for step in cluster.history}
    return _conclude([move for move in case.script if move.label in taken], cluster, failure)


def _conclude(script: Sequence[Move], cluster: Cluster, last: Failure | None) -> Run:
    if last is not None:
        if last.property in _CONSEQUENCES:
            last = _blame_earlier(last, cluster)
        cluster.record.note(last, cluster.history[-1].label)
    failures = cluster.record.failures
    has_ended_early = last is not None and last.property != "requests_are_answered"  # That is the last check of a run.
    may_hide = cluster.record.origin is not None and bool(failures)  # Every later failure is put down to an origin.
    return Run(script, cluster, failures, is_whole=not (has_ended_early or may_hide))


def _blame_earlier(last: Failure, cluster: Cluster) -> Failure:
    """Name an earlier violation that may have led to this one. It becomes the cause if the failure has none of its own."""
    for earlier, _ in cluster.record.failures.values():
        if earlier.property in _PREMISES:
            cause = last.cause or f"after a violation of {earlier.property}"
            return last._replace(cause=cause, why=(f"before that, {earlier.message}", *last.why))
    return last
