"""Hashes of templates are those of Kubernetes 1.36, computed with k8s.io/apimachinery (pkg/util/dump, pkg/util/rand)."""

from typing import Any

import pytest

from kubeproof.impl.controllers.revisions import data_of
from kubeproof.impl.controllers.template_hash import revision_hash, template_hash

SIMPLE: Any = {
    "metadata": {"labels": {"app": "web"}, "annotations": {"b": "2", "a": "1"}},
    "spec": {
        "containers": [
            {
                "name": "c",
                "image": "i",
                "ports": [{"containerPort": 80}],
                "resources": {"requests": {"cpu": "100m", "memory": "1Gi"}},
                "livenessProbe": {"httpGet": {"port": "x"}},
            }
        ],
        "restartPolicy": "Always",
        "terminationGracePeriodSeconds": 30,
        "securityContext": {},
    },
}


@pytest.mark.parametrize(("collisions", "expected"), [(None, "5855d5d68"), (1, "8564f8565c"), (300, "7b89f9dbf9")])
def test_template(collisions: int | None, expected: str) -> None:
    assert template_hash(SIMPLE, collisions) == expected


def test_revision() -> None:
    assert revision_hash(data_of({"spec": {"template": SIMPLE}}), 0) == "5c8467895c"
