"""Runs a real kube-controller-manager or kube-scheduler under the control of `kubeproof replay --real`.

The process reaches the API server only through a proxy, its *gate* (gate.py), which holds back its writes and watch events.
`Component` starts it with flags that make it take over quickly and never lose its Lease by accident. attempt.py can then
single-step it: release events one by one, wait until it is idle, reject a write, pause it or kill it.
"""

import json
import signal
import time
from collections.abc import Collection
from functools import partial

from kubeproof.conformance.conform.real_replay.client import JSON, MERGE_PATCH, SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.control_plane import ControlPlane, Process
from kubeproof.conformance.conform.real_replay.gate import REJECTED, Gate, HeldWrite, get_version
from kubeproof.conformance.conform.real_replay.heartbeats import GRACE_S
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import syncs
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.control_plane.names import SCHEDULER

LEASE = "1h"
RENEW_DEADLINE = "50m"
RETRY_PERIOD = "1s"
"""A busy machine must not cost the leader its Lease. A takeover shortens the Lease instead."""
QUIET_S = 0.02
PREFERRED = "kubeproof/preferred"
"""The label of the node that wins a tie. The scheduler of 1.34 breaks ties at random, and that of 1.36 always in the same way.

In a Run each pod needs a whole node, so all feasible nodes tie.
"""


class Component:
    """A process that becomes leader. Its informers get no event after the revision at which their collection is `frozen`.

    With `timers`, it has those of a Run, and waits until the Lease of its predecessor expires.
    """

    def __init__(
        self, plane: ControlPlane, executable: str, controllers: Collection[str], limits: Limits, timers: GivenPlane | None = None
    ) -> None:
        self.executable = executable
        self.frozen: dict[str, int] = {}
        self._plane = plane
        self._limits = limits
        self._lease = LEASES.path(SYSTEM_NAMESPACE, executable)
        self._predecessor = self._find_leader()
        if self._predecessor and timers is None:
            plane.client.require("PATCH", self._lease, {"spec": {"leaseDurationSeconds": 1}}, MERGE_PATCH)
        self.gate = Gate(plane.client.pool, plane.make_tls_context())
        self._process = Process(plane.guard, executable, self._configure(controllers, timers))

    def _configure(self, controllers: Collection[str], timers: GivenPlane | None) -> dict[str, object]:
        """Write the component's configuration files, and return its flags."""
        kubeconfig = self._plane.guard.folder / f"{self.gate.server_port}.kubeconfig"
        write_kubeconfig(kubeconfig, {"gate": self.gate.url}, self._plane.identity.certificate, self._plane.client.token)
        lease, renew_deadline, retry_period = LEASE, RENEW_DEADLINE, RETRY_PERIOD
        if timers:
            own = timers.find_lease(syncs.SCHEDULER if self.executable == SCHEDULER else syncs.MANAGER)
            lease, renew_deadline, retry_period = (
                f"{seconds:f}s" for seconds in (own.duration, own.renew_deadline, own.retry_period)
            )
        if self.executable != SCHEDULER:
            return {
                "secure-port": 0,
                "kubeconfig": kubeconfig,
                "controllers": ",".join(sorted(controllers)),
                "kube-api-content-type": JSON,
                "node-monitor-period": "200ms" if timers else "1s",
                "node-monitor-grace-period": f"{timers.node_grace if timers else GRACE_S}s",
                "node-eviction-rate": 10,
                "kube-api-qps": 1000,
                "kube-api-burst": 1000,
                "leader-elect-lease-duration": lease,
                "leader-elect-renew-deadline": renew_deadline,
                "leader-elect-retry-period": retry_period,
            }
        preference = {"weight": 1, "preference": {"matchExpressions": [{"key": PREFERRED, "operator": "Exists"}]}}
        affinity = {"addedAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [preference]}}
        configuration = {
            "apiVersion": "kubescheduler.config.k8s.io/v1",
            "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": str(kubeconfig), "contentType": JSON},
            "leaderElection": {"leaseDuration": lease, "renewDeadline": renew_deadline, "retryPeriod": retry_period},
            "podMaxBackoffSeconds": 1,
            "profiles": [{"pluginConfig": [{"name": "NodeAffinity", "args": affinity}]}],
        }
        file = kubeconfig.with_suffix(".json")
        file.write_text(json.dumps(configuration))
        return {"secure-port": 0, "config": file}

    def _find_leader(self) -> str:
        return str(fields.at(self._plane.client.find(self._lease), "spec", "holderIdentity") or "")

    def has_taken_over(self) -> bool:
        """Whether the Lease has got a new holder since the start of the process."""
        return self._find_leader() not in ("", self._predecessor)

    def read_renewal(self) -> str:
        """Return the time of the last renewal in whole seconds, as a standby observes it."""
        return str(fields.at(self._plane.client.find(self._lease), "spec", "renewTime")).partition(".")[0]

    def wait_until_active(self, collections: Collection[str]) -> None:
        """Wait until the process is leader, and watches these collections."""

        def is_active() -> bool:
            self._process.require_running()
            informers = self.gate.informers.copy()
            watches = (
                bool(informers) and informers.keys() >= {*collections} and all(informer.write for informer in informers.values())
            )
            return watches and self.has_taken_over()

        wait_for(is_active, f"{self.executable} to become leader", self._limits)
        self.wait_until_idle()

    def catch_up(self) -> None:
        """Resume the process, and release the events so far. They go singly and in their order, so that no watches race."""
        self._process.popen.send_signal(signal.SIGCONT)
        for collection, informer in self.gate.informers.copy().items():
            wait_for(partial(self._has_received_all, collection), f"the events of {informer.list_path}", self._limits)
        self.wait_until_idle()
        while self.gate.release_event(self.frozen):
            self.wait_until_idle()

    def _has_received_all(self, collection: str) -> bool:
        self._process.require_running()
        informer = self.gate.informers[collection]
        current = self._plane.client.require("GET", informer.list_path)["items"]
        return informer.predict_versions() == {fields.name(value): get_version(value) for value in current}

    def wait_until_idle(self) -> None:
        """Wait until the process has done what it can do without a response, an event or a timer."""
        wait_for(self._is_idle, f"{self.executable} to become idle", self._limits)

    def _is_idle(self) -> bool:
        self._process.require_running()
        pids = [self._process.popen.pid]
        before = get_probe().read_progress(pids)
        time.sleep(max(QUIET_S, get_probe().choose_interval_s()))
        return get_probe().are_asleep(pids) and get_probe().read_progress(pids) == before

    def reject(self, write: HeldWrite) -> None:
        """Fail a write without delivering it."""
        self.gate.waiting.remove(write)
        write.responses.put(REJECTED)
        self.wait_until_idle()

    def reject_outdated(self, account: str | None = None) -> None:
        """Fail the writes that one controller, or any, has sent before its latest event. It then syncs again."""
        for write in self.gate.waiting.copy():
            if account in (None, write.account) and write.events < self.gate.events:
                self.reject(write)

    def pause(self) -> None:
        """Stop the process until it catches up. Its clock continues."""
        self._process.popen.send_signal(signal.SIGSTOP)

    def kill(self) -> None:
        """End the process. The writes that its gate holds can still be delivered."""
        self._process.kill()
        self.gate.close()
