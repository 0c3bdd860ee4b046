"""The options of `schedule`."""

import json

from tests.demands.table import Case, Demand, NoDemand


def make_node(name, cpu):
    status = {"allocatable": {"cpu": cpu, "memory": "1Gi", "pods": "10"}}
    return json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status})


def make_deployment(name="web", replicas=1, cpu="2", **container):
    containers = [{"name": "main", "image": "app", "resources": {"requests": {"cpu": cpu}}, **container}]
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": containers}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec})


def make_configuration(**profile):
    return json.dumps(
        {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "profiles": [profile]}
    )


PLUGIN = """\
from kubeproof.impl.scheduler.framework import Plugin, unschedulable

class Closed(Plugin):
    name = "Closed"

    def filter(self, state, node):
        return unschedulable("node(s) are closed")
"""
RULES = [{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [1]}}]
FILES = {
    "small.json": make_node("small", "1"),
    "large.json": make_node("large", "4"),
    "web.json": make_deployment(),
    "huge.json": make_deployment("huge", cpu="8"),
    "none.json": make_deployment(replicas=0),
    "restarts.json": make_deployment(restartPolicy="Never", restartPolicyRules=RULES),
    "unfit.json": make_configuration(plugins={"multiPoint": {"disabled": [{"name": "NodeResourcesFit"}]}}),
    "other.json": make_configuration(schedulerName="other"),
    "closed.py": PLUGIN,
}


def schedule(arguments, code, says=""):
    return Case(f"schedule {arguments}", code, FILES, says)


FITS = "--cluster large.json --pod web.json"
PENDING = "--cluster small.json --pod web.json"
ROWS = {
    "schedule --cluster": Demand(
        schedule(PENDING, 1),
        schedule(f"{PENDING} --cluster large.json", 0),
        schedule(f"{FITS} --cluster other.json", 2, "other.json has no object that the scheduler reads"),
    ),
    "schedule more": Demand(
        schedule(PENDING, 1),
        schedule("--cluster small.json large.json --pod web.json", 0),
        schedule(f"{FITS} huge.json", 2, "huge.json is read as a part of the cluster"),
    ),
    "schedule --pod": Demand(
        schedule(FITS, 0),
        schedule("--cluster large.json --pod huge.json", 1),
        schedule("--cluster large.json --pod none.json", 2, "none.json creates no pod"),
    ),
    "schedule --scheduler-config": Demand(
        schedule(PENDING, 1),
        schedule(f"{PENDING} --scheduler-config unfit.json", 0),
        schedule(f"{FITS} --scheduler-config other.json", 3, "expected other"),
    ),
    "schedule --scheduler-plugins": Demand(
        schedule(FITS, 0),
        schedule(f"{FITS} --scheduler-plugins closed.py", 1),
        schedule(f"{FITS} --scheduler-plugins closed.py --scheduler-config unfit.json", 2, "plugin Closed runs at no"),
    ),
    "schedule --release": Demand(
        schedule("--cluster large.json --pod restarts.json", 1),
        schedule("--cluster large.json --pod restarts.json --release 1.35", 3),
        schedule(f"{FITS} --release latest", 3, "latest"),
    ),
    "schedule --without-bugs": NoDemand("It chooses the scheduler that makes every decision, and names nothing of the input."),
}
