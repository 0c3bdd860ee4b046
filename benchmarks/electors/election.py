"""One election on the real API server: copies of a driver behind relays, an administrator's writes, and a timeline.

Nothing here uses the server, the faults or the checker of `kubeproof conform elector`, whose findings it confirms.
"""

import os
import signal
import subprocess
import time
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from threading import Thread
from typing import NamedTuple

from benchmarks.electors.libraries import get_launcher
from benchmarks.electors.relay import Relay
from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK, ControlPlane
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.impl.client.requests import LEASES, Object

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
LOCK = "lock"
RIVAL = "rival"
START_S = 120


class Timing(NamedTuple):
    """Lease duration, renew deadline and retry period in seconds. The defaults are those of Kubernetes' components."""

    lease: int = 15
    renew: int = 10
    retry: int = 2


DEFAULT_TIMING = Timing()


class Entry(NamedTuple):
    """A line of a timeline. A candidate's `action` is LEADING, STOPPED or EXITED."""

    at: float
    actor: str
    action: str


class Candidate(NamedTuple):
    """A running copy of the driver."""

    name: str
    process: subprocess.Popen[str]
    relay: Relay


class Election:
    """The candidates for one lock in a new namespace. `cleanup` ends them."""

    def __init__(self, plane: ControlPlane, variant: str, folder: Path, cleanup: ExitStack) -> None:
        self.timeline: list[Entry] = []
        self._plane = plane
        self._variant = variant
        self._folder = folder
        self._cleanup = cleanup
        created = plane.client.require("POST", "/api/v1/namespaces", {"metadata": {"generateName": "election-"}})
        self._namespace = created["metadata"]["name"]
        self._path = LEASES.path(self._namespace, LOCK)

    def note(self, actor: str, action: str) -> None:
        """Add a line to the timeline."""
        self.timeline.append(Entry(time.monotonic(), actor, action))

    def start(self, name: str, timing: Timing = DEFAULT_TIMING, variant: str = "") -> Candidate:
        """Start a candidate, and wait until it has connected. It may be another `variant` than the election's."""
        assert self._plane.client.pool.port
        relay = Relay(self._plane.client.pool.port)
        self._cleanup.callback(relay.close)
        kubeconfig = self._plane.guard.folder / f"{self._namespace}-{name}"
        servers = {"real": f"https://{LOOPBACK}:{relay.port}"}
        write_kubeconfig(kubeconfig, servers, self._plane.certificate_file.read_bytes(), self._plane.client.token)
        settings = {"id": name, "name": LOCK, "namespace": self._namespace, **timing._asdict()}
        variables = {f"ELECTOR_{key.upper()}": str(value) for key, value in settings.items()}
        variables |= {"KUBECONFIG": str(kubeconfig), "PATH": os.environ["PATH"]}
        launcher = get_launcher(variant or self._variant, self._folder)
        process = subprocess.Popen(
            [launcher], env=variables, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, process_group=0
        )
        self._plane.guard.watch(process.pid)
        self._cleanup.callback(process.kill)
        candidate = Candidate(name, process, relay)
        Thread(target=self._follow, args=(candidate,), daemon=True).start()
        wait_for(lambda: relay.is_used, f"{name} to connect", Limits(), START_S)
        return candidate

    def elect(self, name: str, timing: Timing = DEFAULT_TIMING) -> Candidate:
        """Start a candidate, and wait until it is leader."""
        candidate = self.start(name, timing)
        wait_for(lambda: any(entry[1:] == (name, "LEADING") for entry in self.timeline), f"{name} to lead", Limits(), START_S)
        return candidate

    def send_signal(self, candidate: Candidate, number: signal.Signals) -> None:
        """Signal a candidate."""
        self.note(candidate.name, number.name)
        candidate.process.send_signal(number)

    def create_lease(self, spec: Object) -> None:
        """Create the Lease as the administrator."""
        self._plane.client.require("POST", LEASES.path(self._namespace), {"metadata": {"name": LOCK}, "spec": spec})

    def patch_lease(self, spec: Object) -> None:
        """Change the Lease as the administrator."""
        self._plane.client.require("PATCH", self._path, {"spec": spec}, MERGE_PATCH)

    def delete_lease(self) -> None:
        """Delete the Lease as the administrator."""
        self._plane.client.require("DELETE", self._path)

    def reject_holder(self, name: str) -> None:
        """Make the API server reject each write after which the Lease would name this holder."""
        metadata = {"name": self._namespace}
        rule = {"apiGroups": ["coordination.k8s.io"], "apiVersions": ["v1"], "resources": ["leases"], "operations": ["UPDATE"]}
        expression = f"request.namespace != '{self._namespace}' || object.spec.?holderIdentity.orValue('') != '{name}'"
        policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": expression}]}
        binding = {"policyName": self._namespace, "validationActions": ["Deny"]}
        self._plane.client.require("POST", f"{ADMISSION}/validatingadmissionpolicies", {"metadata": metadata, "spec": policy})
        self._plane.client.require(
            "POST", f"{ADMISSION}/validatingadmissionpolicybindings", {"metadata": metadata, "spec": binding}
        )

    def renew_as_rival(self, duration_s: float, clock_offset_s: float = 0) -> None:
        """Renew the Lease for so long, as a correct leader does, unless a candidate takes it."""
        end = time.monotonic() + duration_s
        while time.monotonic() < end:
            lease = self._plane.client.require("GET", self._path)
            holder = lease["spec"].get("holderIdentity")
            if holder != RIVAL:
                self.note(RIVAL, f"finds the holder {holder!r} in its valid Lease")
                return
            lease["spec"]["renewTime"] = describe_rival(clock_offset_s)["renewTime"]
            self._plane.client.send("PUT", self._path, lease)
            time.sleep(DEFAULT_TIMING.retry)

    def _follow(self, candidate: Candidate) -> None:
        assert candidate.process.stdout
        with candidate.process.stdout as lines:
            for line in lines:
                if line.strip() in ("LEADING", "STOPPED"):
                    self.note(candidate.name, line.strip())
        self.note(candidate.name, "EXITED")
        candidate.process.wait()
        self._plane.guard.release(candidate.process.pid)


def describe_rival(clock_offset_s: float = 0) -> Object:
    """Return the spec of a Lease that the rival has just acquired."""
    now = (datetime.now(UTC) + timedelta(seconds=clock_offset_s)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    return {
        "holderIdentity": RIVAL,
        "leaseDurationSeconds": DEFAULT_TIMING.lease,
        "acquireTime": now,
        "renewTime": now,
        "leaseTransitions": 0,
    }
