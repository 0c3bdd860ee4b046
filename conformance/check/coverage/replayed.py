"""Checks recorded steps of go.etcd.io/raft against a specification about which the library's own trace says too little.

The recording has all members of one run, with a digest of the state and the messages after each step (nodes/recorded_steps.py).
Where the reference reproduces the digests, its steps are those of the library. The refinement mapping turns them into actions.
As in `kubeproof explore --refines`, each step is checked with what its member knows, without the guards that read history.
An edit changes a step after the digests have confirmed the run, and the same mapping and checker decide about it.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import lru_cache
from pathlib import Path

from msgspec import json

from kubeproof.conformance.check.check import check_input
from kubeproof.conformance.check.coverage.edits import Change, NotApplicable
from kubeproof.conformance.check.coverage.step_edits import edit_steps
from kubeproof.conformance.check.specification import open_specification
from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.recorded_steps import SAME_STEPS, Header, StepDiffers, read_steps, take_steps
from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker
from kubeproof.conformance.refinement.maps import Reading
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.refinement.membership import MEMBERSHIP
from kubeproof.conformance.systems.raft.refinement.reads import READS
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.impl.raft.types import Message
from kubeproof.models.logic.specification import Specification

MAPPINGS = {mapping.specification.name: mapping for mapping in (MEMBERSHIP, READS)}


def check_replayed(
    name: str, paths: Sequence[str], limits: Limits, without: Sequence[str] = (), *, changes: Sequence[Change] = ()
) -> Result:
    """Check that the reference reproduces each recorded step, and that the specification `without` some guards allows it.

    With changes, the specification decides only about the steps that they edit.
    """

    def check() -> CheckedTrace:
        with open_specification(name, without) as spec:
            return _check_run(spec, paths[0], changes, limits)

    return check_input(paths[0], None, lambda: ("raft", check), limits)


def make_model(setup: Setup) -> system.Model:
    """Return the members of a setup in the form that a mapping reads."""
    return system.Model(Members(setup), tuple(map(str, setup.ids)), messages_max=0)


def _check_run(spec: Specification, path: str, changes: Sequence[Change], limits: Limits) -> CheckedTrace:
    name = spec.name
    if name not in MAPPINGS:
        raise InvalidInput(path, None, f"expected {' or '.join(MAPPINGS)} for a replayed recording, got {name}")
    header, lines = read_steps(Path(path))
    model = make_model(Setup(**header.setup))
    if unsupported := MAPPINGS[name].leaves_out(model):
        raise InvalidInput(path, 1, f"expected a setup that the mapping to {name} covers, got {', '.join(unsupported)}")
    try:
        steps = _replay(json.encode(header), tuple(lines))
    except StepDiffers as difference:
        return CheckedTrace(len(lines), Account(findings=[TraceFinding(SAME_STEPS, str(difference))]))
    _require_senders(path, steps)
    try:
        edited = edit_steps(steps, changes)
    except NotApplicable as error:
        raise InvalidInput(path, None, f"expected that the edit fits: {error}") from None
    reading = MAPPINGS[name].read(model, {**steps, **edited}.values())
    if len(reading.steps) != len(steps):
        raise InvalidInput(path, None, "expected members that neither stop nor panic")
    checker = StepChecker(spec, reading.world)
    # The axioms are about the quorums and the order of logs, which the mapping builds in the same way for an edit.
    if not edited and (axiom := checker.find_unmet_axiom()):
        raise InvalidInput(path, None, f"expected a run in which the axiom {axiom} holds")
    return _check_steps(name, checker, reading, path, edited or steps, limits)


@lru_cache(maxsize=3)
def _replay(header: bytes, lines: tuple[bytes, ...]) -> Mapping[int, system.Transition]:
    """Return the steps by their lines. The edits of a specification share its few short recordings. Raises StepDiffers."""
    return dict(take_steps(json.decode(header, type=Header), [*lines], Limits()))


def _require_senders(path: str, steps: Mapping[int, system.Transition]) -> None:
    """A step relies on the message that it receives, so the step that sends it must be checked, too."""
    sent = {message.body for *_, step in steps.values() for message in step.sends}
    for line, (_, _, cause, _) in steps.items():
        if isinstance(cause, system.Message) and isinstance(cause.body, Message) and cause.body not in sent:
            raise InvalidInput(path, line, f"expected a step in which member {cause.body.from_} sends this message")


def _check_steps(
    name: str, checker: StepChecker, reading: Reading, path: str, steps: Mapping[int, system.Transition], limits: Limits
) -> CheckedTrace:
    actions = Counter[str]()
    for line, step in steps.items():
        limits.check()
        try:
            actions.update(checker.check(reading.abstract(step)))
        except NotAllowed as error:
            return CheckedTrace(len(steps), Account(findings=[TraceFinding(FOLLOWS, f"line {line}: {error}")]))
    if not actions:
        raise InvalidInput(path, None, f"expected a step that is an action of {name}")
    details = CheckDetails(spec=name, actions=dict(actions))
    return CheckedTrace(len(steps), Account([FOLLOWS]), details=details)
