"""Objects in protobuf are read like those in JSON."""

from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.apiserver.schema import NotDecodable, decode, parse_protobuf


def field(number, value):
    """A field: a number, or a message or text with its length. All are short."""
    if isinstance(value, int):
        low = value & 0x7F
        return bytes([number << 3, *([low | 0x80, value >> 7] if value > low else [low])])
    data = value.encode() if isinstance(value, str) else value
    assert len(data) < 128
    return bytes([number << 3 | 2, len(data)]) + data


def body(kind, *fields, api_version="v1"):
    """An object in its envelope."""
    data = b"".join(fields)
    size = bytes([len(data) & 0x7F | 0x80, len(data) >> 7]) if len(data) > 127 else bytes([len(data)])
    return b"k8s\0" + field(1, field(1, api_version) + field(2, kind)) + b"\x12" + size + data


CONTAINER = (
    field(1, "web") + field(6, field(3, 80) + field(4, "TCP")) + field(8, field(2, field(1, "cpu") + field(2, field(1, "1000m"))))
)
POD = body(
    "Pod",
    field(
        1,
        field(1, "one")
        + field(8, field(1, 300))
        + field(11, field(1, "app") + field(2, "web"))
        + field(14, "a")
        + field(14, "b"),
    ),
    field(2, field(1, field(1, "tmp") + field(2, field(2, b""))) + field(2, CONTAINER) + field(4, 30) + field(11, 0)),
    field(15, "unknown"),
)


def test_elements_that_are_read_again_share_nothing():
    pod = body("Pod", field(2, field(2, CONTAINER + field(2, "i" * 80))))
    first = parse_protobuf(pod, "v1", "Pod")["spec"]["containers"][0]
    first["ports"].clear()
    second = parse_protobuf(pod, "v1", "Pod")["spec"]["containers"][0]
    assert (second["image"], second["ports"]) == ("i" * 80, [{"containerPort": 80, "protocol": "TCP"}])


def test_a_pod():
    value, problems = decode(parse_protobuf(POD, "v1", "Pod"), "v1", "Pod")
    assert problems == []
    assert value["metadata"] == {
        "name": "one",
        "creationTimestamp": "1970-01-01T00:05:00Z",
        "labels": {"app": "web"},
        "finalizers": ["a", "b"],
    }
    ports = [{"containerPort": 80, "protocol": "TCP"}]
    container = {"name": "web", "ports": ports, "resources": {"requests": {"cpu": "1"}}}
    volume = {"name": "tmp", "emptyDir": {}}
    assert value["spec"] == {"containers": [container], "volumes": [volume], "terminationGracePeriodSeconds": 30}


def test_a_service_with_ports_by_name_and_by_number():
    ports = [field(1, field(3, 80) + field(4, field(1, 1) + field(3, "http"))), field(1, field(3, 1) + field(4, field(2, 443)))]
    value = parse_protobuf(body("Service", field(2, b"".join(ports))), "v1", "Service")
    assert [port["targetPort"] for port in value["spec"]["ports"]] == ["http", 443]


def test_numbers_may_be_packed():
    value = parse_protobuf(body("Pod", field(2, field(14, field(4, bytes([1, 0x80, 2]) + b"\xff" * 9 + b"\x01")))), "v1", "Pod")
    assert value["spec"]["securityContext"]["supplementalGroups"] == [1, 256, -1]


def test_the_address_gives_the_kind_of_an_object_that_names_none():
    data = b"k8s\0" + field(2, field(2, field(1, "a") + field(2, "b")))
    assert parse_protobuf(data, "v1", "ConfigMap") == {"apiVersion": "v1", "kind": "ConfigMap", "data": {"a": "b"}}


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"{}",
        b"k8s",
        body("Widget"),
        body("Pod", b"\x0b"),
        body("Pod", field(1, 5)),
        body("Pod", b"\x0a\x05a"),
        body("Pod", b"\xff" * 11),
    ],
)
def test_malformed_objects_are_rejected(data):
    with pytest.raises(ValueError, match=r"."):
        parse_protobuf(data, "v1", "Pod")


@settings(deadline=None, max_examples=300)
@given(st.integers(0, len(POD)), st.integers(0, len(POD)), st.binary(max_size=3))
def test_damaged_objects_are_read_or_rejected(start, end, inserted):
    with suppress(ValueError, NotDecodable):
        decode(parse_protobuf(POD[:start] + inserted + POD[end:], "v1", "Pod"), "v1", "Pod")
