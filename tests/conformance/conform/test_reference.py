"""The reference under the faults of the harness, and the comparison of its writes with those of another component."""

import json

import pytest

from kubeproof.conformance.conform.differences import list_write_differences
from kubeproof.conformance.conform.reference import choose_release, make_reference_command
from kubeproof.conformance.operators.harness.inputs import Fault, Point
from kubeproof.conformance.operators.harness.replacement import read_options
from kubeproof.conformance.operators.harness.server import Server
from kubeproof.conformance.systems.kubernetes.objects.fields import node_of
from kubeproof.impl.client.candidate import Candidate
from kubeproof.impl.node import Kubelet
from kubeproof.impl.release import SUPPORTED, Release
from tests.conformance.conform.reference_runs import patch, pod, run, workload
from tests.internal_errors import PLANTED

SCALING = json.dumps(
    {
        "replaces": ["replicaset-controller"],
        "nodes": 1,
        "setup": [workload("ReplicaSet", "web", replicas=1)],
        "steps": [patch("ReplicaSet", "web", replicas=2)],
    }
)
BINDING = json.dumps({"replaces": ["kube-scheduler"], "nodes": 2, "steps": [{"create": pod("a", 3)}, {"create": pod("b", 3)}]})
CREATION = Point(1, "create", "pods", "default/web-*", 1)


def list_creators(record):
    return [write.replica for write in record.writes if write.key.resource == "pods" and not write.old]


def test_the_reference_elects_a_leader_and_stands_in_for_the_built_in_controller():
    _, record, _ = run(SCALING)
    assert record.elects_leader
    assert [(write.point, write.controller) for write in record.writes if not write.old] == [(CREATION, "replicaset-controller")]
    assert not record.stale_lists


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "creators"),
    [
        (Fault("kill-before", 1, CREATION), [2]),
        (Fault("kill-after", 1, CREATION), [1]),
        (Fault("reject", 1, CREATION), [1]),
        (Fault("lag", 1, CREATION), [1]),
        (Fault("pause", 1, CREATION), [2, 1]),
        (Fault("expire", 1), [1]),
        (Fault("down", 1), [2]),
    ],
    ids=str,
)
def test_each_fault_has_its_effect_on_the_reference(fault, creators):
    _, record, _ = run(SCALING, fault)
    assert record.reached != (None,)
    assert list_creators(record) == creators


@pytest.mark.parametrize(("part", "method"), [(Candidate, "receive"), (Kubelet, "work"), (Server, "run")])
def test_a_crash_of_the_reference_is_raised_instead_of_compared(monkeypatch, part, method):
    def crash(*_):
        raise KeyError(PLANTED)

    monkeypatch.setattr(part, method, crash)
    with pytest.raises(KeyError, match=PLANTED):
        run.__wrapped__(SCALING)


@pytest.mark.long
def test_a_stale_restart_needs_lists_of_any_version():
    fault = Fault("stale-restart", 1, resource="pods")
    assert run(SCALING, fault)[1].reached == (None,)
    _, record, _ = run(SCALING, fault, stale_lists=("pods",))
    assert record.stale_lists.keys() == {"pods"}
    assert list_creators(record) == [1, 2]


def test_the_reference_gets_the_timers_of_the_real_node_controller():
    real = ["fork", "--node_monitor_grace_period", "3s", "--node-monitor-period=500ms", "--node-eviction-rate=10", "--v=2"]
    options = read_options(make_reference_command(["node-lifecycle-controller"], command=real))
    assert (options.node_monitor_grace_period, options.node_monitor_period, options.node_eviction_rate) == (3, 0.5, 10)


def test_names_uids_and_restarts_are_no_difference():
    setup, record, _ = run(SCALING)
    _, other, _ = run(SCALING, Fault("kill-before", 1, CREATION), seed=1)
    assert list_write_differences(record, other, setup) == []


def test_a_surplus_pod_is_a_difference_of_acts():
    setup, record, _ = run(SCALING)
    _, paused, _ = run(SCALING, Fault("pause", 1, CREATION))
    assert list_write_differences(paused, record, setup) == [
        "the component creates pod web-* more often than the reference",
        "only the component deletes pod web-*",
    ]


def test_a_wrong_status_is_a_difference_of_its_own():
    setup, record, _ = run(SCALING)
    last = next(write for write in reversed(record.writes) if write.replica)
    wrong = last._replace(old=last.new, new=last.new | {"status": last.new["status"] | {"readyReplicas": 5}})
    assert list_write_differences(record._replace(writes=(*record.writes, wrong)), record, setup) == [
        "status: ReplicaSet web ends with another readyReplicas than in the reference"
    ]


def test_the_ties_of_a_scheduler_are_no_difference():
    setup, record, _ = run(BINDING)
    other_node = {"node-1": "node-2", "node-2": "node-1"}
    bindings = [write for write in record.writes if write.replica]
    assert sorted(node_of(write.new) for write in bindings) == [*other_node]
    swapped = [
        write._replace(new=write.new | {"spec": write.new["spec"] | {"nodeName": other_node[node_of(write.new)]}})
        for write in bindings
    ]
    assert list_write_differences(record._replace(writes=tuple(swapped)), record, setup) == []
    first, second = (record._replace(writes=(write,)) for write in bindings)
    assert list_write_differences(first, second, setup) == []
    assert list_write_differences(first, record, setup) == [
        "the component binds a pod with priority 0 less often than the reference"
    ]


@pytest.mark.parametrize(
    ("selected", "version", "release"),
    [
        ("mixed", None, "mixed"),
        ("mixed", "v1.29.4", "1.34"),
        ("mixed", "v1.36.0-eks-1", "1.36"),
        ("mixed", "v1.99.0", SUPPORTED[-1]),
        ("1.35", "v1.34.3", "1.35"),
    ],
)
def test_a_component_is_compared_with_its_own_release_unless_one_is_selected(selected, version, release):
    assert choose_release(Release(selected), version) == release


def test_the_clock_does_not_jump_for_a_container_that_never_ends(monkeypatch):
    cluster = pytest.importorskip("kubeproof.conformance.operators.harness.cluster")
    jumps = []
    jump = cluster.Cluster.jump
    monkeypatch.setattr(cluster.Cluster, "jump", lambda self: jumps.append(jump(self)) or jumps[-1])
    plan = json.loads(SCALING) | {"images": ["*=stays"], "steps": [patch("ReplicaSet", "web", replicas=0)]}
    _, record, _ = run(json.dumps(plan))
    [terminating] = [value for key, value in record.states[-1].items() if key.resource == "pods"]
    assert "deletionTimestamp" in terminating["metadata"]
    assert sum(jumps) < 10
