"""The hazards of a simulated release that come from former leaders, since Kubernetes has no fencing.

Each excuse needs its cause in the run:

- `former_leader_writes`: a component writes after it has lost its Lease. It must have held that Lease.
- `former_leader_is_unfenced`: a rule about controllers is broken by such a write, or by a successor's write about the same
  objects soon after it. It is enough that etcd commits the write after the Lease has changed hands, as when an API server was
  paused. A controller that has read its predecessor's write must take it into account, and has no excuse.
- `stale_release`: a former leader reads the Lease of its successor, and then releases it.

A leader that keeps writing although it has had the time to step down is no hazard: it violates `one_active_leader`.

With `--bug`, the simulation uses a stricter cluster by default, in which there is never a second active leader.
"""

from collections.abc import Collection, Sequence
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Finding, Releases
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import Handover, match_former_leader
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name, node_of, owners
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation import blame
from kubeproof.conformance.systems.kubernetes.simulation.commits import get_version
from kubeproof.conformance.systems.kubernetes.simulation.renewals import LEASES
from kubeproof.conformance.systems.kubernetes.simulation.responses import Report
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.candidate import NAMESPACE, TICKS
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.messages import Call, Events
from kubeproof.impl.control_plane.program import Elected

RECENT_S = 60
"""No fault hides a write from a controller's cache for longer."""


def _has_held_the_lease(finding: Finding[ObjectName, Evidence], lines: list[bytes]) -> bool:
    """Return whether the sender of the write was once the leader. A standby never succeeds in writing the Lease."""
    line = finding.evidence[0].line
    assert line is not None
    write, _ = blame.describe_event(lines, line)
    is_by_sender = blame.match_actor(write.actor)
    is_renewal = blame.match_writes([finding.objects[0].name.rpartition("/")[2]], of_leases=True)
    return blame.find_last_line(lines[: line - 1], lambda event: is_by_sender(event) and is_renewal(event)) is not None


def _has_read_before_release(finding: Finding[ObjectName, Evidence], lines: list[bytes]) -> bool:
    """Return whether a former leader has released the Lease with the resourceVersion that it had just read."""
    line = finding.evidence[0].line
    assert line is not None
    release = blame.get_event(lines, line)
    is_by_sender = blame.match_actor(blame.describe_event(lines, line)[0].actor)

    def is_success(event: Event) -> bool:
        is_of_lease = is_by_sender(event) and at(event.args, "objectRef", "resource") == "leases"
        return is_of_lease and at(event.args, "responseStatus", "code") < 400

    # A server that was paused can fail an older renewal between the read and the release.
    previous = blame.find_last_line(lines[: line - 1], is_success)
    read = blame.get_event(lines, previous).args if previous else None
    version = at(read, "responseObject", "metadata", "resourceVersion")
    is_read = at(read, "verb") == "get" and version == at(release.args, "objectRef", "resourceVersion")
    return is_read and _has_held_the_lease(finding, lines)


UNFENCED = Excuse(
    "former_leader_writes",
    "a former leader has written, which Kubernetes allows",
    (ONE_LEADER,),
    ALL_RELEASES,
    _has_held_the_lease,
    "findings/former-leader.md",
)
STALE_RELEASE = Excuse(
    "stale_release",
    "a former leader has released the Lease of its successor, a known bug of client-go",
    ("release_only_own",),
    Releases(since=(1, 34), fixed_in=(1, 38)),
    _has_read_before_release,
    "findings/client-go-leader-election.md",
)


class _FormerWrite(NamedTuple):
    """A write that etcd has committed at `time_s` of the run, when its sender was no longer leader."""

    write: Write
    sender: Elected
    time_s: float
    names: frozenset[str]
    """Those of the object, of its owners and of its node."""
    sentence: str
    received_ms: dict[str, int]
    """When its watch event has reached each identity."""


class _Sent(NamedTuple):
    """The request of an elected component to write, with the identity of that and the time of its caches."""

    request: Request
    component: Elected
    identity: str
    updated_at_ms: int


class Leaders:
    """Follows who holds each Lease, and which writes were sent under a Lease that has changed hands before they took effect."""

    def __init__(self, cluster: Cluster, report: Report) -> None:
        self._world = cluster.world
        self._report = report
        self._components = {component.name: component for component in cluster.components}
        self._holders: dict[str, str] = {}
        self._renewed_ms: dict[str, int] = {}
        """When etcd has last committed a Lease with each identity as its holder."""
        self._sent: dict[int, _Sent] = {}
        """By the id of the request."""
        self._former: list[_FormerWrite] = []

    def take_call(self, call: Call) -> None:
        """Check that a component which sends a write is leader, or has not had the time to notice that it is not."""
        component = self._components.get(call.sender)
        if component is None or component.candidate is None or call.request.method == "GET":
            return
        if call.request.path.startswith(LEASES.removesuffix("/")):
            return
        identity = component.candidate.identity
        # A scheduler may have chosen the node long before it sends the binding.
        updated_at_ms = component.work.updated_at_ms if component.work and not call.request.path.endswith("/binding") else 0
        self._sent[id(call.request)] = _Sent(call.request, component, identity, updated_at_ms)
        if self._holders.get(component.lease) == identity:
            return
        act = f"{call.sender} sends {call.request.method} {call.request.path}"
        if identity not in self._renewed_ms:
            self._report(ONE_LEADER, f"{act}, although it has not acquired its Lease since it was started")
            return
        # Its timers stand still in a pause.
        since_ms = max(self._renewed_ms[identity], component.resumed_at_ms)
        active_s = (self._world.now_ms - since_ms) / 1000
        if active_s > (limit_s := _find_time_to_step_down(component)):
            overdue = f"it has been running for {active_s:.0f} s without a renewal, and must step down within {limit_s:.0f} s"
            self._report(ONE_LEADER, f"{act} without its Lease: {overdue}")

    def take_delivery(self, client: str, message: Events) -> None:
        """Note which writes of former leaders a component learns of."""
        component = self._components.get(client)
        if self._former and component and component.candidate:
            versions = {get_version(event.object) for event in message.events if event.type not in ("BOOKMARK", "ERROR")}
            for former in self._former:
                if former.write.revision in versions:
                    former.received_ms.setdefault(component.candidate.identity, self._world.now_ms)

    def take_write(self, write: Write, requests: Sequence[Request]) -> None:
        """Note a committed write, which one of these requests has made."""
        value = write.value
        if write.kind == "leases" and at(value, "metadata", "namespace") == NAMESPACE:
            holder = self._holders[name(value)] = at(write.new, "spec", "holderIdentity") or ""
            self._renewed_ms[holder] = self._world.now_ms
        for _, component, identity, _ in filter(None, (self._sent.get(id(request)) for request in requests)):
            if identity in self._renewed_ms and self._holders[component.lease] != identity:
                time_s = self._world.now_ms / 1000
                act = f"{component.name} {write.change} {value['kind']} {name(value)} at {time_s:.3f} s"
                sentence = f"{act}, when {self._holders[component.lease] or 'no process'} holds its Lease"
                self._former.append(_FormerWrite(write, component, time_s, _list_related(write), sentence, {}))

    def excuse_write(self, finding: Finding[Any, Any], write: Write) -> Finding[Any, Any]:
        """Return the finding about a write that was just committed, excused if a former leader has caused it."""
        sent = self._sent.get(id(write.request))
        if sent is None:
            return finding
        causes = [
            former
            for former in self._list_recent(sent.component.lease, _list_related(write), self._world.now_ms / 1000)
            if former.write.actor != write.actor or former.received_ms.get(sent.identity, inf) >= sent.updated_at_ms
        ]
        return _blame(finding, causes)

    def excuse_logged(self, finding: Finding[Any, Any], lease: str, names: Collection[str], time_s: float) -> Finding[Any, Any]:
        """Return a finding in the trace, excused if a former holder of a Lease had just written an object with such a name."""
        return _blame(finding, self._list_recent(lease, names, time_s))

    def _list_recent(self, lease: str, names: Collection[str], time_s: float) -> list[_FormerWrite]:
        recent = (former for former in self._former if 0 <= time_s - former.time_s <= RECENT_S)
        return [former for former in recent if former.sender.lease == lease and not former.names.isdisjoint(names)]


def _blame(finding: Finding[Any, Any], causes: Sequence[_FormerWrite]) -> Finding[Any, Any]:
    """Return a finding that the last of some writes excuses, if there is one."""
    if not causes:
        return finding
    former = causes[-1]
    explained = finding._replace(message=f"{finding.message}; the cause: {former.sentence}", cause=former.sentence)
    return match_former_leader(explained, Handover({former.sender.name}, {former.sender.name}))


def _list_related(write: Write) -> frozenset[str]:
    """Return the names of what a controller counts a write against: its object, the owners, and the node that it binds to."""
    node = node_of(write.new) if write.kind == "pods" and not node_of(write.old) else ""
    return frozenset(filter(None, (name(write.value), node, *(owner["name"] for owner in owners(write.value)))))


def _find_time_to_step_down(component: Elected) -> float:
    """Return for how many seconds a running leader can be active after its last renewal was committed.

    The response to that may take until the renew deadline. Then it waits for the retry period, and retries until the deadline.
    A release has a deadline of its own, and comes before the work is cancelled (findings/client-go-leader-election.md).
    """
    options = component.options
    deadlines = 3 if options.release_on_cancel else 2
    return (options.retry_period + deadlines * options.renew_deadline + 1) / TICKS / min(1.0, component.machine.rate)
