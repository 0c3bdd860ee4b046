"""Builds the manifests of the tests of `kubeproof explore failover FILE...`."""

import yaml

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How

HOST = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"


def make_workload(kind, name, replicas=None, pod=(), **spec):
    container = {"name": "main", "image": f"{name}:1", "env": [{"name": "PASSWORD", "value": "hunter2"}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], **dict(pod)}}
    metadata = {"name": name, "namespace": "prod"}
    if kind in ("Job", "CronJob"):
        template["spec"]["restartPolicy"] = "OnFailure"
        if kind == "CronJob":
            spec = {"schedule": "0 3 * * *", "jobTemplate": {"spec": {"template": template}}, **spec}
        else:
            spec = {"template": template, **spec}
        return {"apiVersion": "batch/v1", "kind": kind, "metadata": metadata, "spec": spec}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template, **spec}
    if replicas is not None:
        spec["replicas"] = replicas
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": spec}


def make_budget(name, **spec):
    spec = {"selector": {"matchLabels": {"app": name}}, **spec}
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": name, "namespace": "prod"},
        "spec": spec,
    }


def make_autoscaler(name, least, most):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"minReplicas": least, "maxReplicas": most, "scaleTargetRef": target}
    metadata = {"name": name, "namespace": "prod"}
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": metadata, "spec": spec}


def keep_apart(name, key=HOST):
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": name}}}
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


def write_objects(path, *objects):
    path.write_text(yaml.safe_dump_all(objects))
    return str(path)


def describe_plane(folder, **keys):
    return write_objects(folder / "cluster.yaml", {"zones": {"a": {"control-plane": 3, "workers": 2}}, **keys})


def search_files(files, *settings):
    return explore_input("failover", settings, UserInputs(files), Limits(), How(explains=True))


def find_hazards(files, *settings):
    return {hazard.id: hazard for hazard in search_files(files, *settings).details.observable if hazard.steps}
