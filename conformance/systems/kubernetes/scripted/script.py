"""The small language in which scripts, the test cases for impl/'s components, are written.

A `Script` names the components to run, a setup, a list of actions, and the rules (kubernetes/rules/) that must hold throughout.
An action is a user's request (`create`, `patch`, `delete`), passing time (`Wait`, `Converge`), or a deliberate fault (`Delay`,
`Fail`). For example, `[scale(...), racing(delete(...)), Converge()]` scales a workload, lets a deletion race with the
controller's reaction, and then checks the final state.

Scripts are only data. execution.py runs them, and injects further faults.
"""

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.states import DEFAULT, Objects
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY
from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.webhook_calls import Call, Result
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release
from kubeproof.impl.scheduler.bugs import AS_RELEASED
from kubeproof.impl.scheduler.bugs import Bugs as SchedulerBugs
from kubeproof.impl.scheduler.configuration import Configuration

CLUSTER_WIDE = (
    *("nodes", "namespaces", "persistentvolumes", "storageclasses", "priorityclasses", "clusterroles"),
    *("csinodes", "csidrivers", "volumeattachments", "runtimeclasses", "clusterrolebindings", "customresourcedefinitions"),
    *("mutatingwebhookconfigurations", "validatingwebhookconfigurations", "certificatesigningrequests"),
    *(f"{kind}admission{plural}" for kind in ("validating", "mutating") for plural in ("policies", "policybindings")),
)
Name = str | Callable[[Objects], str]
"""NAME or NAMESPACE/NAME, or a function that finds a generated name."""


class Action:
    """A step of a script."""


@dataclass(frozen=True, slots=True)
class Send(Action):
    """Requests of a user, between which nothing else happens. If it `may_race`, it may come in the midst of earlier work."""

    requests: tuple[Callable[[Objects], Request], ...]
    may_race: bool = False
    is_forbidden: bool = False
    unobserved: Collection[str] = ()
    """If it does race, the watches of these kinds are delayed from then on, until the cluster converges."""
    forbidden_by: Behaviour | None = None
    """If it is forbidden, a release without this behaviour may still accept it."""

    def must_fail(self, release: Release) -> bool:
        """Return whether a release must reject the requests."""
        return self.is_forbidden and (self.forbidden_by is None or release.has(self.forbidden_by))


@dataclass(frozen=True, slots=True)
class Interrupt(Action):
    """A request that others interrupt inside the API server.

    `rivals[n]` is sent after n of the request's accesses to the store, unless the request is complete by then.
    """

    request: Send
    rivals: Mapping[int, Send]


@dataclass(frozen=True, slots=True)
class Wait(Action):
    """Time passes."""

    seconds: float


@dataclass(frozen=True, slots=True)
class Converge(Action):
    """All watches catch up, and time passes without faults. Then the rules about converged clusters are checked."""

    seconds: float = 0


@dataclass(frozen=True, slots=True)
class Change(Action):
    """Something happens to machines or in the cloud."""

    sentence: str
    apply: Callable[[History], object]


@dataclass(frozen=True, slots=True)
class Delay(Action):
    """The watches of these kinds, and of no others, have a fault until the cluster converges."""

    kinds: Collection[str]
    fault: str = DELAY


@dataclass(frozen=True, slots=True)
class Deliver(Action):
    """Each delayed watch of this kind delivers its oldest change, and still holds back the others."""

    kind: str


@dataclass(frozen=True, slots=True)
class Fail(Action):
    """Requests of components with this method, about this kind or subresource, fail until the next Fail or Converge.

    The method WATCH stands for the start of a watch.
    """

    method: str = ""
    subject: str = ""


@dataclass(frozen=True, slots=True)
class Decide(Action):
    """An action that is chosen from the history so far. Unless the script delays them, all caches get its writes immediately."""

    choose: Callable[[History], Action]


class Script(NamedTuple):
    """A test case: a cluster, what its user does, and the rules to check.

    The `setup` runs once, without faults and rules. Then all processes start anew, and the `actions` follow. Processes take
    turns in the order of these fields, each until it has nothing to do.
    """

    rules: Sequence[Rule]
    setup: Sequence[Action]
    actions: Sequence[Action]
    controllers: Sequence[Controller] = ()
    cloud_controllers: Callable[[Cloud], Sequence[Controller]] | None = None
    scheduler: Configuration | None = None
    kubelets: Sequence[str] = ()
    """The nodes whose kubelets run pods."""
    has_heartbeats: bool = False
    """Whether these kubelets also register their nodes, and renew their Leases."""
    disturbed: Collection[str] = ()
    """Faults happen only at watches of and requests about these kinds or subresources (`jobs/status`). Empty means all.

    A lag may start at any write.
    """
    access: Access = OPEN
    """With RBAC, each execution takes longer to start, as the store has the built-in roles."""
    webhooks: Callable[[Call], Result] | None = None
    """Stands in for all webhooks: no call leaves the process."""
    flags: Flags = Flags()
    hazards: Sequence[Rule] = ()
    """The rules that Kubernetes does not keep under this script. They are reported as hazards, and never as holding."""
    hazards_of_lags: Sequence[Rule] = ()
    """The rules that become hazards if a process may observe its own writes late."""
    prevention: str = ""
    """What prevents these hazards in a real cluster, if that is known."""
    fixed: Script | None = None
    """The same script with processes that are better than the release, and keep these rules as well."""
    release: Release = DEFAULT_RELEASE
    scheduler_bugs: SchedulerBugs = AS_RELEASED

    def as_released(self, hazards: Sequence[Rule], **processes: Any) -> Script:
        """Return the script with the processes of the release in place of fixed ones, so that some rules become hazards."""
        rules = [rule for rule in self.rules if rule not in hazards]
        return self._replace(rules=rules, hazards=hazards, fixed=self, **processes)


def send(method: str, resource: Resource, name: Name, body: Any = None, subresource: str = "", content_type: str = "") -> Send:
    """Return a request about an object. Functions within the body are replaced by their values for the stored objects."""

    def request(objects: Objects) -> Request:
        namespace, _, object_name = (name if isinstance(name, str) else name(objects)).rpartition("/")
        path = resource.path("" if resource.plural in CLUSTER_WIDE else namespace or DEFAULT, object_name)
        text = "" if body is None else json.dumps(body, default=lambda function: function(objects))
        headers = {"content-type": content_type or "application/json", "user-agent": "user"}
        return Request.to(method, path + subresource, headers, text.encode())

    return Send((request,))


def create(resource: Resource, name: str, **fields: Any) -> Send:
    """Return the creation of an object."""
    namespace, _, object_name = name.rpartition("/")
    return send("POST", resource, f"{namespace}/", fields | {"metadata": {"name": object_name} | fields.get("metadata", {})})


def patch(resource: Resource, name: Name, **fields: Any) -> Send:
    """Return a merge patch, of the subresource `status` if it has that field."""
    return send("PATCH", resource, name, fields, "/status" if "status" in fields else "", "application/merge-patch+json")


def delete(resource: Resource, name: Name, **options: Any) -> Send:
    """Return the deletion of an object."""
    return send("DELETE", resource, name, options)


def together(*sends: Send) -> Send:
    """Return requests between which nothing else happens."""
    return Send(tuple([request for one in sends for request in one.requests]))


def racing(*sends: Send, unobserved: Collection[str] = ()) -> Send:
    """Return requests that may also come before any write that the action before them causes."""
    return Send(together(*sends).requests, may_race=True, unobserved=unobserved)


def forbidden(*sends: Send, by: Behaviour | None = None) -> Send:
    """Return requests that must not change anything: each must be rejected, unless it is a dry run."""
    return Send(together(*sends).requests, is_forbidden=True, forbidden_by=by)


def as_user(name: str, *sends: Send) -> Send:
    """Return requests of a user who has only the permissions that roles grant."""
    return with_headers({"impersonate-user": name}, *sends)


def with_headers(headers: Mapping[str, str], *sends: Send) -> Send:
    """Return requests that have further headers."""

    def request(make: Callable[[Objects], Request], objects: Objects) -> Request:
        made = make(objects)
        return made._replace(headers={**made.headers, **headers})

    return Send(tuple([partial(request, make) for make in together(*sends).requests]))
