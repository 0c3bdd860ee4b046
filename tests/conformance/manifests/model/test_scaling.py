"""The search on numbers and the counted statuses agree with the whole search, and with the reference's controller."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.manifests.search import census, counters, scaling
from kubeproof.conformance.manifests.search.pod_counts import holds_for_all_counts
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.manifests.search.walkers import RandomWalker
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import make_ref
from kubeproof.impl.controllers.deployment_revisions import max_size
from kubeproof.impl.controllers.rollout import DESIRED, Rollout, size
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.search import test_shortcuts as shortcuts
from tests.conformance.manifests.search.test_reductions import findings
from tests.sampling import sample, sample_first

pytestmark = pytest.mark.long

EVENT = "rollout+scale"
STRATEGIES = [(1, 0), ("25%", "25%"), (0, 1), ("100%", 0), ("50%", "50%"), (2, 1)]


def autoscaled(least, most, strategy, replicas=None):
    web = b.workload("web", replicas or least, strategy=b.rolling(*strategy))
    return (*b.nodes(1), web, b.service("web"), b.autoscaler("web", least, most))


def draw_small(seed):
    random = Random(seed)
    least, most = random.choice([(1, 2), (1, 3), (2, 3), (2, 4)])
    return autoscaled(least, most, STRATEGIES[seed % len(STRATEGIES)], random.randint(least, most))


def rule(expression):
    return Invariant("rule", expression, resources=("deployments",)).resolve()


def write_replicas(objects, reset=None):
    """Return the problem in which each rollout writes the replicas, or a number above the maximum."""
    [ref] = [make_ref(value) for value in objects if value["kind"] == "Deployment"]
    return Problem(objects, change=Change(written=(ref,), resets=((ref, reset),) if reset else ()))


def draw_scaled(seed):
    return Problem(draw_small(seed)), EVENT


def draw_written(seed):
    return write_replicas(draw_small(seed)), EVENT


def draw_corrected(seed):
    objects = draw_small(seed)
    return write_replicas(objects, objects[-1]["spec"]["maxReplicas"] + 1), "rollout"


@pytest.mark.parametrize("draw", [draw_scaled, draw_written, draw_corrected])
@pytest.mark.parametrize("seed", sample(range(18), [1]))
def test_the_fewest_ready_pods_at_each_size_are_those_of_the_whole_search(seed, draw, monkeypatch):
    monkeypatch.setattr(shortcuts, "STATES_MAX", 50_000)
    scope = shortcuts.Case(*draw(seed), "readyPods.size()").make_scope()
    world = World(scope, Effort(Limits()), "merged", depth=50)
    counts = {}
    for state in shortcuts.generate_checked_states(Search(world), is_eventual=False):
        replicas = size(world.controllers.objects[state.workloads[0][0]])
        counts.setdefault(replicas, set()).add(len(world.hosts.list_ready_pods(state)))
    worst = scaling.search_scaling(scope, world.effort, is_stepwise=True).worst
    assert {replicas: point.ready for replicas, point in worst.items()} == {key: min(own) for key, own in counts.items()}


@pytest.mark.parametrize("event", ["scale", EVENT])
@pytest.mark.parametrize("seed", sample(range(18), range(2, 3)))
def test_the_built_in_properties_get_the_verdicts_of_the_whole_search(seed, event, monkeypatch):
    monkeypatch.setattr(census, "REPLICAS_MIN", 2)
    problem = Problem((*draw_small(seed), b.budget("web", minAvailable=1 + seed % 2)), single_replicas=True)
    expected = findings(problem, event, ALL._replace(bounds=False))
    assert expected
    assert findings(problem, event, ALL) == expected


def read_layout(world, state):
    deployment, *sets = [world.controllers.objects[number] for number in state.workloads[0]]
    rollout = Rollout(deployment, None, ())
    target = scaling.Target(rollout.replicas, rollout.replicas + rollout.max_surge, rollout.replicas - rollout.max_unavailable)
    sets = [scaling.ReplicaSet(size(each), int(each["metadata"]["annotations"][DESIRED]), max_size(each)) for each in sets]
    agenda = frozenset(due.event for due in state.agenda)
    return scaling.Layout(target, agenda, scaling.APPLY not in agenda, *[each if each.size else scaling.EMPTY for each in sets])


@pytest.mark.parametrize("seed", sample(range(18), range(2)))
def test_each_sync_is_that_of_the_reference_controller(seed):
    cluster = Cluster(Problem(autoscaled(2, 14, STRATEGIES[seed % len(STRATEGIES)], 2 + seed % 13)))
    world = World(Scope(cluster, cluster.inventory.workloads, EVENT), Effort(Limits()), "merged", depth=50)
    search = Search(world)
    worst = scaling.search_scaling(world.scope, world.effort, is_stepwise=False).worst
    installed = search.first
    while moves := search.moves[0].list_necessary(installed):
        installed = moves[0].state
    random = Random(seed)
    for _ in range(8):
        walker = RandomWalker(world, random)
        state = search.judge.start_stage(installed, search.stages[1])
        while move := walker.choose(search.moves[1].list_sources(state)):
            state = move.state
            layout = read_layout(world, state)
            available = [count for _, count in search.reconciling.count_replicas(state, 0, world.hosts.list_pods(state))]
            synced = [each.state for each in dict(search.moves[1].list_sources(state)).get("deployment-controller", ())]
            expected = read_layout(world, synced[0]) if synced else layout
            *_, last = (layout.old, layout.new), *scaling.sync(layout, (*available, 0)[:2])
            assert last == (expected.old, expected.new)
            assert sum(available) >= worst[layout.target.replicas].ready


@pytest.mark.parametrize(("strategy", "verdict"), [((1, 0), "violated"), (("25%", "25%"), "holds")])
@pytest.mark.parametrize("options", sample_first([{"effort": 20_000}, {}]), ids=["short", "default"])
def test_a_scale_down_during_a_rollout_can_take_all_pods(strategy, verdict, options):
    problem = Problem(autoscaled(2, 16, strategy), invariants=(rule("readyPods.size() >= 1"),))
    properties = shortcuts.decide(problem, EVENT, **options).properties
    assert (properties["rule"], properties["available"]) == (verdict, verdict)


@pytest.mark.parametrize(("required", "verdict"), [(17, "holds"), (18, "violated")])
def test_a_rollout_of_many_replicas_above_the_maximum_is_decided(required, verdict):
    objects = *autoscaled(30, 30, ("25%", "25%")), b.budget("web", minAvailable=required)
    objects[0]["status"]["allocatable"]["pods"] = "500"
    assert shortcuts.decide(write_replicas(objects, 40), "rollout").properties["budget_kept"] == verdict


def test_a_rollout_that_writes_its_replicas_while_it_is_scaled_needs_no_search():
    outcome = shortcuts.decide(write_replicas(autoscaled(8, 12, ("25%", "25%"))), EVENT)
    assert (outcome.properties["available"], outcome.states) == ("holds", 0)


def draw_counter(random):
    resource, kind = random.choice([("deployments", "Deployment")] * 3 + [("statefulsets", "StatefulSet")])
    first, second = [
        f'objects("{resource}")[0].status.?{name}.orValue(0)' for name in random.sample(counters.COUNTERS[resource], 2)
    ]
    problem = Problem((*b.nodes(2), *shortcuts.draw_workload(random, "a", random.choice([1, 2, 2, 3]), [kind])))
    event = random.choice([*DEFAULT_EVENTS, "rollout", "rollout", "rollout"])
    return shortcuts.Case(problem, event, random.choice([first, f"{first} * 3 + {second}"]), random.random() < 0.2)


@pytest.mark.parametrize("seed", sample(range(40), range(4)))
def test_counting_clears_no_value_of_a_status_that_the_plain_search_finds(seed):
    def count(case):
        return shortcuts.find_suspects(case.make_scope())

    case, expected = shortcuts.find_small(seed, draw_counter, count)
    assert expected <= {name for name, *_ in count(case)}, case[1:]


@pytest.mark.parametrize(("least", "verdict"), [(15, "holds"), (16, "violated")])
def test_a_counter_of_many_replicas_is_decided(least, verdict):
    problem = Problem((*b.nodes(1), b.workload("web", 20)), invariants=(rule(f"object.status.availableReplicas >= {least}"),))
    assert shortcuts.decide(problem, "rollout").properties["rule"] == verdict


def test_a_counter_of_a_stateful_set_needs_no_search():
    invariant = Invariant("rule", "object.status.readyReplicas >= 19", resources=("statefulsets",)).resolve()
    problem = Problem((*b.nodes(3), b.workload("db", 20, "StatefulSet")), invariants=(invariant,))
    outcome = shortcuts.decide(problem, "rollout")
    assert (outcome.properties["rule"], outcome.states) == ("holds", 0)


def draw_count(random):
    objects = shortcuts.draw_workload(random, "a", random.choice([1, 2, 3, 4]), ["Deployment"] * 3 + ["StatefulSet"])
    measure = random.choice(['objects("pods").size()', *shortcuts.OF_PODS[:5]])
    return shortcuts.Case(Problem((*b.nodes(2), *objects)), random.choice([*DEFAULT_EVENTS, "rollout", "rollout"]), measure)


@pytest.mark.parametrize("seed", sample(range(30), range(2)))
def test_counting_clears_no_number_of_pods_that_the_plain_search_finds(seed, monkeypatch):
    def list_proven(case):
        scope = case.make_scope()
        return {each.name for each in scope.invariants if holds_for_all_counts(scope, each, Limits())}

    monkeypatch.setattr(Workload, "is_scaled_up", True)
    case, violated = shortcuts.find_small(seed, draw_count, list_proven)
    assert violated.isdisjoint(list_proven(case)), case[1:]
