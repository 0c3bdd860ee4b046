"""The work for a dump grows with its size, and what makes it so changes no result."""

import json
from collections import Counter
from cProfile import Profile
from dataclasses import replace
from random import Random

import pytest

from kubeproof.conformance.manifests.explanations import results, suggestions
from kubeproof.conformance.manifests.explanations.results import check_manifests
from kubeproof.conformance.manifests.model.cluster.api import try_eviction
from kubeproof.conformance.manifests.model.cluster.capacity import Capacity, Demand
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.state import NOWHERE, PENDING, BudgetStatus, change_phase
from kubeproof.conformance.manifests.model.steps.moves import Moves
from kubeproof.conformance.manifests.model.steps.placing import compute_outlook
from kubeproof.conformance.manifests.model.steps.starting import build_initial_state
from kubeproof.conformance.manifests.model.world.topology import NeedsSpares, Topology
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.outcomes import get_target
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.manifests.search import counterexamples
from kubeproof.conformance.manifests.search.deciding import decide_invariants
from kubeproof.conformance.manifests.search.examination import examine
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.confidential import collect_values
from kubeproof.impl.apiserver.selectors import Requirement, Selector
from tests.conformance.manifests import builders as b
from tests.sampling import sample

WHOLE = ALL._replace(abridging=False)
EVENTS = ("rollout", "drain", "upgrade", "node_loss", "zone_loss", "drain,node_loss", "zone_loss,drain")
INVARIANTS = (
    'objects("deployments").all(each, each.status.availableReplicas >= 1)',
    'objects("pods").size() <= 5',
    'objects("nodes").size() >= 21',
)


def count_calls(file, size: int) -> Counter:
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": b.dump(3 * size, size)}))
    with Profile(builtins=False) as profile:
        (outcome,) = explore(Problem(read_inputs([str(file)], Limits()).objects), ["drain"]).outcomes
    assert {verdict.value for verdict in outcome.properties.values()} == {"holds"}
    return Counter({entry.code: entry.callcount for entry in profile.getstats()})


def test_no_function_is_called_for_each_pair_of_workloads_or_nodes(tmp_path) -> None:
    count_calls(tmp_path / "dump.json", 3)  # This fills the caches of the process.
    small, large = [count_calls(tmp_path / "dump.json", size) for size in (9, 27)]
    # A linear function is called 3 times as often, and a quadratic one 9 times.
    assert [code for code, calls in large.items() if calls >= 27**2 and calls > 4 * small[code]] == []


def count_calls_for_violations(folder, size: int) -> Counter:
    """Each workload blocks a drain. The number of nodes is fixed, since each step of a counterexample shows them all."""
    objects = b.dump(30, size)
    for value in objects:
        if value["kind"] == "PodDisruptionBudget":
            value["spec"]["maxUnavailable"] = 0
    file = folder / "dump.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
    inputs = read_inputs([str(file)], Limits())
    with Profile(builtins=False) as profile:
        [result] = check_manifests(
            "dump", inputs, Problem(inputs.objects), ["drain"], Limits(), out=str(folder), explorer=Explorer()
        )
    assert [violation.property for violation in result.details.violations] == ["drain_ends"] * size
    return Counter({entry.code: entry.callcount for entry in profile.getstats()})


def test_no_function_is_called_for_each_pair_of_violations(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(suggestions, "STATES_MAX", 1)
    monkeypatch.setattr(results, "RUNS_MAX", 3)
    count_calls_for_violations(tmp_path, 3)  # This fills the caches of the process.
    small, large = [count_calls_for_violations(tmp_path, size) for size in (6, 18)]
    assert [code for code, calls in large.items() if calls >= 18**2 and calls > 4 * small[code]] == []
    assert large[collect_values.__code__] == 1


def build_random_dump(random: Random) -> Problem:
    nodes = b.nodes(random.choice([21, 30]), random.choice([1, 2, 3]), random.choice([2, 4, 16]))
    for node in random.sample(nodes, 3):
        node["status"]["allocatable"]["cpu"] = random.choice(["3", "8"])
    random.choice(nodes)["spec"] = {"unschedulable": random.random() < 0.3}
    objects = [*nodes]
    for name in "ab":
        rules = [{}, {}, b.apart(name), b.apart(name, b.ZONE), b.spread(name), b.spread(name, b.HOST), b.prefer([name])]
        rule = random.choice([*rules, b.prefer([name], "podAffinity"), {"nodeSelector": {b.ZONE: "z0"}}])
        replicas = random.choice([1, 2, 3])
        owner = b.workload(name, replicas, random.choice(["Deployment", "StatefulSet"]), random.choice([0, 1]), rule)
        objects += [owner, b.service(name), *random.choice([[], [b.budget(name, maxUnavailable=random.choice([0, 1]))]])]
        used = random.sample(range(21), random.choice([1, 2, 21]))
        objects += [b.running(owner, f"{name}-{index}", f"n{used[index % len(used)]}") for index in range(replicas)]
    return Problem(tuple(objects))


def examine_first(problem: Problem, event: str, reductions):
    cluster = Cluster(problem)
    return replace(examine(Scope(cluster, cluster.inventory.workloads[:1], event), 1_000_000, Limits(), reductions), seconds=0)


@pytest.mark.parametrize("seed", sample(range(28), range(7)))
def test_omitting_empty_nodes_changes_no_examination(seed: int) -> None:
    problem, event = build_random_dump(Random(seed)), EVENTS[seed % len(EVENTS)]
    assert examine_first(problem, event, ALL) == examine_first(problem, event, WHOLE)


@pytest.mark.parametrize("domains", [15, 31])
@pytest.mark.parametrize("event", ["rollout", "drain"])
def test_a_spread_may_require_more_hosts_than_are_kept(event: str, domains: int) -> None:
    owner = b.workload("web", 2, pod=b.spread("web", b.HOST, minDomains=domains))
    problem = Problem((*b.nodes(30, 1), owner, *[b.running(owner, f"web-{node}", f"n{node}") for node in (7, 29)]))
    assert examine_first(problem, event, ALL) == examine_first(problem, event, WHOLE)


def test_the_loss_of_a_zone_takes_its_omitted_nodes(monkeypatch) -> None:
    """The control plane loses its majority only if they count. A planted bug that forgets them lets the workload pass."""
    nodes = b.nodes(21, 1)
    for number, node in enumerate(nodes):
        node["metadata"]["labels"] |= {"node-role.kubernetes.io/control-plane": "", b.ZONE: f"z{number // 14}"}
    owner = b.workload("web", 1)
    problem = Problem((*nodes, owner, b.running(owner, "web-0", "n0")))
    whole = examine_first(problem, "zone_loss", WHOLE)
    assert "the control plane has stopped" in whole.counterexamples[0].violation.message
    assert examine_first(problem, "zone_loss", ALL) == whole
    monkeypatch.setattr(Topology, "collect_names", lambda topology, nodes: {topology.names[node] for node in nodes})
    assert examine_first(problem, "zone_loss", ALL).counterexamples == ()


@pytest.mark.parametrize(("rivals", "crowded"), [(28, False), (29, True)])
def test_rivals_have_to_fill_the_omitted_nodes_too(rivals: int, crowded: bool) -> None:
    """Each rival fills a node, and the drain leaves 29 of them."""
    owner = b.workload("web", 1, cpu=1)
    problem = Problem((*b.nodes(30, 1, 32), owner, b.running(owner, "web-0", "n0"), b.workload("other", rivals, cpu=32)))
    found = examine_first(problem, "drain", ALL)
    assert found == examine_first(problem, "drain", WHOLE)
    assert bool(found.crowded) == crowded


@pytest.mark.parametrize("seed", sample(range(12), range(3)))
def test_omitting_empty_nodes_changes_no_verdict_of_an_invariant(seed: int) -> None:
    invariant = Invariant("kept", INVARIANTS[seed % len(INVARIANTS)]).resolve()
    cluster = Cluster(replace(build_random_dump(Random(seed)), invariants=(invariant,)))
    scope = Scope(cluster, cluster.inventory.workloads[:1], EVENTS[1 + seed % 4])
    abridged, whole = [
        [replace(each, seconds=0) for each in decide_invariants(scope, ["kept"], 1_000_000, Limits(), reductions)]
        for reductions in (ALL, WHOLE)
    ]
    assert abridged == whole


def list_best_zones(nodes: int, spares: int | None) -> set[str]:
    """Return where a further pod goes if a zone of a single node has one pod, and a zone of all others has three."""
    constraints = [
        b.spread("web", key, whenUnsatisfiable="ScheduleAnyway")["topologySpreadConstraints"][0] for key in (b.HOST, b.ZONE)
    ]
    owner = b.workload("web", 4, pod={"topologySpreadConstraints": constraints})
    objects = b.nodes(nodes, 1)
    objects[0]["metadata"]["labels"][b.ZONE] = "small"
    pods = [b.running(owner, f"web-{node}", f"n{node}") for node in range(4)]
    cluster = Cluster(Problem((*objects, owner, *pods)))
    world = World(Scope(cluster, cluster.inventory.workloads, "drain"), Effort(Limits()), spares=spares)
    state, (first, *_) = build_initial_state(world)
    outlook, _ = compute_outlook(world, state, NOWHERE, change_phase(first.pod, PENDING))
    return {world.topology.zones[world.topology.zone_of[world.topology.block_of.index(block)]] for block, _ in outlook.bindings}


def test_the_scores_count_the_omitted_nodes() -> None:
    """A pod on a host counts for more if there are more hosts."""
    assert list_best_zones(7, None) == {"small", "z0"}
    assert list_best_zones(60, None) == list_best_zones(60, 2) == {"z0"}


def test_a_search_that_uses_all_kept_nodes_is_repeated_with_more() -> None:
    owner = b.workload("web", 3)
    cluster = Cluster(Problem((*b.nodes(30, 1), owner, *[b.running(owner, f"web-{index}", "n0") for index in range(3)])))
    scope = Scope(cluster, cluster.inventory.workloads, "drain")
    expected = examine(scope, 1_000_000, Limits(), WHOLE).states
    scope.first_spares = 1
    assert examine(scope, 1_000_000, Limits(), ALL).states == expected


def test_no_path_is_recorded_on_which_the_kept_nodes_are_used_up(monkeypatch) -> None:
    """The kubelet's step is independent, so the search itself needs no empty node after the binding."""
    cluster = Cluster(Problem((*b.nodes(30, 1), b.workload("web", 1))))
    search = Search(World(Scope(cluster, cluster.inventory.workloads, "install"), Effort(Limits()), spares=1))
    bound = Finding("pods_ready", "a pod is bound")
    monkeypatch.setattr(search, "find_violations", lambda _stage, state, **_: [bound] if len({*state.nodes}) > 1 else [])
    with pytest.raises(NeedsSpares):
        search.search_breadth_first([get_target(bound)])


def build_expiring(nodes: int, tainted: int) -> Problem:
    taint = {"key": "spot", "effect": "NoExecute"}
    owner = b.workload("web", 2, cpu=1, pod={"tolerations": [taint | {"operator": "Exists", "tolerationSeconds": 60}]})
    objects = b.nodes(nodes, 1)
    for node in objects[:tainted]:
        node["spec"] = {"taints": [taint]}
    return Problem((*objects, owner), scores="any")


def test_the_replay_of_a_livelock_visits_as_many_states_on_any_number_of_equal_nodes(monkeypatch) -> None:
    [example] = examine_first(build_expiring(6, 6), "install", ALL).counterexamples
    visited = Counter()
    list_necessary = Moves.list_necessary

    def count(moves, state):
        visited[len(state.nodes)] += 1
        return list_necessary(moves, state)

    def replay(problem):
        keys = [step.key for step in example.steps]
        return counterexamples.walk(problem, "install", example.group, keys, "comes_to_rest", None)

    monkeypatch.setattr(Moves, "list_necessary", count)
    assert replay(build_expiring(6, 6))
    assert replay(build_expiring(12, 12))
    assert visited[6] == visited[12] > 0
    assert replay(build_expiring(12, 11)) is None


def test_capacity_that_no_pod_needs_adds_no_work_to_the_counterexample_of_a_livelock(monkeypatch) -> None:
    visited = []
    list_necessary = Moves.list_necessary

    def count(moves, state):
        visited[-1] += 1
        return list_necessary(moves, state)

    monkeypatch.setattr(Moves, "list_necessary", count)
    for cpus in ((3, 3, 3), (3, 4, 5)):
        problem = build_expiring(3, 3)
        for node, cpu in zip(problem.objects[:3], cpus, strict=True):
            node["status"]["allocatable"]["cpu"] = str(cpu)
        visited.append(0)
        [example] = examine_first(problem, "install", ALL).counterexamples
        assert example.violation.property == "comes_to_rest"
    assert visited[0] == visited[1]


def test_the_keys_of_steps_tell_apart_the_creations_of_two_replica_sets() -> None:
    owner = b.workload("web", 3)
    cluster = Cluster(Problem((*b.nodes(3, 1), owner, *[b.running(owner, f"web-{index}", f"n{index}") for index in range(3)])))
    scope = Scope(cluster, cluster.inventory.workloads, "rollout+drain")
    has_alike = False
    for random in map(Random, range(15)):
        run, again = [counterexamples._start_replay(scope, Limits()) for _ in range(2)]
        run.start_next_stage()
        while moves := [*run.generate_moves()]:
            has_alike |= len({*map(run.narration.list_writes, moves)}) < len({move.state for move in moves})
            run.take(random.choice(moves))
        again.follow_keys([step.key for step in run.steps])
        assert again.steps == run.steps
    assert has_alike


@pytest.mark.parametrize(("event", "lost"), [("node_loss", 1), ("zone_loss", 30)])
def test_a_counterexample_shows_all_nodes_although_its_search_omits_most(event: str, lost: int, monkeypatch) -> None:
    searched = []
    search = Search.search_breadth_first

    def note_nodes(self, wanted):
        searched.append(len(self.world.topology.nodes))
        search(self, wanted)

    monkeypatch.setattr(Search, "search_breadth_first", note_nodes)
    owner = b.workload("web", 2)
    pods = [b.running(owner, f"web-{index}", "n17") for index in range(2)]
    (outcome,) = explore(Problem((*b.nodes(60, 2), owner, b.service("web"), *pods)), [event]).outcomes
    (example,) = outcome.counterexamples
    assert example.violation.property == "available"
    assert Counter(node.phase for node in example.steps[-1].placement.nodes) == {"dead": lost, "ready": 60 - lost}
    assert max(searched) < 20


@pytest.mark.parametrize(("event", "displaced"), [("drain", 1), ("zone_loss", 2), ("drain,zone_loss", 3), ("install", 0)])
def test_a_group_is_no_load_and_no_rival_for_itself(event: str, displaced: int) -> None:
    own, other = b.workload("own", 3, cpu=4), b.workload("other", 3, cpu=1)
    pods = [b.running(own, f"own-{index}", "n0") for index in range(3)]
    pods += [b.running(other, f"other-{node}", f"n{node}") for node in (0, 1, 3)]
    inventory = Inventory(Problem((*b.nodes(4, 2), own, other, *pods)))
    capacity = Capacity(Demand(inventory), inventory.workloads[:1], parse_event(event))
    assert capacity.free["cpu"] == {"n0": 15_000, "n1": 15_000, "n2": 16_000, "n3": 15_000}
    assert capacity.rival_weight[capacity.own_request] == displaced / 16


def test_the_index_selects_what_a_scan_does() -> None:
    random = Random(0)
    entries = [
        (number // 2, random.choice("mn"), {key: random.choice("xyz") for key in random.sample("abc", random.randrange(4))})
        for number in range(40)
    ]
    index = LabelIndex(entries)
    for _ in range(300):
        operators = random.choices(["in", "in", "notin", "exists", "!"], k=random.randrange(3))
        terms = [Requirement(random.choice("abcd"), each, tuple(random.sample("xyz", random.randrange(3)))) for each in operators]
        selector, wanted = Selector(tuple(terms)), random.choice(["m", "o", None])
        scanned = [item for item, namespace, labels in entries if wanted in (None, namespace) and selector.matches(labels)]
        assert index.select(selector, wanted) == [*dict.fromkeys(scanned)]


def test_a_shared_response_to_an_eviction_names_the_budget_that_selects_the_pod() -> None:
    release = Problem(()).release
    budgets = [(b.budget(name, minAvailable=1), BudgetStatus(0, 1, 1, 1)) for name in ("web", "db")]
    for name in ("web", "db"):
        rejection, _ = try_eviction(b.running(b.workload(name, 1), "pod", "n0"), budgets, release)
        assert rejection.startswith(f"The disruption budget {name} needs 1 healthy pod")
    assert try_eviction(b.running(b.workload("other", 1), "pod", "n0"), budgets, release)[0] == ""
