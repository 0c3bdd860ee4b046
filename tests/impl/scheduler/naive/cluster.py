"""A cluster as lists of plain objects, and how much its pods request."""

from collections import Counter
from fractions import Fraction

from tests.impl.scheduler.naive.objects import amount, name, whole

DEFAULTS = {"cpu": Fraction(1, 10), "memory": Fraction(200 * 2**20)}
"""A container without a request counts as this for NodeResourcesFit's score (R7)."""


class Cluster(dict):
    """Lists of objects by resource name. A missing list is empty, and finished pods do not exist (C6)."""

    def __missing__(self, key):
        return []

    def on(self, node):
        """The pods on a node."""
        return [each for each in self.pods() if each["spec"]["nodeName"] == name(node)]

    def pods(self):
        """The pods on nodes."""
        return [
            each
            for each in self["pods"]
            if each["spec"].get("nodeName") and (each.get("status") or {}).get("phase") not in ("Succeeded", "Failed")
        ]

    def find(self, resource, wanted, within=None):
        """The object with this name, or None."""
        return next(
            (each for each in self[resource] if name(each) == wanted and each["metadata"].get("namespace", within) == within),
            None,
        )


def largest(*parts):
    """The largest amount of each resource. One that is 0 stays."""
    return Counter({key: max(each.get(key, 0) for each in parts) for each in parts for key in each})


def requests(pod, defaults=None, pod_level=True):
    """A pod's requests in whole units, by name of the resource (R2 to R4)."""
    spec, status = pod["spec"], pod.get("status") or {}
    statuses = {each["name"]: each for each in status.get("containerStatuses", []) + status.get("initContainerStatuses", [])}
    is_infeasible = any(
        (each["type"], each.get("reason")) == ("PodResizePending", "Infeasible") for each in status.get("conditions", [])
    )

    def of(container, with_status=True):
        amounts = [(container.get("resources") or {}).get("requests") or {}]
        actual = statuses.get(container["name"], {}) if with_status else {}
        if actual.get("resources"):
            amounts = amounts * (not is_infeasible) + [
                actual["resources"].get("requests", {}),
                actual.get("allocatedResources", {}),
            ]
        parsed = [{key: amount(value) for key, value in each.items()} for each in amounts]
        return Counter((defaults or {}) | largest(*parsed))

    def plus(*parts):
        return Counter({key: sum(each[key] for each in parts) for each in parts for key in each})

    stay = plus(*map(of, spec["containers"]))
    before, peaks = Counter(), []
    for container in spec.get("initContainers") or []:
        is_sidecar = container.get("restartPolicy") == "Always"
        peaks.append(plus(before, of(container, is_sidecar)))
        if is_sidecar:
            before = peaks[-1]
    total = largest(plus(stay, before), *peaks)
    if pod_level:
        for key, value in (spec.get("resources") or {}).get("requests", {}).items():
            if key in ("cpu", "memory") or key.startswith("hugepages-"):
                total[key] = amount(value)
    total = plus(total, Counter({key: amount(value) for key, value in (spec.get("overhead") or {}).items()}))
    return Counter({key: whole(key, value) for key, value in total.items()})


def requests_with_defaults(pod):
    """The requests of a pod on a node, with defaults for what is missing (R7, R8)."""
    has_pod_level = bool((pod["spec"].get("resources") or {}).get("requests"))
    given = requests(pod)
    return requests(pod, {key: value for key, value in DEFAULTS.items() if not (has_pod_level and key in given)})


def allocatable(node):
    return Counter({key: whole(key, amount(value)) for key, value in (node["status"].get("allocatable") or {}).items()})
