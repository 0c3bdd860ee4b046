"""Gives a logged version to a function of the shared rules (kubernetes/rules/), which read plain dictionaries.

The readers check the types of only a few fields (facts/objects.py). If another field makes the function fail, the logs stay
valid, and only the property that needs this object is not checked.
"""

from collections.abc import Callable
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.screening import describe_invalid
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object


class _Metadata(TypedDict, total=False):
    deletionTimestamp: str | None


class _Object(TypedDict, total=False):
    metadata: _Metadata
    spec: Any
    status: Any


_decode: Any = msgspec.json.Decoder(_Object).decode


def decode_plain(version: Version) -> Object:
    """Return the spec and the status of a version with content, and of its metadata only the deletionTimestamp."""
    value: Object = _decode(version.fullest.content)
    value.setdefault("metadata", {})
    return value


def apply_to_plain[Result](function: Callable[[Object], Result], version: Version, id_: str, findings: Findings) -> Result | None:
    """Return what a function makes of a version. If that is invalid, note an obstacle for a property, and return None."""
    try:
        return function(decode_plain(version))
    except DECODING_ERRORS:
        raise  # judge.py names the line of a malformed quantity.
    except READ_ERRORS:
        problem = describe_invalid([(version.life.resource, msgspec.json.decode(version.fullest.content))])
        if not problem:
            raise
        findings.obstacles.setdefault(id_, problem)
        return None
