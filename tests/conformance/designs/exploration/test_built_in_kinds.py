"""Designs about kinds that the API server treats in a special way. Each has a right goal, and a wrong one."""

import pytest

import kubeproof
from kubeproof import Verdict

HEAD = 'from kubeproof.spec import Design\ndesign = Design("sample", sender="system:serviceaccount:kube-system:{}")\n'
NAMESPACES = """
Space = design.kind("Space", resource="namespaces", users=["create", "delete"])
Space.finalizer("held", "kubernetes", users=["create"])
Map = design.kind("Map", resource="configmaps", namespaced=True, users=["create", "delete"])

@design.controller
def empty(do):
    do.delete(do.get(Map, namespace=do.get(Space, deleting=True).name))

@design.controller
def finalize(do):
    space = do.get(Space, deleting=True)
    do.missing(Map, namespace=space.name, live=True)
    do.update(space, held=False)

@design.goal(proven=False)
def right(space: Space):
    return ~space.deleting

@design.goal(proven=False)
def wrong(space: Space):
    return ~space.held
"""
NAMESPACE = """{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: prices, namespace: shop}}
"""
QUOTAS = """
Quota = design.kind("Quota", resource="resourcequotas", users=["create"])
Quota.field("used", bool, "status.used.pods", users=["update"])
Pod = design.kind("Pod", resource="pods", users=["create", "delete"])

@design.controller
def count(do):
    do.update(do.get(Quota), used=do.any(bool))

@design.goal(proven=False)
def right(quota: Quota):
    return quota.used >> Pod.exists()

@design.goal(proven=False)
def wrong(quota: Quota):
    return ~quota.used
"""
QUOTA = '{apiVersion: v1, kind: ResourceQuota, metadata: {name: few}, spec: {hard: {pods: "1"}}}\n'


@pytest.mark.parametrize(
    ("controller", "design", "samples"),
    [("namespace-controller", NAMESPACES, NAMESPACE), ("resourcequota-controller", QUOTAS, QUOTA)],
    ids=["the finalizer of a namespace", "a quantity of zero"],
)
def test_only_the_wrong_goal_is_violated(tmp_path, controller, design, samples):
    (tmp_path / "design.py").write_text(HEAD.format(controller) + design)
    (tmp_path / "design.yaml").write_text(samples)
    outcome = kubeproof.explore(tmp_path / "design.py", steps=2, waits=1, faults=0, out=tmp_path)
    verdicts = [outcome.properties[name] for name in ("follows_specification", "right", "wrong")]
    assert verdicts == [Verdict.HOLDS, Verdict.HOLDS, Verdict.VIOLATED]
