"""The rows of the matrix: lasting faults of the node that has all leaders, each with the step of a story that says it."""

import json
import signal
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD, LOOPBACK, Process
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from tools.incidents.endpoints import CONFIGURATIONS
from tools.incidents.kubelet import GROUPS, Pod
from tools.incidents.network import ADDRESSES, match_port
from tools.incidents.plane import API_PORT, CLIENT_PORT, ELECTED, PEER_PORT, PROGRAMS, REQUEST_S, SERVERS, Plane

VICTIM = "cp-1"
SIGNALS = {"lose": signal.SIGKILL, "silence": signal.SIGKILL, "stop": signal.SIGTERM, "pause": signal.SIGSTOP}
WEBHOOK_PORT = 9443
"""As in audit-webhook.cfg."""
CLOSED_PORT = 1
ALL_MEMBERS = ",".join(f"http://{address}:{CLIENT_PORT}" for address in ADDRESSES.values())
BROKEN_PORTS = {"errors": 2401, "hang": 2402}
"""As in broken-member.cfg."""
LOCAL_ETCD = f"ip daddr {LOOPBACK} tcp dport {CLIENT_PORT}", f"ip daddr {LOOPBACK} tcp sport {CLIENT_PORT}"
PACKETS = {
    ETCD: (*match_port(CLIENT_PORT), *match_port(PEER_PORT)),
    API_SERVER: (*match_port(API_PORT), *LOCAL_ETCD),
    **{program: (f"meta skgid {GROUPS[program]}",) for program in ELECTED},
}
ELECTION_S = 40
CONNECTION_S = 70
PROBE_S = 200
"""How long a row is watched: until a new leader, a new connection or a restart by a probe could have ended the outage."""


class Endpoints(NamedTuple):
    """The victim's processes of keepalived, and those of HAProxy."""

    routers: list[Process]
    balancers: list[Process]


class Row(NamedTuple):
    """A fault, and for how long it is watched."""

    step: Mapping[str, Sequence[str]]
    inject: Callable[[Plane, Endpoints], None]
    seconds: int
    prepare: Callable[[Plane], None] | None = None
    """Changes the setup before anything starts."""
    description: Mapping[str, object] = {}
    """The keys that tell `failover` how the setup differs from that of kubeadm."""


def _harm_pod(verb: str, plane: Plane, pod: Pod) -> None:
    if verb in ("silence", "isolate"):
        plane.truth.note(pod.name, "network", "isolated")
        pod.machine.drop(*PACKETS[pod.program])
    match verb:
        case "lose" | "silence":
            pod.kill()
        case "stop":
            pod.terminate()
        case "pause":
            pod.pause()
        case "cut-peers":
            plane.truth.note(pod.name, "network", "isolated")
            pod.machine.drop(*match_port(PEER_PORT) if pod.program == ETCD else LOCAL_ETCD)
        case "stall":
            assert pod.process
            delay = "--inject=fsync,fdatasync:delay_enter=1000s"
            pod.machine.start(["strace", "-f", f"--attach={pod.process.popen.pid}", "--trace=fsync,fdatasync", delay])
        case "errors" | "hang" if pod.program == ETCD:
            pod.machine.start(["haproxy", "-db", "-f", str(CONFIGURATIONS / "broken-member.cfg")])
            pod.machine.redirect(CLIENT_PORT, BROKEN_PORTS[verb])
        case "errors":
            _add_missing_webhook(plane)
        case "hang":
            pod.machine.drop(*match_port(WEBHOOK_PORT))
            _add_missing_webhook(plane)


def _add_missing_webhook(plane: Plane) -> None:
    """Fail the writes of the victim's API server, whose health checks still pass."""
    webhook = {
        "name": "missing.example.com",
        "clientConfig": {"url": f"https://{LOOPBACK}:{WEBHOOK_PORT}"},
        "rules": [{key: ["*"] for key in ("apiGroups", "apiVersions", "operations", "resources")}],
        "matchConditions": [{"name": "victim", "expression": f"request.userInfo.?uid.orValue('') == '{VICTIM}'"}],
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "timeoutSeconds": 30,
    }
    path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    plane.connect(SERVERS[VICTIM], REQUEST_S).require("POST", path, {"metadata": {"name": "missing"}, "webhooks": [webhook]})


def _require_auditing(plane: Plane) -> None:
    """Let each request to the victim's API server wait for an audit webhook. Unlike admission, that includes health checks."""
    pod = plane.pods[API_SERVER, VICTIM]
    rule = {"level": "Metadata", "omitStages": ["ResponseStarted", "ResponseComplete"]}
    files = {
        "audit-policy-file": {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]},
        "audit-webhook-config-file": {
            "clusters": [{"name": "audit", "cluster": {"server": f"http://{LOOPBACK}:{WEBHOOK_PORT}"}}],
            "contexts": [{"name": "audit", "context": {"cluster": "audit"}}],
            "current-context": "audit",
        },
    }
    for flag, content in files.items():
        (pod.machine.folder / flag).write_text(json.dumps(content))
        pod.flags[flag] = flag
    pod.flags |= {"audit-webhook-mode": "blocking-strict", "audit-webhook-initial-backoff": "1ms"}
    pod.machine.start(["haproxy", "-db", "-f", str(CONFIGURATIONS / "audit-webhook.cfg")])


def _break_auditing(verb: str, plane: Plane, _: Endpoints) -> None:
    if verb == "hang":
        plane.machines[VICTIM].drop(*match_port(WEBHOOK_PORT))
    else:
        plane.machines[VICTIM].redirect(WEBHOOK_PORT, CLOSED_PORT)


def _use_all_members(plane: Plane) -> None:
    for pod in plane.select(API_SERVER):
        pod.flags["etcd-servers"] = ALL_MEMBERS


def _lose_etcd_without_probe(plane: Plane, _: Endpoints) -> None:
    plane.pods[API_SERVER, VICTIM].prober = None
    plane.pods[ETCD, VICTIM].kill()


def _harm_programs(verb: str, programs: Sequence[str], plane: Plane, _: Endpoints) -> None:
    for program in programs:
        _harm_pod(verb, plane, plane.pods[program, VICTIM])


def _harm_machine(verb: str, plane: Plane, endpoints: Endpoints) -> None:
    machine = plane.machines[VICTIM]
    pods = [plane.pods[program, VICTIM] for program in PROGRAMS]
    if verb in ("silence", "isolate", "pause"):
        machine.unplug()
        for pod in pods:
            plane.truth.note(pod.name, "network", "isolated")
    if verb == "isolate":
        return
    for pod in pods:
        pod.prober = None  # The kubelet shares the fate of its machine.
        _harm_pod("lose" if verb == "silence" else verb, plane, pod)
    for router in endpoints.routers:
        router.send_signal(SIGNALS[verb])
    if verb == "lose":
        # The kernel has to reset the connections, but must not go on claiming the virtual addresses.
        plane.wait(0.5)
        machine.run("ip address flush dev eth0 to 192.0.2.96/28")


def _harm_endpoints(verb: str, _: Plane, endpoints: Endpoints) -> None:
    for process in *endpoints.routers, *endpoints.balancers:
        process.send_signal(SIGNALS[verb])


def _misconfigure(programs: Sequence[str], flags: Mapping[str, str], seconds: int, nodes: Sequence[str] = (VICTIM,)) -> Row:
    """Return the row in which some programs crash, and from then on start with flags that do not work."""

    def inject(plane: Plane, _: Endpoints) -> None:
        for pod in plane.select(*programs):
            if pod.machine.name in nodes:
                pod.kill()
                pod.flags |= flags
                plane.truth.note(pod.name, "flags", "wrong")
                pod.start()

    return Row({"lose": [f"{program} on {node}" for program in programs for node in nodes]}, inject, seconds)


def _list_rows() -> Iterator[tuple[str, Row]]:
    def harm(verb: str, programs: Sequence[str], seconds: int) -> Row:
        return Row({verb: [f"{program} on {VICTIM}" for program in programs]}, partial(_harm_programs, verb, programs), seconds)

    for verb in "lose", "stop", "silence", "isolate", "pause":
        yield f"{verb}-machine", Row({verb: [VICTIM]}, partial(_harm_machine, verb), CONNECTION_S)
        # Neither of the two depends on the other, so one recording has the faults of both.
        yield f"{verb}-leaders", harm(verb, ELECTED, ELECTION_S)
        yield f"{verb}-apiserver", harm(verb, [API_SERVER], PROBE_S if verb in ("isolate", "pause") else CONNECTION_S)
        yield f"{verb}-etcd", harm(verb, [ETCD], PROBE_S + 40 if verb == "pause" else PROBE_S)
    for verb in "cut-peers", "errors", "hang":
        yield f"{verb}-apiserver", harm(verb, [API_SERVER], PROBE_S)
        yield f"{verb}-etcd", harm(verb, [ETCD], PROBE_S)
    for verb in "lose", "pause":
        yield f"{verb}-endpoint", Row({verb: ["endpoint"]}, partial(_harm_endpoints, verb), ELECTION_S)
    yield "stall-etcd", harm("stall", [ETCD], PROBE_S)
    for verb in "errors", "hang":
        step: dict[str, Sequence[str]] = {verb: [f"{API_SERVER} on {VICTIM}"], "checks": "fail"}
        yield f"{verb}-apiserver-and-checks", Row(step, partial(_break_auditing, verb), PROBE_S + 40, _require_auditing)
    shared = {"flags": {API_SERVER: {"etcd-servers": ",".join(f"http://{node}:{CLIENT_PORT}" for node in ADDRESSES)}}}
    for verb in "cut-peers", "stall", "hang":
        yield f"{verb}-shared-etcd", harm(verb, [ETCD], PROBE_S)._replace(prepare=_use_all_members, description=shared)
    unprobed = {"durations": {"liveness": "never"}}
    yield "lose-etcd-without-probe", harm("lose", [ETCD], PROBE_S)._replace(inject=_lose_etcd_without_probe, description=unprobed)
    yield "failed-start-etcd", _misconfigure([ETCD], {"election-timeout": "1"}, PROBE_S)
    yield "failed-start-apiserver", _misconfigure([API_SERVER], {"insecure-port": "0"}, CONNECTION_S)
    yield "failed-start-leaders", _misconfigure(ELECTED, {"kubeconfig": "missing"}, ELECTION_S)
    signer = {"controllers": "csrsigning", "cluster-signing-cert-file": "missing", "cluster-signing-key-file": "missing"}
    yield "crash-after-election", _misconfigure([CONTROLLER_MANAGER], signer, 100, list(ADDRESSES))


ROWS = dict(_list_rows())
