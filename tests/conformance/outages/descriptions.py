"""Draws descriptions of control planes as users write them, with all kinds of etcd, addresses, timers and operators."""

from random import Random

from tests.conformance.failover_search.files import keep_apart
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, make_workload, make_zones, tolerate


def draw_election(random):
    """Return timers on either side of those that just allow two leaders."""
    retry = random.choice([0.4, 1, 2, 3])
    renew = retry + random.choice([1, 3, 6])
    lease = renew + random.choice([0.5, retry, retry + 1, retry + renew / 2, 12, 12])
    return {"lease-duration": f"{lease:g}s", "renew-deadline": f"{renew:g}s", "retry-period": f"{retry:g}s"}


def draw_some(random, names):
    return sorted(random.sample(names, random.randint(1, len(names))))


def draw_endpoint(random, servers, is_stacked):
    check = {"every": 2, "failures": 2, "path": random.choice(["/readyz", "/readyz", "/readyz", "tcp", "ping", "none"])}
    balancer = {"check": check, "closes-connections": random.random() < 0.6}
    endpoints = [
        balancer,
        balancer | {"used-by": [MANAGER, SCHEDULER]},
        balancer | {"zone": "a"},
        balancer | {"backends": draw_some(random, servers)},
        balancer | {"machines": draw_some(random, [*servers, "lb-1"])},
        {"kind": "vip", "vrrp": {}},
        {"kind": "lease", "machines": draw_some(random, servers)},
        {"kind": "lease", "through": random.choice(["local", "service"])},
        {"kind": "single", "backends": [random.choice(servers)]},
        {"kind": "local", "learns": random.random() < 0.5},
        {"kind": "dns"},
    ]
    if is_stacked:
        endpoints.append({"kind": "etcd-session", "election": {"lease-duration": 15}})
    return random.choice(endpoints)


def draw_machines(random, sizes, members):
    """Return the long form of a control plane whose API servers know only some external members, and whose nodes differ."""
    zones = [zone for zone, size in zip("abc", sizes, strict=False) for _ in range(size)]
    machines = {name: {"runs": ["etcd"], "zone": random.choice(zones)} for name in members}
    for number, zone in enumerate(zones, 1):
        elected = [component for component in (MANAGER, SCHEDULER) if number == 1 or random.random() < 0.8]
        machines[f"cp-{number}"] = {
            "zone": zone,
            "runs": ["kube-apiserver", *elected, "kubelet"],
            "uses": {"kube-apiserver": draw_some(random, members)},
            "liveness": random.choice([20, "never"]),
        }
    return machines | {f"worker-{number}": {"runs": ["kubelet"], "zone": random.choice(zones)} for number in (1, 2, 3)}


def draw_description(seed):
    random = Random(seed)
    sizes = random.choice([(1,), (2,), (3,), (2, 1), (1, 1, 1), (1, 1, 1), (2, 2, 1)])
    servers = [f"cp-{number + 1}" for number in range(sum(sizes))]
    zones = make_zones(*sizes)
    stacked = [{"zones": zones}, {"zones": zones}, {"zones": zones | {"d": {"etcd": 1}}}]
    apart = [
        {"zones": zones, "etcd": "managed"},
        {"zones": zones, "etcd": {"external": random.choice([{"a": 1}, {"a": 2}, {"a": 3}, {"a": 1, "b": 1, "c": 1}])}},
        {"zones": {}, "machines": draw_machines(random, sizes, ["etcd-1", "etcd-2", "etcd-3"])},
    ]
    layout = random.choice([*stacked, *apart])
    keys = layout | {"endpoint": draw_endpoint(random, servers, layout in stacked), "flags": {}, "clients": {}}
    for component in (MANAGER, SCHEDULER):
        if random.random() < 0.7:
            keys["flags"][component] = {f"leader-elect-{name}": time for name, time in draw_election(random).items()}
    if random.random() < 0.5:
        election = draw_election(random) | {"release-on-cancel": random.random() < 0.5}
        keys["operators"] = {"billing": {"replicas": random.choice([1, 2, 2]), "election": election}}
    if random.random() < 0.4:
        client = random.choice(["billing", "agent", SCHEDULER])
        keys["clients"][client] = random.choice([random.choice(servers), "endpoint", "service"])
    return keys


def draw_story(seed, plane):
    """Return a fault that ends, of a machine, a server that stays reachable, or a leader."""
    random = Random(seed)

    def choose(*components):
        process = random.choice([own for own in plane.processes if own.component in components])
        return f"{process.component} on {process.host}"

    steps = [
        {random.choice(["silence", "isolate", "stop"]): random.choice(plane.list_hosts("kube-apiserver"))},
        {random.choice(["errors", "hang", "stop"]): choose("kube-apiserver")},
        {random.choice(["isolate", "stop", "pause"]): choose(MANAGER, SCHEDULER, "billing")},
    ]
    if len(plane.list_hosts("etcd")) > 1:
        steps.append({"cut-peers": choose("etcd")})
    return [random.choice(steps) | {"for": random.choice([4, 25])}]


def draw_workload(seed):
    """Return a workload with the keys of its cluster, which has a node to spare for a rollout."""
    random = Random(seed)
    kind = random.choice(["StatefulSet", "Deployment"])
    pod = random.choice([{}, {}, {"tolerations": tolerate(30)}, {"tolerations": [{"operator": "Exists"}]}, keep_apart("web")])
    replicas = random.choice([1, 2]) if kind == "StatefulSet" else 1
    workers = replicas + random.randint(int(kind == "Deployment" and "affinity" in pod), 1)
    keys = {"zones": make_zones(3, workers=workers)} | random.choice([{}, {"fencing": 60}])
    return make_workload("web", kind, replicas, **pod), keys
