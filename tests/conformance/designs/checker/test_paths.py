"""The JSON paths of a design's fields."""

import pytest

from kubeproof.conformance.designs.checker.paths import follow_path, may_patch, parse_path

OBJECT = {
    "metadata": {"annotations": {"shop.example/id": "7"}},
    "spec": {"sizes": {"a.b": 1}, "rules": [{"hosts": [{"name": "a"}, {"name": "b"}]}, {"hosts": [{"name": "c"}]}]},
    "status": {"conditions": [{"type": "Synced", "status": "False"}, {"type": "Ready", "status": "True"}]},
}


@pytest.mark.parametrize(
    ("path", "value"),
    [
        ("metadata.annotations.shop.example/id", "7"),
        ('metadata.annotations["shop.example/id"]', "7"),
        ("spec.sizes['a.b']", 1),
        ("spec.rules[1].hosts[0].name", "c"),
        ("spec.rules[2].hosts", None),
        ("spec.rules[*].hosts[*].name", ["a", "b", "c"]),
        ("status.conditions[type=Ready].status", "True"),
        ("status.conditions[type=Failed].status", None),
        ("status.conditions.type", None),
        ("spec.sizes[0]", None),
    ],
)
def test_a_path_leads_to_its_value(path, value):
    assert follow_path(OBJECT, parse_path(path)) == value


@pytest.mark.parametrize("path", [".spec", "spec.", "spec..a", "spec[", "spec[a]", "spec[0]name", "$.spec", "spec.a b"])
def test_a_malformed_path_is_refused(path):
    with pytest.raises(ValueError, match="expected a path"):
        parse_path(path)


@pytest.mark.parametrize(
    ("patch", "may_change"),
    [
        ({"spec": {"ports": []}}, True),
        ({"spec": None}, True),
        ({"spec": {"size": 1}}, False),
        ({"spec": {"$patch": "replace"}}, True),
        ({"kind": "Service"}, True),
        ([{"op": "remove", "path": "/spec/ports/3"}], True),
        ([{"op": "move", "from": "/spec", "path": "/old"}], True),
        ([{"op": "add", "path": "/spec/size", "value": 1}], False),
    ],
)
def test_a_patch_can_change_only_the_paths_that_it_has(patch, may_change):
    assert may_patch(patch, parse_path("spec.ports[0].name")) is may_change
