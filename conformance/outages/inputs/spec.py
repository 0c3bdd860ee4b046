"""The input of a check: a control plane, its workloads, the failures to try, and the limits on their outages."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import inf

from kubeproof.conformance.outages.inputs.description import Description, read_seconds
from kubeproof.conformance.outages.inputs.failures import KINDS, Failure, Kind, Maintenance, is_usual, list_failures
from kubeproof.conformance.outages.inputs.faults import Schedule, list_steps
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.lines import Lines
from kubeproof.conformance.outages.inputs.plane import API_WRITES, SERVICE_WRITES, Plane
from kubeproof.conformance.outages.inputs.readers.facts import Facts, IgnoredScript, Tree
from kubeproof.conformance.outages.inputs.records import Source
from kubeproof.conformance.outages.inputs.workloads import Profile, Workloads
from kubeproof.conformance.run.results.details.failover import ROLLOUT_COMPLETES, STEPS_ACCEPTED, STUCK_CLIENTS, TWO_LEADERS
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

LEADER = "leader"
PODS_REPLACED = "pods-replaced"
LIMITS = (API_WRITES, SERVICE_WRITES, LEADER, TWO_LEADERS, PODS_REPLACED)
"""Each of the user's operators and clients has a limit too, under its own name."""


@dataclass(frozen=True)
class ClusterSpec:
    """All that a check needs. A fix is a changed copy."""

    plane: Plane
    kinds: tuple[Kind, ...]
    scripted: tuple[Failure, ...]
    """The failures under the key `stories`."""
    limits: Mapping[str, float]
    """The longest outages that the user accepts. An infinite limit only requires a recovery."""
    workloads: Workloads | None = None
    profiles: tuple[Profile, ...] = ()
    invariants: tuple[Invariant, ...] = ()
    unmodelled: tuple[str, ...] = ()
    """The settings that make every verdict unknown."""
    omitted: tuple[str, ...] = ()
    """The owners of pods that have no column."""
    assumptions: tuple[str, ...] = ()
    accepted: Mapping[str, str] = field(default_factory=dict)
    """The failures that may exceed the limits, by their names, with the user's reasons."""
    unresolved: tuple[str, ...] = ()
    """What is unknown about an endpoint that no candidate uses. Nothing holds, but the outage of a leader stays certain."""
    aggravations: tuple[str, ...] = ()
    """Unknown addresses of clients, untried zones, and webhooks that fail open. Nothing holds, but each outage is certain."""
    unread_pods: tuple[str, ...] = ()
    """What is unknown about the nodes that take pods, or about how soon. Only the workloads' columns are uncertain."""
    unread_zones: tuple[str, ...] = ()
    """The machines whose zones no file shows. The failure of a zone may hit them too, so it cannot hold."""
    ignorable: tuple[str, ...] = ()
    """The names under which `ignore` accepts what is unmodelled or unresolved."""
    are_members_known: bool = True
    """False if the machines are only assumed, so that not even a lost majority is certain."""
    stand_ins: frozenset[Ref] = frozenset()
    """The workloads that take the place of custom resources."""
    long_form: Tree = field(default_factory=dict)
    """The description from which the plane was built, with the origin of each value, for output only."""
    maintenance: Maintenance = field(default_factory=Maintenance)
    unread_sources: tuple[Source, ...] = ()
    """The lines of the flags among `unmodelled`."""
    forbidden: frozenset[str] = frozenset()
    """The hazards of the table that fail the check."""
    facts: Facts = field(default_factory=Facts, compare=False, repr=False)
    """What the files said before they were merged, for advice only."""
    scope: tuple[str, ...] = ()
    """What the first screen must say about how the files were read."""
    lines: Lines = field(kw_only=True, compare=False, repr=False)

    def add_machines(self, schedule: Schedule) -> ClusterSpec:
        """Return the cluster with the machines that a schedule creates."""
        plane = add_machines(self.plane, list_steps(schedule))
        return self if plane is self.plane else replace(self, plane=plane)

    def list_ignored_scripts(self) -> list[IgnoredScript]:
        """Return the scripts of keepalived that have no effect, unless another one moves the address."""
        vrrp = self.plane.endpoint.vrrp
        return self.facts.ignored_scripts if vrrp and vrrp.process_s == inf else []

    def list_untried(self) -> list[str]:
        """Return the kinds of the default that the key `failures` leaves out."""
        tried = {kind.name for kind in self.kinds}
        return [kind for kind in KINDS if kind not in tried and is_usual(self.plane, kind)]

    def list_failures(self, faults: int) -> list[Failure]:
        """Return the rows of the table."""
        traits = self.workloads.classify_nodes() if self.workloads else {}
        return [*list_failures(self.plane, self.kinds, traits, faults, self.maintenance), *self.scripted]


def read_limits(given: Description, plane: Plane, *, has_workloads: bool) -> dict[str, float]:
    """Return the user's limits, and an infinite one for all else, since that must still recover. Raises InvalidKey."""
    known = (*LIMITS, *plane.operators, *plane.operator_services, *plane.clients)
    limits = {}
    for name, value in given.require.items():
        if name not in known:
            raise reject_key(("require", name), explain_unknown_value(name, known))
        limits[name] = read_seconds(value, ("require", name))
    limits.setdefault(API_WRITES, inf)
    limits.setdefault(LEADER, inf)
    for name in (*plane.writers, *plane.operator_services, *plane.announcers):
        limits.setdefault(name, inf)
    if has_workloads:
        limits.setdefault(PODS_REPLACED, inf)
    for name in plane.operators:
        limits.setdefault(name, limits[LEADER])
    return limits


def read_accepted(given: Description, spec: ClusterSpec) -> dict[str, str]:
    """Return the entries `ROW` and `PROPERTY on ROW` with their reasons. Raises InvalidKey for a name that is unknown."""
    accepted = given.accept if isinstance(given.accept, dict) else dict.fromkeys(given.accept, "")
    invariants = [invariant.name for invariant in spec.invariants]
    properties = [*spec.limits, *invariants, STEPS_ACCEPTED, ROLLOUT_COMPLETES, STUCK_CLIENTS]
    for name in accepted:
        rows = [failure.name for failure in spec.list_failures(2 if " + " in name else 1)]
        if name in rows:
            continue
        property_, _, row = name.partition(" on ")
        if row not in rows:
            raise reject_key(("accept",), explain_unknown_value(row if row and property_ in properties else name, rows))
        if property_ not in properties:
            raise reject_key(("accept",), explain_unknown_value(property_, properties))
    return accepted


def name_entry(property_: str, row: str) -> str:
    """Return the entry of `accept` for one property of one row."""
    return f"{property_} on {row}"


def find_hazard_entry(spec: ClusterSpec, hazard: str, row: str) -> str | None:
    """Return the entry of `accept` that covers a hazard of a row. A hazard that the user forbids must be named in it."""
    entries = [name_entry(hazard, row)]
    if hazard not in spec.forbidden:
        entries.append(row)
    return next((entry for entry in entries if hazard and entry in spec.accepted), None)
