"""One attempt of `kubeproof replay --real`: drives a real cluster through the steps of a counterexample.

The controller managers and schedulers are real processes, and decide their own writes. The attempt only controls the timing,
through their gates (gate.py): a component receives watch events only before a step of its own, and each of its writes is held
until the trace reaches it. Faults are real, too: processes are paused or killed, and etcd is restored from a backup.

No kubelet runs, so the writes of kubelets and users are sent directly from the trace. The result is an `Observation`, on which
hazards.py decides the property.
"""

import time
from collections.abc import Iterator
from functools import partial

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH
from kubeproof.conformance.conform.real_replay.component import PREFERRED, Component
from kubeproof.conformance.conform.real_replay.control_plane import ControlPlane
from kubeproof.conformance.conform.real_replay.counterexample import RecordedStep
from kubeproof.conformance.conform.real_replay.gate import NO_RESPONSE, HeldWrite, get_version
from kubeproof.conformance.conform.real_replay.hazards import Observation
from kubeproof.conformance.conform.real_replay.heartbeats import Heartbeats
from kubeproof.conformance.conform.real_replay.lasting import Lasting
from kubeproof.conformance.conform.real_replay.requests import get_path, is_step
from kubeproof.conformance.conform.real_replay.schedule import Schedule
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, Refuted, wait_for
from kubeproof.conformance.conform.real_replay.writes import PATIENCE_S, Writes
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import syncs
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import (
    CLAIM_PROTECTION,
    COLLECTORS,
    POD_COLLECTOR,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, REPLICA
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, DISCONNECT, RECONNECT, TICK
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Containers, Request, Step, Takeover
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import NODES, PODS, REPLICA_SETS
from kubeproof.impl.control_plane import names

EXECUTABLES = {syncs.MANAGER: names.CONTROLLER_MANAGER, syncs.SCHEDULER: names.SCHEDULER}
CONTROLLERS = {
    "replicasets": "replicaset-controller",
    "deployments": "deployment-controller",
    "statefulsets": "statefulset-controller",
    "daemonsets": "daemonset-controller",
    "jobs": "job-controller",
    syncs.RELEASE: "job-controller",
    "cronjobs": "cronjob-controller",
    syncs.NODE_MONITOR: "node-lifecycle-controller",
    syncs.EVICTION: "taint-eviction-controller",
    BUDGETS: "disruption-controller",
    CLAIM_PROTECTION: "persistentvolumeclaim-protection-controller",
    POD_COLLECTOR: "pod-garbage-collector-controller",
} | dict.fromkeys(COLLECTORS, "garbage-collector-controller")
"""The name in `--controllers` of each controller of a Run."""
PROBE = "probe"
LASTING_S = 10.0
"""How long the leaders run freely after the last step, if the hazard is that they do not act."""


def find_obstacle(steps: list[RecordedStep]) -> str | None:
    """Return why these steps cannot be taken in a real cluster, if that is so."""
    for step in steps:
        for request in step.writes:
            if get_lease(request.sender) == syncs.MANAGER and request.controller not in CONTROLLERS:
                return f"--real cannot replay the {request.controller} controller"
        if _starts_stale_scheduler(step) or any(cache.holder == REPLICA for cache in step.data.stale):
            return "--real cannot replay an API server that lags"
    return None


def _starts_stale_scheduler(step: RecordedStep) -> bool:
    """Whether a new scheduler has a binding in flight at its takeover, which means that it has listed from a lagging server."""
    takeover = step.data.takeover
    if takeover is None or takeover.lease != syncs.SCHEDULER or takeover.new == takeover.old:
        return False
    return any(request.sender == takeover.new for request in step.data.in_flight)


def get_lease(process: str) -> str | None:
    """Return the Lease for which a process of the Run is a candidate. Users and kubelets have none."""
    lease = process.rpartition("-")[0]
    return lease if lease in EXECUTABLES else None


def _get_account(request: Request) -> str:
    return syncs.SCHEDULER if get_lease(request.sender) == syncs.SCHEDULER else names.ACCOUNTS[CONTROLLERS[request.controller]]


def _identify(request: Request) -> tuple[str, str, str]:
    return request.sender, request.controller, request.path


class Attempt:
    """One replay. Its methods raise Refuted, Inconclusive and LimitReached."""

    def __init__(self, plane: ControlPlane, steps: list[RecordedStep], limits: Limits, lasting: Lasting | None = None) -> None:
        self._lasting = lasting
        self._plane = plane
        self._client = plane.client
        self._steps = steps
        self._limits = limits
        self._writes = Writes(plane.client, limits)
        self._observed = Observation(changes=self._writes.changes, find_active_leaders=self._find_active_leaders)
        self._components: dict[str, Component] = {}
        self._leaders: dict[str, str] = {}
        self._in_flight: list[tuple[Request, HeldWrite]] = []
        self._syncing: set[tuple[str, str]] = set()
        """The processes and controllers that have begun a sync in the current step."""
        self._has_backup = False
        self._heartbeats = Heartbeats(plane.client)
        self._schedule = Schedule(sum(step.action == TICK for step in steps))

    def close(self) -> None:
        """End all components and threads."""
        self._heartbeats.close()
        self._kill_all()

    def _kill_all(self) -> None:
        with defer_signals():
            while self._components:
                self._components.popitem()[1].kill()

    def run(self, *, is_lasting: bool = False) -> Observation:
        """Take all steps, and return what has happened. If the hazard `is_lasting`, the leaders get time to repair it."""
        self._client.clear()
        # The status of a quota counts the first pods already.
        objects = sorted(self._steps[0].data.objects, key=lambda value: value["kind"] == "ResourceQuota")
        self._writes.create_objects([self._schedule.apply(value) if value["kind"] == "CronJob" else value for value in objects])
        self._heartbeats.connected = {fields.name(value) for value in objects if value["kind"] == "Node"}
        for lease in dict.fromkeys(self._list_leases()):
            self._writes.settle(self._start(f"{lease}-0"))
        for number, step in enumerate(self._steps, 1):
            if is_lasting and number == len(self._steps):
                # A write that is still waiting would wake its controller after the step.
                for process in self._leaders.values():
                    self._writes.settle(self._get_component(process))
            try:
                self._take_step(step, self._steps[number:])
            except (Refuted, Inconclusive) as problem:
                raise type(problem)(f"step {number}: {problem}") from None
        if is_lasting:
            self._run_freely()
        self._observed.objects = self._client.list_objects()
        return self._observed

    def _run_freely(self) -> None:
        end = time.monotonic() + LASTING_S

        def has_ended() -> bool:
            is_last_round = time.monotonic() > end
            for process in self._leaders.values():
                self._writes.deliver_all(self._get_component(process))
            return is_last_round

        wait_for(has_ended, "the leaders to act", self._limits)

    def _list_leases(self) -> Iterator[str]:
        """Yield the Leases whose holders take part. Other components would only cost time."""
        for step in self._steps:
            processes = [request.sender for request in step.writes]
            if step.data.takeover:
                processes.append(step.data.takeover.old)
            yield from filter(None, map(get_lease, processes))

    def _start(self, process: str, takeover: Takeover | None = None) -> Component:
        lease = get_lease(process)
        if lease is None:
            raise Refuted(f"{process} is no candidate for a Lease")
        writes = [request for step in self._steps for request in step.writes]
        # The ReplicaSet controller is needed to find active leaders.
        controllers = {
            CONTROLLERS[name] for name in ("replicasets", *(write.controller for write in writes)) if name in CONTROLLERS
        }
        stale = [cache for step in self._steps for cache in step.data.stale if cache.holder == process]
        timers = self._lasting.plane if self._lasting else None
        self._kill(process)
        with defer_signals():
            component = Component(self._plane, EXECUTABLES[lease], controllers, self._limits, timers)
            self._components[process] = component
        if self._lasting and takeover:
            self._lasting.depose(takeover, self._get_component(takeover.old), component)
        self._leaders[lease] = process
        component.wait_until_active({cache.collection for cache in stale if CONTROLLERS.get(cache.controller) in controllers})
        return component

    def _kill(self, process: str) -> None:
        if process in self._components:
            with defer_signals():
                self._components.pop(process).kill()

    def _get_component(self, process: str) -> Component:
        if process not in self._components:
            raise Refuted(f"{process} does not run")
        return self._components[process]

    def _take_step(self, step: RecordedStep, later: list[RecordedStep]) -> None:
        self._syncing.clear()
        self._freeze(step.data)
        if step.action == faults.RESTORE:
            self._restore()
        elif step.action == TICK:
            self._schedule.wait_for_next(self._limits)
        elif step.action in (DISCONNECT, RECONNECT):
            self._switch_connection(step.actor.removeprefix(f"{syncs.KUBELET}-"))
        for request in step.writes:
            self._write(request, is_delayed=step.action == ARRIVE)
        if step.data.observed:
            self._advance(self._get_component(step.actor), step.data.observed)
        self._hold_in_flight(step, later)
        if step.action == faults.REPLACE:
            self._replace_server()
        if step.data.takeover:
            self._take_over(step.data.takeover)
        self._thaw(step.data)
        self._update_containers(step.data.containers)

    def _freeze(self, step: Step) -> None:
        """Withhold the writes of this and later steps from each cache or backup that the trace has as stale after it."""
        for cache in step.stale:
            if cache.holder == BACKUP and not self._has_backup:
                self._plane.back_up()
                self._has_backup = True
            elif cache.holder in self._components:
                revision = get_version(self._client.require("GET", NODES.everywhere))
                self._components[cache.holder].frozen.setdefault(cache.collection, revision)

    def _advance(self, component: Component, observed: int) -> None:
        """Let a frozen watch pass so many new pods with the owner of the latest one, and freeze it before the next."""
        created = [change.after for change in self._writes.changes if change.before is None and change.after]
        missed = [value for value in created if value["kind"] == "Pod" and get_version(value) > component.frozen.get("pods", 0)]
        versions = [get_version(pod) for pod in missed if fields.owners(pod) == fields.owners(missed[-1])]
        if observed not in range(len(versions)):
            raise Refuted(f"the watch has missed only {len(versions)} new pods")
        component.frozen["pods"] = versions[observed] - 1

    def _thaw(self, step: Step) -> None:
        """Let the caches that are no longer stale receive events again."""
        stale = {(cache.holder, cache.collection) for cache in step.stale}
        self._has_backup = (BACKUP, "") in stale
        for process, component in self._components.items():
            component.frozen = {name: revision for name, revision in component.frozen.items() if (process, name) in stale}

    def _write(self, request: Request, *, is_delayed: bool) -> None:
        """Bring about one write of the trace: a delayed one, one of a user or kubelet, or the next one of a component."""
        held = next((pending for pending in self._in_flight if is_delayed and _identify(pending[0]) == _identify(request)), None)
        if held is not None:
            self._in_flight.remove(held)
            self._writes.deliver(request, held[1])
            self._syncing.add((request.sender, request.controller))
        elif get_lease(request.sender) is None:
            if request.changed or request.code is not None:
                self._writes.send(request)
        elif request.changed or request.code is not None:
            self._writes.deliver(request, self._wait_for_write(request))
        else:
            # The write has neither an effect nor a response yet: its sender gets no response, and it may arrive later.
            write = self._wait_for_write(request)
            write.responses.put(NO_RESPONSE)
            self._in_flight.append((request, write))

    def _wait_for_write(self, request: Request) -> HeldWrite:
        component = self._get_component(request.sender)
        account = _get_account(request)
        if request.path.endswith("/binding"):
            self._prefer(fields.at(request.body, "target", "name"))
        if (request.sender, request.controller) not in self._syncing:
            self._syncing.add((request.sender, request.controller))
            component.catch_up()
            # A sync of the Run begins with its step, so what the controller has decided on an earlier cache does not count.
            component.reject_outdated(account)
        return self._writes.wait_for_write(component, account, request)

    def _prefer(self, node: str) -> None:
        """Label one node as preferred, so that the real scheduler chooses the same one as the trace."""
        for candidate in self._client.require("GET", NODES.everywhere)["items"]:
            labels = {PREFERRED: "" if fields.name(candidate) == node else None}
            self._client.require("PATCH", NODES.path("", fields.name(candidate)), {"metadata": {"labels": labels}}, MERGE_PATCH)

    def _hold_in_flight(self, step: RecordedStep, later: list[RecordedStep]) -> None:
        """Keep the first delayed write of each sync. Its sender waits for the response before it sends the next one."""
        delayed = {_identify(request) for request in step.data.in_flight}
        self._in_flight = [pending for pending in self._in_flight if _identify(pending[0]) in delayed]
        arrivals = [request for later_step in later if later_step.action == ARRIVE for request in later_step.writes]
        for arrival in arrivals:
            is_waiting = any(_identify(request)[:2] == _identify(arrival)[:2] for request, _ in self._in_flight)
            if _identify(arrival) in delayed and not is_waiting and arrival.sender in self._components:
                self._in_flight.append((arrival, self._wait_for_write(arrival)))

    def _switch_connection(self, node: str) -> None:
        self._heartbeats.connected ^= {node}
        if self._lasting is None or node in self._heartbeats.connected:
            return
        manager = self._get_component(self._leaders[syncs.MANAGER])

        def is_reported() -> bool:
            return any(write.target.name == node and write.target.subresource == "status" for write in manager.gate.waiting)

        self._writes.settle(manager)
        self._heartbeats.renew(node)
        self._lasting.silence(node, is_reported)

    def _take_over(self, takeover: Takeover) -> None:
        if self._lasting:
            self._start(takeover.new, takeover)
            return
        if takeover.cause == faults.PAUSE:
            self._get_component(takeover.old).pause()
        else:
            self._kill(takeover.old)
        self._start(takeover.new)

    def _replace_server(self) -> None:
        self._require_writes()
        self._plane.stop_server()
        self._probe("without an API server")
        self._plane.start_server(self._limits)

    def _restore(self) -> None:
        """Let etcd lose its quorum, restore the backup, note which objects were lost, and restart the leaders."""
        self._require_writes()
        if not self._has_backup:
            self._plane.back_up()
        before = {get_path(value): value for value in self._client.list_objects()}
        self._plane.lose_quorum()
        self._probe(
            f"while {sum(member.is_running for member in self._plane.members)} of {len(self._plane.members)} members of etcd ran"
        )
        self._kill_all()
        self._plane.restore(self._limits)
        after = {get_path(value): value for value in self._client.list_objects()}
        for path, value in (after | before).items():
            old = before.get(path)
            new = after.get(path)
            if fields.at(old, "metadata", "uid") != fields.at(new, "metadata", "uid") or is_step(old, new):
                self._observed.lost.append(value)
        for process in self._leaders.copy().values():
            self._start(process)

    def _require_writes(self) -> None:
        """Make sure that it is the fault that makes a write fail, and not a busy machine."""
        wait_for(self._client.accepts_writes, "a write to succeed before the fault", self._limits)

    def _probe(self, when: str) -> None:
        if not self._client.accepts_writes():
            self._observed.outages.append(when)

    def _update_containers(self, containers: list[Containers]) -> None:
        """Note what runs. A kubelet starts containers only for a pod that the API server has on its node."""
        real = [Containers(*self._writes.names.to_real([entry.pod, entry.uid, entry.node])) for entry in containers]
        for started in real:
            if started in self._observed.containers:
                continue
            pod = self._client.find(PODS.path(DEFAULT, started.pod))
            versions = [*filter(None, [pod]), *self._observed.list_versions("Pod")]
            if not any((fields.uid(version), fields.node_of(version)) == (started.uid, started.node) for version in versions):
                raise Refuted(f"pod {started.pod} was never bound to {started.node}, where its containers run")
        self._observed.containers = real

    def _find_active_leaders(self) -> list[str]:
        """Create an object for the leaders of a kind that has several, and wait until each of them writes about it."""
        for lease in self._leaders:
            processes = sorted(process for process in self._components if get_lease(process) == lease)
            if len(processes) > 1:
                self._create_probe(lease)
                for process in processes:
                    wait_for(partial(self._acts_on_probe, process), f"{process} to act", self._limits, PATIENCE_S)
                return processes
        return []

    def _create_probe(self, lease: str) -> None:
        pod = {"metadata": {"name": PROBE, "labels": {PROBE: ""}}, "spec": {"containers": [{"name": PROBE, "image": PROBE}]}}
        if lease == syncs.SCHEDULER:
            self._client.require("POST", PODS.path(DEFAULT), pod)
            return
        spec = {"selector": {"matchLabels": {PROBE: ""}}, "template": pod}
        self._client.require("POST", REPLICA_SETS.path(DEFAULT), {"metadata": {"name": PROBE}, "spec": spec})

    def _acts_on_probe(self, process: str) -> bool:
        component = self._components[process]
        component.frozen.clear()
        component.catch_up()
        for write in component.gate.waiting.copy():
            if PROBE.encode() in write.body:
                return True
            component.reject(write)
        return False
