"""Saves a counterexample of `kubeproof manifests` as a Run file, and replays such a file.

The file is self-contained: after the header come all input objects, with confidential values redacted, then the steps, then the
violation. Each object is an event of its own, because the dump of a cluster would be too long for the header.

`retrace` takes the recorded steps again without a search, and compares their effects with the file. All wording is in
`args.sentence`, which is never compared, so stored files survive a change of the narration.

A counterexample of `kubeproof manifests` has the `system` `manifests`. An object is named as `[kind, namespace, name]`. The
header has these `options`:

- `event`, `property`, `subject`: The event that was explored, the property that is violated, and the object for which it is
  violated.
- `group`: The workloads that were explored together.
- `single_replicas`, `scores`, `invariants`: Your settings and invariants.
- `detail`: The fields that the search kept because your invariants read them, and that it would otherwise simplify.
- `places`: Where the workloads are in your files.
- `change`: What your change removes, resets or provides too late.
- `deployer`: The tool that deploys the objects, as `[tool, waits, runs_hooks, ...]`. Without it, the objects are created in no
  particular order.
- `digests`: If values are hidden, the digests of the true pod templates, from which the names of ReplicaSets are derived.

The events have these actions, with their `args` in brackets:

- `old_object`, `object`, `written_object` (`object`): An object of the deployed version (`--from`), an object of your
  manifests, or an object that only your invariants read. These events come first. The values of `env` and similar fields are
  hidden, unless an invariant reads them. A value of `--set` is replaced by a text such as `hidden-1-0`, unless the replay
  needs it.
- `start`: `state` has all `nodes` and `pods`, by name.
- `step` (`stage`, `key`, `writes`): The actor takes one of its possible steps, which `key` identifies. Each write has a `verb`
  and an `object`, and may have a `node`, or the replicas `before` and `after`. `state` has the nodes and pods that have
  changed, with null for a pod that no longer exists.
- `violation` (`property`, `steps`, `blocked`): The property fails after this many steps. `blocked` has the evictions and
  creations that are rejected in that state.

Every event also has `args.sentence`, which describes it in English. A replay compares neither these sentences nor `places`.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import zip_longest
from typing import Literal, NamedTuple

import msgspec
from msgspec import UNSET, Struct, UnsetType, structs

from kubeproof.conformance.manifests.explanations import SYSTEM
from kubeproof.conformance.manifests.explanations.narratives import (
    describe_ending,
    describe_step,
    format_ref,
    narrate_step,
)
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.manifests.outcomes import Counterexample, Placement, Write
from kubeproof.conformance.manifests.problem import Change, Problem, Scores
from kubeproof.conformance.manifests.results.set_values import SetValues
from kubeproof.conformance.manifests.search.counterexamples import Diverged, repeat_effects, walk
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.results.details.manifests import Place
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, Header, LineSink, RunReader, write_run
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.release import DEFAULT_RELEASE, Release

OBJECT = "object"
WRITTEN_OBJECT = "written_object"
OLD_OBJECT = "old_object"
START = "start"
STEP = "step"
VIOLATION = "violation"
SENTENCE = "sentence"


class _Invariant(Struct, forbid_unknown_fields=True, omit_defaults=True):
    name: str
    when: Literal["always", "eventually"]
    expression: str
    resources: tuple[str, ...] = ()
    namespaces: tuple[str, ...] = ()
    selector: Selector | None = None
    events: tuple[str, ...] = ()
    message: str = ""
    variables: tuple[tuple[str, str], ...] = ()


class _StoredPlace(msgspec.Struct, frozen=True, array_like=True):
    """A place in the header, where it is an array without a quote."""

    what: str
    file: str
    line: int | None
    source: str | None = None


class _Options(Struct, forbid_unknown_fields=True):
    """The options in the header. `places` only tell people where the objects came from."""

    event: str
    property: str
    subject: Ref | None
    group: tuple[Ref, ...]
    single_replicas: bool
    scores: Scores
    invariants: tuple[_Invariant, ...] = ()
    places: tuple[_StoredPlace, ...] = ()
    change: Change = Change()
    release: Release = DEFAULT_RELEASE
    deployer: Deployer | None = None
    digests: dict[str, str] | UnsetType = UNSET
    detail: tuple[str, ...] | UnsetType = UNSET
    minor: int | UnsetType = UNSET


class _Metadata(Struct):
    name: str
    namespace: str = ""


class _Object(Struct, rename="camel"):
    api_version: str
    kind: str
    metadata: _Metadata


class _ObjectArguments(Struct):
    object: _Object


class _StepArguments(Struct):
    key: str


class Retraced(NamedTuple):
    """A replayed Run: its counterexample, the source locations of its objects, and the number of its events."""

    counterexample: Counterexample
    places: tuple[Place, ...]
    events: int


class Concealed(NamedTuple):
    """A problem with the events of its objects, which all Runs of that problem share."""

    problem: Problem
    objects: Sequence[Event]
    has_placeholders: bool


def conceal_problem(problem: Problem) -> Concealed:
    """Return the objects of a problem as a Run has them: with confidential values only if an invariant may read these."""
    concealer = Concealer(
        lambda field: any(invariant.may_read(*field) for invariant in problem.invariants),
        known=collect_values([*(problem.old or ()), *problem.objects, *problem.written]),
        shows_annotations=True,
    )
    objects = [
        Event(action=action, actor="input", args={"object": concealer.conceal(value), SENTENCE: format_ref(make_ref(value))})
        for action, given in ((OLD_OBJECT, problem.old or ()), (OBJECT, problem.objects), (WRITTEN_OBJECT, problem.written))
        for value in given
        if value["kind"] != "Secret"
    ]
    return Concealed(problem, objects, bool(concealer.placeholders))


def write(
    file: LineSink, source: str, concealed: Concealed, counterexample: Counterexample, places: Sequence[Place], values: SetValues
) -> None:
    """Write the Run of a counterexample."""
    problem, objects, has_placeholders = concealed
    violation = counterexample.violation
    options = _Options(
        counterexample.event,
        violation.property,
        counterexample.subject,
        counterexample.group,
        problem.single_replicas or (counterexample.event, counterexample.subject) in problem.guarded,
        problem.scores,
        tuple(
            _Invariant(when="eventually" if invariant.is_eventual else "always", **_select_stored(invariant))
            for invariant in problem.invariants
        ),
        tuple(_StoredPlace(place.what, place.file, place.line, place.source) for place in places),
        problem.change,
        problem.release,
        problem.deployer,
        minor=problem.minor or UNSET,
    )
    if problem.invariants or counterexample.detail:
        options.detail = counterexample.detail
    if has_placeholders or values.texts:
        options.digests = dict(counterexample.digests)
    header = Header(system=SYSTEM, source=source, options=msgspec.to_builtins(options))
    if values.texts:
        write_run(file, header, _hide_set_values(options, objects, counterexample, values))
    else:
        write_run(file, header, [*objects, *_generate_events(counterexample)])


def _hide_set_values(options: _Options, objects: Sequence[Event], example: Counterexample, values: SetValues) -> list[Event]:
    """Return the events of a Run without the values of `--set`, except those without which the violation does not occur."""

    def hide(events: Iterable[Event], kept: Collection[str]) -> list[Event]:
        return [
            structs.replace(each, args=values.replace(each.args, kept), state=values.replace(each.state, kept)) for each in events
        ]

    def rename(write: Write, kept: Collection[str]) -> Write:
        """A zone is named by the value of a label."""
        name, detail = values.replace([write.target.name, write.detail], kept)
        return write._replace(target=write.target._replace(name=name), detail=detail)

    def rewrite(kept: Collection[str]) -> list[Event]:
        hidden = hide(objects, kept)
        steps = [replace(step, writes=tuple(rename(write, kept) for write in step.writes)) for step in example.steps]
        found = _repeat(options, hidden, replace(example, steps=tuple(steps)))
        return [*hidden, *_generate_events(found)] if found else []

    if events := rewrite(()):
        return events
    needed = {*values.texts}
    for text in values.texts:
        if rewrite(needed - {text}):
            needed.remove(text)
    return rewrite(needed) or hide([*objects, *_generate_events(example)], ())


def _repeat(options: _Options, objects: Sequence[Event], example: Counterexample) -> Counterexample | None:
    """Return the same counterexample for objects with placeholders, if any. Their labels give ReplicaSets other names."""
    new, old, written = (
        [event.args["object"] for event in objects if event.args and event.action == action]
        for action in (OBJECT, OLD_OBJECT, WRITTEN_OBJECT)
    )
    try:
        problem = _rebuild_problem(options, new, old, written)
        if not example.steps:
            return walk(problem, options.event, options.group, [], options.property, options.subject, Limits(), example.detail)
        names = {ref: ref for ref in (*example.group, example.subject) if ref}
        # A Run has no code of a violation, which may derive from a value.
        return repeat_effects(replace(example, violation=example.violation._replace(code="")), Cluster(problem), names, Limits())
    except InvalidInput:  # A placeholder is not valid in some field.
        return None


def retrace(path: str, run: RunReader[Event], limits: Limits, stand_in: Release | None) -> Retraced:
    """Take the steps of a Run again. Raises ReplayMismatch if one is impossible or has another effect, and InvalidInput.

    A Run of the former mix has a `stand_in` for its release.
    """
    stored = run.header.options if stand_in is None else {**run.header.options, "release": stand_in}
    options = _convert(path, 1, stored, _Options, "options")
    objects: dict[str, list[Json]] = {OBJECT: [], OLD_OBJECT: [], WRITTEN_OBJECT: []}
    recorded: list[tuple[int, Event]] = []
    for line, event in run.numbered():
        limits.check()
        if event.action in objects and not recorded:
            _convert(path, line, event.args, _ObjectArguments, "args")
            objects[event.action].append((event.args or {})["object"])
        else:
            recorded.append((line, event))
    if not recorded or not objects[OBJECT]:
        raise InvalidInput(path, 1, "expected objects and steps after the header")
    steps = [
        (line, _convert(path, line, event.args, _StepArguments, "args").key) for line, event in recorded if event.action == STEP
    ]
    known = {make_ref(value) for values in objects.values() for value in values}
    if not (options.group or options.invariants) or not known.issuperset(options.group):
        raise InvalidInput(path, 1, "options: group: expected workloads that are among the objects of the Run")
    last = recorded[-1][0]
    try:
        problem = _rebuild_problem(options, objects[OBJECT], objects[OLD_OBJECT], objects[WRITTEN_OBJECT])
        keys = [key for _, key in steps]
        detail = None if options.detail is UNSET else options.detail
        found = walk(problem, options.event, options.group, keys, options.property, options.subject, limits, detail)
    except Diverged as diverged:
        line, key = steps[diverged.index] if steps else (last, "")
        raise ReplayMismatch(line, "args.key", key, "no such step in this state") from None
    except InvalidInput as error:
        raise InvalidInput(path, None, str(error)) from error
    if found is None:
        raise ReplayMismatch(last, "property", f"a violation of {options.property} after the last step", "none")
    for numbered, actual in zip_longest(recorded, _generate_events(found)):
        line, expected = numbered or (last + 1, None)
        if _select_compared(expected) != _select_compared(actual):
            raise ReplayMismatch.of(line, _select_compared(expected), _select_compared(actual))
    places = tuple(Place(*structs.astuple(place)) for place in options.places)
    return Retraced(found, places, len(recorded) + sum(map(len, objects.values())))


def _select_stored(invariant: Invariant | _Invariant) -> Json:
    return {name: getattr(invariant, name) for name in _Invariant.__struct_fields__ if name != "when"}


def _rebuild_problem(options: _Options, objects: list[Json], old: list[Json], written: list[Json]) -> Problem:
    invariants = [
        Invariant(is_eventual=stored.when == "eventually", file="options", **_select_stored(stored))
        for stored in options.invariants
    ]
    resolved = tuple(invariant.resolve().compare_with(old) for invariant in invariants)
    # Every violation is one of the strict problem, too.
    return Problem(
        tuple(objects),
        tuple(old) or None,
        resolved,
        options.single_replicas,
        options.scores,
        change=options.change,
        strict=True,
        release=options.release,
        minor=options.minor or None,
        deployer=options.deployer,
        written=tuple(written),
        digests=tuple((options.digests or {}).items()),
    )


def _generate_events(counterexample: Counterexample) -> Iterator[Event]:
    """Yield the start, the steps and the violation. A state has the nodes and pods that have changed."""
    before = counterexample.start
    first = {SENTENCE: f"{len(before.nodes)} nodes, {len(before.pods)} pods"}
    yield Event(action=START, actor="input", args=first, state=_encode_changes(Placement((), ()), before))
    for step in counterexample.steps:
        arguments: Json = {
            "stage": step.stage,
            "key": step.key,
            "writes": [*map(_encode_write, step.writes)],
            SENTENCE: narrate_step(step),
        }
        yield Event(action=STEP, actor=step.actor, args=arguments, state=_encode_changes(before, step.placement))
        before = step.placement
    violation = counterexample.violation
    text = "; ".join([f"{violation.property}: {violation.message}", *describe_ending(counterexample)])
    blocked = [*map(_encode_write, counterexample.blocked)]
    arguments = {"property": violation.property, "steps": len(counterexample.steps), "blocked": blocked, SENTENCE: text}
    yield Event(action=VIOLATION, actor="kubeproof", args=arguments)


def _encode_write(write: Write) -> Json:
    fields = {"verb": write.verb, "object": [*write.target], "node": write.node, "before": write.before, "after": write.after}
    return {name: value for name, value in fields.items() if value not in ("", None)}


def _encode_changes(before: Placement, after: Placement) -> Json:
    def strip_messages(placement: Placement) -> Placement:
        return placement._replace(pods=tuple(pod._replace(message="") for pod in placement.pods))

    step = describe_step("", strip_messages(before), strip_messages(after))
    nodes = {name: {"zone": node.zone, "phase": node.phase} for name, node in step.nodes.items()}
    pods = {name: pod and {"node": pod.node, "phase": pod.phase, "revision": pod.revision} for name, pod in step.pods.items()}
    return {"nodes": nodes, "pods": pods}


def _select_compared(event: Event | None) -> Event | None:
    """Return an event without its sentence and its key. The key has already chosen the step, and may be of the shorter form."""
    if event is None:
        return None
    return structs.replace(
        event, args={name: value for name, value in (event.args or {}).items() if name not in (SENTENCE, "key")}
    )


def _convert[T](path: str, line: int, value: object, type_: type[T], field: str) -> T:
    try:
        return msgspec.convert(value, type_)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, line, f"{field}: {explain_validation_error(str(error), type_)}") from error
