"""The files of `failover`, and the keys of a description about the endpoint, etcd, flags and clients."""

from tests.demands.table import Case, Demand, NoDemand

ZONES = "zones: {a: {control-plane: 3, workers: 1}}"
TWO_ZONES = "zones: {a: {control-plane: 3, workers: 1}, b: {workers: 1}}"
ALL = "[etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet]"
SLOW_ETCD = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: api:6443\n"
SLOW_ETCD += "etcd: {local: {extraArgs: {election-timeout: 20000}}}"
FILES = {"kubeadm.yaml": SLOW_ETCD, "notes/todo.txt": "nothing"}
LOSE = "{lose: cp-1}"
SILENCE = "{silence: cp-1}"
CRASH = "{lose: kube-apiserver on cp-1}"
OWN_BALANCERS = "machines: [lb-1, lb-2]"


def failover(keys, code, says="", *, step=LOSE, machines=ZONES, words=""):
    """Return a case with one story. Semicolons separate the keys."""
    lines = [machines, "failures: []", f"stories: {{tried: [{step}]}}", *keys.split("; ")]
    return Case(f"failover plane.yaml --seeds 0 {words}", code, {"plane.yaml": "\n".join(lines), **FILES}, says)


def limited(limit, keeps, exceeds, idle, *, is_permanent=False, **others):
    """Return the row of a key that decides whether a limit is kept. Without simulations, only a permanent outage is certain."""
    codes = {keeps: 0, exceeds: 1 if is_permanent else 2}
    cases = [failover(f"require: {{{limit}}}; {keys}", code, **others) for keys, code in codes.items()]
    return Demand(*cases, idle)


def of_endpoint(seconds, common, keeps, exceeds, idle, **others):
    """The same for a key of the endpoint. `common` ends within the map that takes it."""
    keys = [f"endpoint: {{{common}{own}{'}' * (common.count('{') - common.count('}') + 1)}" for own in (keeps, exceeds)]
    return limited(f"api-writes: {seconds}s", *keys, idle, **others)


def refused(endpoint, says):
    return failover(f"endpoint: {{{endpoint}}}", 3, says)


def with_machine(keys, code, says="", *, first="", last="", step=LOSE):
    """Return a case with three control-plane nodes and a worker, of which the first and the last have further keys."""
    servers = f"cp-1: {{runs: {ALL}, {first}}}, cp-2: {{runs: {ALL}}}, cp-3: {{runs: {ALL}}}"
    return failover(keys, code, says, step=step, machines=f"machines: {{{servers}, worker-1: {{runs: [kubelet], {last}}}}}")


NO_CHECK = refused("kind: single, check: {every: 1s}", "check")
NO_ELECTION = refused("election: {lease-duration: 30s}", "election")
NO_VRRP = refused("vrrp: {machine: 400s}", "vrrp")
LEASE = "kind: lease, election: {"
FROZEN = "{pause: kube-scheduler on cp-1}"
READYZ = "distribution: rke2; endpoint: {check: {path: /readyz"
UNREAD = "unread: {nginx: [the file of nginx]}"
PINNED = "clients: {cilium: 192.0.2.1}"
LEARNING = "endpoint: {kind: local, learns: true"

ROWS = {
    "failover files": Demand(
        failover("require: {api-writes: 60s}; endpoint: balancer", 0),
        failover("require: {api-writes: 60s}; endpoint: balancer", 2, words="kubeadm.yaml"),
        failover("", 3, "notes", words="notes"),
    ),
    "failover --describe": NoDemand("It prints what was read instead of checking it."),
    "description from": limited(
        "api-writes: 60s", "endpoint: balancer", "endpoint: balancer; from: [kubeadm.yaml]", failover("from: [notes]", 3, "notes")
    ),
    "description distribution": limited(
        "leader: 400s",
        "",
        "distribution: k3s",
        failover("distribution: k3", 3, "distribution"),
        step=FROZEN,
        machines="zones: {a: {control-plane: 1}}",
        is_permanent=True,
    ),
    "description etcd": limited(
        "api-writes: 5m",
        "",
        "etcd: {external: {a: 1}}",
        failover("etcd: stakced", 3, "etcd"),
        is_permanent=True,
        step="{lose: leader etcd}",
    ),
    "description etcd.external": limited(
        "api-writes: 60s",
        "etcd: {external: {a: 3}}",
        "etcd: {external: {a: 2}}",
        failover("etcd: {external: {a: 0}}", 3, "etcd"),
        is_permanent=True,
        step="{lose: leader etcd}",
    ),
    "description endpoint": limited(
        "api-writes: 60s", "", "endpoint: single", failover("endpoint: balancr", 3, "endpoint"), is_permanent=True
    ),
    "description endpoint.kind": of_endpoint(
        60, "kind: ", "balancer", "single", refused("kind: service", "endpoint"), is_permanent=True
    ),
    "description endpoint.check": of_endpoint(60, "", "", "check: {every: 1m}", NO_CHECK),
    "description endpoint.check.path": of_endpoint(
        60, "check: {path: ", "/readyz", "none", refused("check: {path: /redyz}", "/redyz"), is_permanent=True
    ),
    "description endpoint.check.every": of_endpoint(
        60, "check: {every: ", "2s", "1m", refused("check: {path: none, every: 1s}", "check")
    ),
    "description endpoint.check.timeout": of_endpoint(
        30, "closes-connections: true, check: {every: 2s, timeout: ", "1s", "1m", NO_CHECK, step=SILENCE
    ),
    "description endpoint.check.failures": of_endpoint(60, "check: {failures: ", "2", "20", NO_CHECK),
    "description endpoint.check.successes": of_endpoint(
        90, "check: {successes: ", "1", "30", NO_CHECK, step="{crash: kube-apiserver on control-plane, for: 40s}"
    ),
    "description endpoint.check.sequential": Demand(
        failover("endpoint: {check: {timeout: 9s}}", 0, words="--describe"),
        failover("endpoint: {check: {timeout: 9s, sequential: true}}", 0, "sequential: true", words="--describe"),
        refused("kind: lease, check: {sequential: true}", "check"),
    ),
    "description endpoint.check.credentials": Demand(
        failover(READYZ + "}}", 2),
        failover(READYZ + ", credentials: true}}", 0),
        refused("kind: single, check: {credentials: true}", "check"),
    ),
    "description endpoint.closes-connections": of_endpoint(
        30,
        "check: {every: 2s}, closes-connections: ",
        "true",
        "false",
        refused("kind: lease, closes-connections: true", "closes-connections"),
        step=SILENCE,
    ),
    "description endpoint.idle-timeout": Demand(
        failover("require: {api-writes: 30s}", 2, step=SILENCE, words="-v"),
        failover("require: {api-writes: 30s}; endpoint: {idle-timeout: 17s}", 2, "17 s", step=SILENCE, words="-v"),
        refused("kind: single, idle-timeout: 1s", "idle-timeout"),
    ),
    "description endpoint.used-by": limited(
        "leader: 60s",
        "endpoint: {check: {every: 1m}}",
        "endpoint: {check: {every: 1m}, used-by: [kube-scheduler]}",
        failover("endpoint: {used-by: [kube-scheduler]}; node-endpoint: local", 3, "used-by"),
    ),
    "description endpoint.zone": Demand(
        failover("", 0, step="{lose: zone b}", machines=TWO_ZONES),
        failover("endpoint: {zone: b}", 1, step="{lose: zone b}", machines=TWO_ZONES),
        refused("kind: lease, zone: a", "zone"),
    ),
    "description endpoint.backends": of_endpoint(
        60, "", "", "backends: [cp-1]", refused("backends: [cp-9]", "cp-9"), is_permanent=True
    ),
    "description endpoint.machines": of_endpoint(
        60, "", "", "machines: [cp-1]", refused("kind: lease, machines: [cp-9]", "cp-9"), is_permanent=True
    ),
    "description endpoint.vrrp": of_endpoint(60, f"{OWN_BALANCERS}, ", "", "vrrp: {machine: 2m}", NO_VRRP, step="{lose: lb-1}"),
    "description endpoint.vrrp.machine": of_endpoint(60, "kind: vip, vrrp: {machine: ", "4s", "2m", NO_VRRP),
    "description endpoint.vrrp.process": of_endpoint(
        60,
        f"{OWN_BALANCERS}, vrrp: {{process: ",
        "9s",
        "2m",
        refused("kind: vip, vrrp: {process: 1s}", "process"),
        step="{lose: endpoint on lb-1}",
    ),
    "description endpoint.election": of_endpoint(60, "kind: lease, ", "", "election: {lease-duration: 2m}", NO_ELECTION),
    "description endpoint.election.lease-duration": of_endpoint(60, f"{LEASE}lease-duration: ", "15s", "2m", NO_ELECTION),
    "description endpoint.election.renew-deadline": of_endpoint(
        100,
        f"{LEASE}lease-duration: 2m, renew-deadline: ",
        "100s",
        "10s",
        refused("kind: etcd-session, election: {renew-deadline: 1s}", "election"),
        step="{crash: kube-apiserver on cp-1, for: 20s}",
    ),
    "description endpoint.election.retry-period": of_endpoint(
        35, f"{LEASE}retry-period: ", "1s", "8s", refused("kind: etcd-session, election: {retry-period: 1s}", "election")
    ),
    "description endpoint.election.release-on-cancel": of_endpoint(
        60,
        f"{LEASE}lease-duration: 2m, release-on-cancel: ",
        "true",
        "false",
        refused("kind: etcd-session, election: {release-on-cancel: false}", "election"),
        step="{stop: endpoint on cp-1}",
    ),
    "description endpoint.through": of_endpoint(
        60, "kind: lease, through: ", "local", "service", refused("through: local", "through"), step=CRASH, is_permanent=True
    ),
    "description endpoint.learns": Demand(
        failover("endpoint: local", 0, words="-v"),
        failover(LEARNING + "}", 0, "learns", words="-v"),
        refused("learns: true", "learns"),
    ),
    "description endpoint.fallback": Demand(
        failover(LEARNING + "}", 0, words="-v"),
        failover(LEARNING + ", fallback: [cp-2]}", 0, "never forgets cp-2", words="-v"),
        refused("kind: local, fallback: [cp-1]", "fallback"),
    ),
    "description node-endpoint": limited(
        "kubelet: 60s", "", "node-endpoint: single", failover("node-endpoint: {zone: a}", 3, "node-endpoint"), is_permanent=True
    ),
    "description clients": Demand(
        failover("", 0),
        failover("clients: {cilium: cp-1}", 1),
        failover("clients: {kube-shceduler: endpoint}", 3, "kube-shceduler"),
    ),
    "description service-clients": Demand(
        failover("", 0, words="-v"),
        failover("service-clients: true", 0, "Service", words="-v"),
        "Every cluster has the Service `kubernetes`, and each row gets a column for it.",
    ),
    "description flags": limited(
        "leader: 60s",
        "",
        "flags: {kube-scheduler: {leader-elect-lease-duration: 2m}}",
        failover("etcd: managed; flags: {etcd: {election-timeout: 9000}}", 3, "flags"),
    ),
    "description unread": Demand(
        failover("", 0),
        failover(UNREAD, 2, "the file of nginx"),
        "Each entry is itself a gap, so it needs nothing in the cluster to apply to.",
    ),
    "description ignore": NoDemand("It waives a gap. An entry that matches none waives nothing, so a misspelling hides nothing."),
    "description machines.flags": Demand(
        with_machine("require: {leader: 60s}", 0, step="{lose: cp-2}"),
        with_machine("require: {leader: 60s}", 1, first="flags: {kube-scheduler: {leader-elect: false}}", step="{lose: cp-2}"),
        with_machine("", 3, "etcd", last="flags: {etcd: {election-timeout: 9000}}"),
    ),
    "description machines.liveness": Demand(
        with_machine("endpoint: single", 0, step="{pause: kube-apiserver on cp-1}"),
        with_machine("endpoint: single", 1, first="liveness: never", step="{pause: kube-apiserver on cp-1}"),
        with_machine("", 3, "liveness", last="liveness: never"),
    ),
    "description machines.uses": Demand(
        with_machine("require: {kubelet: 60s}", 0),
        with_machine("require: {kubelet: 60s}", 1, last="uses: {kubelet: [cp-1]}"),
        with_machine("", 3, "uses", first="uses: {etcd: [cp-2]}"),
    ),
    "description machines.addresses": Demand(
        with_machine(PINNED, 3),
        with_machine(PINNED, 1, first="addresses: [192.0.2.1]"),
        "An address only lets other keys and files name the machine, and these are refused or unread if it is wrong.",
    ),
}
