"""A cluster is at rest when all is as specified; each thing that is not is named."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, select_rules_with
from kubeproof.conformance.systems.kubernetes.rules.rule import CLOUD
from kubeproof.conformance.systems.kubernetes.simulation.convergence import find_convergence_problems
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.cloud.resources import Balancer, Resources
from kubeproof.impl.store.records import KeyValue

READY = {"conditions": [{"type": "Ready", "status": "True"}]}
IMAGE = {"containers": [{"image": "app:1"}]}
RULES = (
    *("replicas_are_reached", "rollouts_complete", "ordinals_are_complete", "garbage_is_collected"),
    *("endpoints_are_ready_pods", "services_have_their_balancer", "quotas_show_the_usage"),
)
"""The rules for which the objects of these tests are complete."""
Object = dict[str, Any]


def stored(value: str) -> KeyValue:
    return KeyValue(b"key", 1, 1, 1, value.encode())


class Rest:
    """A node with the pod of a Deployment, which is behind a Service with a load balancer, and that of a StatefulSet."""

    def __init__(self) -> None:
        running = READY | {"phase": "Running"}
        pod = self._named("pod", "ReplicaSet/set", app="web")
        pod |= {"spec": IMAGE | {"nodeName": "n"}, "status": running | {"podIPs": [{"ip": "10.0.0.1"}]}}
        own = self._named("own-0", "StatefulSet/own", **{"controller-revision-hash": "own-1"}) | {
            "spec": IMAGE,
            "status": running,
        }
        counts = dict.fromkeys(("replicas", "readyReplicas", "availableReplicas", "updatedReplicas", "observedGeneration"), 1)

        def workload(name: str, owner: str = "") -> Object:
            return self._named(name, owner) | {"spec": {"replicas": 1, "template": {"spec": IMAGE}}, "status": dict(counts)}

        service = self._named("web") | {"spec": {"selector": {"app": "web"}, "type": "LoadBalancer"}}
        endpoint = {"addresses": ["10.0.0.1"], "conditions": {"ready": True}}
        labels = {
            "kubernetes.io/service-name": "web",
            "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
        }
        its_slice = self._named("web", **labels) | {"addressType": "IPv4", "endpoints": [endpoint]}
        usage = {"spec": {"hard": {"count/secrets": "5"}}, "status": {"used": {"count/secrets": "1"}}}
        self.objects: dict[str, list[Object]] = {
            "Node": [{"metadata": {"name": "n"}, "spec": {}, "status": READY}],
            "Deployment": [workload("app")],
            "StatefulSet": [workload("own")],
            "ReplicaSet": [workload("set", "Deployment/app")],
            "ControllerRevision": [self._named("own-1", "StatefulSet/own") | {"data": {"spec": {"template": {"spec": IMAGE}}}}],
            "Pod": [pod, own],
            "Namespace": [{"metadata": {"name": "default"}}],
            "Service": [service | {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}}],
            "Secret": [self._named("settings")],
            "ResourceQuota": [self._named("quota") | usage],
            "Endpoint": [
                self._named(name) | {"subsets": [{"addresses": [{"ip": address}]}]}
                for name, address in (("kubernetes", "192.0.2.11"), ("web", "10.0.0.1"))
            ],
            "EndpointSlice": [its_slice],
        }
        self.balancers = [Balancer("default/web", ("n",), (), "203.0.113.1")]
        self.unknown: list[Request] = []
        self.leaders = [True, False, False]
        self.running = ["pod"]
        self.contents = ["same", "same"]
        self.shown = ["same"]
        self.lost: list[str] = []
        """The machines that have failed for good."""

    @staticmethod
    def _named(name: str, owner: str = "", **labels: str) -> Object:
        kind, _, its_name = owner.partition("/")
        owners = [{"apiVersion": "apps/v1", "kind": kind, "name": its_name, "uid": its_name, "controller": True}] if owner else []
        metadata = {"name": name, "namespace": "default", "uid": name, "generation": 1, "ownerReferences": owners}
        return {"metadata": metadata | {"labels": labels, "creationTimestamp": "2026-01-01T00:00:00Z"}}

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
        history = History(cloud=Cloud(Resources(balancers=tuple(sorted(self.balancers)))))
        for kind, values in self.objects.items():
            for value in values:
                history.add(Write("", f"{kind.lower()}s", None, value | {"kind": kind}))
        safety: Any = SimpleNamespace(history=history, checker=Checker(select_rules_with(CLOUD)), unknown=self.unknown)
        safety.catch_up = lambda: None
        safety.find_revision = lambda _age_s: 0
        members = [
            SimpleNamespace(name=f"etcd-{number}", member=self._member(each)) for number, each in enumerate(self.contents, 1)
        ]
        pods = [SimpleNamespace(uid=each, name=each) for each in self.running]
        node = SimpleNamespace(name="n", taints=[], running=lambda _: pods)
        cluster: Any = SimpleNamespace(
            components=[SimpleNamespace(lease="scheduler", name="s", leads=each) for each in self.leaders],
            kubelets=[SimpleNamespace(machine=self._machine("n"))],
            nodes=[node],
            etcd=members,
            servers=[self._server()],
        )
        return [problem.message for problem in find_convergence_problems(safety, cluster, RULES)]


def test_nothing_is_wrong_at_rest() -> None:
    assert Rest().problems() == []


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (lambda rest: rest.leaders.reverse() or rest.leaders.pop(), "scheduler has 0 leaders"),
        (lambda rest: rest.objects["Node"][0].update(status={}), "the node n is not ready"),
        (lambda rest: rest.objects["Deployment"][0]["spec"].update(replicas=2), "(rollouts_complete)"),
        (lambda rest: rest.objects["Deployment"][0]["status"].clear(), "the status of the Deployment app is old"),
        (lambda rest: rest.objects["Node"].clear(), "the node n is not ready"),
        (lambda rest: rest.objects["Deployment"].clear(), "expected owners that exist, got the removed Deployment app"),
        (lambda rest: rest.objects["ReplicaSet"].clear(), "Pod default/pod: expected owners that exist"),
        (
            lambda rest: rest.objects["Pod"][1]["metadata"].update(name="own-7"),
            "(ordinals_are_complete)",
        ),
        (lambda rest: rest.objects["Namespace"].clear(), "expected a namespace that exists, got the removed default"),
        (lambda rest: rest.objects["Namespace"][0]["metadata"].update(deletionTimestamp=""), "default, which is deleted"),
        (lambda rest: rest.objects["Pod"][1].update(status={}), "the pod own-0 is not ready"),
        (lambda rest: rest.shown.clear(), "api-1 does not serve"),
        (lambda rest: rest.shown.append("more"), "api-1 does not serve what etcd has at revision 9"),
        (lambda rest: rest.contents.append("other"), "etcd-3 has another content than etcd-1 at revision 9"),
        (lambda rest: rest.objects["EndpointSlice"].clear(), "(endpoints_are_ready_pods)"),
        (lambda rest: rest.balancers.clear(), "got no load balancer (services_have_their_balancer)"),
        (lambda rest: rest.balancers.append(Balancer("default/old", (), (), "")), "a load balancer for default/old"),
        (lambda rest: rest.running.append("old"), "n still runs the pod old, which was deleted"),
        (lambda rest: rest.objects["Secret"].clear(), "expected a usage of 0 count/secrets, got 1"),
        (lambda rest: rest.lost.append("n"), "the pod pod is ready on n, which has failed permanently"),
        (lambda rest: rest.lost.append("cp-1"), "the Service kubernetes points to 192.0.2.11, which has failed permanently"),
    ],
)
def test_problems_are_named(change: Callable[[Rest], object], problem: str) -> None:
    rest = Rest()
    change(rest)
    assert [each for each in rest.problems() if problem in each]


@pytest.mark.parametrize(("cpu", "may_wait"), [("2", True), ("1", False)])
def test_a_pod_may_wait_only_if_no_node_has_room_for_it(cpu: str, may_wait: bool) -> None:
    rest = Rest()
    rest.objects["Node"][0]["status"] = READY | {"allocatable": {"cpu": "1", "pods": "10"}}
    unscheduled = {"type": "PodScheduled", "status": "False", "message": "0/1 nodes are available: 1 Insufficient cpu."}
    container = {"name": "main", "image": "app:1", "resources": {"requests": {"cpu": cpu}}}
    rest.objects["Pod"][1].update(spec={"containers": [container]}, status={"phase": "Pending", "conditions": [unscheduled]})
    rest.objects["StatefulSet"][0]["status"].update(readyReplicas=0, availableReplicas=0)
    unfinished = {"the pod own-0 is not ready", "the status of the StatefulSet own is old"}
    assert unfinished.intersection(rest.problems()) == (set() if may_wait else unfinished)
    rest.objects["StatefulSet"][0]["status"].update(availableReplicas=1)
    assert ("the status of the StatefulSet own is old" in rest.problems()) == may_wait


def test_a_quota_may_count_a_creation_whose_outcome_is_unknown() -> None:
    rest = Rest()
    rest.objects["Secret"].clear()
    rest.unknown.append(Request("POST", "/api/v1/namespaces/default/secrets"))
    assert rest.problems() == []
