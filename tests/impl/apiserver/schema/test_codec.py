"""Objects are decoded and encoded as Go does it."""

import json
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode, encode, load, parse, type_of
from tests.impl.apiserver.schema.values import JSON_VALUES, values

TYPED = [kind for kind in KINDS if type_of(kind.api_version, kind.name)]


@pytest.mark.parametrize(
    ("kind", "given_", "shown"),
    [
        ("Pod", {}, {"metadata": {}, "spec": {"containers": None}, "status": {}}),
        ("Pod", {"spec": {"containers": []}}, {"metadata": {}, "spec": {"containers": None}, "status": {}}),
        ("ConfigMap", {"data": {"a": None}, "immutable": False}, {"metadata": {}, "data": {"a": ""}, "immutable": False}),
        ("ConfigMap", {"metadata": {"labels": {}, "name": "", "finalizers": []}, "data": {}}, {"metadata": {}}),
        ("Secret", {"data": {"a": "YQ=\n=", "b": [97]}}, {"metadata": {}, "data": {"a": "YQ==", "b": "YQ=="}}),
        (
            "Service",
            {"spec": {"ports": [None, {"targetPort": "http", "port": 80}]}},
            {
                "metadata": {},
                "spec": {"ports": [{"port": 0, "targetPort": 0}, {"port": 80, "targetPort": "http"}]},
                "status": {"loadBalancer": {}},
            },
        ),
        (
            "Event",
            {"firstTimestamp": "2025-01-31T12:00:00.9+01:00"},
            {
                "metadata": {},
                "involvedObject": {},
                "source": {},
                "firstTimestamp": "2025-01-31T11:00:00Z",
                "lastTimestamp": None,
                "eventTime": None,
                "reportingComponent": "",
                "reportingInstance": "",
            },
        ),
    ],
)
def test_answers_show_what_go_shows(kind, given_, shown):
    value, problems = decode(given_ | {"kind": kind, "apiVersion": "v1"}, "v1", kind)
    assert problems == []
    assert encode(value) == shown | {"kind": kind, "apiVersion": "v1"}


def test_a_decoded_object_has_empty_values_where_json_has_null():
    value, _ = decode({"spec": {"containers": None}, "status": {"conditions": [{}]}}, "v1", "Pod")
    assert value == {"metadata": {}, "spec": {"containers": []}, "status": {"conditions": [{"type": "", "status": ""}]}}


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"containers": {}}, "spec.containers: expected a list, found an object"),
        ({"containers": [{}, {"name": 5}]}, "spec.containers[1].name: expected a string, found 5"),
        (
            {"containers": [{"ports": [{"hostPort": 2**31}]}]},
            "spec.containers[0].ports[0].hostPort: expected an integer of 32 bits",
        ),
        ({"activeDeadlineSeconds": "5"}, "spec.activeDeadlineSeconds: expected an integer of 64 bits, found '5'"),
        ({"activeDeadlineSeconds": 5.0}, "spec.activeDeadlineSeconds: expected an integer of 64 bits, found 5.0"),
        ({"hostNetwork": "true"}, "spec.hostNetwork: expected true or false"),
        ({"nodeSelector": {"a": True}}, "spec.nodeSelector.a: expected a string, found true"),
        ({"overhead": {"cpu": "many"}}, "spec.overhead.cpu: expected a quantity"),
        ([], "spec: expected an object, found a list"),
    ],
)
def test_wrong_types_are_named_with_their_place(spec, message):
    with pytest.raises(NotDecodable) as error:
        decode({"spec": spec}, "v1", "Pod")
    assert str(error.value).startswith(message)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("2025-01-31T12:00:00.000001Z", "2025-01-31T12:00:00.000001Z"),
        ("2025-01-31T12:00:00.500000-02:30", "2025-01-31T14:30:00.500000Z"),
        ("2025-01-31T12:00:00Z", None),
        ("2025-01-31T12:00:00.1234567Z", None),
        ("2025-02-30T12:00:00.000000Z", None),
        ("9999-12-31T23:59:59.000000-01:00", None),
        (5, None),
    ],
)
def test_times_with_microseconds_need_six_digits(text, shown):
    if shown is None:
        with pytest.raises(NotDecodable):
            decode({"spec": {"renewTime": text}}, "coordination.k8s.io/v1", "Lease")
    else:
        assert decode({"spec": {"renewTime": text}}, "coordination.k8s.io/v1", "Lease")[0]["spec"] == {"renewTime": shown}


def test_unknown_and_duplicate_fields_are_reported_and_dropped():
    body = b'{"Kind": 1, "metadata": {"name": "a", "name": "b"}, "spec": {"containers": [{"x": {"y": 1}}]}, "data": {}}'
    value, problems = decode(parse(body), "v1", "Pod")
    assert problems == [
        'unknown field "Kind"',
        'duplicate field "metadata.name"',
        'unknown field "spec.containers[0].x"',
        'unknown field "data"',
    ]
    assert value == {"metadata": {"name": "b"}, "spec": {"containers": [{"name": "", "resources": {}}]}, "status": {}}


def test_repeated_objects_are_merged():
    body = b'{"metadata": {"labels": {"a": "1", "a": "2"}}, "metadata": {"labels": {"b": "3"}, "name": "x"}}'
    value, problems = decode(parse(body), "v1", "ConfigMap")
    assert problems == ['duplicate field "metadata.labels.a"', 'duplicate field "metadata"']
    assert value == {"metadata": {"name": "x", "labels": {"a": "2", "b": "3"}}}


def test_kinds_of_users_have_a_type_only_for_their_metadata():
    given_ = {"metadata": {"name": "a", "labels": {}}, "spec": {"a": None, "b": [], "c": 2**70}, "off": False}
    value, problems = decode(given_, "example.com/v1", "Widget")
    assert (value, problems) == ({"metadata": {"name": "a"}, "spec": {"a": None, "b": [], "c": 2.0**70}, "off": False}, [])
    assert encode(value | {"apiVersion": "example.com/v1", "kind": "Widget"})["spec"] == value["spec"]
    with pytest.raises(NotDecodable, match=r"metadata.labels: expected an object, found 1"):
        decode({"metadata": {"labels": 1}}, "example.com/v1", "Widget")


@settings(deadline=None, max_examples=200)
@given(st.data())
def test_encoding_and_decoding_again_changes_nothing(data):
    kind = data.draw(st.sampled_from(TYPED))
    names = (kind.api_version, kind.name)
    given_ = data.draw(values(type_of(*names))) | {"apiVersion": kind.api_version, "kind": kind.name}
    value, problems = decode(given_, *names)
    shown = encode(value)
    assert problems == []
    assert load(shown) == value
    assert decode(parse(json.dumps(shown).encode()), *names) == (value, [])
    assert encode(value) == shown


@settings(deadline=None, max_examples=200)
@given(
    st.sampled_from(TYPED), JSON_VALUES, st.lists(st.sampled_from(["metadata", "spec", "status", "template", "data"]), max_size=3)
)
def test_any_other_value_is_decoded_or_rejected(kind, value, path):
    for name in path:
        value = {name: value}
    with suppress(NotDecodable):
        encode(decode(value, kind.api_version, kind.name)[0] | {"apiVersion": kind.api_version, "kind": kind.name})
