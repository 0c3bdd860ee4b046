"""Random clusters with priorities, budgets and nominations, and changes after the decision. `r` is a random.Random."""

from copy import deepcopy

from tests.impl.scheduler.clusters import HOSTNAME, POD_LABELS, THEMES, ZONE, labels, seldom, selector, situation, some, taints

TIMES = ("2026-01-01T00:00:00Z", "2026-01-01T00:00:05Z", "2026-01-02T00:00:00Z")


def case(r):
    """A cluster, a pod to place, and changes."""
    cluster, (new, _) = situation(r, r.choice([*THEMES]))
    new["spec"]["priority"] = r.choice((0, 10, 50))
    if seldom(r):
        new["status"] = {"nominatedNodeName": "n1"}
    for number, pod in enumerate(cluster["pods"]):
        _prepare(r, pod, number)
    cluster["poddisruptionbudgets"] = [
        budget | {"metadata": {"name": f"b{n}", **budget["metadata"]}} for n, budget in enumerate(some(r, _budget))
    ]
    return {"cluster": cluster, "pod": new, "changes": list_changes(r, cluster, new)}


def list_changes(r, cluster, new):
    """Return changes of the pod to place, and of objects in the cluster."""
    here = [pod for pod in cluster["pods"] if pod["spec"].get("nodeName") and pod["status"]["phase"] == "Running"]
    changes = [{"resource": "pods", "old": new, "new": _changed(r, new)}]
    changes += [_change(r, "nodes", r.choice(cluster["nodes"]), _changed_node) for _ in range(3)]
    changes += [_change(r, "pods", r.choice(here), _changed) for _ in range(3) if here]
    for kind in ("persistentvolumes", "persistentvolumeclaims", "csinodes", "csistoragecapacities"):
        if kind in cluster:
            changes.append(_change(r, kind, r.choice(cluster[kind]), _relabelled))
    return changes


def _prepare(r, pod, number):
    pod["spec"]["priority"] = r.choice((0, 0, 5, 100))
    pod["status"]["startTime"] = r.choice(TIMES)
    if number == 0 and seldom(r):  # it waits for room
        pod["metadata"].pop("deletionTimestamp", None)
        pod["status"] |= {"nominatedNodeName": pod["spec"].pop("nodeName"), "phase": "Pending"}


def _budget(r):
    metadata, allowed = {"namespace": r.choice(("default", "other"))}, r.choice((0, 1, 2))
    return {
        "metadata": metadata,
        "spec": {"selector": {} if seldom(r) else selector(r)},
        "status": {"disruptionsAllowed": allowed},
    }


def _change(r, resource, value, changed):
    """The object comes, goes, or becomes another one."""
    old, new = r.choice(((None, value), (value, None), (value, changed(r, value))))
    return {"resource": resource, "old": old, "new": new}


def _relabelled(r, value):
    value = deepcopy(value)
    value["metadata"]["labels"] = {ZONE: r.choice("ab")}
    return value


def _changed(r, pod):
    """Other labels, tolerations, requests or status."""
    pod = deepcopy(pod)
    kind = r.randrange(4)
    if kind == 0:
        pod["metadata"]["labels"] = labels(r, POD_LABELS)
    elif kind == 1:
        pod["spec"]["tolerations"] = [*pod["spec"].get("tolerations", ()), {"operator": "Exists"}]
    elif kind == 2:
        for container in pod["spec"]["containers"]:
            container["resources"] = {"requests": {"cpu": r.choice(("0", "1"))}}
    else:
        pod["status"] = {**pod.get("status", {}), "conditions": [{"type": "PodScheduled", "status": "False"}]}
    return pod


def _changed_node(r, node):
    """Other labels, taints, sizes or conditions."""
    node = deepcopy(node)
    kind = r.randrange(5)
    if kind == 0:
        node["metadata"]["labels"] = {HOSTNAME: node["metadata"]["name"], ZONE: r.choice("ab"), "disk": r.choice(("ssd", "hdd"))}
    elif kind == 1:
        node["spec"] = taints(r)
    elif kind == 2:
        node["spec"] = {**node["spec"], "unschedulable": not node["spec"].get("unschedulable")}
    elif kind == 3:
        node["status"]["allocatable"] = {**node["status"]["allocatable"], "cpu": r.choice(("1", "2", "8"))}
    else:
        node["status"]["conditions"] = [{"type": "Ready", "status": r.choice(("True", "False"))}]
    return node
