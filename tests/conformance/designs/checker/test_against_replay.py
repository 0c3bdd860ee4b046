"""Compares the checker with the plain interpreter of designs (models/typed_store/replay.py), on random runs of the manual's four.

The interpreter makes the runs, which become audit logs. To decide whether a changed write is still a step, it tries every move.
"""

from contextlib import suppress
from copy import copy
from itertools import product
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.designs.checker.logs import check_against_design
from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.typed_store.concrete import Stored
from kubeproof.models.typed_store.decisions import Actor, Choose, Precondition, Read, Verb
from kubeproof.models.typed_store.replay import History, Impossible, Move
from tests.conformance.designs.checker.audit_logs import (
    COLLECTOR,
    GROUP,
    OPERATOR,
    USER,
    AuditLog,
    drop_bodies,
    merge,
    own,
    write_log,
)
from tests.sampling import sample_first

DESIGNS = Path(__file__).parents[4] / "docs/examples/designs"
SENDERS = {Actor.CONTROLLER: OPERATOR, Actor.USER: USER, Actor.COLLECTOR: COLLECTOR}
VALUES = "a", "b"
STRENGTH = {None: 0, Precondition.UID: 1, Precondition.RESOURCE_VERSION: 2}


@pytest.fixture(params=["addresses", "buckets", "passwords", "slots"])
def found(request):
    """A design in which each kind, also an external one, is a custom resource."""
    with import_declaration(str(DESIGNS / f"{request.param}.py")) as imported:
        imported.design.sender = "manager"
        for kind in imported.design.kinds.values():
            kind.resource = f"{kind.label.lower()}s.{GROUP}"
            kind.selector = kind.template = ""
            kind.is_external = kind.status_subresource = False
        return imported


def list_moves(step, history):
    reads = [operation.version for operation in step.earlier if isinstance(operation, Read)]
    chosen = [operation.variable for operation in step.earlier if isinstance(operation, Choose)]
    positions = [[number for number, each in enumerate(history.versions) if each.kind is read.kind] for read in reads]
    for numbers, values in product(product(*positions), product(VALUES, repeat=len(chosen))):
        yield Move(step, dict(zip(reads, numbers, strict=True)), dict(zip(chosen, values, strict=True)))


def try_moves(moves, history):
    """Yield the run after each of some moves that is possible."""
    for move in moves:
        successor = copy(history)
        vars(successor).update({name: [*items] for name, items in vars(history).items()})
        with suppress(Impossible):
            successor.apply(move)
            yield successor


def normalize(version):
    maps = {
        name: {key: entry for key, entry in value.items() if entry}
        for name, value in version.values.items()
        if isinstance(value, dict)
    }
    return {name: value for name, value in {**version.values, **maps}.items() if value}


def get_old(history, number=-1):
    return history.bindings[number].get(history.moves[number].step.write.old)


def changes_something(history):
    return not get_old(history) or normalize(get_old(history)) != normalize(history.versions[-1])


def make_run(design, random, length):
    """Return a random run in which each write changes something."""
    steps = [step for decision in design.list_decisions() for step in decision.list_steps()]
    history = History()
    for _ in range(5 * length):
        if len(history.moves) == length:
            break
        step = random.choice(steps)
        moves = [*list_moves(step, history)]
        random.shuffle(moves)
        history = next(filter(changes_something, try_moves(moves, history)), history)
    return history


class Recorder:
    """Sends the request that makes each version."""

    def __init__(self):
        self.log = AuditLog()
        self._objects = {}

    def record(self, step, new, precondition):
        sender = SENDERS[step.decision.actor]
        uid = new.values["uid"]
        precondition = precondition and precondition.value
        if step.write.verb is Verb.CREATE:
            parts = merge({}, self._encode(new, {}))
            self._objects[uid] = self.log.create(sender, new.kind.label, new.values["name"], parts.pop("metadata"), **parts)
        elif step.write.verb is Verb.UPDATE:
            old = self._objects[uid]
            patch = self._encode(new, old)
            for key, fields in ("finalizers", new.kind.finalizers), ("ownerReferences", [new.kind.fields.get("owner")]):
                is_unchanged = (patch["metadata"][key] or []) == old["metadata"].get(key, [])
                if is_unchanged and not any(map(step.write.assigns, fields)):
                    del patch["metadata"][key]
            self._objects[uid] = self.log.patch(sender, old, patch, precondition=precondition)
        else:
            self._objects[uid] = self.log.delete(sender, self._objects[uid], precondition=precondition)

    def _encode(self, version, old):
        finalizers = [field.finalizer for field in version.kind.finalizers if version.get(field)]
        owner = version.values.get("owner")
        patch = {"metadata": {"finalizers": finalizers} | (own(self._objects[owner]) if owner else {"ownerReferences": None})}
        for field in version.kind.fields.values():
            if field.path and field.name not in ("uid", "name"):
                *parents, last = field.path.split(".")
                part = patch
                before = old
                for key in parents:
                    part = part.setdefault(key, {})
                    before = before.get(key, {})
                part[last] = self._encode_value(version.values.get(field.name), before.get(last))
        return patch

    def _encode_value(self, value, before):
        if isinstance(value, dict):
            return dict.fromkeys(before or {}) | {key: self._encode_value(entry, None) for key, entry in value.items()}
        return self._objects[value]["metadata"]["uid"] if value in self._objects else value


def record(history, length):
    recorder = Recorder()
    for move, version in zip(history.moves[:length], history.versions, strict=False):
        recorder.record(move.step, version, move.step.write.precondition)
    return recorder


def check(found, events, folder):
    path = write_log(folder / "audit.log", events)
    trace = check_against_design(found, [Recording(path, iter([Path(path).read_bytes()]))], Limits(), jobs=1)
    return decide(trace.account)


@pytest.mark.parametrize("seed", sample_first(range(2)))
def test_a_run_of_the_design_holds_and_less_of_it_is_never_violated(found, seed, tmp_path):
    random = Random(seed)
    history = make_run(found.design, random, 20)
    events = record(history, 20).log.events
    decision = check(found, events, tmp_path)
    assert decision.verdict is Verdict.HOLDS, decision.explain()
    for _ in range(3):
        start = random.randrange(len(events))
        bare = random.choice(events)["objectRef"]["resource"]
        without_bodies = [drop_bodies(event) if event["objectRef"]["resource"] == bare else event for event in events]
        omitted = [event for event in events if event["objectRef"]["resource"] != bare]
        for less in events[start:], without_bodies, without_bodies[start:], omitted:
            decision = check(found, less, tmp_path)
            assert decision.verdict is not Verdict.VIOLATED, decision.explain()


def change_write(history, random):
    """Return the last version and precondition of a run, with one of them drawn anew."""
    write = history.moves[-1].step.write
    new = history.versions[-1]
    fields = [field for field in new.kind.fields.values() if field.name not in ("uid", "name", "deleting")]
    if write.verb is Verb.DELETE or new.is_removed or (write.old and random.random() < 0.3):
        return new, random.choice([*STRENGTH])
    field = random.choice(fields)
    uids = [each.values["uid"] for each in history.versions[:-1] if each.kind.uid_type is field.type]
    value = random.choice([None, *([True] if field.finalizer else uids if field.type.is_uid else VALUES)])
    if field.key_type:
        value = {**new.values.get(field.name, {}), random.choice(VALUES): value}
    return Stored(new.kind, {**new.values, field.name: value}), write.precondition


def test_a_changed_write_is_rejected_exactly_if_no_move_of_the_interpreter_makes_it(found, tmp_path):
    steps = [step for decision in found.design.decisions.values() for step in decision.list_steps()]
    verdicts = set()
    for seed in range(25):
        random = Random(seed)
        before = make_run(found.design, random, 8)
        successors = [each for step in steps for each in try_moves(list_moves(step, before), before)]
        if not successors:
            continue
        history = random.choice(successors)
        new, precondition = change_write(history, random)
        is_stutter = get_old(history) and normalize(get_old(history)) == normalize(new)
        is_step = any(
            normalize(each.versions[-1]) == normalize(new)
            and STRENGTH[each.moves[-1].step.write.precondition] <= STRENGTH[precondition]
            for each in successors
        )
        recorder = record(history, len(before.moves))
        recorder.record(history.moves[-1].step, new, precondition)
        decision = check(found, recorder.log.events, tmp_path)
        is_rejected = decision.properties.get("follows_specification") is Verdict.VIOLATED
        assert is_rejected is not bool(is_step or (is_stutter and precondition is Precondition.RESOURCE_VERSION)), (
            seed,
            decision.explain(),
        )
        verdicts.add(is_rejected)
    assert verdicts == {True, False}
