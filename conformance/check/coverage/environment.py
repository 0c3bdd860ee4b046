"""Checks the writes of a specification's environment in a small audit log: those of users, kubelets and other controllers.

`kubeproof check --spec` decides only about the controllers that a specification describes, since no user is wrong to write. But a
proof also assumes what the others do. So the refinement mapping follows the whole log here, and each of their writes must be a
step. A mapping is about one workload, and so the log must be. The API server is part of the environment, too: storage.py and
rejections.py map its steps.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain

from kubeproof.conformance.check.check import check_input
from kubeproof.conformance.check.coverage.rejections import iter_rejections
from kubeproof.conformance.check.coverage.storage import Successions
from kubeproof.conformance.check.specification import open_specification
from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording, TraceFinding
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.systems.kubernetes.logs.check import replay_recordings
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.registry import OF_WRITES
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.logs.specifications.tallies import Writers
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.sentences import compose_sentence, describe_object_change
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Store
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES, Decision, make_step_checker
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Oracle
from kubeproof.conformance.systems.kubernetes.refinement.scripted.disruption import BUDGETS, find_evicted
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.logic.specification import Specification


def check_environment(name: str, paths: Sequence[str], limits: Limits, without: Sequence[str] = ()) -> Result:
    """Check the writes of the environment in the audit logs of one run, against a specification `without` some guards."""

    def check() -> CheckedTrace:
        with open_specification(name, without) as spec:
            return _check_writes(spec, *_read(spec, paths, limits))

    return check_input(" ".join(paths), None, lambda: ("kubernetes", check), limits)


def _read(spec: Specification, paths: Sequence[str], limits: Limits) -> tuple[list[Write], list[tuple[str, Run]]]:
    """Return the writes, and the runs of the API server, each with what it is about."""
    writes: list[Write] = []

    def collect(_checker: StepChecker, write: Write, _history: History) -> None:
        writes.append(write)

    collector = partial(Writers, [WriteOracle(spec.name, collect, "")], {spec.name: Score(spec)}, None)
    reader = LogChecker([], collector)
    successions = Successions(reader.shared)
    reader.add_rule(successions)
    replay_recordings([Recording(path, read_blocks(path, limits)) for path in paths], reader, limits, 1)
    rejections = [each for path in paths for each in iter_rejections(spec.name, path)]
    return _order_evictions(writes), [*successions.iter_runs(spec.name), *rejections]


def _order_evictions(writes: Sequence[Write]) -> list[Write]:
    """Move each eviction behind the write of the budget that it has caused. It has no revision, so it is placed at its start."""
    ordered = [*writes]
    for write in writes:
        if write.kind == BUDGETS and (pod := find_evicted(write)):
            earlier = ordered[: ordered.index(write)]
            for eviction in [
                each for each in earlier if each.request.path.endswith("/eviction") and fields.name(each.value) == pod
            ]:
                ordered.remove(eviction)
                ordered.insert(ordered.index(write) + 1, eviction)
    return ordered


def _check_writes(spec: Specification, writes: Sequence[Write], runs: Sequence[tuple[str, Run]]) -> CheckedTrace:
    oracle = next((oracle for oracle in ORACLES if oracle.name == spec.name), None)
    if oracle is None and spec.name not in {each.name for each in OF_WRITES}:
        raise InvalidInput(spec.name, None, "expected a specification with a mapping of writes for `environment`")
    checker = make_step_checker(spec)
    actions = Counter[str]()
    for what, decision in chain(_decide_runs(checker, runs), _decide_writes(checker, oracle, writes) if oracle else ()):
        if decision.rejection:
            return CheckedTrace(len(writes), Account(findings=[TraceFinding(FOLLOWS, f"{what}, but {decision.rejection}")]))
        actions.update(decision.actions)
    return CheckedTrace(len(writes), Account([FOLLOWS]), details=CheckDetails(spec=spec.name, actions=dict(actions)))


def _decide_runs(checker: StepChecker, runs: Sequence[tuple[str, Run]]) -> Iterator[tuple[str, Decision]]:
    for about, run in runs:
        yield f"the API server responds to a write of {about}", decide(checker, [run])


def _decide_writes(checker: StepChecker, oracle: Oracle, writes: Sequence[Write]) -> Iterator[tuple[str, Decision]]:
    mapping = oracle.abstraction(writes)
    store = Store()
    for number, write in enumerate(writes, 1):
        store.add(number, write)
        step = mapping.take([write], Step("write", write, Objects({}, store, number)))
        try:
            yield "", Decision(checker.check(mapping.localize(step)))
        except NotAllowed as error:
            if write.actor in oracle.controllers:
                continue  # It may have acted on a stale cache, which `check --spec` allows for.
            what = compose_sentence(write.actor or "a client", [describe_object_change(write.old, write.new)])
            yield what, Decision(rejection=error)
