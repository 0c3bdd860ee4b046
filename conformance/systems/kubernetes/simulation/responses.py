"""Checks each response of a simulated API server against what etcd has committed (commits.py).

A request takes effect between its start and its response. So the response must fit one of the states from the last commit before
the request was sent, up to the present. A write also has to account for what it has changed:

| the client is told | its request has changed the object |
|---|---|
| success | once, to the version in the response; or not at all, if a state already was as requested |
| a rejection (4xx) | never, not even after the response; but a deletion may mark a pod before it meets a conflict |
| nothing, or 5xx | at most once |

Kubernetes keeps these, since it repeats no write of which it does not know the outcome. The client of etcd retries a write only
if it had no connection to send it on (etcd, client/v3/retry.go, isSafeRetryMutableRPC).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from msgspec import json

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, is_deleted, name
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation.commits import (
    Commits,
    Scope,
    describe_difference,
    get_key,
    get_version,
    is_same,
)
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.messages import Call

KEPT = "acknowledged_write_is_kept"
ONCE = "write_applied_once"
NO_EFFECT = "rejected_write_has_no_effect"
JUSTIFIED = "rejection_is_justified"
LIST_CONSISTENT = "list_consistent"
CONDITIONAL = "cas_no_lost_update"
CONFLICT = 409
REJECTED = range(400, 500)
SUCCEEDED = range(200, 300)

Report = Callable[[str, str], object]
"""Takes a property that was exercised, and how it was violated, or "" if it was not."""


@dataclass(slots=True)
class Exchange:
    """A request in flight or with its outcome. `since` is the latest revision when it was first sent."""

    call: Call
    scope: Scope
    since: int
    changes: list[tuple[Write, Sequence[Exchange]]] = field(default_factory=list)
    """The writes of its kind that it may have made, each with all the requests that have proposed the same."""
    code: int = 0
    """The status code of its latest response."""

    def find_expected_version(self) -> int:
        """Return the resourceVersion of the object that a PUT means to replace, or 0."""
        request = self.call.request
        return get_version(json.decode(request.body)) if request.method == "PUT" else 0

    def describe(self) -> str:
        """Return who has requested what."""
        return f"{self.call.sender}'s {self.call.request.method} of {self.scope.describe()}"


class Responses:
    """The monitor. It identifies a request by its object, so a client that sends one again has still made only one."""

    def __init__(self, commits: Commits, report: Report) -> None:
        self._commits = commits
        self._report = report
        self._exchanges: dict[int, Exchange] = {}

    def take_call(self, call: Call, revision: int) -> Exchange:
        """Note that a client sends a request while the store is at a revision, unless the request is known."""
        if id(call.request) not in self._exchanges:
            self._exchanges[id(call.request)] = Exchange(call, Scope.of(call.request), revision)
        return self._exchanges[id(call.request)]

    def get_exchange(self, request: Request) -> Exchange | None:
        """Return what is known of a request, or None for one that an API server has made itself."""
        return self._exchanges.get(id(request))

    def list_unanswered_writes(self) -> list[Write]:
        """Return the committed writes whose requests no server has responded to, so that no audit log has them."""
        return [write for exchange in self._exchanges.values() if not exchange.code for write, _ in exchange.changes]

    def take_write(self, write: Write, requests: Sequence[Request]) -> None:
        """Check a committed write, which one of these requests has made."""
        # A request about another kind may have made it, too: the deletion of a Service also deletes its Endpoints.
        makers = [*filter(None, map(self.get_exchange, requests))]
        of_kind = [maker for maker in makers if maker.scope.kind == write.kind]
        for maker in of_kind:
            maker.changes.append((write, makers))
        if not of_kind:
            return
        first = of_kind[0]
        if first.code in REJECTED:
            self._check_no_effect(first)
        if write.old and write.new and len(makers) == 1 and (sent := first.find_expected_version()):
            stale = f"{first.describe()} with resourceVersion {sent} has replaced {get_version(write.old)}"
            self._report(CONDITIONAL, "" if sent == get_version(write.old) else stale)
        if first.call.request.method == "DELETE" and not first.scope.name:
            return
        # A deletion may first mark the object, and then remove it (rest.BeforeDelete).
        own = [change.revision for change, others in first.changes if change.new and all(each is first for each in others)]
        if first.call.request.path.endswith("/eviction"):  # It adds the condition DisruptionTarget before it deletes the pod.
            own = [change.revision for change, _ in first.changes if change.revision in own and is_deleted(change.new)]
        twice = f"{first.describe()} has taken effect twice, at resourceVersions {own[0]} and {own[-1]}" if own[1:] else ""
        self._report(ONCE, twice)

    def take_response(self, server: str, exchange: Exchange, response: Response) -> None:
        """Check the response to a request other than a watch."""
        call = exchange.call
        told = f"{server} responds {response.code} to {exchange.describe()}"
        exchange.code = response.code
        if response.code in REJECTED:
            if call.request.method != "GET":
                self._check_no_effect(exchange)
            self._check_rejection(told, exchange, response.body)
        elif response.code in SUCCEEDED and isinstance(response.body, dict):
            if call.request.method != "GET":
                self._check_success(told, exchange, response.body)
            elif not exchange.scope.name:
                self._check_list(told, exchange, response.body)
            elif not exchange.scope.subresource:
                self._check_object(told, exchange, response.body)

    def _list_versions(self, exchange: Exchange, name_: str) -> list[Object | None]:
        """Return the versions of an object on which a response may rest. A read with a resourceVersion allows older ones."""
        since = int(exchange.call.request.query.get("resourceVersion") or exchange.since)
        return self._commits.list_versions(exchange.scope.kind, (exchange.scope.namespace, name_), since)

    def _check_no_effect(self, exchange: Exchange) -> None:
        made = [write for write, makers in exchange.changes if all(maker.code in REJECTED for maker in makers)]
        if exchange.call.request.method == "DELETE" and exchange.code == CONFLICT:
            # Store.Delete checks the preconditions again after it has marked a pod for immediate removal.
            made = [write for write in made if not _marks_for_removal(write)]
        effect = f"{exchange.describe()} is rejected with {exchange.code}, but has taken effect at resourceVersion"
        self._report(NO_EFFECT, f"{effect} {made[0].revision}" if made else "")

    def _check_rejection(self, told: str, exchange: Exchange, status: Object) -> None:
        about = at(status, "details", "name")
        if not about or at(status, "details", "kind") != exchange.scope.kind:
            return
        versions = self._list_versions(exchange, about)
        reason = status.get("reason")
        if reason == "NotFound":
            self._report(KEPT, f"{told}, although {about} has existed since before the request" if all(versions) else "")
        elif reason == "AlreadyExists":
            self._report(JUSTIFIED, "" if any(versions) else f"{told}, although {about} did not exist during the request")
        elif reason == "Conflict" and (sent := exchange.find_expected_version()):
            is_latest = all(get_version(version) == sent for version in versions)
            self._report(JUSTIFIED, f"{told}, although its resourceVersion {sent} is the latest" if is_latest else "")

    def _check_success(self, told: str, exchange: Exchange, body: Object) -> None:
        request = exchange.call.request
        scope = exchange.scope
        is_object = bool(get_version(body)) and scope.subresource in ("", "status") and "items" not in body
        # Of several requests that have proposed the same write, only one has made it. The others may find nothing to do.
        own = [
            write for write, makers in exchange.changes if all(each is exchange or each.code not in SUCCEEDED for each in makers)
        ]
        if own:
            is_stored = not is_object or own[-1].new is None or any(is_same(body, write.new) for write in own)
            if is_stored or len(exchange.changes[-1][1]) == 1:
                self._report(KEPT, "" if is_stored else f"{told} with an object that differs from the one that it has stored")
                return
        if request.method == "POST" and (is_object or scope.subresource == "binding"):
            self._report(KEPT, f"{told}, but has stored nothing for it")
        elif request.method == "DELETE" and scope.name:
            is_done = any(version is None or is_deleted(version) for version in self._list_versions(exchange, scope.name))
            self._report(KEPT, "" if is_done else f"{told}, but has not deleted it")
        elif is_object:
            self._check_object(told, exchange, body)
            if not exchange.changes and (sent := exchange.find_expected_version()):
                ignored = f"{told} at resourceVersion {get_version(body)}, although it has stored nothing, and was sent {sent}"
                self._report(CONDITIONAL, "" if sent == get_version(body) else ignored)

    def _check_object(self, told: str, exchange: Exchange, body: Object) -> None:
        versions = self._list_versions(exchange, name(body))
        if any(is_same(body, version) for version in versions):
            self._report(KEPT, "")
        else:
            stored = f"resourceVersion {get_version(versions[0])}" if versions[0] else "no such object"
            self._report(KEPT, f"{told} with resourceVersion {get_version(body)}, but etcd had {stored} before the request")

    def _check_list(self, told: str, exchange: Exchange, body: Object) -> None:
        query = exchange.call.request.query
        if "items" not in body or "continue" in query:
            return
        version = get_version(body)
        least = int(query.get("resourceVersion") or exchange.since)
        stored = self._commits.select(exchange.scope, version)
        if at(body, "metadata", "continue"):
            stored = {key: stored[key] for key in map(get_key, body["items"]) if key in stored}
        if version < least:
            problem = f"although etcd was at {least} before the request"
        else:
            problem = (difference := describe_difference(body["items"], stored)) and f"with {difference}"
        self._report(LIST_CONSISTENT, problem and f"{told} at resourceVersion {version}, {problem}")


def _marks_for_removal(write: Write) -> bool:
    """Whether a write leaves a pod that neither a grace period nor a finalizer keeps."""
    return write.kind == "pods" and at(write.new, "metadata", "deletionGracePeriodSeconds") == 0 and not finalizers(write.new)
