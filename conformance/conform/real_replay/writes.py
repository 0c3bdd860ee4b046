"""Carries out each write of a counterexample in the real cluster, and checks that it has the same outcome as in the model.

attempt.py calls this for `kubeproof replay --real`. The writes of users and kubelets are sent directly. For a controller, this
waits until the real process sends a matching write to its gate, and delivers that. Meanwhile its *bookkeeping* (updates of
fields that the model omits) passes, and its other writes are rejected, so that it syncs again.

Another outcome refutes the counterexample, unless the replay itself may have caused it, which is inconclusive.
"""

import json
from typing import Any

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH, Client
from kubeproof.conformance.conform.real_replay.component import Component
from kubeproof.conformance.conform.real_replay.gate import NO_RESPONSE, HeldWrite
from kubeproof.conformance.conform.real_replay.hazards import Change
from kubeproof.conformance.conform.real_replay.requests import (
    COMPUTED_NAMES,
    CREATE,
    RESOURCES,
    UPDATE,
    Names,
    Target,
    find_target,
    get_path,
    is_step,
    summarize,
)
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, Refuted, wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.shortcuts import SOME_NODE
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import USER
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Request
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import PERSISTENT_VOLUMES, Object
from kubeproof.impl.scheduler.plugins.claims import BIND_COMPLETED

PATIENCE_S = 90.0
"""How long a component may take for a write. The Job controller waits 10 s after a failed pod, and doubles that."""
SET_BY_THE_SERVER = ("uid", "resourceVersion", "creationTimestamp", "generation")


class Writes:
    """The writes of one attempt: the `changes` that they have made, and the `names` of the objects that they have created."""

    def __init__(self, client: Client, limits: Limits) -> None:
        self.names = Names()
        self.changes: list[Change] = []
        self._client = client
        self._limits = limits
        self._bookkeeping: set[str] = set()
        """The paths of objects whose versions have changed by writes that are no steps of the Run."""

    def create_objects(self, objects: list[Object]) -> None:
        """Create the objects at the start of the Run, each after its owners."""
        waiting = sorted(objects, key=lambda value: bool(fields.owners(value)))
        while waiting:
            uids = {fields.uid(value) for value in waiting}
            ready = (candidate for candidate in waiting if uids.isdisjoint(owner["uid"] for owner in fields.owners(candidate)))
            value = next(ready, waiting[0])  # If owners form a cycle, none is ready.
            waiting.remove(value)
            self._create_object(value)

    def _create_object(self, value: Object) -> None:
        new = self.names.to_real(value)
        new["metadata"] = {name: content for name, content in new["metadata"].items() if name not in SET_BY_THE_SERVER}
        if new["kind"] == "Job":
            new["spec"]["manualSelector"] = True  # Its selector has the uid that the Job has had in the model.
        if new["kind"] == "Pod":
            new["spec"].pop("tolerations", None)  # Admission adds them again, with a second instead of five minutes.
        real = self._client.require("POST", RESOURCES[new["kind"]].path(fields.namespace(new)), new)
        self.names.learn(value, real)
        if new.get("status"):
            real = self._client.require("PATCH", f"{get_path(real)}/status", {"status": new["status"]}, MERGE_PATCH)
        self.changes.append(Change(USER, None, real))
        self._provision(real)

    def _provision(self, value: Object) -> None:
        """Bind a new claim. A Run has no volumes, and assumes that each claim gets one immediately."""
        if value["kind"] != "PersistentVolumeClaim":
            return
        name = f"pvc-{fields.uid(value)}"
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": f"/{name}"}}
        self._client.require("POST", PERSISTENT_VOLUMES.everywhere, {"metadata": {"name": name}, "spec": spec})
        binding = {"metadata": {"annotations": {BIND_COMPLETED: "yes"}}, "spec": {"volumeName": name}}
        self._client.require("PATCH", get_path(value), binding, MERGE_PATCH)

    def send(self, expected: Request) -> None:
        """Send a write of a user or a kubelet, for whom no real process acts."""
        target = self._find_real_target(expected)
        body = self.names.to_real(expected.body)
        if expected.method == "PUT" and (current := self._client.find(target.path)):
            part = "status" if target.subresource else "spec"
            body = current | {part: fields.at(body, part)}
        path = "/".join(filter(None, (target.path, target.subresource)))
        path += "".join(expected.path.partition("?")[1:])
        self._apply(expected, target, expected.method, path, body, expected.content_type, None)

    def deliver(self, expected: Request, write: HeldWrite) -> None:
        """Deliver the write of a component, and give it the response if it gets one in the Run."""
        response = self._apply(expected, write.target, write.method, write.path, write.body, write.content_type, write.cached)
        write.responses.put(NO_RESPONSE if expected.code is None else response)

    def _apply(
        self, expected: Request, target: Target, method: str, path: str, body: Any, content_type: str, cached: Object | None
    ) -> Response:
        before = self._client.find(target.path) if target.name else None
        response = self._client.send(method, path, body, content_type)
        if target.name:
            after = self._client.find(target.path)
        else:
            after = response.body if response.code < 400 else None
            if after and expected.object:
                self.names.learn(expected.object, after)
                self._provision(after)
        if after != before:
            self.changes.append(Change(expected.sender, before, after, cached, target.subresource))
        self._compare(expected, target, response, before, after)
        return response

    def _compare(
        self, expected: Request, target: Target, response: Response, before: Object | None, after: Object | None
    ) -> None:
        """Raise Refuted if a write has another outcome than in the Run."""
        write = f"the request of {expected.sender} to {find_target(expected.method, expected.path)}"
        if response.code >= 500:
            raise Inconclusive(conceal_output(f"{write} has failed with {response.code}: {fields.at(response.body, 'message')}"))
        if not expected.changed:
            if is_step(before, after):
                raise Refuted(f"{write} takes effect, although it has none in the counterexample")
        elif response.code >= 400:
            # The model has no versions for writes that are no steps. Without those, there might be no conflict.
            is_doubtful = response.code == 409 and target.verb == UPDATE and target.path in self._bookkeeping
            problem = conceal_output(f"{write} is rejected with {response.code}: {fields.at(response.body, 'message')}")
            raise Inconclusive(problem) if is_doubtful else Refuted(problem)
        elif difference := self._find_difference(expected.object, after, target):
            # An update was chosen by its outcome at that time, so the component may still have another one that fits.
            problem = f"{write} has another outcome: {difference}"
            raise Inconclusive(problem) if target.verb == UPDATE else Refuted(problem)

    def _find_difference(self, expected: Object | None, real: Object | None, target: Target) -> str:
        with_status = target.subresource == "status"
        wanted = summarize(expected, with_status=with_status)
        got = summarize(self.names.to_run(real), with_status=with_status)
        if wanted is None or got is None:
            return "" if wanted == got else f"expected the object to {'remain' if wanted else 'be removed'}"
        if wanted["node"] == SOME_NODE:  # The search has forgotten both for a pod that only waits to be counted.
            del wanted["node"], wanted["is_deleted"]
        differences = [name for name in wanted if wanted[name] != got[name]]
        return "; ".join(f"{name}: expected {json.dumps(wanted[name])}, got {json.dumps(got[name])}" for name in differences)

    def wait_for_write(self, component: Component, account: str, expected: Request) -> HeldWrite:
        """Return the write of a controller that corresponds to one of the Run.

        Its bookkeeping passes. Its other writes are rejected, and so it syncs again.
        """
        others: dict[str, None] = {}

        def find() -> HeldWrite | None:
            component.wait_until_idle()
            waiting = [write for write in component.gate.waiting if write.account == account]
            for write in waiting:
                if not self._find_mismatch(expected, write):
                    component.gate.waiting.remove(write)
                    return write
            # The scheduler retries pods in the order of their failures, and the first one gets the preferred node.
            for write in sorted(waiting, key=lambda write: write.target != self._find_real_target(expected)):
                if not self._pass_bookkeeping(component, write):
                    others[self._find_mismatch(expected, write)] = None
                    component.reject(write)
            if waiting:
                component.catch_up()
            return None

        what = f"{expected.sender} to {find_target(expected.method, expected.path)}"
        try:
            return wait_for(find, what, self._limits, PATIENCE_S)
        except Inconclusive as problem:
            raise Inconclusive(f"{problem}; it has requested {', '.join(others) or 'nothing else'}") from None

    def settle(self, component: Component) -> None:
        """Let a component observe all events, and do its bookkeeping."""
        component.catch_up()
        component.reject_outdated()

        def is_settled() -> bool:
            component.catch_up()
            return not any(self._pass_bookkeeping(component, write) for write in component.gate.waiting.copy())

        wait_for(is_settled, f"{component.executable} to settle", self._limits, PATIENCE_S)

    def deliver_all(self, component: Component) -> None:
        """Let a component observe all events, and deliver whatever it writes."""
        component.catch_up()
        while component.gate.waiting:
            write = component.gate.waiting.pop(0)
            write.responses.put(self._client.send(write.method, write.path, write.body, write.content_type))

    def _pass_bookkeeping(self, component: Component, write: HeldWrite) -> bool:
        """Deliver a write if it is no step of a Run, such as an update of observedGeneration."""
        if not self._is_bookkeeping(write):
            return False
        component.gate.waiting.remove(write)
        response = self._client.send(write.method, write.path, write.body, write.content_type)
        if response.code < 400:
            self._bookkeeping.add(write.target.path)
        write.responses.put(response)
        return True

    def _is_bookkeeping(self, write: HeldWrite) -> bool:
        return write.target.verb == UPDATE and not is_step(self._client.find(write.target.path), self._predict(write))

    def _predict(self, write: HeldWrite) -> Object | None:
        """Return the object after an update, from a dry run."""
        path = f"{write.path}{'&' if '?' in write.path else '?'}dryRun=All"
        response = self._client.send(write.method, path, write.body, write.content_type)
        predicted: Object = response.body
        return predicted if response.code < 400 else self._client.find(write.target.path)

    def _find_mismatch(self, expected: Request, write: HeldWrite) -> str:
        """Say how a real write differs from one of the Run, or return "" if it corresponds to it."""
        target = write.target
        described = str(target._replace(name=self.names.to_run(target.name)))
        if target != self._find_real_target(expected):
            return described
        body = self.names.to_run(json.loads(write.body or "null"))
        if target.subresource == "binding":
            node = body["target"]["name"]
            return "" if node == fields.at(expected.body, "target", "name") else f"{described} to {node}"
        if target.verb == CREATE and not target.subresource:
            return "" if self._is_same_creation(target, expected.body, body) else f"{described} with another name, owner or spec"
        if target.verb == UPDATE and expected.object is not None:
            difference = self._find_difference(expected.object, self._predict(write), target)
            return difference and f"{described} ({difference})"
        if expected.changed and self._is_bookkeeping(write):
            return described
        return ""

    def _is_same_creation(self, target: Target, expected: Object, real: Object) -> bool:
        name = fields.at(expected, "metadata", "name")
        real_name = fields.at(real, "metadata", "name")
        are_new = target.resource in COMPUTED_NAMES and not self.names.knows(name) and not self.names.knows(real_name)
        has_name = are_new or name == real_name
        return has_name and summarize(expected, with_status=False) == summarize(real, with_status=False)

    def _find_real_target(self, expected: Request) -> Target:
        target = find_target(expected.method, expected.path)
        assert target is not None
        return target._replace(name=self.names.to_real(target.name))
