"""Users of a cluster: they create applications, scale them, roll out new images, and delete them."""

from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    NAMESPACES,
    PODS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
    create,
    delete,
    get,
    merge,
)
from kubeproof.impl.control_plane.manifests import CPU, alone, pod_spec, replicated
from kubeproof.impl.control_plane.people import CREATED, IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

NODES_PER_APPLICATION = 2
REPLICAS_MAX = 5
SPREAD_CPU = "100m"
"""One more fits beside them."""
CREATES = 0.7
"""The probability that an application is created if one is missing."""
IS_FORCED = 0.5
"""The probability that a user does not wait for the node of a deleted pod."""
OPERATIONS = "scale", "roll_out", "delete_pod", "delete"
MISSING = 404


class Application(NamedTuple):
    """The pods of an application that `is_spread` run on different nodes. One with a namespace of its own is deleted with it."""

    name: str
    resource: Resource = DEPLOYMENTS
    is_spread: bool = False
    has_namespace: bool = False
    has_balancer: bool = False

    @property
    def namespace(self) -> str:
        """Where its objects are."""
        return self.name if self.has_namespace else "default"


def applications(nodes: int) -> list[Application]:
    """The applications app-1, app-2 and so on, of all kinds in turn. Only one is spread: there is no room for more."""
    kinds: tuple[dict[str, Any], ...] = (
        {"has_balancer": True},
        {},
        {"resource": STATEFUL_SETS},
        {"has_namespace": True, "has_balancer": True},
        {},
    )
    count = max(1, nodes // NODES_PER_APPLICATION)
    return [Application(f"app-{number + 1}", is_spread=number == 1, **kinds[number % len(kinds)]) for number in range(count)]


class Users(People):
    """They have applications of all kinds."""

    def __init__(self, stream: Stream, nodes: int) -> None:
        """The number of applications depends on that of the nodes."""
        super().__init__(stream)
        self._nodes = nodes
        self._applications = applications(nodes)
        self._present: dict[Application, str] = {}
        """The applications that there are, each with the name of its Service."""
        self._deletions = 0
        """Services have new names after deletions, so that nothing of an old one is taken for a part of a new one."""

    def act(self) -> Operation:
        """Create an application that is missing, or change one."""
        present = [each for each in self._applications if each in self._present]
        missing = [each for each in self._applications if each not in self._present]
        creates = not present or (bool(missing) and self._stream.chance(CREATES))
        application = self._stream.choose(missing if creates else present)
        operation = "create" if creates else self._stream.choose(OPERATIONS)
        work: Operation = getattr(self, f"_{operation}")(application)
        return work

    def _create(self, application: Application) -> Operation:
        """Create the pods' owner and a Service, after the namespace. What is missing then is created the next time."""
        name, namespace, labels, is_new = application.name, application.namespace, {"app": application.name}, False
        if application.has_namespace:
            found = yield create(NAMESPACES.path(""), {"metadata": {"name": namespace}})
            if found.code not in IS_THERE:
                return
            is_new = found.code == CREATED
        value = replicated(name, self._replicas(application), _pod(application, "app:1"))
        owner = yield create(application.resource.path(namespace), value)
        if is_new:
            self.checked.add("own_writes_seen")
        if owner.code == MISSING and is_new:
            self.complaint = "own_writes_seen", f"a server denied the namespace {namespace} to the user who had created it"
        ports: Any = [{"port": 80}]
        kind, service = "LoadBalancer" if application.has_balancer else "ClusterIP", f"{name}-{self._deletions}"
        value = {"metadata": {"name": service}, "spec": {"selector": labels, "ports": ports, "type": kind}}
        if owner.code in IS_THERE and (yield create(SERVICES.path(namespace), value)).code in IS_THERE:
            self._present[application] = service

    def _scale(self, application: Application) -> Operation:
        """Look at the pods, and change their number."""
        yield get(PODS.path(application.namespace))
        yield merge(_path(application), {"spec": {"replicas": self._replicas(application)}})

    def _roll_out(self, application: Application) -> Operation:
        """A new image: all pods are replaced, a few at a time."""
        pod = _pod(application, f"app:{self._stream.between(2, 99)}")
        yield merge(_path(application), {"spec": {"template": {"spec": pod}}})

    def _delete_pod(self, application: Application) -> Operation:
        found = yield Request("GET", PODS.path(application.namespace), {"labelSelector": f"app={application.name}"})
        if found.code in OK_CODES and found.body["items"]:
            pod = self._stream.choose(found.body["items"])
            path, uid = PODS.path(application.namespace, pod["metadata"]["name"]), pod["metadata"]["uid"]
            answer = yield delete(path, uid)
            if answer.code in OK_CODES and self._stream.chance(IS_FORCED):
                yield delete(path, uid, gracePeriodSeconds=0)

    def _delete(self, application: Application) -> Operation:
        """Delete an application. It may be created again later."""
        service = self._present.pop(application)
        self._deletions += 1
        if application.has_namespace:
            yield Request("DELETE", NAMESPACES.path("", application.namespace))
            return
        yield Request("DELETE", SERVICES.path(application.namespace, service))
        yield Request("DELETE", _path(application))

    def _replicas(self, application: Application) -> int:
        """Pods that are spread are on two nodes, or on all: then the scheduler must know exactly what runs where."""
        return self._stream.choose((2, self._nodes)) if application.is_spread else self._stream.between(1, REPLICAS_MAX)


def _path(application: Application) -> str:
    return application.resource.path(application.namespace, application.name)


def _pod(application: Application, image: str) -> Object:
    """The specification of its pods."""
    pod = pod_spec(SPREAD_CPU if application.is_spread else CPU, image)
    return pod | {"affinity": alone(application.name)} if application.is_spread else pod
