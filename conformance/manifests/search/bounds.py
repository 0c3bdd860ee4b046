"""Counting arguments that prove properties of one workload with many identical pods, without searching its states.

The states of a rollout or an upgrade grow with a high power of the replicas, so 100 replicas cannot be searched. But it needs
no search to see that, say, a drain which respects a budget of 90 never takes a Service down. Each method of `Bounds` is such an
argument, and holds for any number of replicas. `Traits.is_uniform` and `derive_bounds` list what they assume, and `census`
combines the bounds of the workloads of a group.

`comes_to_rest` is always proven: no pod is preempted, rejected or put back on a node that evicts it, so each pod is replaced
only as often as the event removes it, and an upgrade may end after any node.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import product
from math import ceil
from typing import NamedTuple

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.groups import list_claims
from kubeproof.conformance.manifests.model.events import FAULTS, INSTALLED, Version
from kubeproof.conformance.manifests.model.losses import find_tied_claims, waits_for_dead_pods
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    CORDONED,
    UNREACHABLE,
    Memo,
)
from kubeproof.conformance.manifests.model.world.filters import AFFINITY, SPREAD, name_rule
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.planning.sizes import count_spare
from kubeproof.conformance.manifests.search.placements import Counts, Installation
from kubeproof.conformance.manifests.search.replicas import (
    Generation,
    Names,
    create_generation,
    split_by_label,
)
from kubeproof.conformance.manifests.search.scaling import ScalingSearch, search_scaling
from kubeproof.conformance.manifests.search.tally import Tally
from kubeproof.conformance.manifests.search.walkers import Witness
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.node_ports import host_ports
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME, Constraint
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated

NO_NODES: Names = frozenset()
PINS = {"node": HOSTNAME, "zone": ZONE}
"""By the reach of a volume, the label of the nodes to which its pod has to return."""


class Surroundings(NamedTuple):
    """What the bounds of a workload depend on in its group."""

    installation: Installation
    """That of all workloads which placement links to it."""
    spare: Mapping[Ref, int]
    """How many pods each budget can spare."""
    members: Sequence[Bounds]
    witnesses: list[Witness]
    """Collects the installations that make a suspect."""


class Period(NamedTuple):
    """A part of an event in which a workload has one version and size, with its possible numbers of ready pods, ascending."""

    version: Version
    replicas: int
    ready: Sequence[int]


def derive_bounds(world: World, surroundings: Surroundings, *, is_stepwise: bool) -> Bounds | None:
    """Return the bounds of the only workload of a merged world, or None if the arguments do not apply to it."""
    old = create_generation(world, INSTALLED)
    versions = world.scope.stages[-1].versions
    new = create_generation(world, versions[0]) if versions else old
    if old is None or new is None or not _are_alike(world, old, new):
        return None
    if world.traits.is_plain_scaling or world.traits.is_plain_correction:
        bounds_type = ScaledBounds if world.traits.is_plain_scaling else CorrectedBounds
        return bounds_type(world, old, new, surroundings, search_scaling(world.scope, world.effort, is_stepwise=is_stepwise))
    return Bounds(world, old, new, surroundings)


def _are_alike(world: World, old: Generation, new: Generation) -> bool:
    """Return whether all pods are created, become ready, and are equal to Services, budgets and the scheduler's filters."""
    templates = [world.templates.get(pod) for pod in {*old.state.waiting, *new.state.waiting}]
    if any(template.final != AVAILABLE or not {*template.former_services} <= {*template.services} for template in templates):
        return False
    if len({(template.services, template.budgets) for template in templates}) > 1:
        return False
    if old.workload["spec"].get("ordinals") != new.workload["spec"].get("ordinals"):
        return False
    rules: list[list[object]] = []
    for generation in (old, new):
        if len(generation.pods) != generation.workload["spec"]["replicas"]:
            return False
        rules.append([])
        for constraint in generation.constraints:
            selected = {constraint.selector.matches(pod.labels) for pod in generation.pods}
            if len(selected) > 1:
                return False
            rules[-1].append(constraint._asdict() | {"selector": selected})
    return old.usable == new.usable and rules[0] == rules[1]


class Bounds:
    """The arguments for one workload under one event. They start from a complete installation."""

    def __init__(self, world: World, old: Generation, new: Generation, surroundings: Surroundings) -> None:
        self._world = world
        self._old = old
        self._new = new
        self.replicas = len(old.pods)
        self._template = world.templates.get(old.state.waiting[0])
        self._workload = new.workload
        self._nodes = [ObjectInfo(node) for node in world.inventory.nodes]
        self._members = surroundings.members
        self._witnesses = surroundings.witnesses
        self.installation = surroundings.installation
        [self.workload] = world.group.workloads
        self.number = self.installation.workloads.index(self.workload)
        self.services = [make_ref(world.group.services[number]) for number in self._template.services]
        self.budgets = [make_ref(world.group.budgets[number]) for number in self._template.budgets]
        self._constraints = [constraint for constraint in new.constraints if constraint.selector.matches(new.pods[0].labels)]
        """A constraint that does not select the pods counts none, and restricts nothing but the usable nodes."""
        self.tally = self._make_tally(min([self.replicas, *[surroundings.spare[budget] for budget in self.budgets]]))
        self._event = self.tally.event
        self._repelled = world.scope.cluster.relations.repelled[self.workload]
        self._exclusions = Memo(self._is_excluded)
        claims = [world.inventory.storage.claims[number] for number in list_claims(world.inventory, self.workload)]
        self._pins = {PINS[claim.reach] for claim in claims if claim.reach in PINS}

    def _make_tally(self, evictions: int) -> Tally:
        world = self._world
        stage = world.scope.stages[-1]
        sizes = [self.replicas]
        if self.workload.count_changes(world.scope.stages):
            applied, *_ = world.controllers.apply_version(0, self._old.state.workloads[0], stage.versions[0])
            sizes.append(world.controllers.objects[applied]["spec"]["replicas"])
            least, most = self.workload.limits or (sizes[-1], sizes[-1])
            if self.workload.reset is not None and not least <= sizes[-1] <= most:
                sizes.append(min(max(sizes[-1], least), most))
        tally = Tally(stage.name, self._workload, tuple(sizes), self._replaces_pods(), evictions)
        is_idle = stage.name == "rollout" and not (tally.is_replacing or tally.is_resized)
        return tally._replace(event="install") if is_idle else tally

    def _can_count(self, tally: Tally) -> bool:
        """Whether a rollout that changes the size adds only new pods to a StatefulSet, and ends in spite of a correction."""
        if not tally.is_resized:
            return True
        if self._update_limits.get("partition"):
            return False
        if not tally.is_corrected:
            return True
        installed, applied, _ = tally.sizes
        # Until it is scaled, the old ReplicaSet takes its share from the former maxSurge.
        is_stale = installed == applied and self._old.workload["spec"].get("strategy") != self._workload["spec"].get("strategy")
        # A single ReplicaSet that has the corrected size already keeps its annotations, so the controller only scales for ever.
        may_stall = tally.is_lowered and tally.is_deployment and tally.is_replacing and not (tally.surge or tally.recreates)
        return not (is_stale or may_stall)

    def is_applicable(self) -> bool:
        """Return whether the installation is complete, and whether pods keep off the nodes that the event takes away."""
        if not self._can_count(self.tally):
            return False
        usable = [node for node in self._nodes if node.name in self._new.usable]
        if not usable or any(not self._pins <= node.labels.keys() for node in usable):
            return False
        if self._event in FAULTS:
            topology = self._world.topology
            pod = self._old.state.waiting[0]
            node = topology.number[usable[0].name]
            for phase in (CORDONED, UNREACHABLE):
                if not untolerated(self._old.pods[0], strict_taints(topology.infos[node, phase])):
                    return False
            if not self._world.expires[pod, node, UNREACHABLE]:
                return False
        if self._world.scope.capacity.has_rivals:
            # If other workloads might keep a pod waiting, only a joint search tells whether they do.
            return self._has_node(NO_NODES, self.replicas) and self.is_replaced
        return self._has_node(NO_NODES, self.replicas) or not self.installation.may_stall()

    def list_doubts(self, *, is_drained: bool, is_held: bool) -> Iterator[str]:
        """Yield the properties that may fail once the event has converged. If it `is_held`, others may block a drain."""
        is_placed = self.is_restored if self._world.inventory.problem.strict else self.is_replaced
        if not is_placed or (is_held and not self._finds_nodes(may_stay_cordoned=True)):
            yield "pods_placed"
            if self._event == "rollout":
                yield "rollout_ends"
        if not is_drained:
            yield "drain_ends"
        if not all(self._keeps_spread(each, is_drained=is_drained and not is_held) for each in self._constraints):
            yield "spread_kept"

    def may_hide(self, cause: Cause) -> bool:
        """Return whether a suspect may have a cause that its first counterexample lacks."""
        if cause.reason is Reason.SKEW:
            return any(constraint.key in cause.details for constraint in self._constraints)
        if cause.reason is not Reason.UNSCHEDULABLE:
            return cause.reason in (Reason.DEAD_NODE, Reason.CONTROL_PLANE)
        is_restricted = len(self._new.usable) < len(self._nodes)
        rules = {
            AFFINITY: bool(affinity_of(self._new.pods[0]).required_anti or self._rivals),
            "NodePorts": bool(host_ports(self._new.pods[0])),
            "NodeResourcesFit": not self._world.scope.capacity.is_ample,
            "VolumeBinding": bool(self._template.claims),
            "VolumeRestrictions": self._world.traits.keeps_pods_apart,
            **dict.fromkeys(("NodeAffinity", "TaintToleration", "VolumeZone"), is_restricted),
            **{name_rule(SPREAD, constraint.key): True for constraint in self._new.constraints},
        }
        return all(map(rules.get, cause.details))

    # ---- how many pods are missing

    def _replaces_pods(self) -> bool:
        is_on_delete = self._workload["spec"].get("updateStrategy", {}).get("type") == "OnDelete"
        is_changed = self._world.templates.get(self._new.state.waiting[0]).source != self._template.source
        return is_changed and not is_on_delete and self._update_limits.get("partition", 0) < self.replicas

    @property
    def _update_limits(self) -> Json:
        return self._workload["spec"].get("updateStrategy", {}).get("rollingUpdate") or {}

    @cached_property
    def missing_max(self) -> int:
        """The most of the installed replicas that are not ready at a time, wherever they are."""
        return self.replicas - self.tally.fewest_ready

    def list_periods(self, tally: Tally) -> list[Period]:
        """Return the parts of the event in their order. Nothing happens in a rollout until it is applied."""
        installed, *later = tally.sizes
        counts = range(tally.fewest_ready, tally.most_undeleted + 1)
        if not later:
            return [Period(INSTALLED, installed, counts)]
        [version] = self._world.scope.stages[-1].versions
        return [Period(INSTALLED, installed, [installed]), *[Period(version, size, counts) for size in later]]

    def shrink(self, size: int) -> Tally | None:
        """Return the tally for fewer installed replicas, provided that no budget is shared, or None if it is not known."""
        if size == self.replicas:
            return self.tally
        if size > self.replicas:
            return None
        if self.workload.sets_replicas:
            tally = self.tally._replace(sizes=(size, *self.tally.sizes[1:]))
            return tally if len(tally.sizes) > 1 and self._can_count(tally) else None
        if self.tally.is_resized:
            return None
        spare = [max(0, count_spare(self._world.group.budgets[number]["spec"], size)) for number in self._template.budgets]
        return self.tally._replace(sizes=(size,) * len(self.tally.sizes), evictions=min([size, *spare]))

    # ---- where the pods are

    @property
    def meets_one_fault(self) -> bool:
        """Whether the event takes only the pods that the installation has put on one node or in one zone."""
        return self._event in ("drain", "node_loss", "zone_loss")

    @cached_property
    def outages(self) -> Sequence[Names]:
        """The sets of nodes of which the event takes one away at a time."""
        if self._event not in FAULTS:
            return [NO_NODES]
        return split_by_label(self._nodes, ZONE if self._event == "zone_loss" else HOSTNAME)

    def find_crowd(self, members: Sequence[Bounds], domains: Sequence[Names], most: int) -> Witness | None:
        """Return how the installation may put more than so many pods of some of its workloads on one of these sets of nodes."""
        if all(sum(member.count_most(domain) for member in members) <= most for domain in domains):
            return None
        return self.installation.find_crowd(domains, lambda counts: sum(counts[member.number] for member in members) > most)

    def count_fullest(self, members: Sequence[Bounds], domains: Sequence[Names]) -> int:
        """Return the most pods of some workloads of the installation on one of these sets of nodes."""
        counts = range(sum(member.replicas for member in members))
        return bisect_left(counts, 1, key=lambda most: self.find_crowd(members, domains, most) is None)

    @cached_property
    def fullest_by_size(self) -> Sequence[int]:
        """The most pods that a single fault meets, for each number of replicas."""
        return self.installation.list_fullest(self.workload, self.outages)

    def count_most(self, nodes: Names, pods: int | None = None) -> int:
        """Return how many of so many pods, or of the replicas, the rules let the scheduler install on some nodes."""
        pods = self.replicas if pods is None else pods
        bounds = [pods, len(nodes & self._new.usable) * self._most_per_node]
        for constraint, domains in self._spreads:
            bounds.append(_count_share(pods, len(domains), constraint) * sum(not nodes.isdisjoint(each) for each in domains))
        return min(bounds)

    @cached_property
    def _most_per_node(self) -> int:
        return 1 if self.excludes(self) else self.installation.bound_per_node(self.workload, self._new.usable)

    def list_lasting_limits(self) -> Iterator[tuple[Names, int]]:
        """Yield sets of nodes, each with the most ready pods that it can have throughout a rollout or an upgrade."""
        for node in self._nodes:
            if node.name not in self._new.usable or self.excludes(self):
                yield frozenset([node.name]), int(node.name in self._new.usable)
        if self.tally.is_resized:
            return
        for key in self._pins if self._template.claims == self._world.templates.get(self._new.state.waiting[0]).claims else ():
            homes = split_by_label(self._nodes, key)
            most = self.count_fullest([self], homes)
            yield from [(home, most) for home in homes]
        for constraint, domains in self._spreads:
            hides_pods = self._event == "upgrade" and constraint.honors_taints
            if hides_pods and any(len(domain) == 1 for domain in domains):
                continue
            if hides_pods or not self._counts_old_pods(constraint):  # The pods that do not count have been within it, too.
                most = 2 * _count_share(self.replicas, len(domains), constraint)
            else:
                most = _count_share(self.tally.most_undeleted, len(domains), constraint)
            yield from [(domain, most) for domain in domains]

    def excludes(self, other: Bounds) -> bool:
        """Return whether its pods certainly never share a node with those of a workload, which may be its own."""
        return self._exclusions[other]

    def _is_excluded(self, other: Bounds) -> bool:
        pairs = product((self._old.pods[0], self._new.pods[0]), (other._old.pods[0], other._new.pods[0]))
        return all(_repels(first, second) or _repels(second, first) for first, second in pairs)

    @cached_property
    def _rivals(self) -> list[Bounds]:
        """The other workloads whose pods may keep its own off a node."""
        others = [member for member in self._members if member is not self and member.workload in self._repelled]
        return [member for member in others if member._new.usable & self._new.usable]

    # ---- whether each pod finds a node

    @property
    def is_restored(self) -> bool:
        """Whether all replicas are available once the event has converged."""
        scope = self._world.scope
        return self.is_replaced and not (self._waits_for_dead_pods or find_tied_claims(scope, scope.group.workloads[0]))

    @cached_property
    def is_replaced(self) -> bool:
        """Whether no pod waits once the event has converged, unless another workload blocks an upgrade."""
        return self._finds_nodes(may_stay_cordoned=bool(self.budgets))

    def _finds_nodes(self, *, may_stay_cordoned: bool) -> bool:
        """Return whether no pod waits once the event has converged.

        All pods that are bound are available then. A Deployment deletes an old one while it has more than it must keep, so its
        rollout needs a node for one pod above the replicas only if none may be unavailable. A StatefulSet does not replace the
        pods of a dead node. Without a budget, an upgrade converges only when all nodes are back.
        """
        if self._may_stop_evictions():
            return False
        if self._event == "install" or self._waits_for_dead_pods:
            return True
        outages = [NO_NODES] if self._event == "upgrade" and not may_stay_cordoned else self.outages
        if self._pins:
            return self._can_return(outages, may_stay_cordoned=may_stay_cordoned)
        pods = self.tally.sizes[-1]
        if self._event == "rollout" and self.tally.is_replacing and not self.tally.count_unavailable(pods):
            pods += 1
        if not self.tally.is_deployment:  # An ordered one removes no surplus pod while another one waits.
            pods = max(self.tally.sizes)
        return self._is_one_by_one or all(self._has_node(outage, pods) for outage in outages)

    @property
    def _waits_for_dead_pods(self) -> bool:
        return waits_for_dead_pods(self._world.scope, self.workload)

    def _may_stop_evictions(self) -> bool:
        """Return whether a failure can take a pod, and with it the means to evict that pod."""
        stoppages = self._world.scope.stoppages
        if stoppages is None or self._event not in ("node_loss", "zone_loss"):
            return False
        return any(stoppages.explain_no_eviction(outage, name) for outage in self.outages for name in outage & self._old.usable)

    @property
    def _is_one_by_one(self) -> bool:
        """Whether a StatefulSet replaces one pod at a time with an equal one, for which the node of the old one still fits.

        With a maxSkew of 1, the pods are within each constraint before each deletion (`_may_skew`).
        """
        if self._event != "rollout" or self.tally.is_deployment or self.tally.is_resized or self.missing_max > 1:
            return False
        if self._world.scope.capacity.has_rivals or self._rivals:  # One of their pods may take that node meanwhile.
            return False
        is_even = all(constraint.max_skew == 1 and self._counts_old_pods(constraint) for constraint in self._constraints)
        return is_even and self.workload.is_restarted

    def _has_node(self, outage: Names, pods: int) -> bool:
        """Return whether the scheduler finds a node for another pod as long as fewer than so many are bound.

        A single spread constraint always admits the domain with the fewest pods, which has less than an equal share of them.
        """
        if not self._constraints:
            return self._count_slots(self._new.usable - outage) >= pods
        constraint, *others = self._constraints
        domains = self._find_domains(constraint, outage)
        if others or len(domains) < constraint.min_domains:
            return False
        share = ceil(pods / len(domains)) if self._counts_old_pods(constraint) else pods
        return all(self._count_slots(domain - outage) >= share for domain in domains)

    def _can_return(self, outages: Sequence[Names], *, may_stay_cordoned: bool) -> bool:
        """Return whether each pod of a StatefulSet fits again where its volume is."""
        if self._is_one_by_one:
            return True
        key = HOSTNAME if HOSTNAME in self._pins else ZONE
        homes = [domain for domain in split_by_label(self._nodes, key) if domain & self._new.usable]
        slots = min(self._count_slots(home - outage) for home in homes for outage in outages)
        if self.tally.is_resized:
            # Without old pods to replace, a new one takes any node that fits, and its volume follows.
            only_adds = not (self.tally.is_replacing or self.tally.is_corrected)
            pods = max(self.tally.sizes)
            return self._has_node(NO_NODES, pods) if only_adds else not self._constraints and slots >= pods
        if not all(self._admits_return(each, key, may_stay_cordoned=may_stay_cordoned) for each in self._constraints):
            return False
        if self.find_crowd([self], homes, slots) is None:
            return True
        if not self._rivals or any(each._pins != {ZONE} or each.tally.is_resized for each in (self, *self._rivals)):
            return False
        # The rivals stay in their zones too, so only those that were installed in a zone take its nodes.
        nodes = min(len((home - outage) & self._new.usable) for home in homes for outage in outages)

        def is_full(counts: Counts) -> bool:
            siblings = counts[self.number] - 1
            return siblings >= 0 and sum(counts[each.number] for each in self._rivals) + siblings * self._is_apart >= nodes

        if (witness := self.installation.find_crowd(homes, is_full)) is not None:
            self._witnesses.append(witness._replace(victim=self.workload))
        return witness is None

    def _admits_return(self, constraint: Constraint, key: str, *, may_stay_cordoned: bool) -> bool:
        """Return whether a constraint over the domains of the volumes lets all pods return.

        Of the domains that miss pods, the one with the fewest admits a pod: every other one has as many, or all that it had
        when the constraint was met. That takes a pending pod for this domain, which an ordered StatefulSet may hold back behind
        that of another domain. It also takes that no pods are hidden, as those on a cordoned node are if taints are honored.
        """
        if constraint.key != key or constraint.min_domains > 1 or not self._counts_old_pods(constraint):
            return False
        if self._event == "drain":
            return True
        if self._event == "upgrade" and may_stay_cordoned and constraint.honors_taints:
            return False
        return self.missing_max <= 1 or self._workload["spec"]["podManagementPolicy"] == "Parallel"

    @property
    def _is_apart(self) -> bool:
        """Whether one of its pods may keep the others off a node."""
        return self._world.traits.excludes_on_node or self.workload in self._repelled

    def _count_slots(self, nodes: Names) -> int:
        """Return how many pods some nodes take at least."""
        usable = nodes & self._new.usable
        capacity = self._world.scope.capacity
        if capacity.has_rivals:
            return capacity.count_sure_slots(usable, is_one_per_node=self._is_apart)
        most = 1 if self._is_apart else max(self.tally.sizes) + 1
        if self._rivals:  # The capacity is ample. In a converged state, none of their pods terminates on a usable node.
            taken = [min(max(each.tally.sizes) + each.tally.surge, len(usable & each._new.usable)) for each in self._rivals]
            return most * max(0, len(usable) - sum(taken))
        return most * len(usable) if capacity.is_ample else sum(min(most, slots) for slots in capacity.list_slots(usable))

    # ---- how the pods are spread

    @cached_property
    def _spreads(self) -> list[tuple[Constraint, list[Names]]]:
        return [(constraint, self._find_domains(constraint, NO_NODES)) for constraint in self._constraints]

    def _find_domains(self, constraint: Constraint, outage: Names) -> list[Names]:
        """Return the domains that the scheduler compares while some nodes are tainted."""
        keys = {other.key for other in self._new.constraints}
        nodes = [node for node in self._nodes if keys <= node.labels.keys() and constraint.includes(self._new.pods[0], node)]
        if constraint.honors_taints:
            nodes = [node for node in nodes if node.name not in outage]
        return split_by_label(nodes, constraint.key)

    def _counts_old_pods(self, constraint: Constraint) -> bool:
        return constraint.selector.matches(self._old.pods[0].labels)

    def _stops_at_first_node(self, constraint: Constraint) -> bool:
        """Return whether an upgrade cannot empty a node, since a constraint over nodes leaves too few places on the others."""
        domains = self._find_domains(constraint, NO_NODES)
        if self._event != "upgrade" or constraint.honors_taints or any(len(domain) > 1 for domain in domains):
            return False
        return self.replicas - sum(map(self.count_most, domains[1:])) > self.missing_max

    def _keeps_spread(self, constraint: Constraint, *, is_drained: bool) -> bool:
        """Return whether a constraint is met once the event has converged.

        Each binding keeps it, so it is met if no pod that counts is removed from a domain that remains. Otherwise all pods have
        to be replaced: where their volumes are, or never more at a time than the replicas (`_may_skew`). A rolling Deployment can
        have more even without a surge, as its ReplicaSets act independently.
        """
        domains = self._find_domains(constraint, NO_NODES)
        if self._event == "install" or len(domains) == 1 or constraint.max_skew >= max(self.tally.sizes):
            return True
        if self.tally.is_resized:
            return self._keeps_spread_if_resized(constraint, len(domains))
        if self.meets_one_fault or self._stops_at_first_node(constraint):
            if all(domain <= outage or domain.isdisjoint(outage) for domain in domains for outage in self.outages):
                return True
            if any(domain <= outage for domain in domains for outage in self.outages):
                return False
        if not self.is_replaced or not is_drained:
            return False
        if self._event == "rollout" and (self.tally.recreates or not self._counts_old_pods(constraint)):
            return not self._update_limits.get("partition")
        if self._event == "rollout" and self.tally.is_deployment:
            return False
        if self._event in ("node_loss", "zone_loss") and not self.tally.is_deployment:
            return False
        if constraint.key in self._pins:
            return True
        # If taints are honored, a cordon removes the pods of a node from the count at once, and the last node its domain.
        if self._event == "upgrade" and constraint.honors_taints and any(len(domain) == 1 for domain in domains):
            return False
        return not _may_skew(self.replicas, len(domains), constraint.max_skew)

    def _keeps_spread_if_resized(self, constraint: Constraint, domains: int) -> bool:
        """A scale-down ignores the constraint. After a correction, even the new ReplicaSet may exceed the replicas."""
        tally = self.tally
        if not self.is_replaced:
            return False
        if tally.is_replacing and (tally.recreates or not self._counts_old_pods(constraint)):
            return not tally.may_overshoot
        if tally.is_corrected or tally.sizes[-1] < self.replicas:
            return False
        if tally.is_replacing:
            return not tally.is_deployment and not _may_skew(tally.sizes[-1], domains, constraint.max_skew)
        return self._old.pods[0].labels == self._new.pods[0].labels


class ScaledBounds(Bounds):
    """The arguments for a Deployment whose autoscaler acts. They rest on a search on numbers."""

    def __init__(self, world: World, old: Generation, new: Generation, surroundings: Surroundings, search: ScalingSearch) -> None:
        super().__init__(world, old, new, surroundings)
        self._may_stall = search.stall is not None
        self._fewest_by_replicas = {replicas: point.ready for replicas, point in search.worst.items()}

    def list_doubts(self, *, is_drained: bool, is_held: bool) -> Iterator[str]:
        """Yield the properties that may fail once the event has converged."""
        yield from super().list_doubts(is_drained=is_drained, is_held=is_held)
        if self._world.scope.stages[-1].versions and not self.is_restored:
            yield "rollout_ends"

    def list_periods(self, tally: Tally) -> list[Period]:  # noqa: ARG002
        """Return each version with each size that the autoscaler may choose."""
        return [
            Period(version, replicas, range(fewest, self._world.traits.peak + 1))
            for version in (INSTALLED, *self._world.scope.stages[-1].versions)
            for replicas, fewest in self._fewest_by_replicas.items()
        ]

    @property
    def is_restored(self) -> bool:
        """Whether all replicas are new and available once the event has converged."""
        return self.is_replaced and not self._may_stall

    @cached_property
    def missing_max(self) -> int:
        """The most of the installed replicas that are not ready at a time."""
        return self.replicas - min(self._fewest_by_replicas.values())

    def _keeps_spread(self, constraint: Constraint, *, is_drained: bool) -> bool:  # noqa: ARG002
        return len(self._find_domains(constraint, NO_NODES)) == 1  # A scale-down ignores the constraints.


class CorrectedBounds(Bounds):
    """The arguments for a rollout that writes more replicas than the autoscaler allows, with a search on numbers.

    That search is exact where the arithmetic of `Tally` is cautious, and so leaves no suspect that a walk cannot confirm.
    """

    def __init__(self, world: World, old: Generation, new: Generation, surroundings: Surroundings, search: ScalingSearch) -> None:
        super().__init__(world, old, new, surroundings)
        self._fewest_by_replicas = {replicas: point.ready for replicas, point in search.worst.items()}

    def list_periods(self, tally: Tally) -> list[Period]:
        """Return the parts of the event in their order. The search says nothing of other installed sizes."""
        installed, *later = super().list_periods(tally)
        if tally == self.tally:
            later = [each._replace(ready=range(self._fewest_by_replicas[each.replicas], each.ready[-1] + 1)) for each in later]
        return [installed, *later]

    @cached_property
    def missing_max(self) -> int:
        """The most of the installed replicas that are not ready at a time."""
        return self.replicas - min(self._fewest_by_replicas.values())


def _repels(pod: PodInfo, other: PodInfo) -> bool:
    return any(other.namespace in term.namespaces and term.selects(other) for term in affinity_of(pod).required_anti)


def _count_share(pods: int, domains: int, constraint: Constraint) -> int:
    """Return the most of some pods in one domain. No binding puts a domain more than maxSkew ahead of another one."""
    return (pods + (domains - 1) * constraint.max_skew) // domains


def _may_skew(pods: int, domains: int, max_skew: int) -> bool:
    """Return whether pods can end beyond maxSkew, if any may be removed but never more than these are bound.

    Let the fullest domains end with M pods, and let j others have fewer, which is x less than M in each domain. When the last
    domain got its M-th pod, the j had at least M - maxSkew each, so x <= j * maxSkew. One of the j ends more than maxSkew below
    M, so x >= j + maxSkew. With a maxSkew of 1 there is no such x.
    """
    return any(
        (pods + lacking) % domains == 0
        for others in range(1, domains)
        for lacking in range(others + max_skew, others * max_skew + 1)
    )
