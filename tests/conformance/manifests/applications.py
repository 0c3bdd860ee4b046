"""Reads and checks small applications, for the tests of hooks, references and fields."""

import yaml

from kubeproof.conformance.manifests.explanations.results import check_manifests
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_changing import plain, web

HOOK = "helm.sh/hook"
WEIGHT = "helm.sh/hook-weight"
DELETION = "helm.sh/hook-delete-policy"
WAVE = "argocd.argoproj.io/sync-wave"
SETTINGS = plain("ConfigMap", name="settings", data={"mode": "a"})
USES_SETTINGS = {"envFrom": [{"configMapRef": {"name": "settings"}}]}
MOUNTS_CLAIM = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}


def annotate(value, annotations):
    return value | {"metadata": value["metadata"] | {"annotations": annotations}}


def task(annotations, pod=None, **container):
    template = web(pod={"restartPolicy": "Never", **(pod or {})}, labels={"app": "task"}, **container)["spec"]["template"]
    return annotate(b.namespaced("Job", "task", template=template), annotations)


def claim(**spec):
    return b.namespaced("PersistentVolumeClaim", "data", **b.claim_template("disks")["spec"] | spec)


def read_versions(new, old=(), **options):
    files = [[Printed("shop.yaml", yaml.safe_dump_all(each, sort_keys=False).encode())] if each else [] for each in (new, old)]
    return read_inputs(files[0], Limits(), deployed=files[1], **options)


def decide(new, old=(), event="install", *, only_new=False, **options):
    """Return the result of an event."""
    inputs = read_versions(new, old, **options)
    problem = Problem(inputs.objects, inputs.old, change=inputs.change, deployer=inputs.deployer)
    [result] = check_manifests("shop", inputs, problem, [event], Limits(), only_new=only_new, explorer=Explorer(), suggest=False)
    return result
