"""Small clusters for the tests of `kubeproof failover`."""

import json
from dataclasses import replace

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.report.together import diagnose_all, format_plain_text
from kubeproof.conformance.run.limits import Limits

MANAGER = "kube-controller-manager"
SCHEDULER = "kube-scheduler"
BALANCER = {"kind": "balancer", "check": {"every": "5s", "failures": 2, "credentials": True}, "closes-connections": True}
KEEPING = BALANCER | {"closes-connections": False}


def make_zones(*sizes, workers=2):
    return {name: {"control-plane": size, "workers": workers} for name, size in zip("abcde", sizes, strict=False)}


def make_workload(name="web", kind="Deployment", replicas=2, **pod):
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": name, "image": name}], **pod}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def tolerate(seconds):
    return [{"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds}]


def write(folder, workloads=(), **keys):
    """Write a cluster with one control-plane node in each of three zones, unless the keys say otherwise."""
    value = {"release": "1.34", "zones": make_zones(1, 1, 1), "endpoint": BALANCER}
    value |= {key.replace("_", "-"): content for key, content in keys.items()}
    if "story" in value:
        value |= {"failures": [], "stories": {"story": value.pop("story")}}
    if workloads:
        (folder / "workloads.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": workloads}))
        value["workloads"] = ["workloads.json"]
    (folder / "cluster.json").write_text(json.dumps(value, indent=1))
    return str(folder / "cluster.json")


def read(folder, workloads=(), **keys):
    return read_spec([write(folder, workloads, **keys)], Limits())


def check(folder, workloads=(), seeds=0, faults=1, **keys):
    return check_spec(read(folder, workloads, **keys), seeds, faults)


def check_spec(spec, seeds=0, faults=1):
    """Return the rows of the table, without the costly search for the hazards of workloads, which changes no verdict."""
    checker = Checker(spec, seeds, Limits())
    return [checker.check("cluster", failure) for failure in spec.list_failures(faults)]


def change(spec, component, hosts, **fields):
    """Return a cluster in which the records of a component on some machines have other values."""
    processes = tuple(
        replace(process, **fields) if process.component == component and process.host in hosts else process
        for process in spec.plane.processes
    )
    return replace(spec, plane=replace(spec.plane, processes=processes))


def diagnose(results):
    return diagnose_all([*map(present, results)])


def format_results(results):
    return format_plain_text([*map(present, results)])
