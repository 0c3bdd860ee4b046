"""The normal form hides what differs between runs, and nothing else."""

import pytest

from kubeproof.conformance.systems.kubernetes.corpus.normal_form import CREDENTIAL, NO_UID, Placeholders
from kubeproof.impl.client.times import timestamp

START = 1_800_000_004
FIRST, SECOND = "11111111-2222-4333-8444-555555555555", "aaaaaaaa-2222-4333-8444-555555555555"


@pytest.fixture
def placeholders():
    placeholders = Placeholders("z017")
    placeholders.starts += [START, START + 17]
    return placeholders


def test_a_second_object_of_one_name_has_another_uid(placeholders):
    for uid in (FIRST, SECOND, FIRST):
        placeholders.learn("Pod", {"metadata": {"name": "a", "uid": uid}})
    form = placeholders.normalise("Pod", {"metadata": {"uid": SECOND, "ownerReferences": [{"uid": FIRST}]}})
    assert form["metadata"] == {"uid": "{uid Pod/a@2}", "ownerReferences": [{"uid": "{uid Pod/a}"}]}
    assert placeholders.fill("{uid Pod/a@2} {uid Pod/a} {uid Pod/b}") == f"{SECOND} {FIRST} {NO_UID}"


@pytest.mark.parametrize(
    ("offset", "placeholder"), [(-300, "{seconds ago 300}"), (0, "{step 0}"), (16, "{step 0}"), (17, "{step 1}")]
)
def test_a_time_is_reduced_to_its_step(placeholders, offset, placeholder):
    form = placeholders.normalise("Pod", {"metadata": {"creationTimestamp": timestamp(START + offset)}})
    assert form["metadata"]["creationTimestamp"] == placeholder
    assert placeholders.fill(placeholder) == timestamp(START + (0 if offset == 16 else offset))


@pytest.mark.parametrize(
    ("date", "placeholder"), [("2027-01-15", "{day 0}"), ("2027-01-14", "{day -1}"), ("2020-01-01", "2020-01-01")]
)
def test_a_near_date_is_counted_from_the_first_day(placeholders, date, placeholder):
    assert placeholders.normalise("Secret", {"metadata": {"labels": {"used": date}}})["metadata"]["labels"]["used"] == placeholder
    assert placeholders.fill(placeholder) == date


def test_a_deletion_has_the_step_in_which_it_was_asked_for(placeholders):
    metadata = {"deletionTimestamp": timestamp(START + 31), "deletionGracePeriodSeconds": 30}
    assert placeholders.normalise("Pod", {"metadata": metadata})["metadata"]["deletionTimestamp"] == "{step 0}"


def test_generated_names_and_hashes_are_hidden_wherever_they_stand(placeholders):
    placeholders.learn(
        "ReplicaSet", {"metadata": {"name": "web-5d4f8b7c9", "uid": FIRST, "labels": {"pod-template-hash": "5d4f8b7c9"}}}
    )
    placeholders.learn("Pod", {"metadata": {"name": "job-x7k2p", "generateName": "job-", "uid": SECOND}})
    value = {"metadata": {"name": "job-x7k2p", "namespace": "z017"}, "spec": {"nodeName": "z017-n1", "hash": "5d4f8b7c9"}}
    assert placeholders.normalise("Pod", value) == {
        "kind": "Pod",
        "metadata": {"name": "job-~", "namespace": "zzns"},
        "spec": {"nodeName": "zzns-n1", "hash": "{hash 1}"},
    }
    assert placeholders.fill("web-{hash 1} on zzns-n1") == "web-5d4f8b7c9 on z017-n1"


def test_only_lists_without_an_order_are_sorted(placeholders):
    value = {"metadata": {"finalizers": ["b", "a"]}, "spec": {"ports": [{"port": 2}, {"port": 1}]}}
    assert placeholders.normalise("Service", value)["metadata"]["finalizers"] == ["a", "b"]
    assert placeholders.normalise("Service", value)["spec"] == value["spec"]
    assert placeholders.normalise("Endpoints", value)["spec"]["ports"] == [{"port": 1}, {"port": 2}]


def test_no_token_reaches_a_recording(placeholders):
    form = placeholders.normalise("Secret", {"metadata": {}, "data": {"token": "ZXlK" * 100, "ca.crt": "eA=="}})
    assert form["data"] == {"token": CREDENTIAL, "ca.crt": "eA=="}


def test_the_name_of_an_attachment_is_hidden_only_if_it_is_the_right_hash(placeholders):
    # 1.34.3 has given this name to the attachment of the handle `disk` to the node n-1.
    name = "csi-0a8d28c0fe7c78c862d39b34a83f6ed8ab0fc5ce3bca2623d7f0b0da7478dae2"
    spec = {"attacher": "disk.example.com", "nodeName": "n-1"}
    volume = {"metadata": {"name": "other", "uid": FIRST}, "spec": {"csi": {"volumeHandle": "disk"}}}
    placeholders.learn("PersistentVolume", volume)
    placeholders.learn("VolumeAttachment", {"metadata": {"name": name, "uid": SECOND}, "spec": spec})
    forms = [placeholders.normalise("VolumeAttachment", {"metadata": {"name": actual}}) for actual in (name, "csi-0")]
    assert [form["metadata"]["name"] for form in forms] == ["{attachment disk disk.example.com n-1}", "csi-0"]
    assert Placeholders("z018").fill("{attachment disk disk.example.com n-1}") == name


def test_what_a_user_has_written_stays(placeholders):
    data = {"message": "hello", "date": "2020-99-99T99:99:99Z"}
    form = placeholders.normalise("ConfigMap", {"metadata": {"resourceVersion": "7"}, "data": data})
    assert form == {"kind": "ConfigMap", "metadata": {}, "data": data}
