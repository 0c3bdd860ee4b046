"""What the default run of `kubeproof conform cluster` costs: `conform_cluster_speed.py [KUBECONFIG]`.

Without a kubeconfig, it starts etcd and Kubernetes from the PATH, with their default rate limits.
The exit code is 1 if a result does not hold.
"""

import json
import os
import shutil
import subprocess
import sys
from argparse import ArgumentParser
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.conform.real_replay.control_plane import Process, start_control_plane
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

ACCOUNT = "/api/v1/namespaces/kube-public/serviceaccounts/default"
DRIVER = """
import json, sys, time
from kubeproof import conform_cluster
from kubeproof.conformance.conform.cluster.campaign import Campaign

kept = []
keep = Campaign._keep

def keep_and_note(campaign, played):
    if played:
        kept.append(time.monotonic() - started)
    keep(campaign, played)

Campaign._keep = keep_and_note
started = time.monotonic()
tested = conform_cluster(sys.argv[1], out=sys.argv[2])
print(json.dumps([len(kept), kept[0], time.monotonic() - started, time.process_time()]) if tested else tested.message)
sys.exit(not tested)
"""
"""No result says when a plan has ended, so this program observes that within the installation."""


class Figures(NamedTuple):
    """What one default run has taken."""

    plans: int
    first_s: float
    whole_s: float
    processor_s: float


@contextmanager
def start_cluster() -> Iterator[str]:
    """Run a real control plane on loopback, and yield its kubeconfig."""
    defaults = {"disable-admission-plugins": "", "default-unreachable-toleration-seconds": "300"}
    with start_control_plane(1, Limits(), defaults) as plane, ExitStack() as stack:
        pool = plane.client.pool
        cluster = {"server": f"https://{pool.host}:{pool.port}", "certificate-authority": str(plane.certificate_file)}
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": plane.client.token}}],
        }
        kubeconfig = plane.guard.folder / "kubeconfig"
        kubeconfig.write_text(json.dumps(config))
        flags = {"kubeconfig": kubeconfig, "secure-port": 0}
        stack.callback(Process(plane.guard, SCHEDULER, flags).kill)
        flags["flex-volume-plugin-dir"] = plane.guard.folder / "plugins"
        stack.callback(Process(plane.guard, CONTROLLER_MANAGER, flags).kill)
        # The start of the controller manager is no part of the first result.
        wait_for(lambda: plane.client.send("GET", ACCOUNT).code == 200, f"{CONTROLLER_MANAGER} to start", Limits())
        yield str(kubeconfig)


def measure(kubeconfig: str) -> Figures:
    """Return the figures of the default run. Exits unless the result holds."""
    with TemporaryDirectory() as folder:
        command = [sys.executable, "-c", DRIVER, os.path.abspath(kubeconfig), folder]
        done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        sys.exit(done.stdout.strip())
    return Figures(*json.loads(done.stdout))


def main() -> None:
    """Print the figures."""
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("kubeconfig", nargs="?")
    arguments = parser.parse_args()
    if not (arguments.kubeconfig or all(map(shutil.which, ("etcd", "kube-apiserver", CONTROLLER_MANAGER, SCHEDULER)))):
        parser.error("expected a kubeconfig, or etcd and the components of Kubernetes on the PATH")
    with nullcontext(arguments.kubeconfig) if arguments.kubeconfig else start_cluster() as kubeconfig:
        figures = measure(kubeconfig)
    print(f"{figures.plans} plans, with a load average of {os.getloadavg()[1]:.1f}")
    print(f"by the clock: {figures.whole_s:.0f} s, and {figures.first_s:.1f} s until the first plan has its result")
    print(f"processor time of the test: {figures.processor_s:.0f} s")


if __name__ == "__main__":
    run_and_exit(main)
