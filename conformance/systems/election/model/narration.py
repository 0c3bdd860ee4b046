"""Words the steps of the leader election model, for the counterexamples that `kubeproof explore` prints.

Whole states would bury the news under timers. So a step has its sentence from verbs.py, and then only what it changes, as in
"the API server processes the update of candidate b: the Lease goes to b; b becomes leader".
"""

from collections.abc import Iterator, Mapping, Sequence
from string import Template

from kubeproof.conformance.explore.system import Action, Local, Narrated, Taken
from kubeproof.conformance.systems.election.model.candidate import Candidate
from kubeproof.conformance.systems.election.model.labels import FENCED_OFF
from kubeproof.conformance.systems.election.model.lease import Lease, Resource
from kubeproof.impl.election import Answer, ElectorState, Outcome, Phase, Verb

_REQUESTS = {Verb.GET: "sends a get of the Lease", Verb.CREATE: "sends a create", Verb.UPDATE: "sends an update"}
_PHASES = {
    Phase.ACQUIRE_WAIT: "waits for its next attempt",
    Phase.RENEW_RETRY: "has failed to renew",
    Phase.RECOVER: "tries to recover the Lease",
    Phase.RELEASE: "begins to release the Lease",
    Phase.STOPPED: "has stopped",
}
_FAILURES = {
    Outcome.NOT_FOUND: "there is no Lease",
    Outcome.ALREADY_EXISTS: "the Lease exists already",
    Outcome.CONFLICT: "it fails with a conflict",
    Outcome.INVALID: "it is rejected as invalid",
}


def narrate(verbs: Mapping[str, str], names: Sequence[str], path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
    """Return the sentence of each step. `names` are those of the components."""
    return [_narrate_action(verbs, names, states, action) for states, action in path]


def _narrate_action(verbs: Mapping[str, str], names: Sequence[str], states: tuple[Local, ...], action: Action) -> Narrated:
    actor = names[action.component]
    sentence = Template(verbs[action.name]).safe_substitute(actor=actor)
    effects = [effect for taken in action.taken for effect in _describe_service(states[taken.component], taken)]
    reached = {taken.component: taken.step.state for taken in action.taken}
    for component, after in reached.items():
        before = states[component]
        if not (isinstance(before, Candidate) and isinstance(after, Candidate)):
            continue
        if changes := [*_describe_elector(before.elector, after.elector)]:
            effects.append(f"{names[component]} {' and '.join(changes)}")
    return Narrated(actor, f"{sentence}: {'; '.join(effects)}" if effects else sentence)


def _describe_service(before: Local, taken: Taken) -> Iterator[str]:
    """Yield what the API server or the resource does with a request."""
    after = taken.step.state
    if isinstance(before, Lease) and isinstance(after, Lease):
        outcomes = [sent.body.outcome for sent in taken.step.sends if isinstance(sent.body, Answer)]
        yield from (_FAILURES[outcome] for outcome in outcomes if outcome in _FAILURES)
        if (holder := _get_holder(after)) != _get_holder(before):
            yield f"the Lease goes to {holder}" if holder else f"the Lease of {_get_holder(before)} is released"
    elif isinstance(before, Resource) and isinstance(after, Resource):
        if FENCED_OFF in taken.step.labels:
            yield "fencing rejects the write"
        elif after.disordered and not before.disordered:
            yield "it is accepted, although a later leader has written already"


def _get_holder(lease: Lease) -> str:
    return lease.stored.record.holder_identity if lease.stored.record else ""


def _describe_elector(before: ElectorState, after: ElectorState) -> Iterator[str]:
    if after.guarded != before.guarded:
        yield "becomes leader" if after.guarded else "stops leading"
    if before.guarded and not after.guarded and after.working:
        yield "has work that still runs"
    if after.gated != before.gated:
        yield "holds back its writes" if after.gated else "no longer holds back its writes"
    if after.phase is not before.phase and after.phase in _PHASES:
        yield _PHASES[after.phase]
    if after.request and (before.request is None or before.request.verb is not after.request.verb):
        yield _REQUESTS[after.request.verb]
    is_renewing = {before.phase, after.phase} <= {Phase.RENEW, Phase.RENEW_RETRY}
    if is_renewing and before.deadline_left and not after.deadline_left:
        yield "has no time left to renew"
    duration = after.observed_record.lease_duration
    if not after.guarded and before.observed_age < duration <= after.observed_age:
        yield "has seen no renewal for a whole lease duration"
