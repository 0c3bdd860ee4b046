"""The goals of liveness theorems, on the fair runs of scenarios that refine their specifications."""

import json
from importlib import import_module
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.catalogue import map_of, model_of
from kubeproof.conformance.refinement.goals import VACUOUS
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.scenarios import goals
from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import Scenario, checked
from kubeproof.impl.client.work_queue import WorkQueue

KEPT = "replica_set.replicas_are_kept"
COLLECTED = "ownership.garbage_is_collected"
BOUND = "scheduling.a_pod_that_fits_is_bound"


def explore_cluster(cluster, *bugs, refines="replica_set"):
    scenario = checked("test", Scenario("control-plane", options={"cluster": cluster}, bugs=[*bugs]))
    return explore_scenario("test", scenario, Limits(), How(refines=(refines,)))


@pytest.mark.parametrize(
    ("scenario", "goal"), [("cluster-scaled-down", KEPT), ("cluster-collector", COLLECTED), ("cluster-returned-node", BOUND)]
)
def test_a_goal_holds(scenario, goal):
    assert explore(scenario, (), Limits()).details["properties"][goal] == "holds"


@pytest.mark.parametrize(
    ("scenario", "reason"), [("cluster-orphans", VACUOUS), ("cluster-scaled-down", "it needs a garbage collector")]
)
def test_a_goal_that_is_never_missed_or_lacks_its_controller_is_not_checked(scenario, reason):
    assert explore(scenario, (), Limits()).details["not_judged"] == {COLLECTED: reason}


def test_a_collector_that_waits_for_deletions_leaves_garbage():
    # The cluster's own goal would end a scenario first.
    model = model_of("control-plane")(cluster="late-collector", bugs=["deletions_of_owners_only"])
    assert goals.check_theorems([map_of("ownership")], model, 0, (), Limits())[COLLECTED].lasso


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


def test_a_goal_of_a_large_model_is_not_checked(monkeypatch):
    monkeypatch.setattr(goals, "STATES_MAX", 10)
    assert explore_cluster("scaled-down").details["not_judged"] == {KEPT: goals.TOO_LARGE}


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
