"""What a release rejects of a user's objects, and what is not modelled of it."""

import json
import re
import runpy
from pathlib import Path

import pytest

from kubeproof.conformance.manifests.review.releases import find_unmodelled, validate_unread
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.impl import release as tables
from kubeproof.impl.release import SUPPORTED, Release, parse_version


def make(api_version, kind, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": "web"}, **fields}


def decode(value, release=Release.V1_36):
    decoder = Decoder(choice=choose_release(release))
    decoder.decode_all(read_manifests([Printed("web.json", json.dumps(value).encode())], Limits()))
    return decoder


WRONG_KEY = make("v1", "ConfigMap", data={"no key": ""})
RESOURCES = {"resources": {"limits": {"cpu": "1"}}}


def test_an_object_that_decides_nothing_about_pods_is_validated():
    with pytest.raises(InvalidInput, match="no key"):
        validate_unread(decode(WRONG_KEY), Limits())


@pytest.mark.parametrize(
    "fields",
    [{"metadata": {"name": "web", "uid": "1"}}, {"sops": {}}, {"kind": "Secret"}, {"apiVersion": "example.com/v1"}],
    ids=["from a dump", "encrypted", "secret", "custom"],
)
def test_some_objects_are_not_validated(fields):
    decoder = decode(WRONG_KEY | fields)
    assert decoder.unread
    validate_unread(decoder, Limits())


def test_a_kind_is_rejected_before_its_release():
    binding = make("admissionregistration.k8s.io/v1", "MutatingAdmissionPolicyBinding", spec={"policyName": "web"})
    validate_unread(decode(binding), Limits())
    with pytest.raises(InvalidInput, match=r"expected a kind that Kubernetes 1\.35 serves"):
        validate_unread(decode(binding, Release.V1_35), Limits())


@pytest.mark.parametrize(
    ("value", "releases"),
    [
        (make("v1", "Pod", spec=RESOURCES), "1.37"),
        (make("v1", "Pod", spec={"resources": {"limits": {}}}), ""),
        (make("apps/v1", "Deployment", spec={"template": {"spec": RESOURCES}}), "1.37"),
        (make("v1", "PersistentVolumeClaim", spec=RESOURCES), ""),
        (make("v1", "Pod", spec={"resourceClaims": [{"name": "gpu"}]}), "1.34 1.35 1.37"),
        (make("storage.k8s.io/v1", "CSIDriver", spec={"serviceAccountTokenInSecrets": False}), "1.34"),
        (make("autoscaling/v2", "HorizontalPodAutoscaler", spec={"minReplicas": 0}), "1.37"),
        (make("autoscaling/v2", "HorizontalPodAutoscaler", spec={"minReplicas": 1}), ""),
        (make("certificates.k8s.io/v1", "ClusterTrustBundle"), "1.34 1.35 1.36 1.37"),
    ],
)
def test_a_feature_is_unmodelled_from_its_first_release_to_its_last(value, releases):
    assert [release for release in SUPPORTED if any(find_unmodelled(decode(value, release)))] == releases.split()


def test_a_release_that_has_only_got_its_name_is_like_the_one_before(tmp_path):
    latest = SUPPORTED[-1]
    minor = parse_version(latest)[1] + 1
    text = Path(tables.__file__).read_text()
    text = re.sub(rf"    {latest.name} = .*\n", rf'\g<0>    NEXT = "1.{minor}"\n', text)
    text = re.sub(rf"    Release.{latest.name}: \d+,\n", r"\g<0>    Release.NEXT: 0,\n", text)
    (tmp_path / "release.py").write_text(text)
    edited = runpy.run_path(str(tmp_path / "release.py"))
    *_, old, new = edited["SUPPORTED"]
    assert old == latest
    assert edited["collect_gated_fields"](new) == edited["collect_gated_fields"](old)
    assert not [row for row in edited["UNMODELLED"] if row.is_unmodelled_in(new) != row.is_unmodelled_in(old)]
    assert not [row for row in edited["Behaviour"] if new.has(row) != old.has(row)]


def test_only_the_dropped_fields_that_users_write_get_a_remark():
    container = {"name": "app", "image": "app", "restartPolicy": "Never"}
    pod = make("v1", "Pod", spec={"containers": [container]}, status={"allocatedResources": {"cpu": "1"}})
    remarks = decode(pod, Release.V1_34).remarks
    assert [key for key in remarks if key.startswith("dropped")] == ["dropped spec.containers[0].restartPolicy"]
