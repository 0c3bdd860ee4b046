"""A known race of Kubernetes is excused, and no near miss. The Run is a recording of 1.34.3."""

import gzip
import json
from pathlib import Path

import pytest

from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.conform.known_flaws.races import orphaned_slice_is_taken_back
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.kubernetes.scripted.objects import claim_spec, uses
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, create, delete_by_name, merge
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, start_cluster
from tests.conformance.conform.cluster.checker.test_whole_cluster import create_workload, select

RUN = Path(__file__).with_name("orphaned_slice.ndjson.gz")


def keep_all(_lines, _release):
    pass


def never_release_the_slice(lines, release):
    del lines[release]


def leave_a_second_slice(lines, release):
    action, args = lines[release + 1]
    metadata = args["object"]["metadata"] | {"name": "second", "uid": "second", "resourceVersion": "5680"}
    second = args["object"] | {"metadata": metadata, "endpoints": []}
    lines.insert(release - 1, (action, args | {"type": "ADDED", "object": second}))


@pytest.mark.parametrize(
    ("edit", "excuse"), [(keep_all, orphaned_slice_is_taken_back), (never_release_the_slice, None), (leave_a_second_slice, None)]
)
def test_an_owner_may_go_only_before_slices_that_were_released(edit, excuse):
    _header, *events = map(json.loads, gzip.decompress(RUN.read_bytes()).splitlines())
    lines = [(event["action"], event["args"]) for event in events if event["action"] != "step"]
    slices = {index: args["object"] for index, (_, args) in enumerate(lines) if "addressType" in args.get("object", ())}
    edit(lines, next(index for index, value in slices.items() if "ownerReferences" not in value["metadata"]))
    findings = [each for each in check_lines(lines).findings if each.property in orphaned_slice_is_taken_back.properties]
    assert {finding.excuse for finding in findings} == {excuse}


def record_lost_claim(order):
    claims = [create(CLAIMS.path("default"), {"metadata": {"name": name}, "spec": claim_spec()}) for name in ("cache", "data")]
    recording = Recording(start_cluster()).step(*claims)
    spec = {"nodeName": "node-1", "containers": [{"name": "db", "image": "db"}], "volumes": uses("data")}
    for name in order.split():
        if name == "rest":
            recording.step()
        elif name == "db":
            recording.send(create(PODS.path("default"), {"metadata": {"name": name}, "spec": spec}))
        else:
            recording.send(delete_by_name(CLAIMS.path("default", name)))
    recording.cluster.send(merge(CLAIMS.path("default", "data"), {"metadata": {"finalizers": None}}))
    return recording.step()


@pytest.mark.parametrize(("order", "is_excused"), [("cache db data", True), ("db data", False), ("cache rest db data", False)])
def test_a_claim_may_go_under_its_pod_only_after_a_list_for_another_claim(order, is_excused):
    findings = check_lines(record_lost_claim(order).lines).findings
    assert [(finding.property, bool(finding.excuse)) for finding in findings] == [("claims_in_use_stay", is_excused)]


def test_a_race_hides_only_the_differences_that_may_follow_from_it():
    recording = record_lost_claim("cache db data").step(create_workload(REPLICA_SETS, 1))
    with accept_keys(()):
        assert [bool(finding.excuse) for finding in check_lines(recording.lines).findings] == [True]
        recording.cluster.send(delete_by_name(PODS.path("default", select(recording.lines, "pods")[-1]["metadata"]["name"])))
        recording.step()
        select(recording.lines, "replicasets")[-1]["status"]["replicas"] = 7
        findings = check_lines(recording.lines).findings
    assert {finding.code for finding in findings if finding.property == EXPLAINED} == {"deletion", "replicasets status.replicas"}
