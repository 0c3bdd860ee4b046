"""Guarantees of the controllers."""

import time
from datetime import UTC, datetime, timedelta

from benchmarks.real_guarantees.cluster import Cluster, Json, Outcome, eventually, pod_spec, require, template, wait

SELECTOR = {"matchLabels": {"app": "a"}}
LEADERS = {"manager": "second", "second": "manager"}
"""Each leader with its rival."""


def start_job(cluster: Cluster, name: str, parallelism: int) -> tuple[str, str]:
    """Creates a Job in a namespace of its own, and returns the paths of it and of its pods."""
    pods, jobs = cluster.namespace(name) + "/pods", f"/apis/batch/v1/namespaces/{name}/jobs"
    counts = {"parallelism": parallelism, "completions": 50, "backoffLimit": 50}
    cluster.create(jobs, "a", spec={**counts, "template": template(restartPolicy="Never")})
    return f"{jobs}/a", pods


def peak(cluster: Cluster, path: str, version: str) -> int:
    """The most active pods, or the highest sum of the replicas of ReplicaSets, in the history of a collection."""
    sizes, highest = {}, 0
    for event in cluster.history(path, version):
        each = event["object"]
        if each["kind"] == "Pod":
            size = int(each["status"]["phase"] in ("Pending", "Running") and "deletionTimestamp" not in each["metadata"])
        else:
            size = each["spec"]["replicas"]
        sizes[each["metadata"]["uid"]] = 0 if event["type"] == "DELETED" else size
        highest = max(highest, sum(sizes.values()))
    return highest


def now(cluster: Cluster) -> str:
    return str(cluster.get("/api/v1/namespaces")["metadata"]["resourceVersion"])


def wait_for_write(cluster: Cluster, user: str, verb: str, path: str) -> None:
    """Waits until the audit log proves that a leader takes part in an experiment."""
    wait(lambda: any(code < 300 for code in cluster.audited(user, verb, path)))


def job_recovers(cluster: Cluster) -> Outcome:
    """Fails a pod on a node whose clock is a year ahead. The leader stays, since a new one forgets the backoff."""

    def is_replaced(name: str, days: int) -> bool:
        job, pods = start_job(cluster, name, 1)
        wait(lambda: cluster.active(pods))
        ended = {"exitCode": 1, "finishedAt": f"{datetime.now(UTC) + timedelta(days):%Y-%m-%dT%H:%M:%SZ}"}
        statuses = [{"name": "main", "state": {"terminated": ended}}]
        cluster.set_ready(cluster.active(pods)[0], "False", phase="Failed", containerStatuses=statuses)
        wait(lambda: cluster.get(job)["status"].get("failed"))
        time.sleep(11)  # The first backoff is ten seconds.
        cluster.patch(job, metadata={"annotations": {"sync": "again"}})  # This makes the controller sync, as a resync would.
        return eventually(lambda: cluster.active(pods))

    right, ahead = is_replaced("right-clock", 0), is_replaced("clock-ahead", 365)
    return Outcome(not right, f"replaced with a right clock: {right}; with one ahead: {ahead}", not ahead)


def churn_job(cluster: Cluster, name: str) -> tuple[str, int]:
    """Suspends and resumes a Job and ends pods, while one of two leaders is paused. Returns the pods and their peak."""
    version = now(cluster)
    job, pods = start_job(cluster, name, 3)
    succeeded = {"status": {"phase": "Succeeded"}}
    for paused in ("second", "manager", "second"):
        wait(lambda: len(cluster.active(pods)) == 3)
        with cluster.paused(paused):
            wait(lambda: any(cluster.code("PATCH", f"{pod}/status", succeeded) == 200 for pod in cluster.active(pods)))
            for suspend in (True, False):
                cluster.patch(job, spec={"suspend": suspend})
                time.sleep(1.5)
            wait_for_write(cluster, LEADERS[paused], "create", pods)
    wait(lambda: len(cluster.active(pods)) == 3)
    return pods, peak(cluster, pods, version)


def active_pods_are_bounded(cluster: Cluster) -> Outcome:
    """Runs a Job under two leaders."""
    _, most = churn_job(cluster, "job-bound")
    return Outcome(most > 3 * len(LEADERS), f"at most {most} active pods, parallelism 3, both leaders have created some")


def creations_follow_events(cluster: Cluster) -> Outcome:
    """Counts each leader's creations against the pods that have ended or were deleted."""
    pods, _ = churn_job(cluster, "job-events")
    created = [len(cluster.audited(user, "create", pods)) for user in LEADERS]
    events = sum(created) - len(cluster.active(pods))
    return Outcome(max(created) > 3 + events, f"creations by leader: {created}, parallelism 3, {events} pods gone")


def pods_are_bounded(cluster: Cluster) -> Outcome:
    """Scales a ReplicaSet down and up under each leader alone, and then quickly while the second is paused."""
    pods, sets = cluster.namespace("replicas") + "/pods", "/apis/apps/v1/namespaces/replicas/replicasets"
    version = now(cluster)
    cluster.create(sets, "a", spec={"replicas": 4, "selector": SELECTOR, "template": template()})

    def scale(replicas: int) -> None:
        cluster.patch(f"{sets}/a", spec={"replicas": replicas})
        wait(lambda: len(cluster.active(pods)) == replicas)

    scale(4)
    for leader, rival in LEADERS.items():
        with cluster.paused(rival):
            scale(0)
            scale(4)
            wait_for_write(cluster, leader, "create", pods)
    for _ in range(3):
        time.sleep(1)
        with cluster.paused("second"):
            for replicas in (0, 4, 1, 4):
                cluster.patch(f"{sets}/a", spec={"replicas": replicas})
                time.sleep(0.2)
    most = peak(cluster, pods, version)
    return Outcome(most > 4 * len(LEADERS), f"at most {most} active pods, replicas 4, both leaders have created some")


def surge_is_bounded(cluster: Cluster) -> Outcome:
    """Overlaps rollouts, rolls back, changes the strategy and deletes a ReplicaSet, slowly enough for fresh caches."""
    cluster.namespace("surge")
    apps, version = "/apis/apps/v1/namespaces/surge", now(cluster)
    rolling = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
    recreate = {"type": "Recreate", "rollingUpdate": None}
    cluster.create(
        f"{apps}/deployments", "a", spec={"replicas": 4, "selector": SELECTOR, "template": template(), "strategy": rolling}
    )

    def is_synced() -> bool:
        deployment = cluster.get(f"{apps}/deployments/a")
        return bool(deployment["status"].get("observedGeneration") == deployment["metadata"]["generation"])

    wait(is_synced, 120)
    for hostname, strategy in (("b", rolling), ("c", rolling), ("b", recreate), ("c", rolling), ("d", rolling)):
        time.sleep(3)
        cluster.patch(f"{apps}/deployments/a", spec={"template": template(hostname=hostname), "strategy": strategy})
        wait(is_synced)
    time.sleep(3)
    largest = max(cluster.items(f"{apps}/replicasets"), key=lambda each: each["spec"]["replicas"])
    cluster.call("DELETE", f"{apps}/replicasets/{largest['metadata']['name']}?propagationPolicy=Foreground")
    time.sleep(3)
    most = peak(cluster, f"{apps}/replicasets", version)
    require(most >= 5, "no rollout has used its surge")
    return Outcome(most > 5, f"the sizes added up to at most {most}, and replicas + maxSurge is 5")


def pods_count_once(cluster: Cluster) -> Outcome:
    """Selects pods by a repeated value, lets one flap, and evicts it twice, under two leaders."""
    pods, budgets = cluster.namespace("budget") + "/pods", "/apis/policy/v1/namespaces/budget/poddisruptionbudgets"
    selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["a", "a"]}]}
    version = cluster.create(budgets, "a", spec={"minAvailable": 2, "selector": selector})["metadata"]["resourceVersion"]
    with cluster.paused("manager"):
        for name in "abc":
            cluster.create(pods, name, {"labels": {"app": "a"}, "finalizers": ["example.com/keep"]}, spec=template()["spec"])
            cluster.set_ready(f"{pods}/{name}", phase="Running")
        wait(lambda: cluster.get(f"{budgets}/a")["status"]["disruptionsAllowed"])
        wait_for_write(cluster, "second", "update", budgets)
    for ready in ("False", "True") * 3:
        cluster.set_ready(f"{pods}/a", ready)

    def evict(name: str) -> int:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return cluster.code("POST", f"{pods}/{name}/eviction", eviction)

    with cluster.paused("second"):
        wait(lambda: evict("a") == 201)
        codes = [evict("a"), evict("b")]
        require({*codes} <= {201, 429}, f"the evictions got {codes}")
        wait_for_write(cluster, "manager", "update", budgets)
    statuses = [event["object"]["status"] for event in cluster.history(budgets, version)]
    most = max(each["desiredHealthy"] + each["disruptionsAllowed"] for each in statuses)
    return Outcome(most > 3, f"the sum was at most {most} for 3 pods; further evictions got {codes}")


def owned_by(*owners: Json) -> Json:
    names = [{key: owner["metadata"][key] for key in ("name", "uid")} for owner in owners]
    return {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", **name} for name in names]}


def list_owners(cluster: Cluster, path: str) -> dict[str, list[str]]:
    """The names of the objects of a collection, each with those of its owners."""
    objects = [each["metadata"] for each in cluster.items(path)]
    return {each["name"]: [owner["name"] for owner in each.get("ownerReferences", [])] for each in objects}


def only_abandoned_are_collected(cluster: Cluster) -> Outcome:
    """Gives objects a second owner, a terminating one, and a live one with the finalizer foregroundDeletion."""
    maps = cluster.namespace("owners") + "/configmaps"
    going, live = cluster.create(maps, "going"), cluster.create(maps, "live", {"finalizers": ["foregroundDeletion"]})
    held = cluster.create(maps, "held", {"finalizers": ["example.com/keep"]})
    kept = {"of-two": (going, live), "of-held": (held,), "of-live": (live,), "of-held-and-going": (held, going)}
    for name, owners in {**kept, "control": (going,)}.items():
        cluster.create(maps, name, owned_by(*owners))
    cluster.call("DELETE", f"{maps}/held?propagationPolicy=Background")
    cluster.call("DELETE", f"{maps}/going?propagationPolicy=Foreground")
    # The collector either deletes a dependent, or drops its reference to the deleted owner.
    wait(lambda: all("going" not in owners for owners in list_owners(cluster, maps).values()), 120)
    time.sleep(5)
    left = list_owners(cluster, maps)
    require("control" not in left, "the object without a live owner was not collected")
    lost = [name for name in kept if name not in left]
    return Outcome(bool(lost), f"the control was collected; also collected: {lost}")


def losses_are_bounded(cluster: Cluster) -> Outcome:
    """Gives objects a live owner while the garbage collector is deleting them."""
    maps = cluster.namespace("rescue") + "/configmaps"
    old, new = cluster.create(maps, "old"), cluster.create(maps, "new")
    names = [cluster.create(maps, f"m{n}", owned_by(old))["metadata"]["name"] for n in range(120)]
    cluster.call("DELETE", f"{maps}/old")
    wait(lambda: len(cluster.items(maps)) <= len(names), 120)
    with cluster.paused("manager"):
        rescued = {name for name in names if cluster.code("PATCH", f"{maps}/{name}", {"metadata": owned_by(new)}) == 200}
    cluster.create(maps, "control", owned_by(old))
    wait(lambda: "control" not in list_owners(cluster, maps))
    time.sleep(6)
    lost = len(rescued - {*list_owners(cluster, maps)})
    conflicts = cluster.audited("manager", "delete", maps).count(409)
    require(rescued and (lost or conflicts), f"no deletion has raced with one of {len(rescued)} rescues")
    return Outcome(lost > conflicts, f"{len(rescued)} rescued, {lost} of them deleted, {conflicts} conflicts")


def claims_are_satisfied(cluster: Cluster) -> Outcome:
    """Offers a claim volumes that each miss in one respect, and then one that fits."""
    claims, labels = cluster.namespace("volumes") + "/persistentvolumeclaims", {"labels": {"app": "a"}}
    common = {"accessModes": ["ReadWriteOnce", "ReadOnlyMany"], "storageClassName": "fast"}
    fitting = {**common, "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/none"}}
    misses: dict[str, Json] = {
        "small": {"capacity": {"storage": "1073741823500m"}},
        "modes": {"accessModes": ["ReadWriteMany", "ReadOnlyMany"]},
        "block": {"volumeMode": "Block"},
        "class": {"storageClassName": "slow"},
        "attributes": {"volumeAttributesClassName": "x", "hostPath": None, "csi": {"driver": "d", "volumeHandle": "h"}},
    }
    for name, change in misses.items():
        cluster.create("/api/v1/persistentvolumes", name, labels, spec=fitting | change)
    cluster.create("/api/v1/persistentvolumes", "unlabelled", spec=fitting)
    cluster.create(claims, "a", spec={**common, "selector": SELECTOR, "resources": {"requests": {"storage": "1Gi"}}})
    wait(lambda: all(each["status"]["phase"] != "Pending" for each in cluster.items("/api/v1/persistentvolumes")), 120)
    time.sleep(17)
    cluster.create("/api/v1/persistentvolumes", "fitting", labels, spec=fitting | {"capacity": {"storage": "2Gi"}})
    wait(lambda: cluster.get(f"{claims}/a")["spec"].get("volumeName"))
    volume = cluster.get(f"{claims}/a")["spec"]["volumeName"]
    return Outcome(volume != "fitting", f"bound to the volume {volume}")


def slices_recover(cluster: Cluster) -> Outcome:
    """Selects pods that share an address, lack the named port, are terminating, or have two families."""
    space = cluster.namespace("slices")
    cluster.node("serving")
    cluster.create(f"{space}/services", "a", spec={"selector": {"app": "a"}, "ports": [{"port": 80, "targetPort": "web"}]})
    addresses = {"a": ["10.1.0.1"], "twin": ["10.1.0.1"], "dual": ["fd00::1", "10.1.0.2"], "leaving": ["10.1.0.3"]}
    for name, ips in addresses.items():
        cluster.create(f"{space}/pods", name, {"labels": {"app": "a"}}, spec=pod_spec(nodeName="serving"))
        cluster.set_ready(f"{space}/pods/{name}", phase="Running", podIP=ips[0], podIPs=[{"ip": ip} for ip in ips])
    cluster.call("DELETE", f"{space}/pods/leaving")
    cluster.set_ready(f"{space}/pods/twin", "False")

    def listed() -> list[tuple[str, bool]]:
        slices = cluster.items("/apis/discovery.k8s.io/v1/namespaces/slices/endpointslices")
        return sorted((e["targetRef"]["name"], e["conditions"]["ready"]) for s in slices for e in s["endpoints"] or [])

    right = eventually(lambda: listed() == [("a", True), ("dual", True), ("leaving", False), ("twin", False)])
    return Outcome(not right, f"listed: {listed()}")
