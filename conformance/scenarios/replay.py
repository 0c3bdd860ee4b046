"""`kubeproof replay`: repeats a saved simulation or counterexample, and compares it with the file, event by event.

The header of such a Run contains everything that it depends on: the seed and the options, or the scenario and the path. The
simulator or the model writes its events to a `Comparison` instead of a file, and the first difference ends the replay. A
counterexample must also still violate a property, but its wording may have changed (reproduced.py). A path that was
saved by hand need not violate one, unless it did when it was saved, and its result has each hazard on the way.

A recording of live clients and servers cannot be repeated. Its requests are replayed on the model, as `kubeproof check` does.
"""

import os
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import nullcontext
from copy import copy
from dataclasses import replace
from functools import partial
from itertools import tee
from typing import NamedTuple

import msgspec
from msgspec import UNSET

from kubeproof.conformance.catalogue import OF_KUBERNETES, SIMULATIONS, SWEEP, load_simulation
from kubeproof.conformance.check import check_file
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.manifests import explanations
from kubeproof.conformance.manifests.explanations import formats as manifests
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.replay.simulation import Outcome
from kubeproof.conformance.run.replay.stand_ins import try_stand_ins
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import LONG_RUN_SYSTEM, SPECIFICATION, Event, Header, RunReader
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios import recorded, reproduced
from kubeproof.conformance.scenarios.own_model import Own, import_model
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.concealing import conceal_events
from kubeproof.impl.release import Release

REPLAY = "replay"
RECORDED_SYSTEMS = ("apiserver", "etcd", "kubernetes", "elector")
ONLY_CHECKED = "a recording of live clients cannot be repeated, so it was checked as by `kubeproof check`"
NO_MAPPING = "the saved steps were repeated, but only `kubeproof explore --refines` checks the steps against a custom mapping"
CUSTOM_NODE = Demand(
    DemandKind.VALUE,
    "--node",
    "--node has taken no step, since no file is a counterexample of an implementation of Raft",
    "omit it, or name a file that `kubeproof explore --node` has saved",
)
CUSTOM_MODEL = Demand(
    DemandKind.FILE,
    "--model",
    "--model has taken no step, since no file is a counterexample of a custom model or specification",
    "omit it, or name a file that `kubeproof explore` or `kubeproof prove` has saved for it",
)


def replay(path: str, limits: Limits, node: str | None = None, model: str | None = None) -> Result:
    """Make a Run again. The verdict is `holds` if all events are the same, and a counterexample still violates a property.

    The evidence has the steps of a counterexample. With a `node`, it belongs to that implementation; with a `model`, to the model
    in that Python file. A Run of the user's own program or file cannot be replayed without it.
    """
    started = time.perf_counter()
    details = ReplayDetails(events=0, line=None, steps=None, evidence=[])
    account = Account()
    progress: dict[ReplayMismatch, ReplayDetails] = {}  # The mismatch that is reported need not be that of the last stand-in.

    def repeat(run: RunReader[Event], stand_in: Release | None) -> Result | None:
        nonlocal details
        if _is_recording(run.header):
            return _check_recording(path, limits)
        if run.header.system == SPECIFICATION:
            from kubeproof.conformance.proofs.replay import replay_specification  # Z3 is slow to import.

            details |= replay_specification(path, run, model, limits)
            account.used.add(CUSTOM_MODEL)
        elif run.header.system == explanations.SYSTEM:
            details |= manifests.replay_manifests(path, run, limits, stand_in)
        else:
            with nullcontext() if model is None else import_model(model) as own:
                replayer = _choose_replayer(path, run.header, limits, node, own, stand_in)
                account.used.update(replayer.used)
                try:
                    _compare(path, run, replayer, details)
                except ReplayMismatch as different:
                    progress[different] = copy(details)
                    raise
        if is_of_kubernetes(run.header):
            details.release = (stand_in or Release.parse(run.header.options["release"])).value
        account.checked.append(REPLAY)
        if _has_custom_mapping(run.header):
            account.gaps.append(Gap(GapKind.UNSETTLED, NO_MAPPING))
        return None

    try:
        if (checked := try_stand_ins(path, read_blocks(path, limits), repeat, is_of_kubernetes)) is not None:
            return checked
    except ReplayMismatch as different:
        account.findings.append(Finding(REPLAY, str(different)))
        details = progress.get(different, details)
        details |= ReplayDetails(line=different.line, field=different.field, expected=different.expected, seen=different.seen)
        details.reason = different.reason or UNSET
    except InvalidInput as error:
        details |= ReplayDetails(line=error.line, properties={}, not_judged={REPLAY: shortened(str(error))})
        invalid = error.make_result(path, REPLAY, details, seconds=time.perf_counter() - started)
        return replace(invalid, message=shortened(invalid.message))
    except LimitReached as limit:
        account.gaps.append(limit.make_gap((REPLAY,)))
    return decide(account).make_result(path, REPLAY, details, seconds=time.perf_counter() - started)


def restore_path(path: str) -> tuple[Model, recorded.Way] | None:
    """Return the model and the steps of a counterexample of a shipped system, or None unless its events recur."""

    def restore(run: RunReader[Event], stand_in: Release | None) -> tuple[Model, recorded.Way]:
        scenario, numbers = recorded.read_header(run.header, stand_in=stand_in)
        model, way = recorded.restore(scenario, numbers, Limits(), may_end_early=is_of_kubernetes(run.header))
        compare_path(Comparison(run), scenario, model, way)
        return model, way

    try:
        return try_stand_ins(path, read_blocks(path), restore, is_of_kubernetes)
    except InvalidInput, ReplayMismatch:
        return None


def _is_recording(header: Header) -> bool:
    return header.system in RECORDED_SYSTEMS and header.options.keys().isdisjoint((recorded.WAY, "simulation"))


def _check_recording(path: str, limits: Limits) -> Result:
    if path == "-" or not os.path.isfile(path):  # The header has been read, and a pipe cannot be read again.
        raise InvalidInput(path, 1, "expected a file for a recording of live clients; `kubeproof check` reads one from a pipe")
    result = check_file(path, "run", limits)
    checked = result.get_details(CheckDetails)
    details = ReplayDetails(events=checked.events, line=checked.line, steps=None, evidence=checked.evidence)
    details |= Details(properties=checked.properties, not_judged=checked.not_judged)
    remark = "" if result.verdict is Verdict.VIOLATED else ONLY_CHECKED  # The advice on a violation says so.
    return replace(result, kind=REPLAY, message="; ".join(filter(None, (result.message, remark))), details=details)


def _has_custom_mapping(header: Header) -> bool:
    return header.options.get("refines") == [recorded.CUSTOM_MAPPING]


def is_of_kubernetes(header: Header) -> bool:
    """Return whether the reference has made a Run as a release of Kubernetes."""
    return header.system in (*OF_KUBERNETES, explanations.SYSTEM) or header.options.get("simulation") == "cluster"


def _compare(path: str, run: RunReader[Event], maker: Replayer, details: ReplayDetails) -> None:
    """Make the Run again, and note in `details` how far that has come."""
    comparison = Comparison(run)
    details.steps = maker.steps
    details.evidence = evidence = [Evidence(path, None, sentence) for sentence in number_steps(maker.sentences)]
    details.sentences = [*maker.sentences] or UNSET
    try:
        findings = maker.make(comparison)
        comparison.end()
    finally:
        details.events = comparison.events
    if findings:
        first, *others = (
            PropertyViolation(
                each.property, each.message, evidence[: each.step] if maker.is_by_hand else evidence, advice=each.advice or UNSET
            )
            for each in findings
        )
        details.reproduced = first
        details.also_reproduced = others or UNSET


# ---- comparison


class Comparison:
    """Replaces the file that the Run is written to. Raises ReplayMismatch. `events` counts the events that are the same.

    `line` is that of the last one. If the events `have_descriptions` of states and messages, their wording is not compared.
    """

    def __init__(self, run: RunReader[Event]) -> None:
        self.events = 0
        self.have_descriptions = False
        self.line = 1
        self._recorded, self._ahead = tee(run.numbered())
        self._decoder = msgspec.json.Decoder(Event)
        self._header_is_written = False
        self._header = run.header

    def ahead(self) -> Iterator[Event]:
        """Yield the recorded events, for a Run that also depends on its clients. They may be read before they are compared."""
        return (event for _, event in self._ahead)

    def write(self, line: bytearray, /) -> None:
        """Compare the next line of the Run. The first one is the header, which is not compared."""
        if self._header_is_written:
            self._compare(self._decoder.decode(line))
        self._header_is_written = True

    def end(self) -> None:
        """Check that the recorded Run has no more events."""
        self._compare(None)

    def _compare(self, got: Event | None) -> None:
        self.line, expected = next(self._recorded, (self.line + 1, None))
        if self.have_descriptions and expected is not None and got is not None:
            expected = reproduced.adopt_wording(expected, got)
        if expected != got:
            concealed = iter(conceal_events(self._header, [event for event in (expected, got) if event]))
            expected, got = (event and next(concealed) for event in (expected, got))
            raise ReplayMismatch.of(self.line, expected, got)
        if got is not None:
            self.events += 1


# ---- replay


class Replayer(NamedTuple):
    """Writes the Run again. It returns the violations, the main one first. A counterexample also has its steps."""

    make: Callable[[Comparison], Sequence[AnyFinding]]
    steps: int | None = None
    sentences: Sequence[str] = ()
    used: Collection[Demand] = ()
    is_by_hand: bool = False
    """Whether the path may go on after a violation, whose `step` is then the number of steps that have led to it."""


def _choose_replayer(
    path: str, header: Header, limits: Limits, node: str | None, own: Own | None, stand_in: Release | None
) -> Replayer:
    """Return what repeats the Run with this header. Raises InvalidInput if the header is incomplete or invalid."""
    options = header.options
    try:
        if header.system == SWEEP:
            return _make_branch_replayer(header, limits, stand_in)
        if header.system == LONG_RUN_SYSTEM:
            return _make_long_run_replayer(header, node)
        if recorded.WAY in options:
            return _make_counterexample_replayer(header, limits, node, own, stand_in)
        if stand_in:  # The mix fenced its leaders.
            options = {**options, "release": stand_in, "fenced": True}
        name = options.get("simulation", header.system)
        if name in SIMULATIONS and (simulated := load_simulation(name).remake(options)) is not None:
            return Replayer(partial(_simulate, simulated, limits))
    except InvalidInput as error:
        raise InvalidInput(path, 1, str(error)) from error
    raise InvalidInput(
        path, 1, "options: expected a seed or a path, as `simulate` and `explore` save them; `kubeproof check` reads other traces"
    )


def _simulate(simulated: Callable[[Limits, Comparison], object], limits: Limits, comparison: Comparison) -> list[AnyFinding]:
    """Simulate again, and return the violation. A run that a limit has stopped lacks the last events, which is no difference."""
    outcome = simulated(limits, comparison)
    if isinstance(outcome, Outcome) and outcome.verdict is Verdict.UNKNOWN:
        try:
            comparison.end()
        except ReplayMismatch:
            raise LimitReached(outcome.message, limit=None) from None
    if isinstance(outcome, Outcome | Result) and outcome.verdict is Verdict.VIOLATED and outcome.property:
        return [Finding(outcome.property, outcome.message)]
    return []


def _make_branch_replayer(header: Header, limits: Limits, stand_in: Release | None) -> Replayer:
    from kubeproof.conformance.scenarios.sweeping import restore_branch  # It loads all of the reference.

    write, sentences = restore_branch(header, limits, stand_in)

    def make(comparison: Comparison) -> list[AnyFinding]:
        comparison.have_descriptions = True
        return [write(comparison)]

    return Replayer(make, len(sentences), sentences)


def _make_long_run_replayer(header: Header, node: str | None) -> Replayer:
    from kubeproof.conformance.nodes.long_runs import saving, story  # They load all of Raft.

    saved = saving.read_saved(header)
    run = saving.repeat_saved(saved, node)
    failure, _ = run.failures.get(saved.key, (None, 0))

    def make(comparison: Comparison) -> list[AnyFinding]:
        if failure is None:
            raise ReplayMismatch(1 + len(run.cluster.history), "property", "a violation after this step", "none")
        saving.write_long_run(comparison, saved, run)
        return [Finding(failure.property, failure.describe())]

    sentences = story.tell_story(run, saved.key) if failure else []
    return Replayer(make, len(run.cluster.history), sentences, {CUSTOM_NODE} if node else ())


def _make_counterexample_replayer(
    header: Header, limits: Limits, node: str | None, own: Own | None, stand_in: Release | None
) -> Replayer:
    scenario, numbers = recorded.read_header(header, node, own, stand_in)
    model, way = recorded.restore(scenario, numbers, limits, may_end_early=is_of_kubernetes(header))
    is_by_hand = isinstance(numbers, str)

    def make(comparison: Comparison) -> list[AnyFinding]:
        last = compare_path(comparison, scenario, model, way)
        if not is_by_hand and len(way) < len(numbers):
            raise ReplayMismatch(1, f"options.way[{len(way)}]", "the number of a successor", numbers[len(way)])
        if _has_custom_mapping(header):
            return []
        if is_by_hand:
            findings = reproduced.list_findings_on_path(model, way, scenario.forbid)
        else:
            findings = [*filter(None, [reproduced.find_violation(model, way, scenario.refines, limits)])]
        if not findings and (scenario.forbid or not is_by_hand):
            raise ReplayMismatch(last, "property", "a violation after this step", "none")
        return findings

    sentences = Renaming(recorded.read_names(header)).rename(recorded.describe_steps(model, way, marks_loop=not is_by_hand))
    used = {CUSTOM_MODEL} if own else {CUSTOM_NODE} if node else set()
    return Replayer(make, len(way), sentences, used, is_by_hand)


def compare_path(comparison: Comparison, scenario: Scenario, model: Model, way: recorded.Way) -> int:
    """Compare the events of a path with the recorded ones, and return the line of the last."""
    comparison.have_descriptions = model.record is None
    recorded.write(comparison, "", scenario, model, way, numbers="")  # The header is not compared.
    last = comparison.line
    comparison.end()
    return last
