"""Random small clusters with a pod to place, each about one theme. Few labels, sizes and names let objects meet often.

`r` has the methods of random.Random. A test gets it from hypothesis, which can then make a cluster smaller.
"""

ZONE, HOSTNAME = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
NODES = ("n1", "n2", "n3", "n4")
NAMESPACES = {"default": {"team": "a"}, "other": {"team": "b"}, "bare": {}}
POD_LABELS = {"app": ("web", "db"), "version": ("1", "2")}
NODE_LABELS = {ZONE: ("a", "b"), "disk": ("ssd", "hdd"), "cores": ("4", "16", "many")}
REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
MIB = 2**20
IMAGES = {"images.example.com/web:1": 300 * MIB, "images.example.com/db:latest": 900 * MIB, "tiny:latest": MIB}
EFFECTS = ("NoSchedule", "NoExecute", "PreferNoSchedule")


def some(r, make, least=0, most=2):
    return [make(r) for _ in range(r.randint(least, most))]


def maybe(r, **choices):
    """Each field with the probability 1/2, and one of its values."""
    return {name: r.choice(values) for name, values in choices.items() if r.randint(0, 1)}


def seldom(r):
    return r.randint(0, 4) == 4


# ---- labels and selectors


def labels(r, values):
    """The first label is seldom missing, the others often are."""
    first, *others = values
    return ({} if seldom(r) else {first: r.choice(values[first])}) | maybe(r, **{key: values[key] for key in others})


def expression(r, values):
    key, operator = r.choice([*values]), r.choice(("In", "NotIn", "Exists", "DoesNotExist"))
    chosen = {} if operator in ("Exists", "DoesNotExist") else {"values": some(r, lambda r: r.choice(values[key]), 1)}
    return {"key": key, "operator": operator} | chosen


def selector(r, values=POD_LABELS):
    if not seldom(r):
        key = next(iter(values))
        return {"matchLabels": {key: r.choice(values[key])}}
    return {"matchExpressions": some(r, lambda r: expression(r, values))}


def node_term(r):
    expressions = some(r, lambda r: expression(r, NODE_LABELS))
    if seldom(r):
        expressions.append({"key": "cores", "operator": r.choice(("Gt", "Lt")), "values": [r.choice(("4", "8"))]})
    names = {"key": "metadata.name", "operator": r.choice(("In", "NotIn")), "values": [r.choice(NODES)]}
    return {"matchExpressions": expressions, "matchFields": [names] if seldom(r) else []}


def pod_term(r):
    scope = {}
    if seldom(r):
        scope = maybe(r, namespaces=[[each] for each in NAMESPACES], namespaceSelector=[selector(r, {"team": ("a", "b")})])
    return {"topologyKey": r.choice((ZONE, HOSTNAME, "disk")), "labelSelector": selector(r)} | scope


def weighted(r, name, make):
    return some(r, lambda r: {"weight": r.choice((1, 10, 100)), name: make(r)})


# ---- what each theme adds to containers, to all pods, to the new pod, and to nodes


def nothing(_r):
    return {}


def requests(r):
    amounts = maybe(r, cpu=("0", "100m", "1", "1500m", "5"), memory=("0", "1Gi", "1M"))
    return {"resources": {"requests": amounts | ({"example.com/gpu": "1"} if seldom(r) else {})}}


def resize(r):
    """What a container has that is being resized."""
    pending = {"type": "PodResizePending", "reason": r.choice(("Infeasible", "Deferred"))}
    container = requests(r) | maybe(r, allocatedResources=({"cpu": "2"}, {"memory": "1Gi"}))
    return {"containerStatuses": [container | {"name": "containers-0"}], "conditions": [pending] * seldom(r)} if seldom(r) else {}


def host_ports(r):
    return {"ports": some(r, host_port, 1)}


def host_port(r):
    more = maybe(r, hostIP=("0.0.0.0", "192.0.2.1", "::"), protocol=("TCP", "UDP"))
    return {"containerPort": 80, "hostPort": r.choice((80, 81, 82, 83))} | more


def image(r):
    return {"image": r.choice(("images.example.com/web:1", "images.example.com/db", "tiny"))}


def pod_level_requests(r):
    return maybe(r, overhead=[{"cpu": "250m"}], resources=[{"requests": {"cpu": "1"}}, {"requests": {"cpu": "2"}}])


def pod_affinity(r):
    def terms():
        required = {REQUIRED: some(r, pod_term, 1)} if r.randint(0, 1) else {}
        return required | {PREFERRED: weighted(r, "podAffinityTerm", pod_term)}

    return {"affinity": {kind: terms() for kind in ("podAffinity", "podAntiAffinity") if r.randint(0, 1)}}


def volumes_of_pod(r):
    def volume(r):
        if seldom(r):
            return {"gcePersistentDisk": {"pdName": "disk", "readOnly": r.choice((True, False))}}
        return {"persistentVolumeClaim": {"claimName": "absent" if seldom(r) else r.choice(CLAIMS)}}

    return {"volumes": some(r, volume, 1)}


def node_affinity(r):
    required = {REQUIRED: {"nodeSelectorTerms": some(r, node_term, 1)}} if r.randint(0, 1) else {}
    affinity = required | {PREFERRED: weighted(r, "preference", node_term)}
    return {"affinity": {"nodeAffinity": affinity}} | maybe(r, nodeSelector=({"disk": "ssd"}, {"disk": "hdd"}))


def tolerations(r):
    def toleration(r):
        if r.randint(0, 1):
            return {"key": r.choice(("old", "new"))} | maybe(r, value=("x",))
        return {"operator": "Exists"} | maybe(r, key=("old", "new", "node.kubernetes.io/unschedulable"), effect=EFFECTS)

    return {"tolerations": some(r, toleration)}


def taints(r):
    def taint(r):
        return {"key": r.choice(("old", "new")), "effect": r.choice(EFFECTS)} | maybe(r, value=("x",))

    return {"taints": some(r, taint), "unschedulable": seldom(r)}


def constraints(r):
    def constraint(r):
        always = {"topologyKey": r.choice((ZONE, HOSTNAME, "disk")), "maxSkew": r.choice((1, 2)), "labelSelector": selector(r)}
        policies = maybe(r, nodeAffinityPolicy=("Honor", "Ignore"), nodeTaintsPolicy=("Honor", "Ignore"))
        hard = {"whenUnsatisfiable": "DoNotSchedule"} | maybe(r, minDomains=(1, 2, 3))
        action = hard if r.randint(0, 1) else {"whenUnsatisfiable": "ScheduleAnyway"}
        return always | action | policies | ({"matchLabelKeys": ["version"]} if seldom(r) else {})

    return {"topologySpreadConstraints": some(r, constraint, 1)} | ({"nodeSelector": {"disk": "ssd"}} if seldom(r) else {})


THEMES = {
    "resources": (requests, pod_level_requests, nothing, nothing),
    "ports": (host_ports, nothing, nothing, nothing),
    "images": (image, nothing, nothing, nothing),
    "taints": (nothing, nothing, tolerations, taints),
    "node affinity": (nothing, nothing, node_affinity, nothing),
    "topology spread": (nothing, nothing, constraints, taints),
    "pod affinity": (nothing, pod_affinity, nothing, nothing),
    "volumes": (nothing, volumes_of_pod, nothing, nothing),
}


# ---- objects


def pod(r, name, of_container, of_pod):
    containers = {"containers": some(r, of_container, 1)}
    if of_container is not nothing:
        sidecar = maybe(r, restartPolicy=("Always",))
        containers["initContainers"] = some(r, lambda r: of_container(r) | sidecar)
    for kind, found in containers.items():
        containers[kind] = [each | {"name": f"{kind}-{number}"} for number, each in enumerate(found)]
    metadata = {"name": name, "namespace": "other" if seldom(r) else "default", "labels": labels(r, POD_LABELS)}
    return {"metadata": metadata, "spec": containers | of_pod(r)}


def pod_on_node(r, name, nodes, of_container, of_pod):
    found = pod(r, name, of_container, of_pod)
    found["spec"]["nodeName"] = r.choice(nodes)
    if seldom(r):
        found["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    status = {"phase": "Succeeded" if seldom(r) else "Running"}
    if of_container is requests:
        status |= resize(r)
    return found | {"status": status}


def node(r, name, of_node):
    sizes = {"cpu": r.choice(("2", "4")), "memory": r.choice(("2Gi", "7900M")), "pods": "2" if seldom(r) else "110"}
    held = [each for each in IMAGES if r.randint(0, 1)]
    return {
        "metadata": {"name": name, "labels": labels(r, NODE_LABELS) | {HOSTNAME: name}},
        "spec": of_node(r),
        "status": {
            "allocatable": sizes | maybe(r, **{"example.com/gpu": ("0", "1")}),
            "images": [{"names": [each], "sizeBytes": IMAGES[each]} for each in held],
        },
    }


# ---- volumes

CLAIMS = ("c1", "c2", "c3")
LATE = "WaitForFirstConsumer"
CLASSES = {
    "immediate": {"provisioner": "csi.example.com", "volumeBindingMode": "Immediate"},
    "late": {"provisioner": "csi.example.com", "volumeBindingMode": LATE},
    "tracked": {"provisioner": "tracked.example.com", "volumeBindingMode": LATE},
    "manual": {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": LATE},
}


def claim(r, name):
    """A claim that is bound, or waits for its pod; seldom one that nobody can use."""
    mode = "ReadWriteOncePod" if seldom(r) else "ReadWriteOnce"
    storage_class = r.choice(("immediate", "unknown") if seldom(r) else ("late", "tracked", "manual"))
    metadata = {"name": name, "namespace": "default"}
    size = {"requests": {"storage": r.choice(("1Gi", "5Gi"))}}
    spec = {"accessModes": [mode], "resources": size, "storageClassName": storage_class}
    if r.randint(0, 1):
        metadata["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
        spec["volumeName"] = "gone" if seldom(r) else r.choice(("v1", "v2", "v3"))
    elif seldom(r):
        metadata["annotations"] = {"volume.kubernetes.io/selected-node": "n1"}
    return {"metadata": metadata, "spec": spec}


def volume(r, name):
    spec = {"capacity": {"storage": r.choice(("1Gi", "3Gi", "9Gi"))}, "accessModes": ["ReadWriteOnce"]}
    spec |= maybe(r, storageClassName=("late", "manual"), csi=({"driver": "csi.example.com", "volumeHandle": name},))
    if r.randint(0, 1):
        spec["nodeAffinity"] = {
            "required": {"nodeSelectorTerms": [{"matchExpressions": [expression(r, {"disk": ("ssd", "hdd")})]}]}
        }
    metadata = {"name": name, "labels": maybe(r, **{ZONE: ("a", "b", "a__b")})}
    return {"metadata": metadata, "spec": spec, "status": {"phase": r.choice(("Available", "Bound"))}}


def csi_node(name, limit):
    drivers = [{"name": "csi.example.com", "nodeID": name, "allocatable": {"count": limit}}]
    return {"metadata": {"name": name}, "spec": {"drivers": drivers}}


def storage(r):
    """All objects about volumes."""
    capacity = {"storageClassName": "tracked", "capacity": "2Gi", "nodeTopology": {"matchLabels": {ZONE: "a"}}}
    return {
        "persistentvolumeclaims": [claim(r, name) for name in CLAIMS],
        "persistentvolumes": [volume(r, name) for name in ("v1", "v2", "v3")],
        "storageclasses": [{"metadata": {"name": name}} | each for name, each in CLASSES.items()],
        "csinodes": [csi_node("n1", 1), csi_node("n2", 2)],
        "csidrivers": [{"metadata": {"name": "tracked.example.com"}, "spec": {"storageCapacity": True}}],
        "csistoragecapacities": [{"metadata": {"name": "tracked", "namespace": "default"}} | capacity],
    }


def situation(r, theme):
    """A cluster, as lists of objects by resource name, and two pods to place in it."""
    of_container, of_pod, of_new_pod, of_node = THEMES[theme]
    names = NODES[: r.randint(1, len(NODES))]
    cluster = {
        "nodes": [node(r, name, of_node) for name in names],
        "pods": [pod_on_node(r, f"p{number}", names, of_container, of_pod) for number in range(r.randint(0, 6))],
        "namespaces": [{"metadata": {"name": name, "labels": each}} for name, each in NAMESPACES.items()],
        "services": [{"metadata": {"name": "web", "namespace": "default"}, "spec": {"selector": {"app": "web"}}}],
    }
    new = [pod(r, "new", of_container, of_pod) for _ in range(2)]
    return cluster | (storage(r) if theme == "volumes" else {}), [each | {"spec": each["spec"] | of_new_pod(r)} for each in new]
