"""The goals of liveness theorems, on the fair runs of scenarios that refine their specifications."""

import json
from collections import Counter
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explored_graph import ExploredGraph, number_states
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.state_graph import StateGraph
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.refinement.goals import NEVER_CALM, VACUOUS, Outcome
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios import goals
from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import Scenario, load, validate_scenario
from kubeproof.conformance.systems.election.refinement import UNNEEDED
from kubeproof.impl.client.controller import no_keys
from kubeproof.impl.client.work_queue import WorkQueue
from kubeproof.impl.election import attempt
from kubeproof.impl.scheduler.scheduler import Scheduler

KEPT = "replica_set.replicas_are_kept"
COLLECTED = "ownership.garbage_is_collected"
BOUND = "scheduling.a_pod_that_fits_is_bound"
LEADS = "election.a_candidate_leads"
CONVERGE = "stateful_set.pods_converge"


def explore_cluster(cluster, *bugs, refines="replica_set"):
    scenario = validate_scenario("test", Scenario("control-plane", options={"cluster": cluster}, bugs=[*bugs]))
    return explore_scenario("test", scenario, Limits(), How(refines=(refines,)))


def check_goal(model, goal):
    """Check a goal, although a property of the model itself may be violated."""
    bare = replace(model, always=(), recoverable=(), eventually=())
    search = (WholeExploration if model.is_whole else Exploration)(bare, Limits())
    search.run()
    return goals.check_theorems([find_refinement_map(goal.partition(".")[0], model)], search, Limits())[goal]


@pytest.mark.parametrize(
    ("scenario", "goal"), [("cluster-scaled-down", KEPT), ("cluster-collector", COLLECTED), ("cluster-returned-node", BOUND)]
)
def test_a_goal_holds(scenario, goal):
    assert explore(scenario, (), Limits()).details["properties"][goal] == "holds"


@pytest.mark.parametrize(
    ("scenario", "reason"), [("cluster-orphans", VACUOUS), ("cluster-scaled-down", "it needs a garbage collector")]
)
def test_a_goal_that_is_never_missed_or_lacks_its_controller_is_not_checked(scenario, reason):
    theorems = COLLECTED, "ownership.collection_recovers", "ownership.only_forgotten_garbage_stays"
    assert explore(scenario, (), Limits()).details["not_judged"] == dict.fromkeys(theorems, reason)


def test_a_candidate_that_has_to_go_on_with_its_release_is_not_stuck():
    settings = "candidates=1", "latency=true", "request_timeout=1", "lease_duration=7"
    result = explore("election-drain", settings, Limits())
    assert (result.verdict, result.details["properties"][LEADS]) == (Verdict.HOLDS, "holds")


def test_a_collector_that_waits_for_deletions_leaves_garbage():
    # The cluster's own goal would end a scenario first.
    model = load_model_factory("control-plane")(cluster="late-collector", bugs=["deletions_of_owners_only"])
    assert check_goal(model, COLLECTED).lasso


@pytest.mark.parametrize(("cluster", "ignored"), [("freed-node", "pods"), ("added-node", "nodes")])
def test_a_lost_wake_up_of_the_scheduler_leaves_a_pod_pending(monkeypatch, cluster, ignored):
    monkeypatch.setattr("kubeproof.impl.scheduler.scheduler.matters", lambda change: change.resource != ignored)
    result = explore_cluster(cluster, refines="scheduling")
    assert result.details["properties"][BOUND] == "violated"
    assert "reject_pod.fits_nowhere" in result.details["refines"]["scheduling"]["refused_by"]


def test_ignored_events_of_pods_lead_to_a_dead_end_that_can_be_replayed():
    result = explore_cluster("rejected-pod", "pod_events_ignored")
    assert (result.verdict, result.property) == (Verdict.VIOLATED, KEPT)
    assert "observes the deletion of pod" in result.details["evidence"][-1]["what"]
    path = Path(result.details["counterexample"])
    assert replay(str(path), Limits()).verdict is Verdict.HOLDS

    # One step earlier an event is outstanding, so the path shows nothing.
    header, *events = path.read_text().splitlines()
    shortened = json.loads(header)
    shortened["options"]["way"].pop()
    path.write_text("\n".join([json.dumps(shortened), *events[:-1], ""]))
    assert replay(str(path), Limits()).details["field"] == "property"


def test_a_dropped_requeue_misses_the_goal(monkeypatch):
    monkeypatch.setattr(WorkQueue, "add_failed", lambda *_: None)
    result = explore_cluster("rejected-pod")
    assert result.property == KEPT
    assert "done.nothing_to_do" in result.details["refines"]["replica_set"]["refused_by"]


def test_retries_without_progress_are_a_fair_loop(monkeypatch):
    def fail(*_):
        yield from ()
        return "no pod is created"

    monkeypatch.setattr(import_module("kubeproof.impl.controllers.replica_set"), "_scale", fail)
    result = explore_cluster("scaled-down")
    assert (result.property, result.details["loop"]) == (KEPT, 1)
    assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS


def explore_election(**fields):
    return explore_scenario("test", validate_scenario("test", Scenario("election", refines=["election"], **fields)), Limits())


def test_a_goal_of_too_large_a_model_rules_out_holds_unless_the_scenario_leaves_it_out(monkeypatch):
    monkeypatch.setattr(goals, "STATES_MAX", 10)
    result = explore_election(size={"candidates": 1})
    assert (result.verdict, result.details["not_judged"]) == (Verdict.UNKNOWN, {LEADS: goals.TOO_LARGE})
    assert "leaves_out" in result.message
    result = explore_election(size={"candidates": 1}, leaves_out=[LEADS])
    assert (result.verdict, result.details["not_judged"]) == (Verdict.HOLDS, {LEADS: "the scenario leaves it out"})


def test_a_limit_that_is_reached_among_the_goals_rules_out_holds(monkeypatch):
    def run_out(*_):
        raise LimitReached("time limit of 1 s reached")

    monkeypatch.setattr(goals, "check_goals", run_out)
    result = explore_election(size={"candidates": 1})
    assert result.verdict is Verdict.UNKNOWN
    assert "raise it" in result.message
    assert LEADS in result.details["not_judged"]


@pytest.mark.parametrize("field", ["forbid", "leaves_out"])
def test_a_misspelt_goal_is_invalid(field):
    with pytest.raises(InvalidInput, match=LEADS):
        explore_election(**{field: ["election.a_candidate_lead"]})


@pytest.mark.parametrize("plain_states_max", [0, pytest.param(1000, marks=pytest.mark.slow)], ids=["compiled", "plain"])
def test_a_read_that_restarts_the_wait_leaves_the_election_without_a_leader(monkeypatch, plain_states_max):
    monkeypatch.setattr(goals, "PLAIN_STATES_MAX", plain_states_max)
    assert explore_election().details["properties"][LEADS] == "holds"
    observe = attempt._observe
    monkeypatch.setattr(
        attempt, "_observe", lambda options, state, *rest: observe(options, state._replace(observed_version=0), *rest)
    )
    result = explore_election()
    assert (result.property, bool(result.details["loop"])) == (LEADS, True)
    assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS


def test_a_bound_that_only_the_plain_graph_knows_is_no_violation(monkeypatch):
    monkeypatch.setattr(goals, "PLAIN_STATES_MAX", 0)
    monkeypatch.setattr("kubeproof.conformance.systems.election.refinement.UNNEEDED", UNNEEDED | {"supplies"})
    result = explore_election(size={"writes": 2})
    assert result.verdict is Verdict.UNKNOWN
    assert result.details["not_judged"][LEADS] == "the bound writes ends a run before it reaches the goal"


@pytest.mark.parametrize("scenario", ["election-failover", "cluster-collector", "two-phase-commit", "raft-clocks"])
def test_the_compiled_graph_has_the_edges_of_the_plain_one(scenario):
    def summarize(graph):
        states = [tuple(map(graph.get_local, row)) for row in graph.rows.tolist()]
        steps = [Counter() for _ in graph.edges.source]
        for edge, number in zip(*graph.uses, strict=True):
            component, before, _, step = graph.steps[number]
            steps[edge][component, before, step.state] += 1
        edges = Counter()
        classes = {}
        for (source, target, kind, is_fault, is_dropped), taken in zip(zip(*graph.edges, strict=True), steps, strict=True):
            if not is_dropped:
                edge = states[source], states[target], is_fault, frozenset(taken.items())
                edges[edge] += 1
                classes.setdefault(kind, set()).update([] if is_fault else [edge])
        return edges, {frozenset(members) for members in classes.values() if members}

    model = load(scenario).shrink_to_smallest().model()
    assert summarize(ExploredGraph(number_states(model, Limits(), None))) == summarize(StateGraph(model, Limits()))


def test_a_scheduler_that_overlooks_a_node_leaves_a_pod_pending_after_a_failover(monkeypatch):
    settings = {"workload": "replicaset", "fault": "crash", "replicas": 2, "delays": 0}
    assert check_goal(load_model_factory("failover")(**settings), BOUND) == Outcome()
    replace_all = Scheduler.replace
    nodes = []

    def keep_one_node(self, kind, objects, now):
        """Nodes have no order in the model, so the scheduler overlooks all but the one that it has used."""
        if kind == "nodes":
            nodes[:] = objects
        if kind == "pods" and (used := {pod["spec"].get("nodeName") for pod in objects} - {None, ""}):
            replace_all(self, "nodes", [node for node in nodes if node["metadata"]["name"] in used], now)
        replace_all(self, kind, objects, now)

    monkeypatch.setattr(Scheduler, "replace", keep_one_node)
    assert check_goal(load_model_factory("failover")(**settings), BOUND).lasso


def test_evictions_that_recur_only_while_a_request_never_arrives_are_no_fair_loop():
    assert check_goal(load_model_factory("failover")(workload="replicaset", fault="node"), KEPT) == Outcome()


def test_a_stateful_set_that_skips_its_update_does_not_converge_after_a_failover(monkeypatch):
    settings = {"workload": "statefulset", "fault": "crash"}
    assert check_goal(load_model_factory("failover")(**settings), CONVERGE) == Outcome()
    monkeypatch.setattr(import_module("kubeproof.impl.controllers.stateful_set"), "_next_outdated", lambda _: [])
    assert check_goal(load_model_factory("failover")(**settings), CONVERGE).lasso


def test_a_stateful_set_that_ignores_the_events_of_pods_does_not_converge(monkeypatch):
    monkeypatch.setattr(import_module("kubeproof.impl.controllers.stateful_set"), "claimer_keys", lambda *_: no_keys)
    assert explore_cluster("deleted-ordinal", refines="stateful_set").property == CONVERGE


def test_a_script_that_ends_before_its_pods_start_neither_misses_nor_confirms_the_end_of_a_rollout():
    result = explore("scripted-recreating-walk", (), Limits(), How(refines=("surge",)))
    assert (result.verdict, result.details["not_judged"]["surge.rollout_ends"]) == (Verdict.HOLDS, NEVER_CALM)


def test_the_convergence_of_a_released_stateful_set_with_stale_claims_is_a_hazard():
    how = How(refines=("stateful_set",))
    details = explore("scripted-stale-claim", (), Limits(), how).details
    (hazard,) = [each for each in details["observable"] if each["id"] == CONVERGE]
    assert CONVERGE not in details["properties"]
    assert replay(hazard["run"], Limits()).verdict is Verdict.HOLDS
    assert explore("scripted-stale-claim", (), Limits(), replace(how, forbids=(CONVERGE,))).property == CONVERGE
    assert explore("scripted-stale-claim", ["fixed=true"], Limits(), how).details["properties"][CONVERGE] == "holds"


def test_a_controller_without_expectations_does_not_refine_the_specification():
    result = explore_cluster("replica-set-crash", "own_writes_not_awaited")
    assert "expects" in result.details["refines"]["replica_set"]["refused_by"]


WORKER = '''
from kubeproof import Event, Model, Property, Step
from kubeproof.models.logic import ENABLED, Action, Element, Liveness, Specification, those

class Job(Element):
    """A piece of work."""

jobs = Specification("jobs", "A job gets done.", (Job,), ({"job": 1},))
waits = jobs.relation("waits")
jobs.init("idle", ~waits())

@jobs.action
def submit(do: Action):
    """A user submits the job."""
    do.add(waits)

@jobs.action
def work(do: Action):
    """The worker does it."""
    do.require(waits(), "waits")
    do.remove(waits)

live = Liveness(jobs)
live.stop("submit")
live.fair("work")
live.settles("all_done", "The job gets done.", ~waits(), rank=[those(waits())], helpful={"work": ENABLED})

class Worker:
    def __init__(self, wakes):
        self.wakes = wakes

    def initial(self):
        return ["idle"]

    def events(self, component, state):
        return [Event("submit"), *([Event("work")] if state == "queued" else [])]

    def step(self, component, state, event):
        return Step("idle" if event.name == "work" else "queued" if self.wakes else "asleep")

    def receive(self, component, state, message):
        return None

def model(wakes: bool = True):
    return Model(Worker(wakes), ("worker",), always=(Property("known", "The state has a name.", bool),))

def mapping(components, messages):
    return {Job: [0], waits: components[0] != "idle"}
'''


def test_the_theorem_of_a_user_binds_the_model(tmp_path):
    path = tmp_path / "worker.py"
    path.write_text(WORKER)
    kubeproof.explore(path, refines=[path]).require("jobs.all_done")
    result = kubeproof.explore(path, refines=[path], wakes=False)
    assert (result.verdict, result.property) == ("violated", "jobs.all_done")


QUEUE = '''
from kubeproof import Event, Model, Property, Step
from kubeproof.models.logic import Action, Element, Liveness, Specification, forall

class Job(Element):
    """A piece of work."""

jobs = Specification("jobs", "Each job gets done.", (Job,), ({"job": 2},))
waits = jobs.relation("waits", Job)
jobs.init("idle", forall(Job, lambda job: ~waits(job)))

@jobs.action
def submit(do: Action, job: Job):
    """A user submits a job."""
    do.add(waits, job)

@jobs.action
def work(do: Action, job: Job):
    """The worker does it."""
    do.require(waits(job), "waits")
    do.remove(waits, job)

live = Liveness(jobs)
it = live.every("it", Job)
live.fair("work", each="job")
live.leads_to("done", "A job that waits gets done.", waits(it), ~waits(it), rank=[], helpful={"work": lambda job: job == it})

class Queue:
    """The worker waits until both jobs are submitted, so the queue never becomes empty again."""

    def __init__(self, is_stack):
        self.is_stack = is_stack

    def initial(self):
        return [()]

    def events(self, component, queue):
        return [Event("submit", job) for job in (0, 1) if job not in queue] or [Event("work")]

    def step(self, component, queue, event):
        if event.name == "submit":
            return Step((*queue, event.argument))
        return Step(queue[:-1] if self.is_stack else queue[1:])

    def receive(self, component, queue, message):
        return None

def model(is_stack: bool = False):
    short = Property("short", "At most two jobs wait.", lambda queue: len(queue) <= 2)
    return Model(Queue(is_stack), ("worker",), always=(short,))

def mapping(components, messages):
    return {Job: [0, 1], waits: set(components[0])}
'''


def test_each_element_may_reach_its_goal_at_another_time(tmp_path):
    path = tmp_path / "two_jobs.py"
    path.write_text(QUEUE)
    kubeproof.explore(path, refines=[path]).require("jobs.done")
    starved = kubeproof.explore(path, refines=[path], is_stack=True)
    assert (starved.verdict, starved.property) == ("violated", "jobs.done")
