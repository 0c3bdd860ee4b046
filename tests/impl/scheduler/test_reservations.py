"""Reserved objects, after the cases of pkg/scheduler/util/assumecache."""

import pytest

from kubeproof.impl.scheduler.framework import ObjectInfo
from kubeproof.impl.scheduler.reservations import Objects

VOLUMES = "persistentvolumes"


@pytest.mark.parametrize("is_restored", [False, True])
@pytest.mark.parametrize(
    ("steps", "shown"),
    [
        ("observe 1, reserve 2", ["2"]),
        ("observe 1, reserve 2, release 2", ["1"]),
        ("observe 1, release 2", ["1"]),
        ("reserve 2, release 2", []),
        ("observe 1, reserve 2, observe 3, release 2", ["3"]),
        ("observe 1, reserve 2, remove 1, release 2", []),
        ("observe 1, reserve 2, reserve 3, release 2", ["3"]),
        ("observe 1, reserve 2, reserve 3, release 3", ["1"]),
    ],
)
def test_the_version_that_plugins_see(steps, shown, is_restored):
    objects = Objects()
    for verb, version in map(str.split, steps.split(",")):
        volume = ObjectInfo({"metadata": {"name": "disk", "labels": {"version": version}}})
        if verb in ("reserve", "release"):
            getattr(objects, verb)(((VOLUMES, volume),))
        else:
            getattr(objects, verb)(VOLUMES, volume)
        if is_restored:
            objects = Objects(objects.export())
    assert [volume.labels["version"] for volume in objects.all(VOLUMES)] == shown
