"""Explores manifests from their file on, for the tests of single mechanisms."""

from collections.abc import Sequence
from typing import Any

import yaml

from kubeproof.conformance.manifests.explanations.narratives import describe_ending
from kubeproof.conformance.manifests.explanations.suggestions import Adviser
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.model.test_events import outcome


def read(objects: Sequence[Json], **options: Any) -> Problem:
    text = yaml.safe_dump_all(objects, sort_keys=False).encode()
    inputs = read_inputs([Printed("shop.yaml", text)], Limits())
    return Problem(inputs.objects, change=inputs.change, deployer=inputs.deployer, **options)


def service(name: str, **spec: Any) -> Json:
    return b.namespaced("Service", name, selector={"app": name}, ports=[{"port": 443}], **spec)


def webhook(name: str, operation: str = "CREATE", resource: str = "pods", **fields: Any) -> Json:
    """The configuration of a webhook behind the Service with this name."""
    own = {
        "name": f"{name}.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"name": name, "namespace": "default"}},
        "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": [operation], "resources": [resource]}],
    }
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    return head | {"metadata": {"name": name}, "webhooks": [own | fields]}


def job(app: str, **spec: Any) -> Json:
    """A Job whose pods have the label of a workload."""
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "example"}]}
    return b.namespaced("Job", "task", template={"metadata": {"labels": {"app": app}}, "spec": pod}, **spec)


def cron_job(app: str, of_job: Json | None = None, **spec: Any) -> Json:
    template = {"spec": job(app, **of_job or {})["spec"]}
    return b.namespaced("CronJob", "task", schedule="0 * * * *", jobTemplate=template, **spec) | {"apiVersion": "batch/v1"}


def ready_when(text: str, workload: Json) -> Json:
    return workload | {"metadata": workload["metadata"] | {"annotations": {"kubeproof.io/ready-when": text}}}


def violated(found: Outcome) -> set[str]:
    assert found.properties
    assert "unknown" not in found.properties.values()
    return {name for name, verdict in found.properties.items() if verdict == "violated"}


def check(objects: Sequence[Json], event: str) -> set[str]:
    """The properties that an event violates. Their counterexamples replay."""
    return violated(outcome(read(objects), event))


def explain(objects: Sequence[Json], event: str, name: str, **options: Any) -> tuple[str, list[str]]:
    """What is said of the last state of a violation, and the fixes that were found for it."""
    problem = read(objects, **options)
    outcomes = explore(problem, [event]).outcomes
    found = next(each for each in outcomes[0].counterexamples if each.violation.property == name)
    suggestions = Adviser(problem, outcomes, Limits()).suggest(found, {})[0]
    return "\n".join([found.violation.message, *describe_ending(found)]), [each.what for each in suggestions]
