"""Runs the real candidates of one coordinated election, with their default durations."""

import time
from base64 import b64encode
from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import NamedTuple

from kubeproof.conformance.conform.real_replay.client import JSON, SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.control_plane import ControlPlane, Process
from kubeproof.conformance.conform.real_replay.coordinated.faults import CandidateProxy, FlakyWebhook
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.impl.client.coordination import LEASE_CANDIDATES
from kubeproof.impl.client.requests import LEASES, Object
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER

GATE = {"feature-gates": "CoordinatedLeaderElection=true"}
SERVER_FLAGS = GATE | {"runtime-config": "coordination.k8s.io/v1beta1=true"}
WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
STEP_S = 90.0
"""The longest wait for a step of an election."""


class Candidate(NamedTuple):
    """A process behind its proxy."""

    process: Process
    proxy: CandidateProxy

    @property
    def is_running(self) -> bool:
        """Whether its process has not exited."""
        return self.process.popen.poll() is None

    @property
    def is_leader(self) -> bool:
        """Whether it acts as leader, which a component does from its first update of the Lease until it exits."""
        return self.proxy.updates > 0 and self.is_running


class Election:
    """The `candidates` of a component, and the `steps` so far in words. Its methods raise Inconclusive and LimitReached."""

    def __init__(self, plane: ControlPlane, component: str, limits: Limits) -> None:
        self.candidates: list[Candidate] = []
        self.steps: list[str] = []
        self.component = component
        self._plane = plane
        self._limits = limits
        self._stack = ExitStack()
        self._lease = LEASES.path(SYSTEM_NAMESPACE, component)
        for path in (WEBHOOKS, LEASE_CANDIDATES.path(SYSTEM_NAMESPACE), self._lease):  # An earlier election has left them.
            plane.client.send("DELETE", path)

    def close(self) -> None:
        """End all candidates."""
        with defer_signals():
            self._stack.close()

    def start(self, count: int) -> list[Candidate]:
        """Start a leader and standbys, and return them from the best candidate to the worst."""
        leader = self.add_candidate()
        self.wait(lambda: leader.is_leader, f"{self.component} 1 of {count} becomes leader")
        for _ in range(count - 1):
            self.sleep(1)  # Creation times have whole seconds.
            self.add_candidate()
        return [*self.candidates]

    def add_candidate(self, *, is_older: bool = False) -> Candidate:
        """Start a process, and wait for its LeaseCandidate. One that `is_older` emulates the previous release."""
        plane = self._plane
        proxy = self._stack.enter_context(closing(CandidateProxy(plane.client.pool, plane.make_tls_context())))
        kubeconfig = plane.guard.folder / f"{proxy.server_port}.kubeconfig"
        write_kubeconfig(kubeconfig, {"proxy": proxy.url}, plane.identity.certificate, plane.client.token)
        flags = {**GATE, "secure-port": 0, "kubeconfig": kubeconfig, "kube-api-content-type": JSON}
        if self.component == CONTROLLER_MANAGER:
            flags["controllers"] = "ttl-controller"
        if is_older:
            major, minor, _ = self.read_candidacy(self.candidates[0])["emulationVersion"].split(".")
            flags["emulated-version"] = f"{major}.{int(minor) - 1}"
        with defer_signals():
            process = Process(plane.guard, self.component, flags)
            self._stack.callback(process.kill)

        def find_identity() -> str:
            process.require_running()
            return proxy.identity

        wait_for(find_identity, f"the LeaseCandidate of {self.component}", self._limits)
        self.candidates.append(Candidate(process, proxy))
        return self.candidates[-1]

    def crash(self, candidate: Candidate) -> None:
        """Kill a process."""
        candidate.process.kill()
        self.steps.append(f"candidate {self.candidates.index(candidate) + 1} crashes")

    def fail_next_grant(self) -> FlakyWebhook:
        """Let the next update of the Lease by the election controller fail."""
        plane = self._plane
        server = self._stack.enter_context(closing(FlakyWebhook(plane.client.pool, plane.make_tls_context())))
        is_grant = f"request.name == '{self.component}' && request.userInfo.username == 'system:apiserver'"
        webhook = {
            "name": "flaky.example.com",
            "clientConfig": {"url": server.url, "caBundle": b64encode(plane.identity.certificate).decode()},
            "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "resources": ["leases"], "operations": ["UPDATE"]}],
            "matchConditions": [{"name": "grant", "expression": is_grant}],
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
        }
        plane.client.require("POST", WEBHOOKS, {"metadata": {"name": "flaky"}, "webhooks": [webhook]})
        return server

    def read_lease(self) -> Object:
        """Return the spec of the Lease."""
        return dict(self._plane.client.require("GET", self._lease)["spec"])

    def read_candidacy(self, candidate: Candidate) -> Object:
        """Return the spec of a LeaseCandidate."""
        return dict(self._plane.client.require("GET", LEASE_CANDIDATES.path(SYSTEM_NAMESPACE, candidate.proxy.identity))["spec"])

    def wait(self, has_happened: Callable[[], object], step: str) -> float:
        """Wait for a step, and return the seconds that this has taken."""
        started = time.monotonic()
        wait_for(has_happened, f"the step: {step}", self._limits, STEP_S)
        self.steps.append(step)
        return time.monotonic() - started

    def sleep(self, seconds: float) -> None:
        """Let time pass."""
        end = time.monotonic() + seconds
        wait_for(lambda: time.monotonic() >= end, "the end of a delay", self._limits)
