"""Each shortcut for invariants agrees with a plain search, which has no reduction and evaluates CEL in every state.

A seed draws workloads, an event and a *measure*, which is an expression whose value is a small number. The plain search collects
its values. The invariant `MEASURE != n` must then be violated for exactly these, so no shortcut can lose or add a single one.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import NamedTuple

import pytest

from kubeproof.conformance.manifests.explanations.suggestions import Adviser
from kubeproof.conformance.manifests.model import detail
from kubeproof.conformance.manifests.model.detail import find_detail, is_symmetric
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.state import State
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.outcomes import Outcome, Target
from kubeproof.conformance.manifests.planning import tasks
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search import evaluation
from kubeproof.conformance.manifests.search.combining import combine, split_scope
from kubeproof.conformance.manifests.search.counterexamples import walk
from kubeproof.conformance.manifests.search.counting import start_counting
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT
from kubeproof.conformance.manifests.search.observation import Observation
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.manifests.search.tally import Tally
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import ignores_deleted_pods, ignores_unready_pods, may_list
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.cel.programs import Budget
from kubeproof.impl.apiserver.label_selectors import selector_of
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.search import test_bounds
from tests.conformance.manifests.search.test_reductions import NONE
from tests.conformance.manifests.test_simplifications import DELETED, READY, count
from tests.sampling import sample

SERVING = f"!{DELETED} && {READY}"
OF_A, OF_B = [f'p.metadata.labels.app == "{name}"' for name in "ab"]
ZONE_OF_POD = f'objects("nodes").filter(n, n.metadata.name == p.spec.nodeName)[0].metadata.labels["{b.ZONE}"]'
COUNTS = ("readyPods.size()", count(SERVING))
SUMS = (
    f"{count(f'{OF_A} && {SERVING}')} * 3 + {count(f'{OF_B} && {SERVING}')}",
    f"readyPods.size() + {count(f'{OF_B} && {SERVING}')}",
)
OF_PODS = (
    count(READY),
    count(f"!{DELETED}"),
    count(f"!{DELETED} && !({READY})"),
    count('p.status.phase == "Running"'),
    f'objects("pods").filter(p, {OF_A}).filter(p, {SERVING}).size()',
    "readyPods.map(p, p.spec.containers[0].image).distinct().size() * 3 + readyPods.size()",
)
OF_PLACES = (
    "readyPods.map(p, p.spec.nodeName).distinct().size() * 3 + readyPods.size()",
    f"readyPods.map(p, {ZONE_OF_POD}).distinct().size()",
    'readyPods.filter(p, p.spec.nodeName == "n1").size()',
    f'readyPods.filter(p, {ZONE_OF_POD} == "z1").size()',
    f'readyPods.filter(q, objects("pods").exists(p, {OF_B} && {SERVING} && p.spec.nodeName == q.spec.nodeName)).size()',
)
RUNNING = 'p.status.phase == "Running"'
OF_DROPPED_PODS = (
    f"{count(f'{OF_A} && {RUNNING}')} * 3 + {count(f'{OF_B} && {SERVING}')}",
    f"readyPods.size() * 3 + {count(f'{OF_B} && {DELETED}')}",
    f"{count(RUNNING)} * 3 + {count(f'!{DELETED}')}",
)
AVAILABLE = 'd.status.conditions.exists(c, c.type == "Available" && c.status == "True")'
OF_CONDITIONS = f'objects("deployments").filter(d, {AVAILABLE}).size() * 4 + readyPods.size()'
EVENTS = (*DEFAULT_EVENTS[1:], "rollout", "rollout", "upgrade", "bad_rollout,undo", "rollout+drain")
VALUES = range(13)
STATES_MAX = 2500


class Case(NamedTuple):
    problem: Problem
    event: str
    measure: str
    is_eventual: bool = False

    def make_invariant(self, name: str, expression: str) -> Invariant:
        resources = ("deployments", "statefulsets", "daemonsets") if "readyPods" in expression else ()
        return Invariant(name, expression, self.is_eventual, resources=resources).resolve()

    def add_invariants(self) -> Problem:
        invariants = [self.make_invariant(f"not{value}", f"{self.measure} != {value}") for value in VALUES]
        return replace(self.problem, invariants=tuple(invariants), has_only_invariants=True)

    def make_scope(self, *, is_narrowed: bool = True) -> Scope:
        problem = self.add_invariants()
        cluster = Cluster(problem)
        kept = find_detail(problem.invariants, is_narrowed=is_narrowed)
        return Scope(cluster, cluster.inventory.workloads, self.event, problem.invariants, kept)


def draw_workload(random: Random, name: str, replicas: int, kinds: Sequence[str]) -> list[Json]:
    kind = random.choice(kinds)
    specs: dict[str, list[Json]] = {
        "Deployment": [{"strategy": each} for each in (b.rolling(1, 0), b.rolling(0, 1), b.rolling(1, 1), {"type": "Recreate"})],
        "StatefulSet": [{}, {"podManagementPolicy": "Parallel"}],
        "DaemonSet": [{}, {"updateStrategy": b.rolling(1, 0)}],
    }
    spec = random.choice(specs[kind]) | random.choice([{}, {}, {}, {"minReadySeconds": 5}])
    rule = {} if kind == "DaemonSet" else random.choice([{}, {}, {}, b.apart(name), b.spread(name)])
    budgets = [[], [b.budget(name, minAvailable=1)], [b.budget(name, maxUnavailable=1)]]
    return [
        b.workload(name, replicas, kind, random.choice([0, 1]), rule, **spec),
        *random.choice(budgets) * (kind != "DaemonSet"),
    ]


def draw_case(random: Random, measures: Sequence[str], sizes: Sequence[Sequence[int]]) -> Case:
    chosen = random.choice(sizes)
    kinds = ["Deployment", "Deployment", "StatefulSet", "StatefulSet", "DaemonSet"]
    objects = [value for name, size in zip("ab", chosen, strict=False) for value in draw_workload(random, name, size, kinds)]
    if len(chosen) > 1 and random.random() < 0.3:
        limit = random.choice([{"maxUnavailable": 1}, {"minAvailable": sum(chosen) - 1}])
        shared = b.namespaced("PodDisruptionBudget", "all", selector={}, **limit)
        objects = [*[value for value in objects if value["kind"] != "PodDisruptionBudget"], shared]
    nodes = b.nodes(random.choice([2, 3, 4][: 4 - len(chosen)]), 2)
    return Case(Problem((*nodes, *objects)), random.choice(EVENTS), random.choice(measures), random.random() < 0.2)


def draw_counted_case(random: Random) -> Case:
    if random.random() < 0.5:
        return draw_case(random, SUMS[:1], [[1, 1], [2, 1], [2, 2]])
    problem = test_bounds.random_problem(random, random.choice([1, 2, 3, 3]))
    return Case(problem, random.choice(DEFAULT_EVENTS), random.choice(COUNTS), random.random() < 0.3)


class TooLarge(Exception):
    pass


def generate_checked_states(search: Search, *, is_eventual: bool) -> Iterator[State]:
    firsts = [search.first]
    for stage, moves in enumerate(search.moves):
        states = [search.judge.start_stage(state, search.stages[stage]) for state in firsts] if stage else firsts
        known = {*states}
        firsts = []
        for state in states:
            successors = dict.fromkeys([move.state for move in moves.list_necessary(state)])
            firsts += [] if successors else [state]
            states += [successor for successor in successors if successor not in known]
            known.update(successors)
            if len(known) > STATES_MAX:
                raise TooLarge
        if stage or len(search.stages) == 1:
            yield from firsts if is_eventual or not stage else states


def measure_plainly(case: Case) -> set[str]:
    """Return the names of the violated invariants. Raises TooLarge."""
    search = Search(World(case.make_scope(is_narrowed=False), Effort(Limits()), reductions=NONE))
    measure = case.make_invariant("measure", case.measure)
    values = set()
    for state in [*generate_checked_states(search, is_eventual=case.is_eventual)]:
        view = Observation(search.world, search.reconciling, state).view
        for subject in measure.select(view.objects) if measure.resources else [None]:
            own = {"readyPods": view.list_pods(make_ref(subject), True)} if subject else {}
            values.add(measure.program.evaluate(measure.bind(view.objects) | own, Budget()))
    return {f"not{value}" for value in values if value in VALUES}


def find_small(seed: int, draw: Callable[[Random], Case], applies: Callable[[Case], object] = bool) -> tuple[Case, set[str]]:
    random = Random(seed)
    while True:
        case = draw(random)
        try:
            if applies(case):
                return case, measure_plainly(case)
        except TooLarge:
            continue


def decide(problem: Problem, event: str, **options) -> Outcome:
    (outcome,) = explore(problem, [event], **options).outcomes
    for each in outcome.counterexamples[-2:]:
        keys = [step.key for step in each.steps]
        assert walk(problem, event, each.group, keys, each.violation.property, each.subject, detail=each.detail)
    return outcome


def list_violated(case: Case) -> set[str]:
    return {name for name, verdict in decide(case.add_invariants(), case.event).properties.items() if verdict == "violated"}


FAMILIES = {
    "filters": ((*COUNTS, *OF_PODS, OF_CONDITIONS), [[1], [2], [2]]),
    "places": (OF_PLACES[:-1], [[2], [2], [3]]),
    "several workloads": ((*SUMS, *OF_PODS, OF_PLACES[-1]), [[1, 1], [1, 1], [2, 1]]),
}


@pytest.mark.parametrize("family", FAMILIES)
@pytest.mark.parametrize("seed", sample(range(30), range(1)))
def test_a_reduced_search_finds_the_values_of_the_plain_one(family: str, seed: int) -> None:
    case, expected = find_small(seed, lambda random: draw_case(random, *FAMILIES[family]))
    assert list_violated(case) == expected, case[1:]


@pytest.mark.parametrize("measure", OF_DROPPED_PODS)
def test_pods_that_all_filters_drop_are_not_told_apart(measure: str) -> None:
    case = Case(Problem((*b.nodes(1), b.workload("a", 1), b.workload("b", 1, "StatefulSet"))), "rollout", measure)
    assert list_violated(case) == measure_plainly(case)


def test_a_planted_filter_that_drops_too_much_is_found(monkeypatch) -> None:
    case = Case(Problem((*b.nodes(1), b.workload("a", 1))), "rollout", count(RUNNING))
    assert list_violated(case) == measure_plainly(case) == {"not1", "not2"}
    monkeypatch.setattr(evaluation, "ignores_pod", lambda *_, **__: True)
    assert list_violated(case) == {"not1"}


def find_suspects(scope: Scope) -> list[Target] | None:
    counting = start_counting(scope, Effort(Limits()))
    return counting and counting.find_suspects()


def count_suspects(case: Case) -> set[str] | None:
    suspects = find_suspects(case.make_scope())
    return None if suspects is None else {target[0] for target in suspects}


@pytest.mark.parametrize("seed", sample(range(60), range(3)))
def test_counting_clears_no_value_of_the_plain_search(seed: int) -> None:
    case, expected = find_small(seed, draw_counted_case, count_suspects)
    assert expected <= count_suspects(case), case[1:]


@pytest.mark.parametrize("seed", sample(range(12), [1]))
def test_combining_clears_no_value_of_the_plain_search(seed: int) -> None:
    def list_suspects(case: Case) -> set[str] | None:
        parts = split_scope(case.make_scope())
        combined = parts and combine(parts, Effort(Limits()), ALL)
        return {target[0] for target in combined[0]} if combined else None

    case, expected = find_small(seed, lambda random: draw_case(random, *FAMILIES["several workloads"]), list_suspects)
    assert expected <= list_suspects(case), case[1:]


def test_a_planted_bound_that_is_too_tight_is_found(monkeypatch) -> None:
    case = Case(Problem((*b.nodes(2, 2), b.workload("a", 2, strategy=b.rolling(0, 1)))), "rollout", COUNTS[0])
    assert measure_plainly(case) == {"not1", "not2", "not3"} <= count_suspects(case)
    monkeypatch.setattr(Tally, "fewest_ready", 2)
    assert "not1" not in count_suspects(case)


def test_a_planted_filter_that_is_wrongly_taken_for_a_guard_is_found(monkeypatch) -> None:
    case = Case(Problem((*b.nodes(2, 2), b.workload("a", 1))), "rollout", count(DELETED))
    assert list_violated(case) == measure_plainly(case) == {"not0", "not1"}
    monkeypatch.setattr(detail, "ignores_deleted_pods", lambda _: True)
    assert list_violated(case) == {"not0"}


def test_counting_allows_for_another_workload_that_blocks_an_upgrade() -> None:
    objects = (*b.nodes(2, 2), b.workload("a", 2, pod=b.apart("a")), b.workload("b", 1))
    rule = Invariant("rule", f"{count(SERVING)} == 3", is_eventual=True).resolve()
    problems = [
        Problem((*objects, *budgets), invariants=(rule,), has_only_invariants=True)
        for budgets in ([], [b.budget("b", minAvailable=1)])
    ]
    assert [decide(problem, "upgrade").properties["rule"] for problem in problems] == ["holds", "violated"]


def test_pods_of_different_workloads_have_different_uids() -> None:
    rule = make_rule(f'objects("pods").filter(p, {SERVING}).map(p, p.metadata.uid).distinct().size() < 2', ())
    objects = (*b.nodes(2, 2), *[b.workload(name, 1, "StatefulSet") for name in "ab"])
    problem = Problem(objects, invariants=(rule,), has_only_invariants=True)
    assert decide(problem, "drain").properties["rule"] == "violated"


def make_rule(expression: str, resources: Sequence[str] = ("deployments",)) -> Invariant:
    return Invariant("rule", expression, resources=tuple(resources)).resolve()


FLOOR = make_rule("readyPods.size() * 4 >= object.spec.replicas * 3")


@pytest.mark.parametrize("replicas", [12, 100])
def test_a_floor_of_many_replicas_holds_without_a_search(replicas: int) -> None:
    objects = (*b.nodes(6), b.workload("a", replicas), b.budget("a", maxUnavailable="25%"))
    outcomes = explore(Problem(objects, invariants=(FLOOR,), has_only_invariants=True), ["rollout", "drain", "upgrade"]).outcomes
    assert [(outcome.properties["rule"], outcome.states) for outcome in outcomes] == [("holds", 0)] * 3


def test_a_comparison_gets_the_lowest_count_and_any_other_check_the_first() -> None:
    problem = Problem(
        (*b.nodes(6), b.workload("a", 12), b.budget("a", maxUnavailable=6)), invariants=(FLOOR,), has_only_invariants=True
    )
    outcomes = [decide(replace(problem, tells_causes=is_compared), "upgrade") for is_compared in (False, True)]
    assert [[each.violation.code.split()[1] for each in outcome.counterexamples] for outcome in outcomes] == [["4"], ["12"]]
    uncompared = decide(replace(problem, tells_causes=True, uncompared=("upgrade",)), "upgrade")
    assert uncompared.counterexamples == outcomes[0].counterexamples


def test_a_budget_protects_a_pod_with_requests_from_evictions() -> None:
    objects = (*b.nodes(3), b.workload("a", 2, cpu=1), b.budget("a", maxUnavailable=1))
    problem = Problem(objects, invariants=(make_rule("object.status.availableReplicas >= 1"),))
    assert decide(problem, "upgrade").properties["rule"] == "holds"


def test_an_invariant_is_searched_only_with_the_workloads_that_it_can_read() -> None:
    objects = (
        *b.nodes(2),
        b.workload("a", 1),
        b.workload("b", 1, "DaemonSet"),
        b.workload("c", 1),
        b.workload("d", 1, "StatefulSet"),
    )
    rule = make_rule(f'readyPods.size() == 0 || objects("pods").exists(p, {OF_B} && {SERVING})')
    exploration = explore(Problem(objects, invariants=(rule,), has_only_invariants=True), ["rollout"])
    assert ["".join(ref.name for ref in group) for group in exploration.groups] == ["ab", "bc"]


@pytest.mark.parametrize("replicas", [2, 6])
def test_a_selector_tells_apart_the_pods_of_one_workload(replicas: int) -> None:
    first = selector_of({"matchLabels": {"apps.kubernetes.io/pod-index": "0"}})
    rule = Invariant("rule", f"{count(SERVING)} == 1", selector=first).resolve()
    problem = Problem((*b.nodes(1), b.workload("a", replicas, "StatefulSet")), invariants=(rule,), has_only_invariants=True)
    [example] = decide(problem, "rollout").counterexamples
    assert example.steps[-1].writes[-1].target.name == "a-0"


def test_each_node_that_breaks_a_symmetric_invariant_is_named() -> None:
    rule = make_rule('objects("nodes").all(n, !has(n.spec.unschedulable))', ())
    outcome = decide(Problem((*b.nodes(4, 2), b.workload("a", 1)), invariants=(rule,), accepted=("rule",)), "drain")
    assert sorted(each.subject.name for each in outcome.counterexamples) == ["n0", "n1", "n2", "n3"]


@pytest.mark.parametrize(("settings", "is_told"), [({}, True), ({"tells_causes": True}, False), ({"accepted": ("rule",)}, False)])
def test_a_violation_that_nothing_can_excuse_is_told_once_before_the_next_search(settings: dict, is_told: bool) -> None:
    problem = Problem((*b.nodes(2), b.workload("a", 1)), invariants=(FLOOR,), has_only_invariants=True, **settings)
    happened: list[str] = []
    explorer = Explorer(progress=lambda *_: happened.append("a search has ended"), tell=happened.append)
    drain, _ = explorer.explore(problem, ["drain", "rollout"], Limits(), is_announced=True).outcomes
    assert happened[0].startswith("in the event drain, the invariant rule is false") == is_told
    explorer.announce(drain.counterexamples[0])
    assert sum("is false" in line for line in happened) == 1


@pytest.mark.parametrize(
    ("is_long", "is_compared", "is_accepted", "remarks"),
    [(False, False, False, []), (True, False, False, ["continues"]), (True, True, False, ["this"]), (True, False, True, [])],
)
def test_any_violation_is_told_before_a_long_search(is_long, is_compared, is_accepted, remarks, monkeypatch) -> None:
    problem = Problem((*b.nodes(2), b.workload("a", 1), b.budget("a", minAvailable=1)), tells_causes=is_compared)
    examine = tasks.examine

    def examine_slowly(scope, units, *arguments):
        found = examine(scope, units, *arguments)
        needs_more = is_long and scope.event == "rollout" and units <= FIRST_EFFORT
        return replace(found, unfinished=found.checked) if needs_more else found

    monkeypatch.setattr(tasks, "examine", examine_slowly)
    told: list[str] = []
    Explorer(tell=told.append).explore(
        problem, ["drain", "rollout"], Limits(), is_announced=True, is_accepted=lambda _: is_accepted
    )
    assert [line.split()[-1] for line in told] == remarks
    assert all(line.startswith("in the event drain, the drain waits for ever") for line in told)


def test_a_violation_is_told_before_its_fix_is_searched_for() -> None:
    problem = Problem((*b.nodes(2), b.workload("a", 1, strategy=b.rolling(1, 0))), invariants=(FLOOR,))
    outcome = decide(problem, "drain")
    happened: list[str] = []
    explorer = Explorer(progress=lambda *_: happened.append("a search"), tell=happened.append)
    Adviser(problem, [outcome], Limits(), explorer).suggest(outcome.counterexamples[-1], {})
    assert happened[0].startswith("in the event drain, the invariant rule is false for Deployment a")


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (f"{count(SERVING)} > 0", (True, True)),
        (f'objects("pods").all(p, {DELETED} || !({READY}) || p.spec.nodeName != "")', (True, True)),
        (f'objects("pods").filter(p, {OF_A}).exists(p, !p.metadata.?deletionTimestamp.hasValue())', (True, False)),
        (f"{count(READY)} > 0", (False, True)),
        (f"{count(f'{OF_A} || ({SERVING})')} > 0", (False, False)),
        (f'objects("pods").filter(p, p.spec.nodeName != "").exists(p, {SERVING})', (False, False)),
        (f'{count(SERVING)} == objects("pods").size()', (False, False)),
        (f'objects("pods").map(p, objects("nodes")[0]).exists(p, !{DELETED})', (False, False)),
        (f"{count(READY.replace('True', 'False'))} == 0", (False, False)),
    ],
)
def test_only_pods_that_every_filter_drops_are_ignored(expression: str, expected: tuple[bool, bool]) -> None:
    rule = make_rule(expression, ())
    assert (ignores_deleted_pods(rule), ignores_unready_pods(rule)) == expected


@pytest.mark.parametrize(
    ("test", "is_listed"),
    [
        (OF_A, True),
        (OF_B, False),
        ('p.metadata.labels[?"role"].orValue("") == "db"', False),
        ('p.metadata.namespace == "other"', False),
        ('p.metadata.labels.role == "db"', True),
        ('"pod-template-hash" in p.metadata.labels', True),
        ("p.metadata.labels.size() > 1", True),
        (f"{OF_B} || {DELETED}", True),
    ],
)
def test_a_workload_is_left_out_only_if_none_of_its_pods_can_pass_a_filter(test: str, is_listed: bool) -> None:
    assert may_list(make_rule(f"{count(test)} > 0", ()), b.workload("a", 1)) == is_listed


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        *[(f"{measure} > 0", True) for measure in OF_PLACES],
        ('readyPods.all(p, p.spec.nodeName != objects("nodes")[0].metadata.name)', False),
        ('readyPods.all(p, p.spec.nodeName.endsWith("1"))', False),
        ('readyPods.all(p, p.spec.nodeName != "n" + "1")', False),
        ("readyPods.all(p, p.spec.nodeName != object.metadata.labels.avoid)", False),
        ('readyPods.all(p, {"n1": true}[p.spec.nodeName])', False),
        ("readyPods[0].spec.nodeName != readyPods[1].spec.nodeName", False),
        ('objects("nodes").all(n, has(n.spec.taints))', False),
    ],
)
def test_nodes_are_interchangeable_only_if_their_names_are_merely_tested_for_equality(expression: str, expected: bool) -> None:
    assert is_symmetric(make_rule(expression)) == expected


@pytest.mark.parametrize(
    ("expression", "verdict"),
    [
        ('objects("pods").all(p, p.metadata.name != "a-5d8f7c9b4-x2x7q")', "unknown"),
        ('objects("pods").all(p, !p.metadata.name.endsWith("q"))', "unknown"),
        ('objects("pods").all(p, !p.metadata.name.startsWith("a-b"))', "unknown"),
        ('objects("pods").all(p, p.metadata.name != p.metadata.generateName + "x2x7q")', "unknown"),
        ('objects("pods").all(p, p.metadata.ownerReferences[0].name != "a-5d8f7c9b4")', "unknown"),
        ('objects("rs").all(r, !(r.metadata.name in ["a-5d8f7c9b4"]))', "unknown"),
        ('objects("rs").all(r, r.metadata.name != objects("deploy")[0].metadata.name + "-5d8f7c9b4")', "unknown"),
        ('objects("pods").all(p, p.metadata.name.size() < 30)', "unknown"),
        ('objects("rs").all(r, size(r.metadata.name + "x") < 30)', "unknown"),
        ('objects("pods").all(p, p.metadata.labels["pod-template-hash"].size() < 30)', "unknown"),
        ('objects("pods").all(p, p.metadata.ownerReferences.size() == 1)', "holds"),
        ('objects("pods").all(p, p.metadata.name.startsWith("a-"))', "holds"),
        ('objects("pods").all(p, p.metadata.name.startsWith(objects("deploy")[0].metadata.name + "-"))', "holds"),
        ('objects("pods").all(p, objects("rs").exists(r, r.metadata.name == p.metadata.ownerReferences[0].name))', "holds"),
        ('objects("pods").exists(p, p.metadata.name == "db-0")', "violated"),
    ],
)
def test_no_verdict_rests_on_the_invented_part_of_a_name(expression: str, verdict: str) -> None:
    problem = Problem((*b.nodes(1), b.workload("a", 1)), invariants=(make_rule(expression, ()),), has_only_invariants=True)
    assert decide(problem, "install").properties["rule"] == verdict


@pytest.mark.parametrize(
    ("expression", "verdict"),
    [
        ('pods[0].metadata.labels.app == "a"', "unknown"),
        ('objects("pods").map(p, p.metadata.name).first().hasValue()', "unknown"),
        ('objects("nodes")[0].metadata.name == "n0"', "holds"),
        ('pods[0].metadata.labels.app == "b"', "violated"),
        ('pods.filter(p, p.metadata.name == "a-1")[0].metadata.labels.app == "a"', "holds"),
        ('pods.map(p, p.metadata.name).sort()[0] == "a-0"', "holds"),
        (f"pods.filter(p, {OF_B}).map(p, p.metadata.namespace) == []", "holds"),
    ],
)
def test_no_invariant_holds_by_the_order_of_a_list(expression: str, verdict: str) -> None:
    rule = make_rule(expression, ("statefulsets",))
    problem = Problem((*b.nodes(2)[::-1], b.workload("a", 2, "StatefulSet")), invariants=(rule,), has_only_invariants=True)
    assert decide(problem, "install").properties["rule"] == verdict
