"""Checks the writes of a whole cluster: each by the rules and the reference, and all together by the specifications.

A write that a rule rejects is not also compared, so that one cause has one finding.
"""

from collections.abc import Mapping, Sequence
from functools import partial

from kubeproof.conformance.conform.cluster.checker.cluster import ReplayedCluster
from kubeproof.conformance.conform.cluster.checker.results import CHECKER, Found, Results
from kubeproof.conformance.conform.cluster.comparison import failovers
from kubeproof.conformance.conform.cluster.comparison.exemptions import find_lack
from kubeproof.conformance.conform.cluster.comparison.reasons import Effect, compare_effect, list_effects
from kubeproof.conformance.conform.cluster.trace.trace import Change
from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.conform.specifications import Refinement, check_refinement
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Oracle
from kubeproof.conformance.systems.kubernetes.rules.checker import describe, is_violated, state_breach
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch, each_of
from kubeproof.impl.control_plane.names import ACCOUNTS

UNATTRIBUTED = "only a field of a wrong type tells who has made a write"


def check_change(
    change: Change, actors: Sequence[str], cluster: ReplayedCluster, results: Results, *, is_failover: bool
) -> list[Found]:
    """Return what is wrong with the latest change. It is right if any of its possible actors may make it."""
    if not actors:
        for rule in CHECKER.about(change.kind, None, None):
            results.unchecked.setdefault(rule.id, UNATTRIBUTED)
        skip_effects(cluster.history.writes[-1], results)
        return []
    faults = sum(time <= change.time for time in cluster.trace.faults)
    # The first actor is tried again if none may make the write, since the finding is about that one.
    for actor in (*actors, actors[0]):
        write = cluster.attribute(change, actor)
        if is_failover:
            checks = _check_unfenced(write, faults, cluster.history, results)
        else:
            checks = _check_write(write, cluster.history, results)
        if not any(map(is_violated, checks.values())):
            break
    found = [
        _describe_write(id_, mismatch, write, change, cluster)
        for id_, check in checks.items()
        for mismatch in results.count(id_, check)
    ]
    breaches = [each.finding for each in found if each.finding.property != EXPLAINED]
    return [each._replace(causes=breaches) if each.finding.property == EXPLAINED else each for each in found]


def _check_write(write: Write, history: History, results: Results) -> dict[str, Check]:
    rules = CHECKER.about(write.kind, write.actor, write.change)
    checks = {rule.id: results.run(rule.id, partial(rule.holds, write, history)) for rule in rules}
    if is_accepting() or not any(map(is_violated, checks.values())):  # The user may accept what a rule finds.
        checks[EXPLAINED] = each_of([_check_effect(effect, write, history, results) for effect in list_effects(write)])
    return checks


def _check_effect(effect: Effect, write: Write, history: History, results: Results) -> Check:
    check = results.compare(write.actor, partial(compare_effect, effect, write, results.trace, results.uncompared), history)
    if check is None:
        results.uncompared.add(str(effect))
    return check


def skip_effects(write: Write, results: Results) -> None:
    """Note that a write is not compared with the reference."""
    results.uncompared.update(map(str, list_effects(write)))


def _check_unfenced(write: Write, faults: int, history: History, results: Results) -> dict[str, Check]:
    """Check a write during a failover, after so many faults."""
    rules = [rule for rule in CHECKER.about(write.kind, write.actor, write.change) if rule.id in failovers.UNFENCED_RULES]
    checks = {rule.id: results.run(rule.id, partial(rule.holds, write, history)) for rule in rules}
    checks[failovers.BOUNDED] = results.run(failovers.BOUNDED, partial(failovers.check_damage, write, history, faults))
    skip_effects(write, results)
    return checks


def _describe_write(id_: str, mismatch: Mismatch, write: Write, change: Change, cluster: ReplayedCluster) -> Found:
    finding = cluster.make_finding(id_, mismatch, write)
    evidence = [Evidence(*change.line, "this write")]
    if mismatch.about and uid(mismatch.about) != uid(write.value):
        evidence += cluster.cite(mismatch.about)
    sentence = state_breach(describe(None, write))
    return Found(finding._replace(sentence=sentence, cause=describe(mismatch)), evidence, change)


def check_specifications(accepted: Mapping[int, Change], cluster: ReplayedCluster, results: Results) -> list[Found]:
    """Return those of the `accepted` changes that a specification forbids. They are given by the positions of their writes."""
    # One pass is faster, but does not tell which specification has read a field of a wrong type.
    passes = [[oracle] for oracle in ORACLES] if cluster.trace.mistypings.first else [[*ORACLES]]
    return [found for oracles in passes for found in _check_oracles(oracles, accepted, cluster, results)]


def _check_oracles(
    oracles: Sequence[Oracle], accepted: Mapping[int, Change], cluster: ReplayedCluster, results: Results
) -> list[Found]:
    refinement = Refinement(frozenset(), (), {})
    with cluster.trace.mistypings.observe() as misread:
        try:
            refinement = check_refinement(cluster.setup, cluster.recorded, [*ACCOUNTS, SCHEDULER], oracles)
        except READ_ERRORS:
            if not misread:  # Otherwise it has missed a field that was removed for its type.
                raise
    for oracle in oracles:
        if misread:
            results.unchecked[oracle.name] = misread[0]
        if lack := find_lack(cluster.trace, oracle.name, (*oracle.kinds, *oracle.cached)):
            results.unchecked[oracle.name] = lack
    lacking = {*results.unchecked}
    if accepted:
        results.checked |= refinement.checked
    results.unchecked = {**refinement.unchecked, **results.unchecked}
    found = []
    for finding in refinement.findings:
        change = accepted.get(finding.evidence[0].position)
        if change is None:
            results.unchecked.setdefault(finding.property, "it forbids a write that breaks a rule, or is part of a failover")
        elif finding.property not in lacking:
            found.append(Found(finding, [Evidence(*change.line, "this write")], change))
    return found
