"""Judges recorded work of controllers: the reference cluster takes the same steps, and comes to rest in the same state."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import zip_longest
from typing import Any

from msgspec import UNSET

from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import MISSING, Described
from kubeproof.conformance.systems.kubernetes.answers.comparing import Agreement, ComparingChecker, Mismatch
from kubeproof.conformance.systems.kubernetes.answers.controllers.cloud import differences, new_cloud
from kubeproof.conformance.systems.kubernetes.answers.controllers.names import Found, Names, UnknownUid
from kubeproof.conformance.systems.kubernetes.answers.controllers.nodes import BINDER
from kubeproof.conformance.systems.kubernetes.answers.controllers.recording import KINDS_BY_NAME, ControllersHeader, Object, Step
from kubeproof.conformance.systems.kubernetes.answers.controllers.steps import User, resource_of
from kubeproof.conformance.systems.kubernetes.answers.controllers.writes import (
    NUMBER,
    Change,
    made,
    out_of_order,
    recorded,
    varying,
)
from kubeproof.conformance.systems.kubernetes.host.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.host.driver import Unrest
from kubeproof.conformance.systems.kubernetes.objects.fields import items, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle
from kubeproof.impl.client.requests import NAMESPACES, create, get
from kubeproof.impl.cloud import USER_AGENT, Cloud, cloud_controllers
from kubeproof.impl.controllers import Options, controllers

RECORDED_WITH = Options(
    node_monitor_period=0.5,
    node_monitor_grace_period=8,
    node_startup_grace_period=10,
    node_eviction_rate=2,
    pvclaimbinder_sync_period=2,
    resource_quota_sync_period=5,
    max_endpoints_per_slice=10,
    cluster_cidr="10.244.0.0/16",
    route_reconciliation_period=2,
    node_status_update_frequency=2,
)
NODES = 3
"""Those that are there at the beginning."""
PAUSE_S = 0.5
"""The time between two steps, in which the recorder has read the state."""
QUIET_S = 2.25
"""A step ends after so long without a change. That covers a batch of the Job controller, but no deadline of a later step."""
LONGEST_S = 30.0
"""Within this time a cluster comes to rest, unless the recording says how long it took."""
ONLY_THERE = ("kube-root-ca.crt", "default")
"""Objects of every namespace, which are listed only in recordings about them."""
ABOUT_THEM = ("serviceaccount", "namespace")
SAME_AT_REST = Agreement("same_at_rest", "After each step the cluster converges to the same state.")


class Difference(Mismatch):
    """Something in which the state after a step differs from that of the reference."""

    def __init__(self, line: int, step: int, object_: str, field: str, expected: object, seen: object) -> None:
        place = CheckDetails(step=step, object=object_, field=field)
        super().__init__(SAME_AT_REST, line, (f"step {step}", object_, field), place, expected, seen)


class ControllersChecker(ComparingChecker):
    """Takes the steps in order. `events` counts those after which all is the same."""

    def __init__(self, header: ControllersHeader) -> None:
        super().__init__(SAME_AT_REST, "no step has a converged object, a write, or a request to a listed kind")
        self._header = header
        self._cluster = Cluster()
        self._names = Names()
        self._roles = {*map(uid, self._list("ClusterRole"))}
        """Those that every API server has."""
        self._user = User(self._cluster, self._names, header.namespaces[0], new_cloud(NODES) if header.cloud else None)
        for namespace in header.namespaces:
            self._cluster.send(create(NAMESPACES.path(""), {"metadata": {"name": namespace}}))
        self._cluster.start("kube-controller-manager", _controller_manager)
        self._cluster.start("scheduler", BINDER)
        if self._user.cloud:
            self._cluster.start(USER_AGENT, partial(_cloud_controller_manager, self._user.cloud))
        self._user.register_all(NODES)
        self._cluster.rest(0, LONGEST_S)
        self._names.rest(0, self._objects())
        self._cluster.writes = []

    def take(self, line: int, step: Step) -> None:
        """Take a step and compare. Raises Difference or CannotBeJudged."""
        self._cluster.run_for(PAUSE_S)
        begin = self._cluster.now
        if self._user.cloud:
            self._user.cloud.changes.clear()
        try:
            answers = [answer for action in step.do if (answer := self._user.perform(action)) and answer.code >= 400]
            past = self._cluster.now - begin
            self._cluster.rest(max(0, (step.seconds or 0) - past), (step.seconds or LONGEST_S) + 2, QUIET_S)
        except Unrest as problem:
            raise Difference(line, step.number, "", "", "a converged state", Described(str(problem))) from None
        except (KeyError, TypeError, AttributeError) as error:
            raise CannotBeJudged(f"do: expected steps that can be taken: {error!r}") from None
        sent = self._cluster.writes
        self._cluster.writes = []
        objects = self._objects()
        state = self._names.rest(step.number, objects)
        for difference in self._differences(line, step, answers, state, self._names.whole(objects)):
            raise difference
        for difference in self._changes(line, step, sent):
            raise difference
        self.has_compared |= self._has_facts(step)
        self.events += 1

    def _has_facts(self, step: Step) -> bool:
        """Whether a step states something that can be wrong. That no object of a kind is left after a request is a fact, too."""
        kinds = {action.get("object", action).get("kind") for action in step.do}
        return not kinds.isdisjoint(self._header.kinds) or any(
            line.at_rest or line.answer or line.write or line.cloud_calls or line.cloud_has for _, line in step.facts
        )

    def _objects(self) -> list[Found]:
        """All objects that a recording lists."""
        found = [Found(kind, value) for kind in self._header.kinds for value in self._list(kind)]
        return [*filter(self._is_listed, found)]

    def _list(self, kind: str) -> list[Object]:
        return items(self._cluster.send(get(resource_of(KINDS_BY_NAME[kind]).everywhere)).body, "items")

    def _is_listed(self, each: Found) -> bool:
        if each.kind == "Namespace":
            return each.name in self._header.namespaces
        if each.namespace:
            is_default = each.name in ONLY_THERE and each.kind in ("ConfigMap", "ServiceAccount")
            return each.namespace in self._header.namespaces and (not is_default or self._header.controller in ABOUT_THEM)
        return each.kind != "ClusterRole" or each.uid not in self._roles

    def _differences(
        self, line: int, step: Step, answers: list[Response], state: dict[str, Object], whole: dict[str, Object]
    ) -> Iterator[Difference]:
        varies = [each for fact in step.facts for each in fact.line.varies]
        recorded = {fact.line.at_rest: fact for fact in step.facts if fact.line.at_rest}
        expected_answers = [(answer.code, answer.body.get("reason")) for answer in answers]
        seen_answers = [(fact.line.answer.code, fact.line.answer.reason) for fact in step.facts if fact.line.answer]
        if expected_answers != seen_answers:
            yield Difference(line, step.number, "answer", "", Described(expected_answers), Described(seen_answers))
        if self._user.cloud:
            yield from _cloud_differences(self._user.cloud, step, varies)
        unsteady = {NUMBER.sub("~", each.partition(": only in")[0]) for each in varies if ": only in" in each}
        for path, fact in recorded.items():
            if path in state:
                for field, expected, seen in _fields(_completed(state[path], whole[path], fact.line.object_), fact.line.object_):
                    if not _may_vary(path, field, varies):
                        yield Difference(fact.number, step.number, path, field, expected, seen)
            elif NUMBER.sub("~", path) not in unsteady:
                yield Difference(fact.number, step.number, path, "", MISSING, Described("this object"))
        for path in sorted(state.keys() - recorded.keys()):
            if NUMBER.sub("~", path) not in unsteady:
                yield Difference(line, step.number, path, "", Described("this object"), MISSING)

    def _changes(self, line: int, step: Step, sent: Iterable[Write]) -> Iterator[Difference]:
        """Differences in what controllers have created and deleted, and in which order."""
        varies = {varying(each) for fact in step.facts for each in fact.line.varies}
        changes = made(sent, self._names)
        orders = recorded(step.facts)
        expected = Counter(changes)
        seen = sum(orders.values(), Counter[Change]())
        for change in sorted({*expected, *seen}):
            if expected[change] != seen[change] and str(change) not in varies:
                times = [Described(f"{count[change]} times") for count in (expected, seen)]
                yield Difference(line, step.number, str(change), "", *times)
        if not varies and (wrong := out_of_order(changes, orders)):
            yield Difference(line, step.number, "order of changes", "", *[Described(str(each)) for each in wrong])


def _completed(form: Any, whole: Any, recorded: Any) -> Any:
    """The normal form with the further fields that a recorder has kept. These are compared with the whole object."""
    if not (isinstance(form, dict) and isinstance(whole, dict) and isinstance(recorded, dict)):
        return form
    kept = recorded.keys() & whole.keys()
    return form | {
        name: _completed(form.get(name, {} if isinstance(whole[name], dict) else whole[name]), whole[name], recorded[name])
        for name in kept
    }


def _fields(expected: Any, seen: Any, field: str = "") -> Iterator[tuple[str, Any, Any]]:
    """The fields that differ. A map that is not there is one without fields: some of them may vary."""
    expected, seen = (
        {} if one is MISSING and isinstance(other, dict) else one for one, other in ((expected, seen), (seen, expected))
    )
    if isinstance(expected, dict) and isinstance(seen, dict):
        for name in sorted({*expected, *seen}):
            yield from _fields(expected.get(name, MISSING), seen.get(name, MISSING), f"{field}.{name}" if field else name)
    elif isinstance(expected, list) and isinstance(seen, list):
        for number, pair in enumerate(zip_longest(expected, seen, fillvalue=MISSING)):
            if any(each is MISSING for each in pair):
                yield f"{field}[{number}]", *pair
            else:
                yield from _fields(*pair, f"{field}[{number}]")
    elif isinstance(expected, UnknownUid) and seen != expected:
        yield from _fields(expected.actual, seen, field)
    elif expected != seen:
        yield field, expected, seen


def _may_vary(path: str, field: str, varies: list[str]) -> bool:
    """Whether a field was not the same in all recordings, for this object or one with an interchangeable name."""
    field = field.partition("[")[0]  # A list varies as a whole.
    for each in varies:
        varying_path, _, varying_field = each.partition(": ")
        if NUMBER.sub("~", varying_path) == NUMBER.sub("~", path) and f"{field}.".startswith(f"{varying_field}."):
            return True
    return False


def _cloud_differences(cloud: Cloud, step: Step, varies: list[str]) -> Iterator[Difference]:
    """What was asked of the cloud, and what it has."""
    for number, line in step.facts:
        calls = None if line.cloud_calls is UNSET or "cloud calls" in varies else line.cloud_calls
        for part, expected, seen in differences(cloud, calls, None if line.cloud_has is UNSET else line.cloud_has):
            for difference in _fields(expected, seen):
                yield Difference(number, step.number, part, *difference)


def _cloud_controller_manager(cloud: Cloud, handle: Handle, notify: Any) -> ControllerManager:
    options = RECORDED_WITH._replace(node_monitor_period=1)
    return ControllerManager(cloud_controllers(cloud, options), handle, notify, USER_AGENT)


def _controller_manager(handle: Handle, notify: Any) -> ControllerManager:
    return ControllerManager(controllers(RECORDED_WITH), handle, notify)
