"""Types of the built-in kinds."""

import subprocess
import sys

import pytest

from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import type_named, type_of


def test_has_the_kinds_of_the_registry():
    assert [kind.name for kind in KINDS if type_of(kind.api_version, kind.name) is None] == []


def test_kinds_of_other_groups_have_no_type():
    assert type_of("example.com/v1", "Deployment") is None
    assert type_of("apps/v1", "Widget") is None


@pytest.mark.parametrize(
    ("type_", "field", "expected"),
    [
        ("core.v1.PodSpec", "containers", {"omit": "never", "patch_merge_key": "name", "list_map_keys": ("name",)}),
        ("core.v1.PodSpec", "tolerations", {"omit": "empty", "patch_strategy": "", "list_type": "atomic"}),
        ("core.v1.PodSpec", "volumes", {"patch_strategy": "merge,retainKeys", "list_type": "map"}),
        ("core.v1.ServicePort", "protocol", {"default": "TCP", "values": ("SCTP", "TCP", "UDP")}),
        ("apps.v1.StatefulSetSpec", "serviceName", {"omit": "never", "is_required": False}),
        ("core.v1.Volume", "emptyDir", {"numbers": (2, 2), "is_pointer": True}),
        ("core.v1.ConfigMap", "kind", {"numbers": ()}),
        ("meta.v1.ObjectMeta", "creationTimestamp", {"omit": "zero", "type": type_named("Time")}),
        ("apps.v1.DeploymentSpec", "selector", {"type": type_named("meta.v1.LabelSelector")}),
    ],
)
def test_fields(type_, field, expected):
    found = type_named(type_).fields[field]
    assert {name: getattr(found, name) for name in expected} == expected


def test_types_are_read_only_when_needed():
    program = """
import sys
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.schema import descriptions, types
assert not types._file.cache_info().currsize
assert not descriptions._file.cache_info().currsize
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=60)
