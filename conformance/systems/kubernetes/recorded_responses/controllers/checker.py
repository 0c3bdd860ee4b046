"""Checks a recording of the real Kubernetes controllers against the reference controllers, for `kubeproof check`.

It starts a reference cluster with the options and the stub nodes of the recording. For each step it performs the recorded
actions (steps.py), runs the cluster until it has converged, and compares the objects, the rejected requests, the cloud, and
what the controllers have created and deleted.

Real controllers race with each other. A recording therefore lists under `varies` what differed between repetitions on the real
cluster, and that is not compared.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import zip_longest
from typing import Any

from msgspec import UNSET

from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.objects.fields import items, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import MISSING, Described
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import Agreement, ComparingChecker, Mismatch
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.cloud import create_cloud, find_cloud_differences
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import ClusterObject, Names, UnknownUid
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.nodes import BINDER
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import (
    KINDS_BY_NAME,
    ControllersHeader,
    Object,
    Step,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.steps import User, make_resource
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.writes import (
    NUMBER,
    Change,
    collect_recorded_changes,
    collect_reference_changes,
    find_misordered_change,
    parse_varying_change,
)
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Unrest
from kubeproof.impl.client.requests import NAMESPACES, create, get
from kubeproof.impl.cloud import USER_AGENT, Cloud, cloud_controllers
from kubeproof.impl.controllers import Options, controllers
from kubeproof.impl.release import DEFAULT_RELEASE, Release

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
"""The number of nodes at the start."""
PAUSE_S = 0.5
"""The time between two steps, in which the recorder has read the state."""
QUIET_S = 2.25
"""A step ends after so long without a change. That covers a batch of the Job controller, but no deadline of a later step."""
LONGEST_S = 30.0
"""The time within which a cluster must converge, unless the recording says how long it took."""
DEFAULT_OBJECTS = ("kube-root-ca.crt", "default")
"""Objects of every namespace, which are listed only in recordings about them."""
CONTROLLERS_OF_DEFAULT_OBJECTS = ("serviceaccount", "namespace")
SAME_AT_REST = Agreement("same_at_rest", "After each step the cluster converges to the same state.")


class Difference(Mismatch):
    """Something in which the state after a step differs from that of the reference."""

    def __init__(self, line: int, step: int, object_: str, field: str, expected: object, seen: object) -> None:
        place = CheckDetails(step=step, object=object_, field=field)
        super().__init__(SAME_AT_REST, line, (f"after step {step}", object_, field), place, expected, seen)


class ControllersChecker(ComparingChecker):
    """Takes the steps in order. `events` counts those after which all is the same."""

    def __init__(self, header: ControllersHeader, release: Release = DEFAULT_RELEASE) -> None:
        super().__init__(SAME_AT_REST, "no step has a converged object, a write, or a request to a listed kind")
        self._header = header
        self.release = release
        self._cluster = Cluster(release=release)
        self._names = Names()
        self._roles = {*map(uid, self._list("ClusterRole"))}
        """The UIDs of the built-in ClusterRoles, which recordings omit."""
        self._user = User(self._cluster, self._names, header.namespaces[0], create_cloud(NODES) if header.cloud else None)
        for namespace in header.namespaces:
            self._cluster.send(create(NAMESPACES.path(""), {"metadata": {"name": namespace}}))
        self._cluster.start("kube-controller-manager", partial(_start_controller_manager, release))
        self._cluster.start("scheduler", BINDER)
        if self._user.cloud:
            self._cluster.start(USER_AGENT, partial(_start_cloud_controller_manager, release, self._user.cloud))
        self._user.register_all(NODES)
        self._cluster.run_until_quiet(0, LONGEST_S)
        self._names.canonicalize(0, self._list_recorded_objects())
        self._cluster.writes = []

    def take(self, line: int, step: Step) -> None:
        """Take a step and compare. Raises Difference or CannotBeJudged."""
        self._cluster.run_for(PAUSE_S)
        start = self._cluster.now
        if self._user.cloud:
            self._user.cloud.changes.clear()
        try:
            rejections = [response for action in step.do if (response := self._user.perform(action)) and response.code >= 400]
            elapsed_s = self._cluster.now - start
            self._cluster.run_until_quiet(max(0, (step.seconds or 0) - elapsed_s), (step.seconds or LONGEST_S) + 2, QUIET_S)
        except Unrest as problem:
            raise Difference(line, step.number, "", "", "a converged state", Described(str(problem))) from None
        sent = self._cluster.writes
        self._cluster.writes = []
        objects = self._list_recorded_objects()
        state = self._names.canonicalize(step.number, objects)
        for difference in self._compare_state(line, step, rejections, state, self._names.canonicalize_all_fields(objects)):
            raise difference
        for difference in self._compare_changes(line, step, sent):
            raise difference
        self.has_compared |= self._has_facts(step)
        self.events += 1

    def _has_facts(self, step: Step) -> bool:
        """Whether a step states something that can be wrong. That no object of a kind is left after a request is a fact, too."""
        kinds = {action.get("object", action).get("kind") for action in step.do}
        return not kinds.isdisjoint(self._header.kinds) or any(
            line.at_rest or line.answer or line.write or line.cloud_calls or line.cloud_has for _, line in step.facts
        )

    def _list_recorded_objects(self) -> list[ClusterObject]:
        """Return the reference's objects of the kinds and namespaces that the recording covers."""
        found = [ClusterObject(kind, value) for kind in self._header.kinds for value in self._list(kind)]
        return [*filter(self._is_listed, found)]

    def _list(self, kind: str) -> list[Object]:
        return items(self._cluster.send(get(make_resource(KINDS_BY_NAME[kind]).everywhere)).body, "items")

    def _is_listed(self, item: ClusterObject) -> bool:
        if item.kind == "Namespace":
            return item.name in self._header.namespaces
        if item.namespace:
            is_default = item.name in DEFAULT_OBJECTS and item.kind in ("ConfigMap", "ServiceAccount")
            return item.namespace in self._header.namespaces and (
                not is_default or self._header.controller in CONTROLLERS_OF_DEFAULT_OBJECTS
            )
        return item.kind != "ClusterRole" or item.uid not in self._roles

    def _compare_state(
        self, line: int, step: Step, rejections: list[Response], state: dict[str, Object], whole: dict[str, Object]
    ) -> Iterator[Difference]:
        varies = [entry for fact in step.facts for entry in fact.line.varies]
        recorded = {fact.line.at_rest: fact for fact in step.facts if fact.line.at_rest}
        expected_rejections = [(response.code, response.body.get("reason")) for response in rejections]
        recorded_rejections = [(fact.line.answer.code, fact.line.answer.reason) for fact in step.facts if fact.line.answer]
        if expected_rejections != recorded_rejections:
            yield Difference(
                line, step.number, "answer", "", *map(_describe_rejections, (expected_rejections, recorded_rejections))
            )
        if self._user.cloud:
            yield from _compare_cloud(self._user.cloud, step, varies)
        # These objects existed only in some repetitions on the real cluster.
        unsteady = {NUMBER.sub("~", entry.partition(": only in")[0]) for entry in varies if ": only in" in entry}
        for path, fact in recorded.items():
            if path in state:
                for field, expected, got in _diff_fields(
                    _add_recorded_fields(state[path], whole[path], fact.line.object_), fact.line.object_
                ):
                    if not _may_vary(path, field, varies):
                        yield Difference(fact.number, step.number, path, field, expected, got)
            elif NUMBER.sub("~", path) not in unsteady:
                yield Difference(fact.number, step.number, path, "", MISSING, Described("this object"))
        for path in sorted(state.keys() - recorded.keys()):
            if NUMBER.sub("~", path) not in unsteady:
                yield Difference(line, step.number, path, "", Described("this object"), MISSING)

    def _compare_changes(self, line: int, step: Step, sent: Iterable[Write]) -> Iterator[Difference]:
        """Yield the differences in what controllers have created and deleted, and in which order."""
        varies = {parse_varying_change(entry) for fact in step.facts for entry in fact.line.varies}
        changes = collect_reference_changes(sent, self._names)
        orders = collect_recorded_changes(step.facts)
        expected = Counter(changes)
        got = sum(orders.values(), Counter[Change]())
        for change in sorted({*expected, *got}):
            if expected[change] != got[change] and str(change) not in varies:
                times = [Described(format_count(count[change], "such write")) for count in (expected, got)]
                yield Difference(line, step.number, str(change), "", *times)
        if not varies and (wrong := find_misordered_change(changes, orders)):
            yield Difference(line, step.number, "order of changes", "", *[Described(str(side)) for side in wrong])


def _describe_rejections(rejections: Iterable[tuple[object, object]]) -> Described:
    return Described(" and ".join(f"the rejection {code} {reason}" for code, reason in rejections) or "no rejection")


def _add_recorded_fields(form: Any, whole: Any, recorded: Any) -> Any:
    """Extend a normal form by the further fields that the recording has, with their values from the whole object."""
    if not (isinstance(form, dict) and isinstance(whole, dict) and isinstance(recorded, dict)):
        return form
    completed = dict(form)
    for name in recorded.keys() & whole.keys():
        default = {} if isinstance(whole[name], dict) else whole[name]
        completed[name] = _add_recorded_fields(form.get(name, default), whole[name], recorded[name])
    return completed


def _diff_fields(expected: Any, got: Any, field: str = "") -> Iterator[tuple[str, Any, Any]]:
    """Yield each field that differs, with both values. A missing map counts as empty, since only some fields may vary."""
    if expected is MISSING and isinstance(got, dict):
        expected = {}
    elif got is MISSING and isinstance(expected, dict):
        got = {}
    if isinstance(expected, dict) and isinstance(got, dict):
        for name in sorted({*expected, *got}):
            yield from _diff_fields(expected.get(name, MISSING), got.get(name, MISSING), f"{field}.{name}" if field else name)
    elif isinstance(expected, list) and isinstance(got, list):
        for number, pair in enumerate(zip_longest(expected, got, fillvalue=MISSING)):
            if any(side is MISSING for side in pair):
                yield f"{field}[{number}]", *pair
            else:
                yield from _diff_fields(*pair, f"{field}[{number}]")
    elif isinstance(expected, UnknownUid) and got != expected:
        yield from _diff_fields(expected.actual, got, field)
    elif expected != got:
        yield field, expected, got


def _may_vary(path: str, field: str, varies: list[str]) -> bool:
    """Whether a field was not the same in all recordings, for this object or one with an interchangeable name."""
    field = field.partition("[")[0]  # A list varies as a whole.
    for entry in varies:
        varying_path, _, varying_field = entry.partition(": ")
        if NUMBER.sub("~", varying_path) == NUMBER.sub("~", path) and f"{field}.".startswith(f"{varying_field}."):
            return True
    return False


def _compare_cloud(cloud: Cloud, step: Step, varies: list[str]) -> Iterator[Difference]:
    """Yield the differences in the calls to the cloud, and in its resources."""
    for number, line in step.facts:
        calls = None if line.cloud_calls is UNSET or "cloud calls" in varies else line.cloud_calls
        for part, expected, got in find_cloud_differences(cloud, calls, None if line.cloud_has is UNSET else line.cloud_has):
            for difference in _diff_fields(expected, got):
                yield Difference(number, step.number, part, *difference)


def _start_cloud_controller_manager(release: Release, cloud: Cloud, handle: Handle, notify: Any) -> ControllerManager:
    options = RECORDED_WITH._replace(node_monitor_period=1)
    return ControllerManager(cloud_controllers(cloud, options), handle, notify, USER_AGENT, release=release)


def _start_controller_manager(release: Release, handle: Handle, notify: Any) -> ControllerManager:
    return ControllerManager(controllers(RECORDED_WITH), handle, notify, release=release)
