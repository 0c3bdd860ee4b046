"""The sentences for the steps of the leader election model, by the names of their events."""

from kubeproof.conformance.systems.election.model import candidate
from kubeproof.impl.election import Signal, Verb

VERBS = {
    Signal.START.value: "candidate $actor starts",
    Signal.CANCEL.value: "candidate $actor is told to shut down",
    Signal.RETRY.value: "candidate $actor begins its next attempt",
    Signal.DEADLINE_EXCEEDED.value: "candidate $actor reaches its deadline",
    Signal.REQUEST_FAILED.value: "the request of candidate $actor ends without a response",
    Signal.WORK_RETURNED.value: "the work of candidate $actor stops",
    Signal.CRASH.value: "candidate $actor crashes",
    **{candidate.SERVE[verb].name: f"the API server processes the {verb.value} of candidate $actor" for verb in Verb},
    candidate.SERVE_LATE: "the API server processes a request that candidate $actor has abandoned",
    candidate.RESPONSE.name: "candidate $actor receives its response",
    candidate.PAUSE.name: "candidate $actor is paused",
    candidate.RESUME.name: "candidate $actor resumes",
    candidate.WRITE.name: "the work of candidate $actor writes to the resource",
}


def word_tick(slow: list[str]) -> str:
    """Return the sentence for a tick that the clocks of some candidates miss."""
    return f"one tick passes, but not on the clock of {' and '.join(slow)}" if slow else "one tick passes"
