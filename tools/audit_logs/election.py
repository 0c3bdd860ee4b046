"""Records traces/specifications/audit/election.log.gz on the real Kubernetes: `python -m tools.audit_logs.election`.

Three schedulers compete for a Lease. The first leader is killed, and the second one releases the Lease as it shuts down.
"""

import gzip
import signal
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.impl.client.requests import LEASES, get
from tools.real_cluster.cluster import RealCluster

LEASE = "contested"
PATH = LEASES.path("kube-system", LEASE)
FLAGS = {"leader-elect-resource-name": LEASE}
RENEWALS_S = 5


def wait_for_holder(cluster: RealCluster, path: str, former: str) -> str:
    """Return the next holder of a Lease, once it has renewed that."""
    holder = ""
    while holder in ("", former):
        cluster.run_for(1)
        holder = cluster.admin.handle(get(path)).body.get("spec", {}).get("holderIdentity", "")
    cluster.run_for(RENEWALS_S)
    return holder


def main() -> None:
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        cluster = RealCluster(stack, log)
        leader = cluster.start_scheduler(FLAGS)
        holders = [wait_for_holder(cluster, PATH, "")]
        for ending in (signal.SIGKILL, signal.SIGTERM):
            standby = cluster.start_scheduler(FLAGS)
            leader.send_signal(ending)
            holders.append(wait_for_holder(cluster, PATH, holders[-1]))
            leader = standby
        lines = log.read_text().splitlines(keepends=True)
    text = "".join(line for line in lines if f'"name":"{LEASE}"' in line and '"verb":"get"' not in line and "/leases" in line)
    for number, holder in enumerate(holders, 1):
        text = text.replace(holder, f"scheduler-{number}")  # An identity starts with the name of the machine.
    (FOLDER / "audit/election.log.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


if __name__ == "__main__":
    main()
