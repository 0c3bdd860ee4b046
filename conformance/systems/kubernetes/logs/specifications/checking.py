"""The entry point of `kubeproof check LOG --spec NAME`: replays the logs once for all specifications that are asked for."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, LogOptions, Recording
from kubeproof.conformance.systems.kubernetes.logs.bundles.check import check_inputs
from kubeproof.conformance.systems.kubernetes.logs.check import replay_recordings
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.registry import NOT_SHOWN, OF_VERSIONS, OF_WRITES
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.logs.specifications.tallies import Writers
from kubeproof.conformance.systems.kubernetes.logs.translation.checking import translate_leases
from kubeproof.conformance.systems.kubernetes.logs.translation.leases import Leases
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.several import JointCheck, sum_up
from kubeproof.conformance.validation.translation import check_translation
from kubeproof.models.logic.specification import Specification

ELECTION = "election"
"""It has no oracle. Each Lease is translated to a trace, for which a run is searched (translation/)."""
CHOSEN = f"what no log shows is assumed in favour of the components: for example, {ANY_LAG}"
_ORACLES: tuple[WriteOracle | VersionOracle, ...] = (*OF_WRITES, *OF_VERSIONS)
_NEEDS = {oracle.name: oracle.needs for oracle in _ORACLES}


def _check_inputs(
    specifications: Sequence[Specification], inputs: Sequence[Recording], limits: Limits, options: LogOptions
) -> CheckedTrace:
    return check_inputs(inputs, partial(_check_recordings, specifications, limits, options), (), limits)


def _check_recordings(
    specifications: Sequence[Specification], limits: Limits, options: LogOptions, recordings: Iterable[Recording]
) -> CheckedTrace:
    scores = {each.name: Score(each) for each in specifications if each.name != ELECTION}
    rules: list[Callable[[Shared], Rule]] = [
        partial(each.make_rule, scores[each.name]) for each in OF_VERSIONS if each.name in scores
    ]
    election = next((each for each in specifications if each.name == ELECTION), None)
    oracles = [oracle for oracle in OF_WRITES if oracle.name in scores]
    checker = LogChecker(rules, partial(Writers, oracles, scores, options.cache_lag_s))
    leases = Leases(checker.shared)
    if election:
        checker.add_rule(leases)
    files, paths, remarks = replay_recordings(recordings, checker, limits, options.jobs)

    for oracle in _ORACLES:
        if oracle.choices and oracle.name in scores:
            scores[oracle.name].notes.append(f"assumed, since no log shows it: {oracle.choices}")
    results = {name: score.build_result(files, _NEEDS[name]) for name, score in scores.items()}
    if election:
        translation = translate_leases(leases, files, limits)
        results[ELECTION] = check_translation(translation, lambda log: check_logs(election, [log], limits, ()))
    result, *others = results.values()
    if others:
        exceptions = [remark for score in scores.values() for remark in score.list_exceptions(files)]
        result = sum_up(results, [*exceptions, CHOSEN])
    return result._replace(remarks=[*result.remarks, *remarks], files=paths)


JOINT_CHECK = JointCheck((*_NEEDS, ELECTION), _check_inputs, NOT_SHOWN)
