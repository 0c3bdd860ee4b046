"""The program that chooses the default plans of `kubeproof conform`."""

import subprocess
import sys
from collections import defaultdict
from itertools import product
from unittest.mock import Mock

import pytest

from benchmarks.mutants.statements import ROOT
from benchmarks.plan_choice import candidates
from benchmarks.plan_choice.coverage import BRANCH, FEATURE, FIELD, SITUATION, Candidate, Goal, Period
from benchmarks.plan_choice.selection import keep_settings, select
from benchmarks.plan_choice.situations import SITUATIONS
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.components import list_chosen
from tools.corpus.branches import BRANCHES, Branches

SOURCE = """
def fits(pod, free):
    if pod.get("gate") or free < pod["cpu"]:
        return False
    return True
"""


@pytest.mark.parametrize(
    ("pod", "free", "deciding"),
    [
        ({"cpu": 1}, 2, ["3:7 false", "3:26 false"]),
        ({"cpu": 2}, 2, ["3:26 equal", "3:7 false", "3:26 false"]),
        ({"cpu": 1, "gate": "a"}, 2, ["3:7 true"]),
        ({"cpu": 3, "gate": "a"}, 2, []),
    ],
)
def test_a_branch_decides_only_if_no_other_has_the_same_effect(pod, free, deciding):
    branches = Branches()
    module = {BRANCHES: branches}
    exec(branches.compile(SOURCE, "filter.py"), module)
    with branches.record() as taken:
        right = module["fits"](pod, free)
    found = []
    for branch in taken:
        with branches.record(branch):
            if module["fits"](pod, free) != right:
                found.append(branches.names[branch].removeprefix("filter.py:"))
    assert taken
    assert sorted(found) == sorted(deciding)


def make_period(cost, texts, sort=BRANCH):
    return Period(1, cost, [Goal(sort, "component", text) for text in texts])


def test_the_choice_has_each_feature_and_then_the_steps_that_pay():
    candidates = [
        Candidate("repeats", [make_period(2, "ab")], document={"steps": []}),
        Candidate("fades", [make_period(1, "abc"), make_period(2, "d"), make_period(5, "e")], document={"steps": []}),
        Candidate("written", [make_period(1, "fg"), make_period(9, "h")]),
        Candidate("needed", [make_period(4, "i", FEATURE)]),
    ]
    assert [(plan.name, len(plan.periods)) for plan in select(candidates, 10)] == [("needed", 1), ("fades", 2)]


def test_a_written_plan_is_kept_for_a_field_of_a_spec_that_no_other_covers():
    chosen = [Candidate("chosen", [make_period(1, ["jobs spec.suspend"], FIELD)], document={"steps": []})]
    fields = {"covered": "spec.suspend", "status": "status.active", "first": "spec.parallelism", "second": "spec.parallelism"}
    written = [Candidate(name, [make_period(9, [f"jobs {field}"], FIELD)]) for name, field in fields.items()]
    assert [plan.name for plan in keep_settings(chosen, written)] == ["chosen", "first"]


def list_reached(names):
    assert {*names} <= {*list_chosen()}
    measured = [candidates.measure_written(case, Branches(), Mock(covered=set())) for case in load_cases(names)]
    return [goal.text for candidate in measured for goal in candidate.goals if goal.sort == SITUATION]


def test_the_default_plans_reach_each_situation():
    names = ["node-conditions-1", "queues-1", "stateful-shrinking-1", "success-policies-1", "waiting-claims-1", "replicaset"]
    reached = [text for text in list_reached(names) if ":" not in text]
    assert sorted(reached) == sorted(situation.__name__ for situation in SITUATIONS)


def test_the_default_plans_reach_each_situation_for_each_kind():
    names = [name for name in list_chosen() if name.startswith(("reshaped-", "partitions-", "futile-", "rare-", "lost-"))]
    reached = defaultdict(set)
    for text in list_reached([*names, "furnishing", "mirrors-1", "memory-1", "queues-1", "preemptions-3"]):
        situation, _, variant = text.partition(": ")
        reached[situation].add(variant)
    with_pods = {"DaemonSet", "Deployment", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"}
    assert reached["edit_changes_two_fields"] == {*with_pods, "CronJob", "Deployment that shrinks", "StatefulSet that shrinks"}
    assert reached["pod_follows_reshaped_template"] == {*with_pods, "CronJob"}
    assert reached["pod_of_old_revision_returns"] == {"Deployment", "StatefulSet"}
    beside = product(with_pods, ("creates", "deletes"), ["beside"], ("an ended one", "a terminating one"))
    assert reached["owner_goes_on_beside_pod"] == {*map(" ".join, beside)}
    refused = {"ReplicaSet of Deployment", "Job of CronJob", "PersistentVolumeClaim of StatefulSet"}
    refused |= {"ControllerRevision of DaemonSet", "ControllerRevision of StatefulSet"}
    assert reached["dependent_is_refused"] == refused
    others = {"EndpointSlice of Service", "Endpoints of Service", "EndpointSlice of Endpoints", "PersistentVolumeClaim of Pod"}
    others |= {"ConfigMap of Namespace", "ServiceAccount of Namespace"}
    assert reached["user_deletes_dependent"] == refused | others | {f"Pod of {kind}" for kind in with_pods - {"Deployment"}}
    assert reached["resource_fills_node"] == {"cpu", "memory", "ephemeral-storage", "hugepages-2Mi", "example.com/device", "pods"}
    assert reached["preemption_makes_room"] >= {"beside a node on which it would not help", "for the number of pods"}


def test_the_program_ships_a_plan_that_stays_in_a_sandbox(tmp_path):
    options = ["--rounds", "1", "--family", "host-ports", "--measured", tmp_path / "measured", "--out", tmp_path]
    subprocess.run([sys.executable, "-m", "benchmarks.plan_choice", *options], cwd=ROOT, check=True)
    assert "host-ports-1\t" in (tmp_path / "chosen.tsv").read_text()
    assert "ports.[TCP].hostPort: the pod waits" in (tmp_path / "measured").read_text()
    [case] = load_cases([str(tmp_path / "generated/host-ports-1.yaml")])
    assert case.features == ["kube-scheduler"]
