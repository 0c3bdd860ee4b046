"""Searches the usual workloads for hazards, and saves the results that `kubeproof failover` and `kubeproof manifests` look up.

    python -m tools.surveys

Run it after a change of the failover model, or of how workloads are shrunk. It takes some minutes.
"""

import json
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.planning.failover_hazards import FAULTS as OF_MANIFESTS
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.outages.advice.hazards import FAULTS as OF_FAILURES
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction.discovery import discover_owners
from kubeproof.conformance.systems.kubernetes.workload_reduction.survey import (
    SAVED,
    choose_states_max,
    encode_arguments,
    list_models,
    search_briefly,
)
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED, Release

SELECTOR = {"matchLabels": {"app": "app"}}
APART = {"podAntiAffinity": {fields.REQUIRED: [{"topologyKey": fields.HOSTNAME, "labelSelector": SELECTOR}]}}


def make_object(api_version: str, kind: str, **spec: Any) -> Json:
    """Return an object with the name `app`."""
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": "app"}, "spec": spec}


def make_template(**spec: Any) -> Json:
    """Return the template of a pod."""
    return {"metadata": {"labels": SELECTOR["matchLabels"]}, "spec": {"containers": [{"name": "app", "image": "app"}], **spec}}


def list_applications() -> Iterator[list[Json]]:
    """Yield workloads with the defaults of Kubernetes and with the most common other settings, each with what belongs to it."""
    budget = make_object("policy/v1", "PodDisruptionBudget", selector=SELECTOR, maxUnavailable=1)
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "app"}
    autoscaler = make_object("autoscaling/v2", "HorizontalPodAutoscaler", scaleTargetRef=target, minReplicas=3, maxReplicas=9)
    for template in (make_template(), make_template(affinity=APART)):
        common = {"selector": SELECTOR, "template": template}
        yield [make_object("apps/v1", "Deployment", replicas=3, **common)]
        yield [make_object("apps/v1", "Deployment", replicas=4, **common)]
        yield [make_object("apps/v1", "StatefulSet", replicas=3, **common)]
        yield [make_object("apps/v1", "StatefulSet", replicas=3, podManagementPolicy="Parallel", **common)]
    common = {"selector": SELECTOR, "template": make_template()}
    yield [make_object("apps/v1", "Deployment", strategy={"type": "Recreate"}, **common)]
    yield [make_object("apps/v1", "Deployment", replicas=3, **common), budget, autoscaler]
    yield [make_object("apps/v1", "StatefulSet", replicas=3, **common), budget]
    yield [make_object("apps/v1", "DaemonSet", **common)]
    job = {"template": make_template(restartPolicy="Never")}
    yield [make_object("batch/v1", "Job", **job)]
    for policy in ("Allow", "Forbid"):
        yield [make_object("batch/v1", "CronJob", schedule="@daily", concurrencyPolicy=policy, jobTemplate={"spec": job})]


def list_usual_models() -> list[str]:
    """Return the arguments of the distinct models of these workloads."""
    models = []
    for application in list_applications():
        objects = read_inputs([Printed("usual", json.dumps(application).encode())], Limits()).objects
        (owner,) = discover_owners(objects, Api(objects).admit).owners
        models += [encode_arguments(arguments) for _, arguments in list_models(owner)]
    return [*dict.fromkeys(models)]


def main() -> None:
    """Write the file."""
    faults: dict[Release, tuple[str, ...]] = dict.fromkeys(SUPPORTED, OF_FAILURES)
    faults[DEFAULT_RELEASE] = tuple(dict.fromkeys((*OF_FAILURES, *OF_MANIFESTS)))
    lines = []
    for model in list_usual_models():
        most = choose_states_max(model)
        hazards = {
            release: {fault: search_briefly(model, fault, release, most) for fault in own} for release, own in faults.items()
        }
        lines.append(json.dumps({"model": json.loads(model), "hazards": hazards}) + "\n")
    SAVED.write_text("".join(lines), "utf-8")


if __name__ == "__main__":
    main()
