"""What the default run of `kubeproof conform apiserver` costs, on the kube-apiserver and etcd of the PATH.

It prints the time by the clock, and the processor time of this process (clients, proxies and checker) and of its children (the
API servers and etcd). The exit code is 1 if the result does not hold.
"""

from __future__ import annotations

import os
import shutil
import sys

from kubeproof.conformance.conform.apiserver.campaign import Plan
from kubeproof.conformance.conform.apiserver.cluster import Setup
from kubeproof.conformance.conform.apiserver.faults import FAULTS
from kubeproof.conformance.conform.apiserver.result import check_api_servers
from kubeproof.conformance.run.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict


def main() -> int:
    """Run the test once, and print its figures."""
    if not (shutil.which("kube-apiserver") and shutil.which("etcd")):
        print("no kube-apiserver or no etcd: skipped")
        return 0
    result = check_api_servers("kube-apiserver", Plan(Setup(), faults=FAULTS), (), None, Limits(), lambda _: None)
    details = result.get_details(ApiServerDetails)
    times = os.times()
    print(f"{details.version} on etcd {details.etcd_version}: {result.verdict.value}: {result.message}")
    print(f"{details.requests:,} requests, {details.events:,} events, {details.held_calls} held calls")
    print(f"by the clock: {result.seconds:.0f} s, with a load average of {os.getloadavg()[1]:.1f}")
    print(f"clients, proxies and checker: {times.user + times.system:.0f} s")
    print(f"servers and etcd: {times.children_user + times.children_system:.0f} s")
    return int(result.verdict is not Verdict.HOLDS)


if __name__ == "__main__":
    sys.exit(main())
