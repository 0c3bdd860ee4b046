"""The scores, each written from the documented facts. They are multiplied by their weights."""

from collections import Counter
from fractions import Fraction
from math import log

from tests.impl.scheduler.naive.cluster import DEFAULTS, allocatable, requests, requests_with_defaults
from tests.impl.scheduler.naive.filters import admits, constraints, counted, matches, terms
from tests.impl.scheduler.naive.objects import labels, matches_term, name, namespace, selects, truncated, untolerated

MIB = 2**20
ZONE, HOSTNAME = "topology.kubernetes.io/zone", "kubernetes.io/hostname"


def taint_toleration(_cluster, pod, nodes):
    tolerations = [each for each in pod["spec"].get("tolerations") or [] if each.get("effect", "") in ("", "PreferNoSchedule")]
    careful = {"spec": {"tolerations": tolerations}}
    counts = [len(untolerated(careful, node, ["PreferNoSchedule"])) for node in nodes]
    return [100 - 100 * each // max(counts) if max(counts) else 100 for each in counts]


def node_affinity(_cluster, pod, nodes):
    affinity = (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}
    preferred = affinity.get("preferredDuringSchedulingIgnoredDuringExecution") or []
    sums = [sum(each["weight"] for each in preferred if matches_term(each["preference"], node)) for node in nodes]
    return [100 * each // max(sums) if max(sums) else 0 for each in sums]


def least_allocated(cluster, pod, nodes):
    """R7, R8."""
    wanted, scores = requests(pod, DEFAULTS, pod_level=False), []
    for node in nodes:
        room, used = allocatable(node), sum(map(requests_with_defaults, cluster.on(node)), wanted)
        free = [max(0, room[key] - used[key]) * 100 // room[key] for key in DEFAULTS if room[key]]
        scores.append(sum(free) // len(free) if free else 0)
    return scores


def balanced_allocation(cluster, pod, nodes):
    """R9, R10."""
    wanted = requests(pod)
    if not (wanted["cpu"] or wanted["memory"]):
        return [0 for _ in nodes]
    scores = []
    for node in nodes:
        room, used = allocatable(node), sum(map(requests, cluster.on(node)), Counter())

        def balance(used, room=room):
            shares = [min(1, Fraction(used[key], room[key])) for key in DEFAULTS if room[key]]
            return int((1 - (max(shares) - min(shares)) / 2) * 100) if shares else 100

        scores.append(50 + truncated(Fraction(50 + balance(used + wanted) - balance(used), 2)))
    return scores


def image_locality(cluster, pod, nodes):
    spec = pod["spec"]
    containers = spec["containers"] + (spec.get("initContainers") or [])
    volumes = [each["image"]["reference"] for each in spec.get("volumes") or [] if "image" in each]
    wanted = [
        each if ":" in each.rpartition("/")[2] else f"{each}:latest"
        for each in [*[c.get("image", "") for c in containers], *volumes]
    ]

    def images(node):
        return {each: image["sizeBytes"] for image in node["status"].get("images") or [] for each in image["names"]}

    def size(image):
        sizes = [images(each)[image] for each in cluster["nodes"] if image in images(each)]
        return sizes[0] * len(sizes) // len(cluster["nodes"])

    least, most = 23 * MIB, 1000 * MIB * len(containers)
    sums = [sum(size(image) for image in wanted if image in images(node)) for node in nodes]
    return [100 * (min(max(each, least), most) - least) // (most - least) for each in sums]


def default_constraints(cluster, pod):
    services = [each.get("spec", {}).get("selector") for each in cluster["services"] if namespace(each) == namespace(pod)]
    chosen = [{"matchLabels": each} for each in services if each and selects({"matchLabels": each}, labels(pod))]
    owner = next((each for each in pod["metadata"].get("ownerReferences") or [] if each.get("controller")), {"kind": "None"})
    if owner["kind"] in ("ReplicaSet", "StatefulSet", "ReplicationController"):
        found = cluster.find(f"{owner['kind'].lower()}s", owner["name"], namespace(pod))
        selector = found["spec"].get("selector") if found else None
        if selector:
            chosen.append({"matchLabels": selector} if owner["kind"] == "ReplicationController" else selector)
    parts = {key: value for each in chosen for key, value in (each.get("matchLabels") or {}).items()}
    joined = {"matchLabels": parts, "matchExpressions": [one for each in chosen for one in each.get("matchExpressions") or []]}
    if not any(joined.values()):
        return []
    return [{"topologyKey": key, "maxSkew": skew, "labelSelector": joined} for key, skew in ((HOSTNAME, 3), (ZONE, 5))]


def topology_spread(cluster, pod, nodes):
    is_own = bool(pod["spec"].get("topologySpreadConstraints"))
    soft = [*constraints(pod, "ScheduleAnyway")] if is_own else default_constraints(cluster, pod)
    if not soft:
        return [0 for _ in nodes]

    def takes_part(node):
        return not is_own or all(each["topologyKey"] in labels(node) for each in soft)

    def score(node):
        total = 0.0
        for each in soft:
            key, selector = each["topologyKey"], each["labelSelector"]
            if key not in labels(node):
                continue
            if key == HOSTNAME:
                count, domains = counted(cluster, pod, node, selector), len(scored)
            else:
                same = [other for other in cluster["nodes"] if labels(other).get(key) == labels(node)[key] and takes_part(other)]
                count = sum(counted(cluster, pod, other, selector) for other in same if admits(each, pod, other))
                domains = len({labels(other).get(key, "") for other in scored})
            total += count * log(domains + 2) + each["maxSkew"] - 1
        return int(total + 0.5)

    scored = [each for each in nodes if takes_part(each)]
    sums = [score(each) if takes_part(each) else None for each in nodes]
    known = [each for each in sums if each is not None] or [0]
    most, least = max(known), min(known)
    return [0 if each is None else 100 * (most + least - each) // most if most else 100 for each in sums]


def preferred(pod, kind):
    """The preferred terms of podAffinity or podAntiAffinity, with their weights."""
    affinity = (pod["spec"].get("affinity") or {}).get(kind) or {}
    found = affinity.get("preferredDuringSchedulingIgnoredDuringExecution") or []
    return [(each["podAffinityTerm"], each["weight"]) for each in found]


def pod_affinity(cluster, pod, nodes):
    """A5, A6."""

    def wishes(one):
        return preferred(one, "podAffinity") + [(term, -weight) for term, weight in preferred(one, "podAntiAffinity")]

    sums = Counter()
    for home in cluster["nodes"]:
        for other in cluster.on(home):
            own = [(term, weight) for term, weight in wishes(pod) if matches(cluster, pod, term, other, True)]
            required = [(term, 1) for term in terms(other, "podAffinity")]
            theirs = [(term, weight) for term, weight in wishes(other) + required if matches(cluster, other, term, pod)]
            for term, weight in own + theirs:
                key = term["topologyKey"]
                for node in nodes:
                    if key in labels(home) and labels(node).get(key) == labels(home)[key]:
                        sums[name(node)] += weight
    values = [sums[name(node)] for node in nodes]
    most, least = max(values), min(values)
    return [int(100 * (float(each - least) / float(most - least))) if most > least else 0 for each in values]


SCORES = {
    "TaintToleration": (taint_toleration, 3),
    "NodeAffinity": (node_affinity, 2),
    "NodeResourcesFit": (least_allocated, 1),
    "NodeResourcesBalancedAllocation": (balanced_allocation, 1),
    "ImageLocality": (image_locality, 1),
    "PodTopologySpread": (topology_spread, 2),
    "InterPodAffinity": (pod_affinity, 2),
}


def scores(cluster, pod, nodes):
    """For each node the scores of the plugins, with their weights."""
    columns = {plugin: [weight * each for each in score(cluster, pod, nodes)] for plugin, (score, weight) in SCORES.items()}
    return {name(node): {plugin: column[place] for plugin, column in columns.items()} for place, node in enumerate(nodes)}
