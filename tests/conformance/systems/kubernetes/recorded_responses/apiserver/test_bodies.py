"""Bodies of requests in recordings: whatever was sent is sent again."""

from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import decode_trace_body, encode_trace_body


@pytest.mark.parametrize(
    ("body", "shown"),
    [
        (b'{"kind":"Pod"}', {"kind": "Pod"}),
        (b'{"kind": "Pod"}', '{"kind": "Pod"}'),
        (b'"text"', '"text"'),
        ("kind: Größe".encode(), "kind: Größe"),
        (b"k8s\0\n\x80", {"base64": "azhzAAqA"}),
        (b'{"base64":"azhz"}', '{"base64":"azhz"}'),
    ],
)
def test_a_body_is_shown_and_sent_again(body: bytes, shown: Any) -> None:
    assert encode_trace_body(body) == shown
    assert decode_trace_body(shown) == body


def test_damaged_base64_is_an_error() -> None:
    with pytest.raises(ValueError, match="base64"):
        decode_trace_body({"base64": "a!"})
