"""Random cases with rarer fields, configurations and changes than those of cases.py. Each move edits a case in place."""

from copy import deepcopy

from kubeproof.impl.scheduler.configuration import API_VERSION, KIND
from tests.impl.scheduler import clusters
from tests.impl.scheduler.clusters import HOSTNAME, NODE_LABELS, POD_LABELS, REQUIRED, ZONE, labels, maybe, seldom, some
from tests.impl.scheduler.original import cases, volume_corners

GPU = "example.com/gpu"
SCORED = ("cpu", "memory", "ephemeral-storage", GPU, "hugepages-2Mi")


def make_case(r):
    """Return a case with up to three moves, or one about volumes."""
    kind = r.randrange(20)
    if kind == 0:
        case, profile = volume_corners.make_binding(r)
    elif kind == 1:
        case, profile = volume_corners.make_migration(r)
    elif kind < 7:
        case, profile = volume_corners.make_filtering(r)
    else:
        case, profile = cases.case(r), {"pluginConfig": []}
        for pod in _list_pods(case):
            pod["metadata"]["uid"] = f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
        for move in r.sample(MOVES, r.randint(1, 3)):
            move(r, case, profile)
        _add_changes(r, case)
        if any("defaultConstraints" in entry["args"] for entry in profile["pluginConfig"]):
            case["changes"] = []  # The reference retries such a pod more often (impl/scheduler/__init__.py).
    return case | {"configuration": {"apiVersion": API_VERSION, "kind": KIND, "profiles": [profile]}}


def _configure(profile, plugin, **arguments):
    profile["pluginConfig"].append({"name": plugin, "args": arguments})


def _list_pods(case):
    return [case["pod"], *case["cluster"]["pods"]]


def _request(r):
    amounts = {"cpu": ("100m", "1"), "memory": ("1Gi", "3Gi"), "ephemeral-storage": ("1Gi", "3Gi"), GPU: ("0", "1", "2")}
    return {"requests": maybe(r, **amounts)}


def _score_resources(r, case, profile):
    for pod in _list_pods(case):
        pod["spec"]["containers"][0]["resources"] = _request(r)
    for node in case["cluster"]["nodes"]:
        node["status"]["allocatable"] |= {"ephemeral-storage": r.choice(("2Gi", "9Gi")), GPU: r.choice("144")}
    names = r.sample(SCORED, r.randint(1, 4))
    strategy = {
        "type": r.choice(("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")),
        "resources": [{"name": name, "weight": r.randint(1, 3)} for name in names],
    }
    if strategy["type"] == "RequestedToCapacityRatio":
        shape = [{"utilization": percent, "score": r.randint(0, 10)} for percent in (10, 40, 80)]
        strategy["requestedToCapacityRatio"] = {"shape": shape}
    ignored = maybe(r, ignoredResources=([GPU],), ignoredResourceGroups=(["example.com"],)) if seldom(r) else {}
    _configure(profile, "NodeResourcesFit", scoringStrategy=strategy, **ignored)
    _configure(profile, "NodeResourcesBalancedAllocation", resources=[{"name": name, "weight": 1} for name in names])


def _add_node_affinity(r, _case, profile):
    _configure(profile, "NodeAffinity", addedAffinity=clusters.node_affinity(r)["affinity"]["nodeAffinity"])


def _name_nodes(r, case, _profile):
    def name_node(r):
        return {"key": "metadata.name", "operator": "In", "values": [r.choice(clusters.NODES)]}

    terms = some(r, lambda r: {"matchFields": some(r, name_node, 1)}, 1)
    case["pod"]["spec"].setdefault("affinity", {})["nodeAffinity"] = {REQUIRED: {"nodeSelectorTerms": terms}}


def _weigh_pod_affinity(r, case, profile):
    for pod in _list_pods(case):
        if r.randint(0, 1):
            pod["spec"] |= clusters.pod_affinity(r)
    arguments = maybe(r, hardPodAffinityWeight=(0, 50), ignorePreferredTermsOfExistingPods=(True,))
    _configure(profile, "InterPodAffinity", **arguments)


def _spread(r, case, _profile):
    case["pod"]["spec"] |= clusters.constraints(r)


def _spread_by_owner(r, case, profile):
    metadata = case["pod"]["metadata"]
    version, kind = r.choice((("v1", "ReplicationController"), ("apps/v1", "ReplicaSet"), ("apps/v1", "StatefulSet")))
    metadata["ownerReferences"] = [{"apiVersion": version, "kind": kind, "name": "owner", "uid": "owner", "controller": True}]
    spec = {"selector": {"app": "db"} if version == "v1" else clusters.selector(r)}
    case["cluster"][f"{kind.lower()}s"] = [{"metadata": {"name": "owner", "namespace": "default"}, "spec": spec}]
    case["cluster"]["services"].append({"metadata": {"name": "external", "namespace": "default"}, "spec": {}})
    if r.randint(0, 1):
        action = r.choice(("DoNotSchedule", "ScheduleAnyway"))
        constraint = {"maxSkew": 1, "topologyKey": r.choice((ZONE, HOSTNAME)), "whenUnsatisfiable": action}
        _configure(profile, "PodTopologySpread", defaultingType="List", defaultConstraints=[constraint])


def _omit_preparation(r, _case, profile):
    """These plugins compute what their earlier extension point would have prepared."""
    choices = {"preFilter": ["NodeAffinity"], "preScore": ["NodeAffinity", "NodeResourcesFit", "NodeResourcesBalancedAllocation"]}
    profile["plugins"] = {point: {"disabled": [{"name": r.choice(names)}]} for point, names in choices.items()}


def _omit_filters(r, _case, profile):
    if seldom(r):
        profile["plugins"] = {"filter": {"disabled": [{"name": "*"}]}}


def _crowd(r, case, _profile):
    """Leave no node free, so that only preemption helps."""
    cluster, pod = case["cluster"], case["pod"]
    for node in cluster["nodes"]:
        node["status"]["allocatable"]["pods"] = r.choice("112")
    pod["spec"] |= {"priority": 50} | ({"preemptionPolicy": "Never"} if seldom(r) else {})
    pod |= maybe(r, status=[{"nominatedNodeName": r.choice(("n1", "n1", "n4"))}])
    for other in cluster["pods"]:
        other["spec"]["priority"] = r.choice((0, 5, 5))
        if "deletionTimestamp" in other["metadata"]:
            reason = r.choice(("PreemptionByScheduler", "EvictionByEvictionAPI"))
            other["status"]["conditions"] = [{"type": "DisruptionTarget", "status": "True", "reason": reason}]
    for budget in cluster["poddisruptionbudgets"]:
        budget["status"] |= maybe(r, disruptedPods=[dict.fromkeys(("p0", "p1"), cases.TIMES[0])])


def _share_ports(r, case, _profile):
    for pod in _list_pods(case):
        for container in (*pod["spec"]["containers"], *pod["spec"].get("initContainers", ())):
            container["ports"] = [{"containerPort": 80} | maybe(r, hostPort=(80,))]


def _request_for_pod(r, case, _profile):
    for pod in _list_pods(case):
        pod["spec"] |= maybe(r, resources=[{"requests": {"memory": "1Gi"}}])


def _gate(r, case, _profile):
    if seldom(r):
        case["pod"]["spec"]["schedulingGates"] = [{"name": "example.com/quota"}]


def _enlarge_images(_r, case, _profile):
    for node in case["cluster"]["nodes"]:
        for image in node["status"]["images"]:
            image["sizeBytes"] *= 10


MOVES = (
    _score_resources,
    _add_node_affinity,
    _name_nodes,
    _weigh_pod_affinity,
    _spread,
    _spread_by_owner,
    _omit_preparation,
    _omit_filters,
    _crowd,
    _share_ports,
    _request_for_pod,
    _gate,
    _enlarge_images,
)


def _add_changes(r, case):
    """Draw the changes anew, since the moves have edited their objects."""
    changes = case["changes"] = cases.list_changes(r, case["cluster"], case["pod"])
    for old in _list_pods(case):
        if old.get("status", {}).get("phase") == "Succeeded":
            continue  # The scheduler does not watch it.
        if old is not case["pod"] and "nodeName" not in old["spec"]:
            changes.append({"resource": "pods", "old": old, "new": None})
            continue
        new = deepcopy(old)
        if "schedulingGates" in old["spec"]:
            del new["spec"]["schedulingGates"]
        elif r.randint(0, 1):
            new["spec"]["containers"][0]["resources"] = _request(r)
        else:
            new["metadata"]["labels"] = labels(r, POD_LABELS)
        changes.append({"resource": "pods", "old": old, "new": new})
    for old in case["cluster"]["nodes"]:
        new = deepcopy(old)
        if r.randint(0, 1):
            new["status"]["allocatable"][r.choice((*SCORED, "pods"))] = r.choice(("1", "16Gi"))
        else:
            new["metadata"] |= maybe(r, labels=[labels(r, NODE_LABELS)], annotations=[{"example.com/rack": "1"}])
        changes.append({"resource": "nodes", "old": old, "new": new})
