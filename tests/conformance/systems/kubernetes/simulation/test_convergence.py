"""A cluster is at rest when all is as specified; each thing that is not is named."""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.simulation.convergence import problems
from kubeproof.impl.cloud.resources import Balancer, Resources
from kubeproof.impl.store.records import KeyValue

READY = {"conditions": [{"type": "Ready", "status": "True"}]}
IMAGE = {"containers": [{"image": "app:1"}]}
Object = dict[str, Any]


def stored(value: str) -> KeyValue:
    return KeyValue(b"key", 1, 1, 1, value.encode())


class Rest:
    """A node with the pod of a Deployment, which is behind a Service with a load balancer, and that of a StatefulSet."""

    def __init__(self) -> None:
        running = READY | {"phase": "Running"}
        pod = {**self._named("pod", "set"), "spec": IMAGE | {"nodeName": "n"}, "status": running | {"podIP": "10.0.0.1"}}
        pod["metadata"]["labels"] = {"app": "web"}
        status = {"observedGeneration": 1, "availableReplicas": 1}
        own = {**self._named("own-0", "own"), "spec": IMAGE, "status": running | {"podIP": "10.0.0.2"}}
        template = {"replicas": 1, "template": {"spec": IMAGE}}
        endpoint = {"addresses": ["10.0.0.1"], "conditions": {"ready": True}}
        self.objects: dict[str, list[Object]] = {
            "Node": [{**self._named("n"), "spec": {}, "status": READY}],
            "Deployment": [{**self._named("web"), "kind": "Deployment", "spec": template, "status": status}],
            "StatefulSet": [{**self._named("own"), "kind": "StatefulSet", "spec": template, "status": status}],
            "ReplicaSet": [{**self._named("set", "web"), "kind": "ReplicaSet"}],
            "Pod": [pod | {"kind": "Pod"}, own | {"kind": "Pod"}],
            "Namespace": [{"metadata": {"name": "default"}}],
            "Service": [{**self._named("web"), "spec": {"selector": {"app": "web"}, "type": "LoadBalancer"}}],
            "Secret": [self._named("settings")],
            "ResourceQuota": [{**self._named("quota"), "status": {"used": {"count/secrets": "1"}}}],
            "Endpoints": [{**self._named("kubernetes"), "subsets": [{"addresses": [{"ip": "192.0.2.11"}]}]}],
            "EndpointSlice": [{"metadata": {"labels": {"kubernetes.io/service-name": "web"}}, "endpoints": [endpoint]}],
        }
        self.balancers = [Balancer("default/web", (), (), "")]
        self.leaders = [True, False, False]
        self.running = ["pod"]
        self.contents = ["same", "same"]
        self.shown = ["same"]
        self.lost: list[str] = []
        """The machines that have failed for good."""

    @staticmethod
    def _named(name: str, owner: str = "") -> Object:
        owners = [{"uid": owner, "controller": True}] if owner else []
        metadata = {"name": name, "namespace": "default", "uid": name, "generation": 1, "ownerReferences": owners}
        return {"metadata": metadata}

    def _server(self) -> Any:
        caches = SimpleNamespace(version=9, stored=lambda: map(stored, self.shown))
        api = SimpleNamespace(caches=caches) if self.shown else None
        return SimpleNamespace(name="api-1", api=api, address="192.0.2.11", machine=self._machine("cp-1"))

    def _machine(self, name: str) -> Any:
        return SimpleNamespace(name=name, now=0.0, is_lost=name in self.lost)

    @staticmethod
    def _member(content: str) -> Any:
        store = SimpleNamespace(revision=9, compact_revision=0, range=lambda *_: SimpleNamespace(kvs=[stored(content)]))
        return SimpleNamespace(server=SimpleNamespace(kv=SimpleNamespace(store=store)))

    def problems(self) -> list[str]:
        """What is wrong."""
        named = [each for kind in self.objects.values() for each in kind if "kind" in each]
        truth: Any = SimpleNamespace(all=lambda kind: self.objects.get(kind, []), everything=lambda: named)
        members = [
            SimpleNamespace(name=f"etcd-{number}", member=self._member(each)) for number, each in enumerate(self.contents, 1)
        ]
        pods = [SimpleNamespace(uid=each, name=each) for each in self.running]
        node = SimpleNamespace(name="n", running=lambda _: pods)
        cluster: Any = SimpleNamespace(
            components=[SimpleNamespace(lease="scheduler", name="s", leads=each) for each in self.leaders],
            cloud=SimpleNamespace(state=SimpleNamespace(resources=Resources(balancers=tuple(self.balancers)))),
            kubelets=[SimpleNamespace(machine=self._machine("n"))],
            connections=SimpleNamespace(unanswered_ms=0),
            nodes=[node],
            etcd=members,
            servers=[self._server()],
        )
        return [*problems(truth, cluster)]


def test_nothing_is_wrong_at_rest() -> None:
    assert Rest().problems() == []


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (lambda rest: rest.leaders.reverse() or rest.leaders.pop(), "scheduler has 0 leaders"),
        (lambda rest: rest.objects["Node"][0].update(status={}), "the node n is not ready"),
        (lambda rest: rest.objects["Deployment"][0]["spec"].update(replicas=2), "1 of 2 pods ready"),
        (lambda rest: rest.objects["Deployment"][0]["status"].clear(), "the status of the Deployment web is old"),
        (lambda rest: rest.objects["Node"].clear(), "the node n is not ready"),
        (lambda rest: rest.objects["Deployment"].clear(), "the ReplicaSet set has no owner any more"),
        (lambda rest: rest.objects["ReplicaSet"].clear(), "the Pod pod has no owner any more"),
        (
            lambda rest: rest.objects["Pod"][1]["metadata"].update(name="own-7"),
            "the pods of the StatefulSet own have wrong names",
        ),
        (lambda rest: rest.objects["Namespace"].clear(), "is in the namespace default, which is deleted"),
        (lambda rest: rest.shown.clear(), "api-1 does not serve"),
        (lambda rest: rest.shown.append("more"), "api-1 does not serve what etcd has at revision 9"),
        (lambda rest: rest.contents.append("other"), "etcd-3 has another content than etcd-1 at revision 9"),
        (lambda rest: rest.objects["EndpointSlice"].clear(), "the endpoints of the Service web are wrong"),
        (lambda rest: rest.balancers.clear(), "the load balancer of default/web is missing"),
        (lambda rest: rest.balancers.append(Balancer("default/old", (), (), "")), "the load balancer of default/old is leaked"),
        (lambda rest: rest.running.append("old"), "n still runs the pod old, which was deleted"),
        (lambda rest: rest.objects["Secret"].clear(), "the quota quota counts 1 Secrets, where there are 0"),
        (lambda rest: rest.lost.append("n"), "the pod pod is ready on n, which has failed permanently"),
        (lambda rest: rest.lost.append("cp-1"), "the Service kubernetes points to 192.0.2.11, which has failed permanently"),
    ],
)
def test_problems_are_named(change: Callable[[Rest], object], problem: str) -> None:
    rest = Rest()
    change(rest)
    assert [each for each in rest.problems() if problem in each]
