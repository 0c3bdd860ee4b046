"""Makes a sweep of each change of each workload in a user's files, and runs them for one result."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Any

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.failover_search import invariants as of_invariants
from kubeproof.conformance.failover_search import table
from kubeproof.conformance.failover_search.hazards import demand_hazard, list_capacity_gaps, list_hazards, list_reachable
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.failover_search.result import Expectations, read_files
from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.reading.left_out import report_left_out
from kubeproof.conformance.outages.inputs.description import Description, read_seconds
from kubeproof.conformance.outages.inputs.nodes import replace_nodes
from kubeproof.conformance.outages.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.outages.inputs.records import KUBELET
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.configuration import InvalidKey
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.scenarios.explore import How, explore_sweep
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.scenarios.sweeping import Fitted
from kubeproof.conformance.sweep.given import Given, StoryStep
from kubeproof.conformance.sweep.moments import COMMITS
from kubeproof.conformance.sweep_inputs import control_plane, workloads
from kubeproof.conformance.sweep_inputs.stories import (
    has_deaf_member,
    has_graceful_shutdown,
    may_lose_nodes,
    stops_server,
    translate_story,
)
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import CREATION, Activity
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds, demand_invariant, has_subject
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction.discovery import discover_owners
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import JOBS, KINDS, UserWorkload
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.manifests import replicated
from kubeproof.impl.node.machine import CAPACITY

NODES_MAX = 20
PODS_MAX = 40
"""Each pod adds moments, and makes each branch longer."""
OF_TABLE = ("require", "failures", "procedures")
"""The keys of a description that only the table of outages can check."""
OF_COLUMNS = ("operators", "clients", "service_clients")
"""The keys that describe processes which a sweep does not run. Only a limit makes them a demand."""
PRESENT = (*workloads.SURROUNDINGS, *KINDS, "Node", "ControllerRevision")
BUILT_IN = {"apiVersion": "apps/v1", "kind": "ReplicaSet"} | replicated(
    "web", 1, {"containers": [{"name": "main", "image": "app:1"}]}
)
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"}, "status": {"allocatable": CAPACITY}}


def sweep_files(
    name: str, scenario: Scenario, stated: Collection[str], expected: Expectations, limits: Limits, how: How
) -> Result:
    """Sweep the files of a scenario. `stated` has the settings that the user has given. Raises InvalidInput and LimitReached."""
    cluster = read_files(name, scenario, expected, limits)
    base = replace(scenario, files=[], invariants={}, release=cluster.choice.label)
    base.options = {"moments": COMMITS, **base.options}
    wanted = str(base.options.pop("workload", "")) if "workload" in stated else ""
    fitter = _Fitter(cluster, base, stated, wanted, limits)
    fitted = fitter.fit()
    fitted.account.extend(fitter.account_for_hazards([*scenario.forbid, *how.forbids]))
    fitted.account.gaps += list_capacity_gaps([*scenario.forbid, *how.forbids], cluster)
    fitted.account.demands += map(demand_invariant, cluster.named)
    if keys := table.list_keys(cluster, OF_TABLE):
        fitted.account.extend(table.consult_table(cluster, keys, limits))
        fitted.scope.append(table.state_scope(keys))
    fitted.has_own_workloads = bool(cluster.objects)
    fitted.write_limits = _read_write_limits(cluster.description)
    return explore_sweep(name, base, limits, how, fitted)


def _read_write_limits(description: Description) -> dict[str, float]:
    """Return the limit for API writes in each story that the user has not accepted. The table reports an invalid one."""
    with suppress(KeyError, InvalidKey):
        limit_s = read_seconds(description.require[API_WRITES], ())
        return {name: limit_s for name in description.stories if name not in description.accept}
    return {}


class _Fitter:
    def __init__(self, cluster: ClusterFiles, base: Scenario, stated: Collection[str], wanted: str, limits: Limits) -> None:
        self._cluster = cluster
        self._base = base
        self._stated = stated
        self._limits = limits
        self._fitted = Fitted(scope=[*cluster.assumptions])
        self._wanted = {*wanted.lower().replace("/", " ").split()}
        for key in ("nodes", "masters", "topology") if cluster.plane else ("nodes",):
            if key in stated:
                raise InvalidInput("--set", None, f"{key}: expected none with these files; a description has the machines")
        self._owners: Sequence[UserWorkload] = ()
        self._reachable: set[str] = set()
        """The hazards of the workloads that their selected changes can have."""
        self._plane = cluster.plane or self._assume_plane()

    def fit(self) -> Fitted:
        cluster = self._cluster
        stories = self._translate_stories()
        if obstacle := control_plane.explain_unsweepable(self._plane):
            self._add_gap(f"no branch was tried, as a sweep cannot imitate {obstacle}")
            return self._fitted
        unimitated = [*control_plane.list_unimitated(cluster, self._plane)]
        if any(may_lose_nodes(self._plane, steps) for steps in stories.values()):
            unimitated += control_plane.list_unimitated_evictions(self._plane)
        for text in dict.fromkeys(unimitated):
            self._add_gap(f"a sweep cannot imitate {text}")
        self._fitted.is_timed = not self._fitted.account.gaps
        self._fitted.account.gaps += [Gap(GapKind.UNREAD, text) for name, text in cluster.gaps if name == "workloads"]
        if cluster.left_out:
            self._fitted.account.gaps.append(report_left_out(cluster.left_out))
        if keys := [f"`{key.replace('_', '-')}`" for key in table.list_keys(cluster, OF_COLUMNS)]:
            self._fitted.scope.append(
                f"a sweep does not check {join_with_and(keys)} of the description; `kubeproof failover` does"
            )
        for name in dict.fromkeys(entry.property for entry in cluster.accepted if entry.if_slow):
            self._fitted.scope.append(
                f"`if_slow` does not excuse a violation of {name}, since only a search can tell whether it needs a delay"
            )
        if stories or not cluster.description.stories or "fault" in self._stated:
            self._add_workloads(stories)
        return self._fitted

    def account_for_hazards(self, forbidden: Collection[str]) -> Account:
        """Return a demand for each forbidden hazard that only the workloads or changes which are not swept can have."""
        omitted = {hazard for owner in self._owners for hazard in list_hazards(owner)} - self._reachable
        return Account(demands=[demand_hazard(hazard, self._owners) for hazard in forbidden if hazard in omitted])

    def _add_gap(self, reason: str, properties: tuple[str, ...] | None = None) -> None:
        self._fitted.account.gaps.append(Gap(GapKind.UNREAD, reason, properties))

    def _assume_plane(self) -> Plane:
        masters = self._base.size["masters"]
        is_external = self._base.options.get("topology") == "external"
        self._fitted.scope.append("your files have no control plane, so it has the default timers of Kubernetes, and a balancer")
        return control_plane.assume_plane(masters, self._cluster.choice.label, is_external=is_external)

    def _translate_stories(self) -> dict[str, list[StoryStep]]:
        stories = {}
        for name, given in self._cluster.description.stories.items():
            try:
                steps, obstacle = translate_story(self._plane, name, given)
            except InvalidKey as error:
                assert self._cluster.lines
                raise self._cluster.lines.written.origin.make_error(error.describe(), *error.keys) from None
            if obstacle:
                self._add_gap(f'the story "{name}" was not tried, as {obstacle}; `kubeproof failover` has its outages')
                continue
            stories[name] = steps
            if has_deaf_member(self._plane, steps) and not all(each.is_local for each in self._plane.list_processes(API_SERVER)):
                self._add_gap(
                    f'the errors and times of "{name}" may differ: a real API server uses all members of an external etcd in '
                    "turn, but that of a sweep only one; `kubeproof failover` has the outage"
                )
            if has_graceful_shutdown(self._plane, steps):
                self._add_gap(
                    f'the errors and times of "{name}" may differ: your API servers keep responding after SIGTERM, but those of '
                    "a sweep close their connections immediately; `kubeproof failover` has the outage"
                )
            elif stops_server(self._plane, steps):
                self._fitted.scope.append(
                    f'in "{name}", an API server ends its watches at SIGTERM, but a real one may keep them until it exits'
                )
        return stories

    def _list_objects(self) -> Sequence[Json]:
        cluster = self._cluster
        if cluster.objects or any(name == "workloads" for name, _ in cluster.gaps):
            return cluster.objects
        self._fitted.scope.append("your files have no workload, so a user creates a ReplicaSet of one pod")
        self._wanted = self._wanted or {CREATION}
        has_nodes = self._plane.list_hosts(KUBELET)
        nodes = replace_nodes([NODE], cluster.description, self._plane) if has_nodes else [NODE]
        return [*nodes, BUILT_IN | {"metadata": {"name": "web", "namespace": "default"}}]

    def _add_workloads(self, stories: dict[str, list[StoryStep]]) -> None:
        cluster = self._cluster
        objects = self._list_objects()
        found = discover_owners(objects, Api(objects, self._limits, cluster.release, cluster.choice.unmodelled_minor).admit)
        self._owners = found.owners
        for ref, reason in found.unmodelled.items():
            self._add_gap(f"{ref} is not swept: {reason}")
        self._fitted.scope += [f"nothing happens to {ref}, as {reason}" for ref, reason in found.idle.items()]
        nodes = [value for value in objects if value["kind"] == "Node"]
        pods = sum(owner.replicas for owner in found.owners)
        if len(nodes) > NODES_MAX or pods > PODS_MAX:
            reason = f"a sweep takes at most {NODES_MAX} nodes and {PODS_MAX} pods, and your files have {len(nodes)} and {pods}"
            self._fitted.account.gaps.append(Gap(GapKind.LIMIT, reason, limit=Limit.SIZE))
            return
        if odd := [fields.name(node) for node in nodes if _is_out_of_service(node)]:
            self._add_gap(
                f"no branch was tried, as a sweep cannot imitate a node that is cordoned or not ready, such as {odd[0]}"
            )
            return
        invariants = [*self._list_checkable()]
        words = {word for invariant in invariants for word in list_words(invariant.program.tree)}
        toleration_s = self._plane.eviction_timers[0].toleration
        surroundings = [
            workloads.prepare(value, objects, words, toleration_s) for value in workloads.list_surroundings(objects, found.owners)
        ]
        prepared = {owner.ref: workloads.prepare(owner.value, objects, words, toleration_s) for owner in found.owners}
        is_slow = any(step.verb in ("slow-disk", "slow-link") for steps in stories.values() for step in steps)
        pod_start_s = self._plane.durations.pod_start if "pod-start" in cluster.description.durations else 0.0
        plane = control_plane.fit_plane(self._plane, tuple(map(fields.name, nodes)), pod_start_s, is_slow=is_slow)
        names = []
        for owner in found.owners:
            asked = [CREATION] if CREATION in self._wanted else []
            for activity in dict.fromkeys([*owner.list_activities(), *asked]):
                own_names = owner.ref.name, owner.ref.kind.lower(), activity
                names += [*own_names, CREATION]
                if not self._wanted <= {*own_names, owner.ref.namespace}:
                    continue
                absent = [owner.ref] if activity == CREATION else []
                running = [value for ref, value in prepared.items() if ref.kind not in JOBS and ref not in absent]
                selected = self._select_invariants(invariants, owner, activity, stories)
                kinds = collect_kinds([*surroundings, *running, owner.value])
                selected = [invariant for invariant in selected if has_subject(invariant, kinds)]
                self._fitted.account.used.update(map(demand_invariant, selected))
                self._reachable |= list_reachable(owner, activity)
                written = of_invariants.write_table(selected)
                for name, change in workloads.list_changes(owner, prepared[owner.ref], activity):
                    has_faults = not cluster.description.stories or "fault" in self._stated
                    given = Given(
                        name, plane, [*map(_reduce_node, nodes)], [*surroundings, *running], change, stories, has_faults
                    )
                    self._fitted.scenarios.append(replace(self._base, given=_convert_to_json(given), invariants=written))
        if found.owners and not self._fitted.scenarios:
            raise InvalidInput(
                "--set workload", None, explain_unknown_value("/".join(sorted(self._wanted)), dict.fromkeys(names))
            )
        for invariant in invariants:
            if all(invariant.name not in scenario.invariants for scenario in self._fitted.scenarios):
                self._fitted.account.outside[invariant.name] = "it applies to none of these workloads and changes"

    def _list_checkable(self) -> Iterator[Invariant]:
        for invariant in self._cluster.invariants:
            if invariant.reads_old_object:
                self._fitted.account.outside[invariant.name] = "it reads oldObject, and a sweep has no deployed version"
            elif absent := [kind.plural for kind in (*invariant.kinds, *invariant.subjects) if kind.name not in PRESENT]:
                self._add_gap(f"{invariant.name} is not checked: the cluster of a sweep has no {absent[0]}", (invariant.name,))
            else:
                yield invariant

    def _select_invariants(
        self,
        invariants: Sequence[Invariant],
        owner: UserWorkload,
        activity: Activity,
        stories: dict[str, list[StoryStep]],
    ) -> list[Invariant]:
        """Return those that a search would check. Unlike there, an eventual one also holds at the end of a creation."""
        loses_nodes = any(self._plane.workers.intersection(step.hosts) for steps in stories.values() for step in steps)
        requested = self._cluster.named if activity in self._wanted else ()
        return [
            invariant
            for invariant in invariants
            if of_invariants.applies(invariant, owner, activity, loses_nodes=loses_nodes, is_requested=invariant in requested)
            or (invariant.is_eventual and activity == CREATION and not invariant.events and invariant.may_observe(owner.value))
        ]


def _is_out_of_service(node: Json) -> bool:
    has_taint = any(taint["key"].startswith("node.kubernetes.io/") for taint in fields.items(node, "spec", "taints"))
    return bool(has_taint or fields.at(node, "spec", "unschedulable"))


def _reduce_node(node: Json) -> Json:
    return {
        "metadata": {"name": fields.name(node), "labels": fields.labels(node)},
        "spec": {"taints": fields.items(node, "spec", "taints")},
        "status": {"allocatable": node["status"]["allocatable"]},
    }


def _convert_to_json(given: Given) -> dict[str, Any]:
    value: dict[str, Any] = msgspec.json.decode(msgspec.json.encode(given))
    return value
