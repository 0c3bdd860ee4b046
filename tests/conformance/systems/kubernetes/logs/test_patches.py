"""A logged patch has the effect that the reference API server gives it, or counts as ambiguous."""

from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.logs.history.patches import apply_patch
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.impl.apiserver.patches.strategic_merge import strategic_merged
from kubeproof.impl.apiserver.schema import type_of

POD = {
    "metadata": {"finalizers": ["a", "b"], "labels": {"a/b": "1"}},
    "spec": {"containers": [{"name": "main", "image": "1"}]},
    "status": {"conditions": [{"type": "Ready", "status": "True"}]},
}


def draw_status(random):
    conditions = [{"type": type_, random.choice(["status", "reason"]): random.choice("xy")} for type_ in random.sample("ABC", 2)]
    status = {
        "phase": random.choice(["Running", "Failed", None]),
        "conditions": random.choice([conditions, [{"type": random.choice("ABC"), "$patch": "delete"}]]),
        "podIPs": [{"ip": random.choice("12")}],
        "containerStatuses": [{"name": random.choice("ab")}],
    }
    return {"status": dict(random.sample([*status.items()], 2))}


def sort_lists(pod):
    return {
        key: sorted(sorted(item.items()) for item in part) if isinstance(part, list) else part
        for key, part in pod["status"].items()
    }


def test_status_patches_agree_with_the_reference_and_may_be_repeated():
    random = Random(0)
    pod = POD
    for _ in range(300):
        patch = draw_status(random)
        expected = strategic_merged(pod, patch, type_of("v1", "Pod"))
        pod = apply_patch(pod, patch, is_strategic=True)
        assert sort_lists(pod) == sort_lists(expected)
        assert apply_patch(pod, patch, is_strategic=True) == pod


@pytest.mark.parametrize(
    ("patch", "changed"),
    [
        ({"metadata": {"$deleteFromPrimitiveList/finalizers": ["a"]}}, {"finalizers": ["b"]}),
        ([{"op": "replace", "path": "/metadata/labels/a~1b", "value": "2"}], {"labels": {"a/b": "2"}}),
        ([{"op": "remove", "path": "/metadata/labels/a~1b"}], {"labels": {}}),
    ],
)
def test_patches_of_metadata(patch, changed):
    assert apply_patch(POD, patch, is_strategic=False)["metadata"] == POD["metadata"] | changed


@pytest.mark.parametrize(
    "patch",
    [
        {"status": {"conditions": [{"type": "Other"}]}},
        {"spec": {"containers": [{"name": "main", "image": "2"}]}},
        {"metadata": {"finalizers": ["a"]}},
        {"kind": "Pod", "status": {}},
        [{"op": "remove", "path": "/metadata/finalizers/0"}],
    ],
)
def test_a_patch_is_not_guessed(patch):
    with pytest.raises(UnknownEffect):
        apply_patch(POD, patch, is_strategic=False)
