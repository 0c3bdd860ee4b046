"""Stepping through a failover by hand, compared with the explorer's own search and with the transcripts of Runs."""

import json
import random
from contextlib import chdir

import pytest

import kubeproof
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.interactive import documented
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import OVERVIEW, WORKLOADS
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.unbounded import BY_HAND
from tests.commands import run
from tests.sampling import sample_first

SLOW = pytest.mark.slow


@pytest.fixture(scope="module")
def start():
    return kubeproof.step("failover", fault="pause")


def take_all(position, *words):
    for text in words:
        position = position.take(text)
    return position


def walk(position, steps, seed):
    """Yield the positions of a random walk, in which most steps are no faults."""
    chance = random.Random(seed)
    for _ in range(steps):
        choices = list_searchable(position)
        ordinary = [choice for choice in choices if not choice.is_fault]
        position = position.take(chance.choice(ordinary if ordinary and chance.random() < 0.75 else choices))
        yield position


def list_searchable(position):
    return [choice for choice in position.choices if BY_HAND not in choice.beyond]


def list_sample(quick):
    return [pytest.param(name, marks=() if name in quick else SLOW) for name in WORKLOADS]


def test_a_pause_leaves_two_believers_and_a_stale_cache(start):
    position = take_all(start, "controller-manager-0 is paused", "in the former leader keeps stale pods")
    manager, scheduler = position.view.leases
    assert (manager.holder, manager.believers) == ("controller-manager-1", ["controller-manager-1", "controller-manager-0"])
    assert [process.role for process in manager.processes] == ["paused", "leader", "standby"]
    assert scheduler.believers == ["scheduler-0"]
    (cache,) = position.view.caches
    assert (cache.holder, cache.collection, cache.change) == ("controller-manager-0", "pods", "added")
    assert [(pod.name, pod.cached, pod.stored) for pod in cache.objects] == [("Pod web-1", None, "Pending")]
    assert (position.back().view.leases[0].change, manager.change) == ("changed", "")
    assert [goal.id for goal in position.take("with stale pods, creates pod web-2").reached] == ["more_pods", "two_leaders"]


def test_kinds_of_fault_can_be_mixed_beyond_the_budget(start):
    position = take_all(start, "controller-manager-0 is paused", "controller-manager-1 crashes", "controller-manager-2 crashes")
    assert position.view.leases[0].believers == ["controller-manager-1", "controller-manager-0"]
    position = position.take("etcd elects a new leader, and the ReplicaSet controller's request to create a pod times out (still")
    view = position.view
    assert (view.etcd.leader, view.etcd.change) == ("etcd-1", "changed")
    assert [(request.sender, request.summary, request.is_sent) for request in view.requests] == [
        ("controller-manager-1", "create a pod", True)
    ]
    assert position.take("controller-manager-1 crashes").view.requests[0].sender == "controller-manager-1"
    assert position.make_screen().budgets["faults"] == 0


def test_a_lost_machine_takes_its_member_of_etcd(start):
    position = start.take("a control-plane node without a leader is lost")
    assert [machine.is_lost for machine in position.view.machines] == [False, False, True]
    assert position.view.etcd.lost == ["etcd-2"]
    without_leader = take_all(start, "the node of scheduler-0 is lost", "scheduler-1 crashes", "scheduler-2 crashes")
    assert [process.role for process in without_leader.view.leases[1].processes] == ["lost", "leader", "standby"]
    assert take_all(position, "etcd elects", "etcd elects").view.etcd.leader == "etcd-0"
    restored = position.take("a control-plane node is lost; etcd loses its quorum")
    assert (restored.view.etcd.lost, restored.view.etcd.restores) == ([], 1)


def test_running_on_converges_and_keeps_the_backup(start):
    position = start.take("creates pod web-1, but the latest backup lacks that").run_on()
    assert [(pod.name, pod.status, pod.is_running) for node in position.view.nodes for pod in node.pods] == [
        ("web-1", "Running", True)
    ]
    view = position.take("is restored from an old backup").view
    assert [(pod.status, pod.is_running, pod.change) for node in view.nodes for pod in node.pods] == [("", True, "changed")]


def test_variants_share_a_headline(start):
    (actor,) = [actor for actor in start.make_screen().actors if actor.name == "controller-manager-0"]
    (step,) = actor.steps
    assert step.headline == "the ReplicaSet controller creates pod web-1"
    assert [choice.variant for choice in step.choices] == [
        "",
        "but the latest backup lacks that",
        "but is delayed before it writes",
    ]


@pytest.mark.parametrize("node", ["node-0", "node-1"])
def test_a_disconnected_kubelet_keeps_its_name_and_stays_disconnected(node):
    position = kubeproof.step("failover", workload="statefulset").take(f"kubelet on {node} loses its connection").run_on()
    assert [drawn.name for drawn in position.view.nodes if not drawn.is_connected] == [node]
    assert position.take(f"kubelet on {node} regains its connection").steps[-1].actor == f"kubelet-{node}"


def test_only_a_forced_deletion_runs_an_ordinal_twice(tmp_path):
    start = kubeproof.step("failover", workload="statefulset", fault="none")
    (node,) = [node.name for node in start.view.nodes if node.pods]
    stuck = start.take(f"kubelet on {node} loses its connection").run_on()
    assert [pod.status for node in stuck.view.nodes for pod in node.pods] == ["Terminating"]
    assert stuck.find("one_pod_per_ordinal", budgets={"delays": 0}).outcome == "unreachable"

    forced = stuck.take("deletes pod web-0 with --force")
    twice = forced.run_on()
    assert [goal.id for goal in twice.reached if goal.kind == "invariant"] == ["one_pod_per_ordinal"]
    assert [pod.is_running for node in twice.view.nodes for pod in node.pods] == [True, True]
    assert forced.find("one_pod_per_ordinal").steps == 3
    assert all(goal.kind == "witness" for goal in twice.take("regains its connection").run_on().reached)
    twice.save(tmp_path / "path.ndjson")
    assert kubeproof.step(str(tmp_path / "path.ndjson")).address == twice.address
    assert "violation occurs again [one_pod_per_ordinal]" in run(["replay", str(tmp_path / "path.ndjson")]).stdout
    assert run(["check", str(tmp_path / "path.ndjson")]).stdout.startswith("VIOLATED")


def test_labels_say_that_a_job_completes_and_that_a_pod_does_not_fit():
    steps = kubeproof.step("failover", workload="job").run_on().steps
    assert any("declares Job web complete" in step.headline for step in steps)
    (hazard,) = [hazard for hazard in documented.list_hazards() if hazard.id == "overcommitted_node"]
    position = Stepper(load(hazard.scenario, hazard.settings)).open(hazard.address)
    assert {node.capacity for node in position.view.nodes} == {1}
    full = position.take("starts the containers of pod web-3")
    assert full.take("rejects pod web-2 for lack of capacity").steps[-1].sentence.endswith("failed (OutOfcpu)")


def test_a_kubelet_that_writes_nothing_has_a_label():
    completed = kubeproof.step("failover", workload="job").take("the latest backup lacks that").run_on()
    steps = completed.take("restored from an old backup").run_on().steps
    assert "the kubelet on node-0 cleans up after pod web-1" in [step.headline for step in steps]


def test_what_decides_is_shown():
    evicted = kubeproof.step("failover", workload="disruption-budget").take("a user evicts pod web-1")
    (budget,) = [stored for stored in evicted.view.objects if stored.kind == "PodDisruptionBudget"]
    assert "disruptionsAllowed 0" in budget.summary
    deleted = kubeproof.step("failover", workload="foreground-deletion").take("a user deletes ReplicaSet")
    assert deleted.steps[0].headline == "a user deletes ReplicaSet web with --cascade=foreground"


def test_a_condition_reads_the_objects(start):
    assert start.find(condition='size(objects("pods")) == 2', budgets={"deletions": 0}).steps == 3
    found = start.find(condition='size(objects("pods")) == 2', budgets={"deletions": 0, "faults": 0})
    assert found.outcome == "unreachable"
    assert "fault=pause faults=0 delays=1" in found.message


@pytest.mark.parametrize(
    ("condition", "doubt"),
    [
        ('objects("replicasets").exists(r, r.status.replicas > size(objects("pods")))', "replicasets.status and pods"),
        ('objects("nodes").exists(n, size(n.status.conditions) > 1)', "the conditions of nodes other than Ready"),
        ('objects("replicasets").exists(r, r.spec.replicas > 9)', ""),
    ],
)
def test_an_unreachable_condition_names_the_simplified_fields_that_it_reads(start, condition, doubt):
    found = start.find(condition=condition, budgets={"deletions": 0, "faults": 0})
    assert found.outcome == "unreachable"
    assert doubt in found.message
    assert ("A real cluster may still meet the condition" in found.message) == bool(doubt)


@pytest.mark.parametrize(
    ("condition", "problem"),
    [
        ('objects("pods").exists(p, p.metadata.name == "web-2")', "expected no name such as web-2"),
        ("objects('nodes').exists(n, n.metadata.name == 'node-1')", "expected no name such as node-1"),
        ("size(pods) > 1", r"^condition: undeclared .* reads objects\(KIND\)"),
    ],
)
def test_a_condition_that_could_never_hold_is_refused(start, condition, problem):
    with pytest.raises(InvalidInput, match=problem):
        start.find(condition=condition)


def test_a_search_refuses_a_budget_whose_steps_the_model_lacks():
    full = kubeproof.step("failover", replicas=2, nodes=2)
    assert full.make_screen().hidden == ["scalings"]
    with pytest.raises(InvalidInput, match="scalings: expected at most 0"):
        full.find("more_pods", budgets={"scalings": 1})


def test_a_path_is_saved_for_one_of_its_hazards(start, tmp_path):
    position = start.find("more_pods").position
    position.save(tmp_path / "path.ndjson", "two_leaders")
    assert read_counterexample(str(tmp_path / "path.ndjson"), Limits()).violated == "two_leaders"
    with pytest.raises(InvalidInput, match="expected a hazard or a violation at the end"):
        position.save(tmp_path / "path.ndjson", "outage")


@pytest.mark.parametrize("workload", list_sample({"deployment"}))
def test_views_agree_with_the_transcript_and_labels_are_distinct(workload, tmp_path):
    positions = [*walk(kubeproof.step("failover", workload=workload), 15, seed=3)]
    positions[-1].save(tmp_path / "path.ndjson")
    events = [json.loads(line)["args"] for line in (tmp_path / "path.ndjson").read_text().splitlines()[1:]]
    for position, event in zip(positions, events, strict=True):
        pods = [(pod, node.name) for node in position.view.nodes for pod in node.pods]
        pods += [(pod, "") for pod in position.view.unscheduled]
        present = [(pod.name.split()[0], node, pod) for pod, node in pods if pod.change != "removed"]
        stored = [(pod["metadata"]["name"], pod["spec"].get("nodeName", "")) for pod in event["stored"] if pod["kind"] == "Pod"]
        running = [(containers["pod"], containers["node"]) for containers in event.get("containers", ())]
        assert sorted((name, node) for name, node, pod in present if pod.status) == sorted(stored)
        assert sorted((name, node) for name, node, pod in present if pod.is_running) == sorted(running)
        assert sum(cache.change != "removed" for cache in position.view.caches) == len(event.get("stale", ()))
        assert position.steps[-1].sentence == event["sentence"]
        assert len({choice.sentence for choice in position.choices}) == len(position.choices)
        for node in position.view.nodes:
            wanted = f"the kubelet on {node.name} {'loses' if node.is_connected else 'regains'} its connection"
            assert [choice.actor for choice in position.choices if wanted in choice.headline] == [f"kubelet-{node.name}"]


@pytest.mark.parametrize("workload", list_sample({"replicaset"}))
def test_the_choices_are_those_of_a_search_with_large_bounds(workload):
    start = kubeproof.step("failover", workload=workload, fault="restore")
    scalings = 0 if start.make_screen().hidden or workload == "cronjob" else 64
    sizes = [f"{name}=64" for name in ("faults", "delays", "deletions", "outages", "lag")]
    large = load("failover", [f"workload={workload}", f"fault={','.join(faults.NAMES)}", f"scalings={scalings}", *sizes]).model()
    state = plain.make_initial_state(large)

    def describe(state):
        (cluster,) = state.locals
        return cluster.items, cluster.delays, cluster.past, cluster.marks

    before = start
    for position in walk(start, 8, seed=4):
        successors = {describe(after): after for _, after in plain.generate_successors(large, state)}
        assert {describe(start.open(choice.address).tracked.state) for choice in list_searchable(before)} == successors.keys()
        state = successors[describe(position.tracked.state)]
        before = position


def list_cells():
    quick = {("replicaset", "pause"), ("replicaset", "restore")}
    cells = [(workload, fault) for workload in OVERVIEW for fault in faults.NAMES if workload != "cronjob"]
    return [pytest.param(*cell, marks=() if cell in quick else SLOW) for cell in cells]


@pytest.mark.parametrize(("workload", "fault"), list_cells())
def test_a_search_by_hand_agrees_with_the_explorer(workload, fault):
    scenario = load("failover", [f"workload={workload}", f"fault={fault}"])
    model = scenario.model()
    exploration = WholeExploration(model, Limits())
    exploration.run()
    start = Stepper(scenario).start
    for hazard in model.observable:
        found = start.find(hazard.id)
        assert found.outcome == ("found" if hazard.id in exploration.witnessed else "unreachable"), hazard.id
        if found.position is not None:
            assert hazard.id in [goal.id for goal in found.position.reached]
            # A shortcut of the explorer is several steps by hand.
            assert model.omits_interleavings or found.steps == exploration.witnessed[hazard.id]


def test_each_documented_hazard_is_listed():
    assert {hazard.id for hazard in documented.list_hazards()} == HAZARDS.keys() - {"broken_anti_affinity", "stranded_pod"}
    assert documented.WORKLOADS.keys() == WORKLOADS.keys()
    assert documented.FAULTS.keys() == {*faults.NAMES}


@pytest.mark.parametrize("hazard", documented.list_hazards(), ids=lambda hazard: hazard.id)
def test_a_documented_path_reaches_its_hazard(hazard, tmp_path):
    stepper = Stepper(load(hazard.scenario, hazard.settings))
    try:
        position = stepper.open(hazard.address)
    except InvalidInput:
        pytest.fail(f"the address is now {stepper.start.find(hazard.id).position.address}")
    position.save(tmp_path / "path.ndjson")
    assert read_counterexample(str(tmp_path / "path.ndjson"), Limits()).violated == hazard.id


@pytest.mark.parametrize("hazard", sample_first(documented.list_hazards()), ids=lambda hazard: hazard.id)
def test_a_documented_path_is_the_shortest(hazard):
    assert Stepper(load(hazard.scenario, hazard.settings)).start.find(hazard.id).position.address == hazard.address


@pytest.mark.parametrize(("fault", "hazard", "has_shortcut"), [("pause", "more_pods", False), ("node", None, True)])
def test_a_counterexample_opens_as_a_path(fault, hazard, has_shortcut, tmp_path):
    scenario = load("failover", ["workload=replicaset", f"fault={fault}"])
    model = scenario.model()
    if hazard:
        exploration = WholeExploration(model, Limits())
        exploration.run()
        way = exploration.find_path_to_witness(hazard)
    else:
        way = []
        state = plain.make_initial_state(model)
        for name in ("sync", "sync", "sync", "delete pod"):
            way.append(next(step for step in plain.generate_successors(model, state) if step[0].name == name))
            state = way[-1][1]
    with (tmp_path / "run.ndjson").open("wb") as file:
        recorded.write(file, "", scenario, model, way)
    position = kubeproof.step(tmp_path / "run.ndjson")
    assert [step.sentence for step in position.steps] == [step.args["sentence"] for step in recorded.narrate_path(model, way)]
    assert position.address.startswith("s") == has_shortcut
    position.take("scheduler-0 crashes").save(tmp_path / "longer.ndjson")
    assert kubeproof.step(tmp_path / "longer.ndjson").depth == len(way) + 1


def test_the_commands_take_a_saved_path(start, tmp_path):
    harmless = take_all(start, "scheduler-0 crashes", "etcd elects", "scheduler-1 crashes", "scheduler-2 crashes")
    harmless.save(tmp_path / "harmless.ndjson")
    start.find("more_pods").position.save(tmp_path / "hazard.ndjson")
    (tmp_path / "kubeproof.toml").write_text('replay = ["*.ndjson"]\n')
    numbers = harmless.address.partition("-")[0]
    with chdir(tmp_path):
        replayed = run(["replay", "harmless.ndjson", "-v"])
        assert replayed.returncode == 0
        assert "again and again" not in replayed.stdout
        assert "etcd elects a new leader" in run(["show", "harmless.ndjson"]).stdout
        verified = run(["verify"])
        assert (verified.returncode, verified.stdout.split()[0]) == (0, "REPRODUCED")
        assert "(2 of 2 checks passed, " in verified.stdout
        assert "its hazard occurs again [more_pods]\n  --> hazard.ndjson" in verified.stdout
        assert run(["check", "harmless.ndjson", "--report", "report.html"]).returncode == 0
        assert "etcd elects a new leader" in (tmp_path / "report.html").read_text()
        assert run(["check", "hazard.ndjson", "--report", "report.html"]).returncode == 1
        text = (tmp_path / "harmless.ndjson").read_text()
        (tmp_path / "other.ndjson").write_text(text.replace(f'"{numbers}"', '"0.0.0.0"'))
        assert run(["replay", "other.ndjson"]).returncode == 1
        with pytest.raises(InvalidInput, match="does not happen again"):
            kubeproof.step("other.ndjson")
        (tmp_path / "wrong.ndjson").write_text(text.replace(f'"{numbers}"', '"0.999"'))
        wrong = run(["replay", "wrong.ndjson"])
        assert (wrong.returncode, "the path was edited or is of another version" in wrong.stdout) == (3, True)
