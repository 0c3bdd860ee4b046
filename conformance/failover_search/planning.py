"""Makes the searches for a user's files: one for each workload and each thing that happens to it, at several sizes."""

import json
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from math import isfinite
from typing import cast

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.failover_search import budgets, elections, leases
from kubeproof.conformance.failover_search import invariants as of_invariants
from kubeproof.conformance.failover_search.control_plane import (
    PlaneModel,
    list_unsearched_addresses,
    reduce_plane,
    translate_plane,
)
from kubeproof.conformance.failover_search.hazards import list_hazards
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.reading.left_out import report_left_out
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.workloads import find_toleration
from kubeproof.conformance.outages.skew import account_for_skew
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.exploration import SearchPurpose
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import CREATION, DELETION, EVICTION, Activity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import assess
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.conformance.systems.kubernetes.workload_reduction.discovery import discover_owners
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import JOBS, UserWorkload, get_job_spec, omit_names
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER

REPLICAS_MAX = 5
"""A search grows up to this size, unless the user sets one."""
FULL_REPLICAS_MAX = 8
"""With more replicas, a search for invariants would not get beyond its first steps."""
PINNING = (
    "the hazard pinned_pod, in which a crash of the scheduler leaves a pod of {} pending permanently; "
    "`kubeproof help pinned_pod` says what to do"
)


@dataclass
class Search:
    """What happens to one workload under one group of faults, as a scenario for each size, the smallest first.

    A built-in workload has no `owner`.
    """

    scenarios: list[Scenario]
    owner: UserWorkload | None = None
    activity: str = ""
    purpose: SearchPurpose = "main"
    fallbacks: list[Scenario] = field(default_factory=list)
    """If invariants make it start at the real size, the smaller ones. They run only if that is too large."""

    @property
    def workload(self) -> str:
        """The kind and the name of its workload, or the component whose leader is elected."""
        if self.activity == elections.ACTIVITY:
            return str(self.scenarios[0].options["component"])
        if self.owner is None:
            return str(self.scenarios[0].options.get("workload") or "replicaset")
        ref = self.owner.ref
        return format_object_name(ref.kind, ref.name, ref.namespace)

    @property
    def title(self) -> str:
        """What happens to which workload."""
        return f"{self.activity} of {self.workload}" if self.activity else self.workload

    @property
    def faults(self) -> str:
        """Its kinds of fault, as the option `fault` lists them."""
        return str(self.scenarios[0].options.get("fault", faults.CRASH))

    @property
    def is_supplement(self) -> bool:
        """Whether it only adds to another search: other budgets, or the deletion of a pod that the others lack."""
        is_of_job = self.activity == DELETION and self.owner is not None and self.owner.ref.kind == "CronJob"
        return is_of_job or self.purpose not in ("main", "smallest_size")

    @property
    def is_deeper(self) -> bool:
        """Whether it comes from `SearchPlan.deeper`."""
        return self.purpose in ("forbidden", "second_delay")

    @property
    def is_optional(self) -> bool:
        """Whether the result can pass although it is not finished."""
        return self.purpose == "second_delay"

    @property
    def starts_small(self) -> bool:
        """Whether it starts with the fewest replicas that its activity can have."""
        if self.owner is None:
            return True
        return self.scenarios[0].size["replicas"] <= self.owner.count_least_replicas(cast(Activity, self.activity))

    @cached_property
    def key(self) -> str:
        """What is equal for searches that differ only in the names of their objects."""
        nameless = [replace(scenario, given=omit_names(scenario.given)) for scenario in self.scenarios]
        return json.dumps(msgspec.to_builtins(nameless), sort_keys=True)

    def split_faults(self) -> list[Search]:
        """Return it once for each group of its faults."""
        return [self._select_faults(group) for group in budgets.group_faults(self.scenarios[0])]

    def _select_faults(self, group: str) -> Search:
        scenarios = [budgets.select_faults(each, group) for each in self.scenarios]
        fallbacks = [budgets.select_faults(each, group) for each in self.fallbacks]
        return Search(scenarios, self.owner, self.activity, self.purpose, fallbacks)

    def list_smaller(self, *, has_stated_delays: bool) -> Iterator[Search]:
        """Yield the searches of a user's workload that have one fault, outage or delay less."""
        if self.owner:
            for lower in budgets.list_lower_budgets(self.scenarios[0], has_stated_delays=has_stated_delays):
                scenarios = [replace(each, size=each.size | lower) for each in self.scenarios]
                yield from Search(scenarios, self.owner, self.activity, "smaller_budget").split_faults()


@dataclass
class SearchPlan:
    """The searches, and all that is known before them."""

    control_plane: PlaneModel
    searches: list[Search] = field(default_factory=list)
    deeper: list[Search] = field(default_factory=list)
    """The searches of the smallest sizes with a second delay or a deleted pod, which a forbidden hazard needs for a pass."""
    account: Account = field(default_factory=Account)
    """What is not modelled, and what the invariants say that need no search."""
    reductions: list[str] = field(default_factory=list)
    not_modelled: list[str] = field(default_factory=list)
    hiding: dict[str, list[str]] = field(default_factory=dict)
    """What is not modelled, by the id of each property that it could change. It is a gap if that is a forbidden hazard."""
    owners: Sequence[UserWorkload] = ()
    """All workloads of the files, also those that the setting `workload` does not select."""

    def omit(self, text: str, hidden: Iterable[str]) -> None:
        """Note something that is not modelled, with the properties that it could change."""
        if text not in self.not_modelled:
            self.not_modelled.append(text)
        for name in hidden:
            self.hiding[name] = [*dict.fromkeys([*self.hiding.get(name, ()), text])]


def plan_searches(cluster: ClusterFiles, scenario: Scenario, stated: Collection[str], limits: Limits) -> SearchPlan:
    """Return the searches with the settings of a scenario. Those that the user has `stated` override what the files say.

    Raises InvalidInput and LimitReached.
    """
    modelled = translate_plane(cluster)
    plan = SearchPlan(modelled, reductions=[*modelled.reductions], hiding={faults.OUTAGE: modelled.address_gaps})
    plan.account.gaps += [Gap(GapKind.UNREAD, f"not modelled: {text}") for text in modelled.gaps]
    plan.account.gaps += [Gap(GapKind.UNREAD, text) for name, text in cluster.gaps if name == "workloads"]
    if cluster.plane:
        plan.account.extend(account_for_skew(cluster.plane))
        for text in elections.list_unsearched_timers(cluster.plane):
            plan.omit(text, elections.TIMED_PROPERTIES)
        for text in list_unsearched_addresses(cluster.plane):
            plan.omit(text, ["stranded_pod"])
    if cluster.left_out:
        plan.account.gaps.append(report_left_out(cluster.left_out))
    coordinated = [
        Search([own], activity=elections.ACTIVITY) for own in elections.list_elections(cluster.plane, scenario, stated)
    ]
    wanted = {*str(scenario.options.get("workload", "")).split("/")} if "workload" in stated else set()
    plan.searches += [search for search in coordinated if wanted <= {search.workload, search.activity} or not scenario.files]
    if plan.searches:
        plan.reductions.append(elections.REDUCTION)
    base = _apply_settings(elections.omit_election(scenario), modelled.settings, stated)
    if scenario.files:
        reduced = reduce_plane(cluster, base, limits)
        base = _apply_settings(base, {"fault": ",".join(_choose_faults(base, reduced))}, stated)
        base = replace(base, plane=msgspec.to_builtins(reduced))
    takeovers = _plan_takeovers(plan, cluster.plane, base, wanted) if cluster.plane else []
    has_own_workload = any(make_ref(value).name in wanted for value in cluster.objects) and elections.ACTIVITY not in wanted
    if wanted and scenario.files and (plan.searches or takeovers) and not has_own_workload:
        plan.searches += takeovers
        return plan
    release = cluster.release.value
    base = replace(base, files=[], invariants={}, distinct=[], release=release, bugs=[*base.bugs, *modelled.bugs])
    if cluster.objects:
        _Planner(cluster, plan, base, stated, limits).add_searches()
    elif not any(name == "workloads" for name, _ in cluster.gaps):
        built_in = replace(base, invariants=of_invariants.write_table(cluster.invariants))
        plan.searches.append(Search([validate_scenario("--set", built_in)]))
        plan.deeper += plan_second_delay(built_in, stated)
        if leases.omits_overlap(built_in):
            plan.omit(leases.OMITTED_OVERLAP, ["two_leaders"])
    plan.searches += takeovers
    return plan


def plan_second_delay(built_in: Scenario, stated: Collection[str]) -> list[Search]:
    """Return the searches of a built-in workload at its smallest size with two delays, unless the user has chosen the delays."""
    if "delays" in stated:
        return []
    smallest = replace(built_in, size=built_in.size | {"replicas": 1})
    return Search([budgets.add_second_delay(smallest)], purpose="forbidden").split_faults()


def _plan_takeovers(plan: SearchPlan, plane: Plane, base: Scenario, wanted: set[str]) -> list[Search]:
    """Return the searches of the operators' Leases, and note in the plan what they lack."""
    kinds = faults.read_faults(str(base.options.get("fault", faults.CRASH))) if base.size["faults"] else ()
    searches = []
    for operator in plane.operators:
        if not wanted <= {operator, elections.ACTIVITY}:
            continue
        if scenario := leases.build_takeover(plane, operator, kinds):
            searches.append(Search([scenario], activity=elections.ACTIVITY))
        else:
            plan.not_modelled.append(f"the Lease of {operator}, as none of these faults deposes its leader")
    if searches:
        plan.reductions.append(leases.REDUCTION)
    return searches


def _choose_faults(scenario: Scenario, plane: GivenPlane) -> tuple[str, ...]:
    """Return the default faults. Unless it stops the cluster, the loss of a machine is a partition or that of an API server."""
    etcd = str(scenario.options.get("etcd", faults.STACKED))
    if plane.losses or faults.stops_cluster(scenario.size["masters"], scenario.size["faults"], etcd):
        return *faults.OF_CONTROL_PLANE, faults.MACHINE
    return faults.OF_CONTROL_PLANE


def _apply_settings(scenario: Scenario, settings: dict[str, int | str], stated: Collection[str]) -> Scenario:
    chosen = {key: value for key, value in settings.items() if key not in stated}
    size = scenario.size | {key: value for key, value in chosen.items() if isinstance(value, int)}
    options = scenario.options | {key: value for key, value in chosen.items() if isinstance(value, str)}
    return replace(scenario, size=size, options=options)


class _Planner:
    """Adds the searches of the user's own workloads to a plan."""

    def __init__(self, cluster: ClusterFiles, plan: SearchPlan, base: Scenario, stated: Collection[str], limits: Limits) -> None:
        self._cluster = cluster
        self._plan = plan
        self._stated = stated
        self._wanted = str(base.options.get("workload", "")).lower().replace("/", " ").split() if "workload" in stated else []
        self._base = replace(base, options={key: value for key, value in base.options.items() if key != "workload"})
        self._loses_nodes = faults.NODE in faults.read_faults(str(base.options.get("fault", faults.CRASH)))
        timings = cluster.plane.list_timings(CONTROLLER_MANAGER) if cluster.plane else []
        api = Api(cluster.objects, limits, cluster.release, cluster.choice.unmodelled_minor)
        self._found = discover_owners(cluster.objects, api.admit, timings)
        self._owners = plan.owners = self._found.owners
        self._invariants = self._assess_invariants()

    def add_searches(self) -> None:
        plan = self._plan
        idle = [f"{ref}, as {reason}" for ref, reason in self._found.idle.items() if self._is_wanted(ref)]
        plan.not_modelled += idle
        unmodelled = [
            f"{ref} is not searched: {reason}" for ref, reason in self._found.unmodelled.items() if self._is_wanted(ref)
        ]
        plan.account.gaps += [Gap(GapKind.UNREAD, text) for text in unmodelled]
        names = []
        has_match = bool(plan.searches or unmodelled or idle)
        for owner in self._owners:
            activities = self._list_activities(owner)
            names += [name for activity in activities for name in (owner.ref.name, owner.ref.kind.lower(), activity)]
            wanted = [activity for activity in activities if self._is_wanted(owner.ref, activity)]
            for activity in wanted:
                has_match = True
                self._add_search(owner, activity, min(map(owner.count_least_replicas, wanted)))
                self._add_deeper(owner, activity)
            if self._lacks_deletion(owner) and self._is_wanted(owner.ref):
                self._add_deeper(owner, DELETION)
        if self._wanted and not has_match:
            raise InvalidInput("--set workload", None, explain_unknown_value("/".join(self._wanted), dict.fromkeys(names)))
        searched = {name for search in plan.searches for name in search.scenarios[0].invariants}
        open_ = {name for gap in plan.account.gaps for name in gap.properties or ()}
        for invariant in self._cluster.invariants:
            if invariant.name not in (*searched, *open_, *plan.account.checked):
                plan.account.outside[invariant.name] = "it applies to none of these workloads and searches"

    def _list_activities(self, owner: UserWorkload) -> list[Activity]:
        """Return what happens to a workload. A creation that can reach no hazard is searched only for an invariant."""
        activities = [*owner.list_activities()]
        is_requested = CREATION in self._wanted and any(each in self._cluster.named for each in self._invariants)
        if is_requested and CREATION not in activities and owner.ref.kind not in JOBS:
            activities.append(CREATION)
        if owner.ref.kind == "CronJob" and "deletions" not in self._stated:
            # Its Job loses a pod as any other Job does. Within the run, that would take over ten times the states.
            activities.append(DELETION)
        return activities

    def _lacks_deletion(self, owner: UserWorkload) -> bool:
        """Whether no main search lets a user delete a pod of a workload, since its rollout replaces them all."""
        return owner.ref.kind not in JOBS and DELETION not in owner.list_activities() and "deletions" not in self._stated

    def _is_wanted(self, ref: Ref, activity: str = "") -> bool:
        return {*self._wanted} <= {ref.name, ref.kind.lower(), ref.namespace, activity}

    def _assess_invariants(self) -> list[Invariant]:
        """Evaluate the invariants that need no search, and return those that a search can check."""
        cluster = self._cluster
        account = self._plan.account
        written = [value for value in cluster.objects if make_ref(value) in cluster.written]
        has_scalings = self._base.size["scalings"] > 0
        of_changes = [each for each in cluster.invariants if each.reads_old_object]
        account.outside |= {each.name: "it reads oldObject, and this search has no deployed version" for each in of_changes}
        changing = [
            each
            for each in cluster.invariants
            if each not in of_changes
            if of_invariants.is_changed_by_search(each, self._owners, has_scalings=has_scalings)
        ]
        others = [invariant for invariant in cluster.invariants if invariant not in changing]
        assessment = assess(others, others, written, [], [])
        account.checked += [invariant.name for invariant in assessment.evaluated]
        account.findings += assessment.findings
        searchable = []
        for invariant in [each for each in cluster.invariants if each in (*assessment.searched, *changing)]:
            if reason := of_invariants.explain_unsearchable(invariant, self._owners):
                account.gaps.append(Gap(GapKind.UNREAD, f"{invariant.name} is not checked: {reason}", (invariant.name,)))
            else:
                searchable.append(invariant)
        return searchable

    def _select_invariants(self, owner: UserWorkload, activity: Activity) -> list[Invariant]:
        """Return the invariants that a search checks. One that applies to it, and needs what its model lacks, is a gap."""
        selected = []
        for invariant in self._invariants:
            is_requested = activity in self._wanted and invariant in self._cluster.named
            if not of_invariants.applies(invariant, owner, activity, loses_nodes=self._loses_nodes, is_requested=is_requested):
                continue
            if reason := of_invariants.explain_unmodelled(invariant, owner):
                gap = Gap(GapKind.UNREAD, f"{invariant.name} is not checked: {reason}", (invariant.name,))
                if gap not in self._plan.account.gaps:
                    self._plan.account.gaps.append(gap)
            else:
                selected.append(invariant)
        return selected

    def _add_search(self, owner: UserWorkload, activity: Activity, smallest: int) -> None:
        """Add the searches of an activity. `smallest` is the size at which the workload is searched without reductions."""
        invariants = self._select_invariants(owner, activity)
        if invariants and owner.replicas > FULL_REPLICAS_MAX and "replicas" not in self._stated:
            names = tuple(invariant.name for invariant in invariants)
            reason = f"{owner.ref} has too many replicas for {join_with_and(names)}: choose fewer, as with --set replicas=3"
            self._plan.account.gaps.append(Gap(GapKind.LIMIT, reason, names, limit=Limit.SIZE))
            invariants = []
        least = owner.count_least_replicas(activity)
        if "replicas" in self._stated:
            sizes: Sequence[int] = [max(least, self._base.size["replicas"])]
        elif invariants:
            sizes = [owner.replicas]
        else:
            sizes = range(least, min(owner.replicas, REPLICAS_MAX) + 1)

        def build(size: int, checked: Sequence[Invariant]) -> Scenario:
            return self._build(owner, activity, size, checked, is_reduced=size > smallest)

        fallbacks = [build(size, invariants) for size in range(least, sizes[0]) if invariants]
        main = Search([build(size, invariants) for size in sizes], owner, activity, fallbacks=fallbacks)
        self._plan.searches += main.split_faults()
        if least == smallest < sizes[0]:  # The reductions rely on this search.
            self._plan.searches += Search([build(smallest, [])], owner, activity, "smallest_size").split_faults()
        if omitted := owner.list_omissions(is_detailed=bool(invariants)):
            hidden = {name for omission in omitted for name in omission.hides} & list_hazards(owner)
            self._plan.omit(f"{join_with_and(omission.name for omission in omitted)} of {owner.ref}", hidden)
        if owner.may_pin_pod:
            self._plan.omit(PINNING.format(owner.ref), ())

    def _add_deeper(self, owner: UserWorkload, activity: Activity) -> None:
        smallest = self._build(owner, activity, owner.count_least_replicas(activity), [], is_reduced=True)
        if "delays" not in self._stated:
            smallest = budgets.add_second_delay(smallest)
        elif activity in self._list_activities(owner):
            return
        self._plan.deeper += Search([smallest], owner, activity, "forbidden").split_faults()

    def _build(
        self, owner: UserWorkload, activity: Activity, replicas: int, invariants: Sequence[Invariant], *, is_reduced: bool
    ) -> Scenario:
        given, nodes = owner.shrink(activity, replicas, of_invariants.list_read_labels(invariants) if invariants else None)
        if invariants:
            given = of_invariants.add_observed(given, invariants, owner, replicas)
            given = replace(given, originals=of_invariants.collect_originals(invariants, owner, self._owners, nodes))
        settings: dict[str, int | str] = {"nodes": nodes, **owner.count_budgets(activity, replicas)}
        scenario = _apply_settings(self._base, settings, self._stated)
        size = scenario.size | {"replicas": replicas}
        if owner.ref.kind in (*JOBS, "DaemonSet"):
            size["scalings"] = 0
        given = replace(given, is_revised=True, is_reduced=is_reduced)
        if (given.kind, activity) == ("Deployment", EVICTION) and not size["scalings"] and not invariants:
            # The Deployment then never changes its ReplicaSet, and nothing else reads the status of that.
            given = replace(given, kind="ReplicaSet")
        if owner.ref.kind not in JOBS and owner.placement.needs_certain_node(owner.replicas):
            # Fencing is then of no use, which the model cannot tell from its one node for each zone.
            scenario = replace(scenario, plane=scenario.plane | {"lost_nodes": "stay"})
        toleration = find_toleration(get_job_spec(owner.value)["template"])
        if toleration is not None and isfinite(toleration):
            scenario = replace(scenario, plane=scenario.plane | {"toleration": toleration})
        return replace(scenario, size=size, given=msgspec.to_builtins(given), invariants=of_invariants.write_table(invariants))
