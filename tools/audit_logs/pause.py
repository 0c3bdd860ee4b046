"""Records traces/specifications/audit/pause.log.gz on the real Kubernetes: `python -m tools.audit_logs.pause`.

A scheduler is paused until a standby has taken its Lease. It then resumes, and writes a pod before it notices.
"""

import gzip
import json
import signal
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.impl.client.requests import LEASES, PODS, create
from kubeproof.impl.control_plane.names import SCHEDULER
from tools.audit_logs.election import RENEWALS_S, wait_for_holder
from tools.real_cluster.cluster import RealCluster

NAMESPACE = "default"
FLAGS = {"leader-elect-resource-namespace": NAMESPACE}
PROFILE = "paused"


def record_pause(cluster: RealCluster, log: Path) -> None:
    """The two have different users, by which a log tells their writes apart. Only the first has the profile of the pod."""
    configuration = log.with_name("scheduler.json")
    settings = {"clientConnection": {"kubeconfig": str(cluster.kubeconfig)}, "profiles": [{"schedulerName": PROFILE}]}
    header = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    configuration.write_text(json.dumps(header | settings))
    lease = LEASES.path(NAMESPACE, SCHEDULER)
    leader = cluster.start_scheduler({**FLAGS, "config": configuration})
    holders = [wait_for_holder(cluster, lease, "")]
    leader.send_signal(signal.SIGSTOP)
    cluster.start_scheduler(FLAGS, SCHEDULER)
    holders.append(wait_for_holder(cluster, lease, holders[0]))
    spec = {"schedulerName": PROFILE, "automountServiceAccountToken": False, "containers": [{"name": "web", "image": "web"}]}
    cluster.admin.handle(create(PODS.path(NAMESPACE), {"metadata": {"name": "web"}, "spec": spec}))
    leader.send_signal(signal.SIGCONT)
    cluster.run_for(RENEWALS_S)
    text = "".join(filter(_is_kept, log.read_text().splitlines(keepends=True)))
    for number, holder in enumerate(holders, 1):
        text = text.replace(holder, f"scheduler-{number}")  # An identity starts with the name of the machine.
    (FOLDER / "audit/pause.log.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


def _is_kept(line: str) -> bool:
    """The last line may be unfinished."""
    event = json.loads(line) if line.endswith("\n") else {}
    target = event.get("objectRef") or {}
    is_write = event.get("verb") in ("create", "update", "patch")
    return is_write and target.get("namespace") == NAMESPACE and target.get("resource") in ("leases", "pods")


def main() -> None:
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        record_pause(RealCluster(stack, log), log)


if __name__ == "__main__":
    main()
