"""Finds the line that a user has to edit for a change of changes.py, by comparing the cluster before and after it."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.flags import GATES_FLAG, LIVENESS
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD, RETRY_AFTER, WATCH_GRACE
from kubeproof.conformance.outages.inputs.lines import Lines
from kubeproof.conformance.outages.inputs.readers.facts import Tree
from kubeproof.conformance.outages.inputs.records import COMPONENTS, ENDPOINT, KUBELET, Endpoint, Process
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

ELECTION_FLAGS = ("leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period")
FLAGS = {
    "election": ELECTION_FLAGS,
    "etcd_election": ("election-timeout",),
    "etcd_heartbeat": ("heartbeat-interval",),
    "has_pre_vote": ("pre-vote",),
    "shutdown_delay": ("shutdown-delay-duration",),
    "shutdown": (WATCH_GRACE, RETRY_AFTER, GRACE_PERIOD),
    "liveness": (LIVENESS,),
    "is_coordinated": (GATES_FLAG,),
}
"""The flags that set each field of Timers."""
KEYS = {
    "closes_connections": ("closes-connections",),
    "check_every_s": ("check", "every"),
    "check_failures": ("check", "failures"),
    "check_timeout_s": ("check", "timeout"),
}
"""The keys that set the fields of an endpoint's balancing. All others follow from the path of its check."""


def locate_change(before: ClusterSpec, after: ClusterSpec, endpoint: str, workloads: Sequence[Ref]) -> list[Place]:
    """Return the lines to edit. `endpoint` is the key of the plane's endpoint, and `workloads` are those that lack pods."""
    lines = before.lines
    if place := next(_locate_machines(before, after), None):
        return [place]
    redirected = [name for name, own in before.plane.clients.items() if own != after.plane.clients[name]]
    if redirected and before.plane.endpoint == after.plane.endpoint:
        return [lines.locate_key("clients", name) for name in redirected]
    if after.plane.endpoint.vrrp and before.list_ignored_scripts() and not after.list_ignored_scripts():
        return [lines.locate(script.weight) for script in before.list_ignored_scripts()]
    if before.plane.endpoint != after.plane.endpoint:
        if endpoint != ENDPOINT and KUBELET in lines.tree.get("clients", ()):
            return [lines.locate_key("clients", KUBELET)]
        keys = _name_setting(before.plane.endpoint, after.plane.endpoint, lines.tree[ENDPOINT])
        return [lines.locate_endpoint(*keys, of=endpoint)]
    if before.plane.processes != after.plane.processes:
        pairs = zip(before.plane.processes, after.plane.processes, strict=True)
        return [*dict.fromkeys(_locate_setting(lines, old, new) for old, new in pairs if old != new)]
    if before.plane.fencing != after.plane.fencing:
        return [lines.locate_key("fencing")]
    field = "tolerations" if before.workloads is after.workloads else "topologySpreadConstraints"
    return [lines.locate_workload(workload, "spec", "template", "spec", field) for workload in workloads]


def locate_failure(spec: ClusterSpec, failure: Failure) -> Place:
    """Return the line that has the steps of a failure, that asks for it, or that has its process."""
    if failure.is_implied:
        return spec.lines.locate_key("machines", *failure.schedule[0].hosts)
    if failure.is_story:
        return spec.lines.locate_key("stories", failure.name)
    if failure.procedure and failure.procedure.name in spec.maintenance.own:
        return spec.lines.locate_key("procedures", failure.procedure.name)
    if "member-replacement" in failure.kinds and "replacement" in spec.lines.tree:
        return spec.lines.locate_key("replacement")
    return spec.lines.locate_key("failures")


def _locate_machines(before: ClusterSpec, after: ClusterSpec) -> Iterator[Place]:
    """Yield the place of each process that has moved, and for a new one that of its machine or its peers."""
    plane = before.plane
    for process in after.plane.processes:
        host = after.plane.by_name[process.host]
        if plane.get(host.name, process.component) and plane.by_name[host.name] == host:
            continue
        if process.component not in COMPONENTS:
            yield before.lines.locate_key("operators", process.component, "replicas")
        elif plane.get(host.name, process.component):
            yield before.lines.locate_zone(host.name)
        elif host.name in plane.by_name:
            yield before.lines.locate_key("machines", host.name)
        else:
            peers = sorted(plane.workers) if process.component == KUBELET else plane.list_hosts(process.component)
            neighbours = [name for name in peers if plane.by_name[name].zone == host.zone]
            yield before.lines.locate_key("machines", *(neighbours or peers)[:1])


def _name_setting(old: Endpoint, new: Endpoint, written: Tree) -> tuple[str, ...]:
    if old.kind != new.kind:
        return ("kind",)
    if old.is_hosted != new.is_hosted:
        return (next((key for key in ("machines", "zone") if key in written), "kind"),)
    if old.backends != new.backends:
        return ("backends",)
    if old.fallback != new.fallback:
        return ("fallback",)
    if old.vrrp != new.vrrp:
        return ("vrrp",)
    return next((KEYS[name] for name in _list_changed(old.balancing, new.balancing) if name in KEYS), ("check", "path"))


def _locate_setting(lines: Lines, old: Process, new: Process) -> Place:
    if old.health != new.health:
        return lines.locate(old.source)
    if old.endpoint != new.endpoint and old.component in lines.tree.get("clients", ()):
        return lines.locate_key("clients", old.component)
    if old.component == ENDPOINT:
        return lines.locate_endpoint("election" if old.endpoint == new.endpoint else "through")
    if old.component not in COMPONENTS:
        return lines.locate_key("operators", old.component, "election" if old.timers.pod == new.timers.pod else "ready")
    if old.timers == new.timers:
        place = lines.locate_key("machines", old.host, "uses", old.component)
        return place if place.line or old.members else lines.locate_endpoint("used-by")
    flags = [flag for name in _list_changed(old.timers, new.timers) for flag in FLAGS.get(name, ())]
    flags += [name.replace("_", "-") for name in _list_changed(old.timers.controllers, new.timers.controllers)]
    return lines.locate_flag(old, *flags)


def _list_changed(old: NamedTuple, new: NamedTuple) -> list[str]:
    return [name for name, first, second in zip(old._fields, old, new, strict=True) if first != second]
