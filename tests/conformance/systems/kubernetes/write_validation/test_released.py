"""The real controllers' writes are explained in unusual situations.

released/ has the writes of some namespaces, cut from audit logs of 1.31 to 1.36 with random users and stubs for kubelets.
"""

from functools import cache
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict


@cache
def check_release(release):
    return check_file(str(Path(__file__).with_name("released") / f"{release}.log.gz"), None, Limits())


@pytest.mark.parametrize("release", ["1.34", "1.36"])
def test_a_release_holds(release):
    result = check_release(release)
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(
    ("release", "controller"),
    [
        pytest.param("1.34", "endpointslice-controller", id="slices without ports, and topology-mode"),
        pytest.param("1.34", "replicaset-controller", id="an adopted pod is deleted"),
        pytest.param("1.34", "namespace-controller", id="a terminating pod has ended"),
        pytest.param("1.34", "disruption-controller", id="a Job has no scale"),
        pytest.param("1.34", "resourcequota-controller", id="ConfigMaps without bodies are counted"),
        pytest.param("1.36", "endpointslice-controller", id="slices without ports are kept"),
        pytest.param("1.36", "statefulset-controller", id="a relabelled revision, and a deletion during a binding"),
        pytest.param("1.36", "disruption-controller", id="a custom scale"),
        pytest.param("job-backoff", "job-controller", id="a failure is counted late in a long backoff"),
        pytest.param("daemon-deleted-twice", "daemon-set-controller", id="another pod's removal satisfies an expectation"),
        pytest.param("evicted-again", "taint-eviction-controller", id="a mark of an older generation stays"),
        pytest.param("throttled-eviction", "taint-eviction-controller", id="a deletion comes 15 s after its mark"),
        pytest.param("overdue-pod", "resourcequota-controller", id="a pod ceases to count in the second of its deadline"),
        pytest.param("evicted-too-late", "taint-eviction-controller", id="a pod is removed between the read and the mark"),
        pytest.param("unready-pod-ends", "endpointslice-controller", id="the end of an unready pod starts no sync"),
        pytest.param("slice-name-taken", "endpointslicemirroring-controller", id="failed creations back off"),
        pytest.param("daemons-keep-failing", "daemon-set-controller", id="any one of a node's failed pods is deleted"),
        pytest.param("equal-victims", "kube-scheduler", id="the order of equal pods decides the nominated node"),
    ],
)
def test_all_writes_of_a_controller_are_explained(release, controller):
    counts = check_release(release).details.writes[controller]
    assert counts.explained > 0
    assert (counts.unexplained, counts.undecided, counts.missing) == (0, 0, 0)


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("ordinals-moved", id="a pod outside the ordinals implies none within them"),
        pytest.param("owned-claims", id="an assumed pod is compared with the owners of its claim"),
        pytest.param("negative-count", id="an unseen claim has the owner that the policy demands"),
    ],
)
def test_a_rotated_log_of_a_stateful_set_holds(name):
    result = check_release(name)
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("unseen-service", id="Endpoints are deleted with a collection of Services"),
        pytest.param("unseen-node", id="a rejected daemon shows its node"),
        pytest.param("unseen-replica-set", id="an empty ReplicaSet has the template of its Deployment"),
        pytest.param("unseen-update", id="the pods of a StatefulSet are as updated as its status says"),
        pytest.param("unseen-standstill", id="the ReplicaSets of a Deployment have made no progress"),
        pytest.param("unseen-zone", id="neither the Service nor the node of an endpoint is known"),
        pytest.param("unseen-failure", id="a status ends a sync that has not counted an unknown pod"),
        pytest.param("node-returns", id="pods are collected after their node has been created again"),
        pytest.param("unseen-mark", id="a pod was terminating before its forced deletion"),
        pytest.param("unseen-daemon", id="a daemon is up to date"),
        pytest.param("unseen-owner", id="the pods of a budget have an owner"),
        pytest.param("unseen-surge", id="an old ReplicaSet leaves no surge"),
        pytest.param("unseen-version", id="a patch of a node names a version from before the log"),
    ],
)
def test_a_rotated_log_holds_without_an_object_that_it_never_mentions(name):
    result = check_release(name)
    assert result.verdict is Verdict.HOLDS, result.message


def test_the_race_of_a_quota_is_named():
    result = check_release("quota-recount")
    assert result.verdict is Verdict.HOLDS
    assert "kubernetes#123434" in result.message


def test_a_host_port_that_the_scheduler_has_lost_is_named():
    result = check_release("shared-port-freed")
    assert result.verdict is Verdict.HOLDS
    assert "one of two pods with it has left" in result.message
    assert result.details.writes["kube-scheduler"].explained == 2


def test_a_repeated_deletion_at_the_start_of_a_log_is_no_violation():
    assert check_release("deleted-before").verdict is Verdict.HOLDS


def test_a_log_may_start_between_the_deletion_of_a_namespace_and_its_first_pass():
    assert check_release("emptying-begins").details.writes["namespace-controller"].missing == 0
