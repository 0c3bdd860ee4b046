"""`kubeproof compare`: checks that a program takes the same steps as the reference, in all states that this reaches."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

from msgspec import UNSET

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.nodes.agreement import Agreement, questions
from kubeproof.conformance.nodes.catalogue import REFERENCE, Options, node_of, options_of
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.models import raft_nodes
from kubeproof.conformance.nodes.observable import Pairs
from kubeproof.conformance.nodes.options import every_option, refuse
from kubeproof.conformance.nodes.outcome import Difference
from kubeproof.conformance.nodes.random_walks import RandomWalks, started, unbounded
from kubeproof.conformance.run.details.raft import ComparisonDetails, DifferenceGroup, DifferingStep
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.properties import about
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.raft.model.model import model_of
from kubeproof.conformance.systems.raft.model.setup import Setup

KIND = "comparison"
AGREEMENT = "agreement"
"""The property: both take the same step for each event in each state."""
NOTHING_HAPPENS = "expected a scenario in which something happens, so that there is something to compare"
OTHERS_MAX = 99
"""Differences in the same fields that are reported besides the first: each contains two whole states."""


def compare(
    name: str,
    settings: Iterable[str],
    node: str,
    limits: Limits,
    threads: int = 1,
    progress: Callable[[Exploration], object] | None = None,
) -> Result:
    """Compare all local steps that a scenario reaches."""
    begun_s = time.perf_counter()
    setup, own = _loaded(name, settings)
    model = replace(model_of(setup), symmetry=None, always=(), sometimes=(), recoverable=())
    exploration = Exploration(model, limits, threads=threads, progress=progress)
    agreement = Agreement(started(setup), program(node, setup, every_option(setup), own))
    verdict = Verdict.HOLDS
    message = ""
    try:
        with agreement.child:
            exploration.run()
            agreement.run(questions(exploration, agreement.members), limits)
        if not agreement.asked and not agreement.differences:
            raise InvalidInput(name, None, NOTHING_HAPPENS)
        states = exploration.statistics.distinct
        message = f"equal on all {agreement.asked:,} local transitions reachable in {states:,} global states"
    except LimitReached as limit:
        verdict, message = Verdict.UNKNOWN, f"{limit} after {agreement.asked:,} local transitions"
    found = agreement.differences
    if found:
        verdict = Verdict.VIOLATED
        message = f"{_differ(found, agreement.asked)}; {agreement.behind:,} behind them were not compared"
    states = exploration.statistics.distinct
    details = ComparisonDetails(node, states=states, local_transitions=agreement.asked, differences=grouped(found))
    return _result(name, verdict, message, begun_s, details)


def compare_observable(
    name: str, settings: Iterable[str], node: str, limits: Limits, progress: Callable[[Exploration], object] | None = None
) -> Result:
    """Compare only the envelopes of messages and the public state, in all local steps that a scenario reaches."""
    begun_s = time.perf_counter()
    setup, own = _loaded(name, settings)
    setup = replace(setup, symmetry=False, recovery=False)
    refuse(setup, raft_nodes.NOT_HERE, "only messages between members can be observed")
    theirs = raft_nodes.node_for(node, setup, (), own)
    pairs = Pairs(raft_nodes.node_for(REFERENCE, setup, setup.bugs, {}), theirs)
    verdict = Verdict.HOLDS
    message = ""
    states = 0
    with theirs if isinstance(theirs, Child) else nullcontext():
        found = [each for each in map(pairs.initial_difference, setup.ids) if each is not None]
        if not found:
            model = replace(raft_nodes.cluster_of(pairs, setup), always=(), sometimes=())
            # The pairs note their differences in this process, so it takes all steps.
            exploration = Exploration(model, limits, threads=1, progress=progress)
            try:
                exploration.run()
            except LimitReached as limit:
                verdict, message = Verdict.UNKNOWN, f"{limit} after {len(pairs.compared):,} local transitions"
            found = pairs.differences()
            states = exploration.statistics.distinct
    asked = len(pairs.compared)
    if found:
        verdict = Verdict.VIOLATED
        message = f"{_differ(found, asked)}; nothing behind them was compared"
    elif verdict is Verdict.HOLDS:
        if states == 1:
            raise InvalidInput(name, None, NOTHING_HAPPENS)
        message = f"equal in messages and public state on all {asked:,} local transitions reachable in {states:,} global states"
    details = ComparisonDetails(node, states=states, local_transitions=asked, differences=grouped(found))
    return _result(name, verdict, message, begun_s, details)


def _differ(found: Sequence[Difference], asked: int) -> str:
    """Say how many first states and local transitions differ."""
    first = sum(each.state is None for each in found)
    states = [f"the first states of {first} members differ" if first > 1 else "the first state of a member differs"]
    steps = [f"{len(found) - first:,} of {asked:,} local transitions differ"]
    return ", and ".join((states if first else []) + (steps if len(found) > first else []))


def compare_at_random(name: str, settings: Iterable[str], node: str, steps: int, seed: int, limits: Limits) -> Result:
    """Compare this many steps along random paths, without the scenario's bounds. An equal result proves nothing."""
    begun_s = time.perf_counter()
    bounded, own = _loaded(name, settings)
    setup = unbounded(bounded)
    walks = RandomWalks(setup, program(node, setup, {**every_option(setup), "keeps_states": False}, own))
    verdict = Verdict.UNKNOWN
    message = f"equal on {steps:,} random steps, which proves nothing"
    found = None
    try:
        found = walks.run(steps, seed, limits)
    except LimitReached as limit:
        message = f"{limit} after {walks.taken:,} random steps"
    if found is not None:
        verdict = Verdict.VIOLATED
        message = f"a difference after {len(found.history)} steps of one member; found by {walks.taken:,} random ones"
    details = ComparisonDetails(node, walked=walks.taken, seed=seed, differences=[] if found is None else grouped([found]))
    return _result(name, verdict, message, begun_s, details)


def _loaded(name: str, settings: Iterable[str]) -> tuple[Setup, Options]:
    """Return the setup of a scenario, and the options of its node. InvalidInput if it is a scenario of another system."""
    scenario = load(name, settings)
    if scenario.system != "raft":
        raise InvalidInput(name, None, f"expected a scenario of the system raft, got one of {scenario.system}")
    sizes: dict[str, Any] = {**scenario.size, **scenario.options}
    return Setup(**sizes, bugs=scenario.bugs), scenario.node_options


def program(node: str, setup: Setup, options: Options, own: Options | None = None) -> Child:
    """Return the program to compare. InvalidInput if the node is no program, or lacks the reference's options."""
    child = node_of(node, setup.members, options, own) if options.keys() <= options_of(node).keys() else None
    if not isinstance(child, Child):
        expected = "an implementation that returns its state as the reference does, and has its options"
        raise InvalidInput("node", None, f"expected {expected}, got {node}; --observable compares any other node")
    return child


def _result(name: str, verdict: Verdict, message: str, begun_s: float, details: ComparisonDetails) -> Result:
    broken = AGREEMENT if verdict is Verdict.VIOLATED else None
    return about(Result(name, KIND, verdict, broken, message, time.perf_counter() - begun_s, details), AGREEMENT)


def grouped(differences: Iterable[Difference]) -> list[DifferenceGroup]:
    """Group differences by the fields that differ, the most frequent first. Each has the first difference and some others."""
    alike: dict[tuple[str, ...], list[Difference]] = defaultdict(list)
    for each in differences:
        alike[each.fields].append(each)
    return [
        DifferenceGroup(list(cause), len(found), _told(found[0]), [_told(each) for each in found[1 : OTHERS_MAX + 1]])
        for cause, found in sorted(alike.items(), key=lambda item: -len(item[1]))
    ]


def _told(found: Difference) -> DifferingStep:
    return DifferingStep(found.number, found.state, found.event, found.ours, found.theirs, list(found.history) or UNSET)
