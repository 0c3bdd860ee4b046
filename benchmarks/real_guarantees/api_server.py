"""Guarantees of the API server, and of leader election."""

import json
from concurrent.futures import ThreadPoolExecutor

from benchmarks.real_guarantees.cluster import Cluster, Outcome, eventually, is_any_accepted, require, template, wait

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


def no_lost_update(cluster: Cluster) -> Outcome:
    """Sends outdated versions to subresources, which have update code of their own."""
    space, deployments = cluster.namespace("updates"), "/apis/apps/v1/namespaces/updates/deployments"
    cluster.create(f"{space}/pods", "a", spec=template()["spec"])
    cluster.create(f"{space}/services", "a", spec={"ports": [{"port": 80}]})
    cluster.create(f"{space}/replicationcontrollers", "a", spec={"replicas": 0, "template": template()})
    cluster.create(deployments, "a", spec={"replicas": 0, "selector": {"matchLabels": {"app": "a"}}, "template": template()})
    targets = {
        space: ("", "/status", "/finalize"),
        f"{space}/pods/a": ("", "/status", "/resize", "/ephemeralcontainers"),
        f"{space}/services/a": ("", "/status"),
        f"{space}/replicationcontrollers/a": ("/scale",),
        f"{deployments}/a": ("", "/status", "/scale"),
    }
    codes = []
    for path, subresources in targets.items():
        for number, sub in enumerate(subresources):
            old = cluster.get(path if sub == "/finalize" else path + sub)
            cluster.patch(path, metadata={"annotations": {"write": str(number)}})
            codes.append(cluster.code("PUT", path + sub, old))
            version = {"resourceVersion": old["metadata"]["resourceVersion"]}
            if sub != "/finalize":  # That takes only a PUT.
                codes.append(cluster.code("PATCH", path + sub, {"metadata": version}))
    return Outcome(is_any_accepted(codes, 409), f"outdated writes got {codes}")


def versioned_types_lose_no_update(cluster: Cluster) -> Outcome:
    """Sends a Lease with no version, spellings of zero, a future version, and that of a deleted predecessor."""
    old = cluster.create(LEASES, "versioned")["metadata"]["resourceVersion"]
    cluster.call("DELETE", f"{LEASES}/versioned")
    cluster.create(LEASES, "versioned", spec={"holderIdentity": "unread"})

    def put(version: str) -> int:
        return cluster.code("PUT", f"{LEASES}/versioned", {"metadata": {"name": "versioned", "resourceVersion": version}})

    codes = {version: put(version) for version in ("", "0", "00", old, "999999999")}
    current = cluster.get(f"{LEASES}/versioned")["metadata"]["resourceVersion"]
    require(put(current) == 200, "the same PUT is refused with the current version, too")
    return Outcome(is_any_accepted(codes.values(), 409, 422), f"PUTs by version got {codes}")


def view_has_no_gap(cluster: Cluster) -> Outcome:
    """Reads a watch late, and resumes others, after concurrent writes and a pause of etcd."""
    maps = cluster.namespace("watches") + "/configmaps"
    start = cluster.create(maps, "first")["metadata"]["resourceVersion"]

    def write(number: int) -> int:
        return int(cluster.create(maps, f"m{number}", data={"a": "x" * 20_000})["metadata"]["resourceVersion"])

    with cluster.open("GET", f"{maps}?watch=true&timeoutSeconds=10&resourceVersion={start}") as slow:
        with ThreadPoolExecutor(6) as pool:
            writes = pool.map(write, range(150))
            first = next(writes)
            with cluster.paused("etcd"):
                early = cluster.events(maps, start)
            written = sorted([first, *writes])
        views = [early, [json.loads(line) for line in slow], cluster.events(maps, start)]
    seen = [[int(event["object"]["metadata"]["resourceVersion"]) for event in view] for view in views]
    gap = any(versions != written[: len(versions)] for versions in seen)
    # The server may end a slow watch early, so only the last one must be complete.
    require(gap or (all(seen) and seen[-1] == written), f"the watches got only {[len(each) for each in seen]} events")
    require(gap or len(early) < len(written), "the writes had ended before etcd was paused")
    return Outcome(gap, f"of {len(written)} writes, the watches got {[len(each) for each in seen]}; gap: {gap}")


def a_candidate_leads(cluster: Cluster) -> Outcome:
    """Ends a leader whose Lease lasts longer than the standby's own, without a release."""

    def start(user: str, seconds: int) -> None:
        timing = (f"--leader-elect-lease-duration={seconds}s", "--leader-elect-resource-namespace=default")
        cluster.component(user, "kube-controller-manager", "--controllers=ttl", *timing)

    def holder() -> str:
        return str(cluster.get(lease)["spec"]["holderIdentity"])

    lease = f"{LEASES}/kube-controller-manager"
    start("candidate-a", 20)
    wait(lambda: cluster.code("GET", lease) == 200)
    first = holder()
    start("candidate-b", 11)
    require(first, "the first candidate does not hold the Lease")
    cluster.require_running()
    cluster.stop("candidate-a")
    taken = eventually(lambda: holder() not in (first, ""), 70)
    cluster.require_running()
    cluster.stop("candidate-b")
    return Outcome(not taken, f"the standby took over: {taken}")


def who_works_has_not_released(cluster: Cluster) -> Outcome:
    """Delivers a release after a new acquisition. The candidate is a stand-in, since a real component leads only once."""
    held = cluster.create(LEASES, "released", spec={"holderIdentity": "a", "renewTime": "2020-01-01T00:00:00.000000Z"})
    again = {"holderIdentity": "a", "renewTime": "2020-01-01T00:00:00.000001Z"}
    cluster.call("PUT", f"{LEASES}/released", {**held, "spec": again})
    code = cluster.code("PUT", f"{LEASES}/released", {**held, "spec": {"holderIdentity": ""}})
    return Outcome(is_any_accepted([code], 409), f"the late release of a stand-in candidate got {code}")
