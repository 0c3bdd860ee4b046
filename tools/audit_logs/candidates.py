"""Records candidates.log.gz and restart.log.gz of traces/specifications/audit/: `python -m tools.audit_logs.candidates`.

The first has a coordinated election of three real schedulers. One renewal of the leader is forbidden, and one is applied although
it times out. A standby is paused while a better candidate takes over, and responds to its ping only afterwards.

The second has the elector of the API server's own election controller. Its renewals are forbidden until it has released its
Lease. Unlike that of a scheduler, it then starts again under the same identity.
"""

import gzip
import json
import re
import signal
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.conform.real_replay.client import SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK
from kubeproof.conformance.conform.real_replay.coordinated.election import GATE, SERVER_FLAGS
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.coordination import LEASE_CANDIDATES
from kubeproof.impl.client.requests import LEASES, Object, create, delete_by_name, get
from kubeproof.impl.control_plane.names import SCHEDULER
from tools.audit_logs.election import RENEWALS_S, wait_for_holder
from tools.audit_logs.relay import StoreRelay
from tools.real_cluster.cluster import RealCluster

CONTROLLER = "leader-election-controller"
POLICIES = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
BINDINGS = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
TIMEOUT_S = 5
"""That of a scheduler's requests for its Lease."""
IDENTITY = re.compile(r'(?<=["/])[^"/]+(?=_[0-9a-f]{8}-[0-9a-f-]{27})')
"""The name of the machine at the start of an identity."""


class CoordinatedCluster(RealCluster):
    """Has only an API server, which elects leaders, and reaches etcd through a `relay`."""

    relay: StoreRelay

    def _choose_server_flags(self, store_port: int) -> dict[str, object]:
        self.relay = self._stack.enter_context(StoreRelay(store_port))
        Thread(target=self.relay.serve_forever, daemon=True).start()
        self._stack.callback(self.relay.shutdown)
        return {**SERVER_FLAGS, "etcd-servers": f"http://{LOOPBACK}:{self.relay.server_address[1]}"}

    def _start_controllers(self, further_flags: Mapping[str, object]) -> None:
        """A scheduler without the feature gate would take the Lease."""


@contextmanager
def forbid_renewals(cluster: RealCluster, lease: str) -> Iterator[None]:
    """Let admission forbid all updates of a Lease but its release."""
    rule = {"operations": ["UPDATE"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["leases"], "resourceNames": [lease]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "object.spec.holderIdentity == ''"}]}
    binding = {"policyName": lease, "validationActions": ["Deny"]}
    cluster.admin.handle(create(POLICIES, {"metadata": {"name": lease}, "spec": policy}))
    cluster.admin.handle(create(BINDINGS, {"metadata": {"name": lease}, "spec": binding}))
    yield
    cluster.admin.handle(delete_by_name(f"{BINDINGS}/{lease}"))


def record_election(cluster: CoordinatedCluster) -> None:
    lease = LEASES.path(SYSTEM_NAMESPACE, SCHEDULER)
    candidates = get(LEASE_CANDIDATES.path(SYSTEM_NAMESPACE))
    cluster.start_scheduler(GATE, SCHEDULER)
    leader = wait_for_holder(cluster, lease, "")
    with forbid_renewals(cluster, SCHEDULER):
        cluster.run_for(3)
    cluster.run_for(RENEWALS_S)
    cluster.relay.delay_response(leader, TIMEOUT_S + 0.5)
    cluster.run_for(TIMEOUT_S + RENEWALS_S)
    standby = cluster.start_scheduler(GATE)
    wait_for(lambda: len(cluster.admin.handle(candidates).body["items"]) == 2, "a second candidate", Limits())
    standby.send_signal(signal.SIGSTOP)
    cluster.run_for(RENEWALS_S)
    major, minor, _ = cluster.version.removeprefix("v").split(".")
    cluster.start_scheduler({**GATE, "emulated-version": f"{major}.{int(minor) - 1}"})
    wait_for_holder(cluster, lease, leader)
    standby.send_signal(signal.SIGCONT)
    cluster.run_for(RENEWALS_S)


def record_restart(cluster: RealCluster) -> None:
    lease = LEASES.path(SYSTEM_NAMESPACE, CONTROLLER)
    wait_for_holder(cluster, lease, "")
    with forbid_renewals(cluster, CONTROLLER):
        wait_for(lambda: not cluster.admin.handle(get(lease)).body["spec"]["holderIdentity"], "a release", Limits())
    wait_for_holder(cluster, lease, "")


def write_recording(log: Path, name: str, is_kept: Callable[[Object], bool]) -> None:
    """Write the events of a log that are kept. Its last line may be unfinished."""
    *lines, _ = log.read_text().split("\n")
    text = "".join(f"{line}\n" for line in lines if is_kept(json.loads(line)))
    (FOLDER / "audit" / name).write_bytes(gzip.compress(IDENTITY.sub("cp", text).encode(), mtime=0))


def _is_of_election(event: Object) -> bool:
    target = event.get("objectRef") or {}
    if target.get("resource") == "leasecandidates":
        return event["verb"] in ("create", "update")
    is_of_component = not event.get("userAgent", "").startswith("kubectl")
    return is_of_component and (target.get("resource"), target.get("name")) == ("leases", SCHEDULER)


def _is_of_restart(event: Object) -> bool:
    target = event.get("objectRef") or {}
    return (target.get("resource"), target.get("name")) == ("leases", CONTROLLER) and event["verb"] != "get"


def main() -> None:
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        cluster = CoordinatedCluster(stack, log)
        record_restart(cluster)
        write_recording(log, "restart.log.gz", _is_of_restart)
        record_election(cluster)
        write_recording(log, "candidates.log.gz", _is_of_election)


if __name__ == "__main__":
    main()
