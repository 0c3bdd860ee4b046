"""The reference under the faults of the harness, and the explanation of the writes in a test."""

import json

import pytest

from kubeproof.conformance.conform.components import add_flags
from kubeproof.conformance.conform.explanations import EXPLAINED, explain_record
from kubeproof.conformance.conform.reference import is_modelled, make_reference_command
from kubeproof.conformance.operators.harness.control_plane.replacement import Replacement, read_options
from kubeproof.conformance.operators.harness.control_plane.server import Server
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, Fault, Operator, Point
from kubeproof.conformance.operators.harness.record import Entry
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.systems.kubernetes.write_validation.budget import Budget
from kubeproof.conformance.systems.kubernetes.write_validation.journal import POSTPONED, list_calls
from kubeproof.impl.client.candidate import Candidate
from kubeproof.impl.node import Kubelet
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED, Release
from tests.conformance.conform.reference_runs import patch, run, workload
from tests.conformance.operators.violated_rules import find_violated_rules
from tests.internal_errors import PLANTED

SCALING = json.dumps(
    {
        "replaces": ["replicaset-controller"],
        "nodes": 1,
        "setup": [workload("ReplicaSet", "web", replicas=1)],
        "steps": [patch("ReplicaSet", "web", replicas=2)],
    }
)
CREATION = Point(1, "create", "pods", "default/web-*", 1)


def list_creators(record):
    return [write.replica for write in record.writes if write.key.resource == "pods" and not write.old]


def test_the_reference_elects_a_leader_and_stands_in_for_the_built_in_controller():
    _, record, _ = run(SCALING)
    assert record.elects_leader
    assert [(write.point, write.controller) for write in record.writes if not write.old] == [(CREATION, "replicaset-controller")]
    assert not record.stale_lists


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


def test_a_stale_restart_needs_lists_of_any_version():
    fault = Fault("stale-restart", 1, resource="pods")
    assert run(SCALING, fault)[1].reached == (None,)
    _, record, _ = run(SCALING, fault, stale_lists=("pods",))
    assert record.stale_lists.keys() == {"pods"}
    assert list_creators(record) == [1, 2]


def test_the_reference_lists_again_if_its_first_list_fails():
    fault = Fault("unavailable", 0, Point(0, "list", "pods", ANY_NAME, 1))
    _, record, _ = run(SCALING, fault, stale_lists=("pods",))
    assert record.reached == (0,)
    assert list_creators(record) == [1]


def test_the_reference_gets_the_timers_of_the_real_node_controller():
    real = ["fork", "--node_monitor_grace_period", "3s", "--node-monitor-period=500ms", "--node-eviction-rate=10", "--v=2"]
    options = read_options(make_reference_command(["node-lifecycle-controller"], command=real))
    assert (options.node_monitor_grace_period, options.node_monitor_period, options.node_eviction_rate) == (3, 0.5, 10)


def explain(record, custom=(), command=(), *, is_modelled=True):
    return explain_record(record, DEFAULT_RELEASE, custom, command, is_modelled=is_modelled)


def plant_another_image(record):
    journal = [
        entry._replace(request=entry.request._replace(body=entry.request.body.replace(b"app:1", b"app:0")))
        for entry in record.journal
    ]
    return record._replace(journal=journal)


@pytest.mark.parametrize("kind", ["kill-before", "kill-after", "reject", "lose-response", "lag", "pause"])
def test_the_writes_of_the_reference_are_explained_under_each_fault(kind):
    record, differences = explain(run(SCALING, Fault(kind, 1, CREATION))[1])
    assert differences == []
    assert EXPLAINED in record.checked_rules


def test_a_wrong_write_is_a_violation_with_its_field():
    _, record, _ = run(SCALING)
    assert explain(record)[1] == []
    wrong, [difference] = explain(plant_another_image(record))
    assert 'spec.containers[0].image "app:0", where the reference has "app:1"' in difference
    [finding] = wrong.rule_findings
    assert (finding.property, finding.step, finding.message) == (EXPLAINED, 1, difference)
    assert finding.objects == (finding.evidence[0].write.key,)


def test_a_fault_does_not_excuse_a_wrong_write():
    wrong, _ = explain(plant_another_image(run(SCALING, Fault("kill-before", 1, CREATION))[1]))
    assert EXPLAINED in find_violated_rules(wrong)


def test_the_writes_of_an_older_version_are_not_blamed_on_the_newer():
    starts = [Entry(0, 0, "log", f'"Starting" version="{version}"') for version in ("v1.32.2", "v1.34.3")]
    record, _ = explain(plant_another_image(run(SCALING)[1])._replace(timeline=starts))
    assert not find_violated_rules(record)


def test_a_search_that_was_cut_off_is_named(monkeypatch):
    monkeypatch.setattr(Budget, "pay", lambda *_, **__: False)
    record, _ = explain(plant_another_image(run(SCALING)[1]))
    assert [(gap.kind, gap.properties) for gap in record.gaps] == [(GapKind.LIMIT, (EXPLAINED,))]


def test_a_difference_of_an_unknown_release_only_keeps_the_property_from_holding():
    record, [difference] = explain(plant_another_image(run(SCALING)[1]), is_modelled=False)
    assert not find_violated_rules(record)
    assert record.unchecked_rules[EXPLAINED].startswith(difference)


def test_a_wrong_write_is_a_gap_only_under_a_flag_that_may_concern_its_sender():
    right = run(SCALING)[1]
    assert not explain(right, command=["fork", "--my-flag"])[0].gaps
    record, _ = explain(plant_another_image(right), command=["fork", "--my-flag"])
    assert not find_violated_rules(record)
    assert ["does not model --my-flag" in gap.reason for gap in record.gaps] == [True]
    record, _ = explain(plant_another_image(right), command=["fork", "--v=2", "--terminated-pod-gc-threshold=1"])
    assert EXPLAINED in find_violated_rules(record)


def test_an_accepted_wrong_write_is_no_gap_under_a_flag():
    wrong = plant_another_image(run(SCALING)[1])
    record, _ = explain_record(wrong, DEFAULT_RELEASE, (), ["fork", "--my-flag"], is_modelled=True, is_accepted=lambda _: True)
    assert EXPLAINED in find_violated_rules(record)
    assert not record.gaps


def test_a_custom_controller_is_not_compared():
    record, differences = explain(plant_another_image(run(SCALING)[1]), ["replicaset-controller"])
    assert differences == []
    assert EXPLAINED not in record.checked_rules


@pytest.mark.parametrize(
    ("version", "flags", "expected"),
    [("v1.34.3", ["--v=2"], True), ("v1.29.4", [], False), (None, [], False), ("v1.34.3", ["--emulated_version=1.33"], False)],
)
def test_only_a_known_release_that_emulates_no_other_is_modelled(version, flags, expected):
    assert is_modelled(Release.V1_34, version, ["fork", *flags]) is expected


@pytest.mark.parametrize(
    ("selected", "version", "release"),
    [
        (None, None, "1.36"),
        (None, "v1.34.3", "1.34"),
        (None, "v1.29.4", "1.34"),
        (None, "v1.36.0-eks-1", "1.36"),
        (None, "v1.99.0", SUPPORTED[-1]),
        ("1.35", "v1.34.3", "1.35"),
    ],
)
def test_a_component_is_compared_with_its_own_release_unless_one_is_selected(selected, version, release):
    assert choose_release(selected, [version]).model == release


def test_the_clock_does_not_jump_for_a_container_that_never_ends(monkeypatch):
    cluster = pytest.importorskip("kubeproof.conformance.operators.harness.control_plane.cluster")
    jumps = []
    jump = cluster.Cluster.jump
    monkeypatch.setattr(cluster.Cluster, "jump", lambda self: jumps.append(jump(self)) or jumps[-1])
    plan = json.loads(SCALING) | {"images": ["*=stays"], "steps": [patch("ReplicaSet", "web", replicas=0)]}
    _, record, _ = run(json.dumps(plan))
    [terminating] = [value for key, value in record.states[-1].items() if key.resource == "pods"]
    assert "deletionTimestamp" in terminating["metadata"]
    assert sum(jumps) < 10


def test_the_late_write_of_a_paused_leader_continues_its_sync():
    job = {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "pause"}]}}}
    spec = {"schedule": "@every 2s", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job}}
    cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "backup"}, "spec": spec}
    plan = json.dumps({"replaces": "cronjob-controller", "nodes": 1, "steps": [{"create": cron_job}, {"wait": 3}]})
    _, record, _ = run(plan, Fault("pause", 2, Point(2, "update", "cronjobs.batch/status", "*", 1)))
    assert POSTPONED in [call.code for call in list_calls(record.journal, DEFAULT_RELEASE)]
    assert EXPLAINED not in find_violated_rules(explain(record)[0])


def test_the_cache_of_a_former_leader_is_found_without_a_long_search(monkeypatch):
    monkeypatch.setattr(Budget, "pay", lambda *_, **__: False)
    plan = json.loads(SCALING) | {"steps": [patch("ReplicaSet", "web", replicas=3)]}
    _, record, _ = run(json.dumps(plan), Fault("freeze", 1))
    assert 1 in list_creators(record)
    assert explain(record)[1] == []
    assert explain(plant_another_image(record))[1]


def test_a_rejected_claim_belongs_to_the_sync_of_its_stateful_set():
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": 1}}}}
    steps = [{"create": workload("StatefulSet", "db", volumeClaimTemplates=[claim])}]
    plan = json.dumps({"replaces": "statefulset-controller", "nodes": 1, "steps": steps})
    _, record, _ = run(plan, Fault("reject", 1, Point(1, "create", "persistentvolumeclaims", "*", 1)))
    assert None not in record.reached
    assert explain(record)[1] == []


@pytest.mark.parametrize(
    ("flags", "expected"),
    [([], (60, False)), (["--node-startup-grace-period", "2s"], (2, False)), (["--cluster_cidr=10.244.0.0/22"], (60, True))],
)
def test_the_rules_of_nodes_follow_the_users_flags(flags, expected):
    replaces = ("node-lifecycle-controller", "node-ipam-controller")
    replacement = Replacement(Operator(tuple(add_flags(["manager", *flags], replaces)), (), (), replaces=replaces))
    assert (replacement.startup_grace_s, replacement.has_own_ranges) == expected
