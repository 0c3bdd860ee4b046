"""Runs plans on the reference's components, for the tests of the oracles."""

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from kubeproof.conformance.conform.reference import make_reference_command
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.plan import read_plan


@cache
def run(text, *faults, seed=0, stale_lists=()):
    """Return the objects after the setup of a plan, its record under some faults, and what it replaces."""
    for module in ("cryptography", "httptools", "psutil", "uvicorn"):
        pytest.importorskip(module)
    from kubeproof.conformance.operators.harness.runner import Harness

    with TemporaryDirectory() as folder:
        file = Path(folder, "plan.yaml")
        file.write_text(text)
        plan = read_plan(str(file))
    with Harness(plan.make_operator(make_reference_command(plan.replaces, stale_lists))) as harness:
        record = harness.run(OperatorTest(faults, seed=seed, patience_s=0.1))
        assert record.ending.reason == "completed", record.ending
        return harness.objects, record, plan.replaces


def workload(kind, name, **spec):
    """Return a workload whose pods have its name as their label."""
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "c", "image": "app:1"}]}}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template, **spec}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def patch(kind, name, **spec):
    """Return the step that changes the spec of a workload."""
    return {"patch": {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}}


def pod(name, processors=0, **spec):
    container = {"name": "c", "image": "app", "resources": {"requests": {"cpu": processors}}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container], **spec}}
