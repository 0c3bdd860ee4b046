"""Forwards one request of the operator to the test's API server, and instruments it.

timing/lock_step.py decides when a request is served, and this module how. It adds the service account's token, serves a stale
list or an expired watch if a fault requires that, and finds out whether the request's write is the point of a fault. It also
notes what the requests reveal about the operator: its milestones of startup, and what RBAC denies it. election.py gets the writes
of locks.
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, Stream
from kubeproof.conformance.operators.harness.control_plane.metrics import POD_METRICS, list_pod_metrics
from kubeproof.conformance.operators.harness.control_plane.server import (
    LEASES,
    UNRECORDED,
    Origin,
    only_updates_times,
)
from kubeproof.conformance.operators.harness.inputs import Point
from kubeproof.conformance.operators.harness.record import OPERATOR, Denied, Exchange, Key, RecordedWrite
from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.replica import CONNECTED, Replica
from kubeproof.conformance.operators.harness.timing.points import Points
from kubeproof.conformance.systems.kubernetes.objects.writes import Served, Write, identify_actor
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event, Watch

NOT_APPLIED = ("kill-before", "reject", "pause", "handover")
"""The faults that keep a write from taking effect."""
UNAVAILABLE = ApiError(503, "ServiceUnavailable", "the server is currently unable to handle the request")
TOO_OLD = Event("ERROR", ApiError(410, "Expired", "too old resource version").status())


@dataclass
class Outcome:
    """What has become of a request. `fault` is the index of the one at its `point`."""

    number: int = 0
    result: Response | asyncio.Task[Response] | None = None
    point: Point | None = None
    fault: int | None = None
    has_written: bool = False


class Service:
    """Serves the requests of all replicas in one test.

    `token` is that of the service account, or "". `is_applied` tells by its index whether a fault lets its write happen.
    """

    def __init__(
        self, cluster: Cluster, points: Points, election: Election, token: str, is_applied: Callable[[int], bool]
    ) -> None:
        self._cluster = cluster
        self._points = points
        self._token = token
        self._is_applied = is_applied
        self.election = election
        self.denied: dict[Denied, None] = {}
        self.stale_lists: dict[str, int] = {}
        self.watched_since: dict[str, int] = {}
        self.exchanges: list[Exchange] = []
        self.has_listed_stale = False
        self.unserved: dict[str, None] = {}

    def is_background(self, call: Call) -> bool:
        """Whether a request is about Events or a lock. It need not wait for its turn, and a leader must not miss its renewal."""
        key = Key(call.resource, call.attributes.namespace, call.attributes.name)
        return call.attributes.verb != "watch" and (call.resource in (LEASES, *UNRECORDED) or key in self._cluster.locks)

    def start_request(self, replica: Replica, call: Call, *, is_leader: bool) -> Outcome:
        """Pass a request to the API server. Only the writes of the present leader and its peers have points."""
        if (call.resource, call.attributes.verb) == (POD_METRICS, "list") and self._cluster.replacement.names:
            return Outcome(result=list_pod_metrics(call.request, call.attributes.namespace, self._cluster))
        outcome = Outcome()
        admits = partial(self._admit_leader, replica, call, outcome) if is_leader else partial(self._admit_other, replica)
        origin = Origin(OPERATOR, call.attributes.verb, admits, partial(self._annotate_write, replica, call, outcome))
        if self._cluster.replacement.names:
            origin = origin._replace(controller=self._name_controller(call))
        outcome.number, outcome.result = self._cluster.start_request(self._rewrite_request(replica, call), origin)
        return outcome

    def note_exchange(self, call: Call, response: Response) -> None:
        """Record a request of an operator that the API server has served."""
        cluster = self._cluster
        if call.resource and not cluster.replacement.names:
            body = None if call.request.method == "GET" else response.body
            self.exchanges.append(Exchange(len(cluster.writes), call.request, response.code, body))

    def add_to_journal(
        self, replica: Replica, call: Call, response: Response, since: int, undelivered: Sequence[int] = ()
    ) -> None:
        """Record a write request of a replaced component. The journal had the length `since` when it started."""
        cluster = self._cluster
        request = call.request
        if cluster.replacement.names and call.resource and request.method != "GET" and "dryRun" not in request.query:
            sender = self._name_controller(call)
            changes = len(cluster.journal) - since
            served = Served(sender, str(replica.number), request, response, cluster.wall.read(), changes, cluster.step)
            cluster.journal.append(served._replace(undelivered=undelivered, position=len(cluster.writes)))

    def correct_journal(self, call: Call, response: Response) -> None:
        """Record that a fault has replaced the response to the request that was just served."""
        journal = self._cluster.journal
        if journal and isinstance(last := journal[-1], Served) and last.request is call.request:
            journal[-1] = last._replace(response=response)

    def respond(self, replica: Replica, call: Call, number: int, response: Response) -> None:
        """Send a response to a replica."""
        if response.denied_verb:
            attributes = call.attributes
            resource = attributes.full_resource or call.request.path
            self.denied[Denied(response.denied_verb, attributes.group, resource, attributes.namespace)] = None
        is_built_in = "." not in call.attributes.group or call.attributes.group.endswith(".k8s.io")
        if response.code == 404 and call.attributes.verb in ("list", "watch") and is_built_in:
            self.unserved[call.request.path] = None
        if call.resource and not self.is_background(call):
            replica.milestones.add(CONNECTED)
        if isinstance(response.body, Watch):
            response = response._replace(body=self._open_stream(replica, call, number, response.body))
        replica.observe(response.body)
        call.respond(response)

    def _rewrite_request(self, replica: Replica, call: Call) -> Request:
        request = call.request
        if self._token:
            request = request._replace(headers={"authorization": f"Bearer {self._token}", **request.headers})
        # Only resourceVersion=0 lets an API server respond from a cache that is behind. WatchList asks for a consistent one.
        if call.attributes.verb != "list" or request.query.get("resourceVersion") != "0":
            return request
        self.stale_lists.setdefault(call.resource, self._cluster.step)
        if call.resource not in replica.stale:
            return request
        self.has_listed_stale = True
        replica.held.add(call.resource)
        exact = {"resourceVersion": str(replica.stale[call.resource]), "resourceVersionMatch": "Exact", "limit": "0"}
        return request._replace(query={**request.query, **exact})

    def _open_stream(self, replica: Replica, call: Call, number: int, watch: Watch) -> Stream:
        stream = Stream(number, watch, call.resource)
        since = call.request.query.get("resourceVersion", "")
        if since.isdecimal() and 0 < int(since) < replica.compacted and not call.request.is_set("sendInitialEvents"):
            stream.send(TOO_OLD)
            stream.close()
        elif replica.is_killed:
            stream.close()
        else:
            replica.milestones.add(call.resource)
            self.watched_since.setdefault(call.resource, self._cluster.step)
            replica.endpoint.streams.append(stream)
        return stream

    def _admit_leader(self, replica: Replica, call: Call, outcome: Outcome, write: Write) -> bool:
        """Note the point and the fault of a write that is about to happen, and return whether it may take effect."""
        if self._cluster.is_lock(write):
            return self.election.admit(replica, write)
        if outcome.point is None and not outcome.has_written and not only_updates_times(write.old, write.new):
            outcome.point = self._points.name_write(self._cluster.step, call.attributes.verb, call.attributes.subresource, write)
            outcome.fault = self._points.find_write_fault(outcome.point)
        if outcome.fault is None or self._is_applied(outcome.fault):
            return True
        if write.creates:
            self._cluster.rules.note_failed_creation()
        return False

    def _admit_other(self, replica: Replica, write: Write) -> bool:
        if self._cluster.is_lock(write):
            return self.election.admit(replica, write)
        if replica.role == "former":
            self._cluster.rules.has_former_leader_written = True
        return True

    def _name_controller(self, call: Call) -> str:
        replacement = self._cluster.replacement
        user_agent = call.request.headers.get("user-agent", "")
        return replacement.name_actor(user_agent) if replacement.names else identify_actor(user_agent)

    def _annotate_write(self, replica: Replica, call: Call, outcome: Outcome, write: RecordedWrite) -> RecordedWrite | None:
        if replica.pod > 1 and (self.election.contested or replica.role == "peer") and replica.is_named_in(write.key.name):
            return None  # Each replica may keep an object of its own. The runs without faults have only that of the first.
        self.election.check_write(replica, write)
        point = None if outcome.has_written else outcome.point
        if point:
            self._points.count(point)
        outcome.has_written = True
        return write._replace(
            replica=replica.number,
            point=point,
            hits_newer_uid=self._hits_newer_uid(replica, write),
            controller=self._name_controller(call),
            observed=replica.observed,
            is_by_former_leader=replica.role == "former",
            request=call.request,
        )

    def _hits_newer_uid(self, replica: Replica, write: RecordedWrite) -> bool:
        """Whether a replica deletes an object of which it has observed only a predecessor with the same name.

        Deleting an object without ever having observed that name is common, and no mistake.
        """
        if write.verb not in ("delete", "deletecollection") or not write.old or write.old["metadata"]["uid"] in replica.uids:
            return False
        earlier = (past.old for past in self._cluster.writes if past.key == write.key and past.old and not past.new)
        return any(predecessor["metadata"]["uid"] in replica.uids for predecessor in earlier)
