"""Records a few minutes of random incidents. Run it as root, with etcd, its tools, Kubernetes and nft on the PATH:

    unshare --net python -m tools.incidents SEED OUT

OUT gets `logs/` and `truth.ndjson`.
The seeds 0 to 2 together have every fault and every ending, and so have 3 to 5, and so on.
"""

import sys
from pathlib import Path
from random import Random

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from tools.incidents.faults import FAULTS
from tools.incidents.plane import ELECTED, SERVERS, Plane, create_plane
from tools.incidents.probes import LIMIT_S, list_probes, observe

ENDINGS = ("unrepaired", "shutdown", "repaired")
QUOTA_BYTES = 16 << 20
RESTART_S = 10
"""No fault lasts long enough for a liveness probe, and a growing back-off would outlast the repairs."""


def choose_faults(seed: int) -> list[str]:
    """Return a seed's share of the shuffled faults."""
    group, share = divmod(seed, len(ENDINGS))
    return Random(group).sample(list(FAULTS), len(FAULTS))[share :: len(ENDINGS)]


def wait_for_writes(plane: Plane) -> None:
    """Wait until each API server accepts a write."""
    for node, address in SERVERS.items():
        plane.wait_until(plane.connect(address, LIMIT_S).accepts_writes, f"a write on {node}")


def play(plane: Plane, seed: int) -> None:
    """Start the control plane, and inject one fault after another."""
    random = Random(seed)
    ending = ENDINGS[seed % len(ENDINGS)]
    for member in plane.select(ETCD):
        member.flags["quota-backend-bytes"] = QUOTA_BYTES
    plane.start_servers()
    for pod in plane.select(*ELECTED):
        pod.start()
    plane.wait(15)
    faults = choose_faults(seed)
    for name in faults:
        plane.truth.note("", "plan", name)
        repair = FAULTS[name](plane, random)
        plane.wait(random.uniform(34, 40))
        if ending == "unrepaired" and name == faults[-1]:
            return
        plane.truth.note("", "plan", "repair")
        repair()
        wait_for_writes(plane)
        plane.wait(random.uniform(15, 30))
    if ending == "shutdown":
        plane.truth.note("", "plan", "shutdown")
        for pod in plane.select(*ELECTED, API_SERVER, ETCD):
            plane.stop(pod)


def record(seed: int, out: Path) -> None:
    """Write one recording. If a step fails, it has what happened until then."""
    (out / "logs").mkdir(parents=True)
    with create_plane(out / "logs", RESTART_S) as plane, observe(plane.truth, list_probes(plane)):
        try:
            play(plane, seed)
        finally:
            plane.truth.note("", "plan", "end")
            plane.truth.save(out)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    record(int(sys.argv[1]), Path(sys.argv[2]).resolve())
