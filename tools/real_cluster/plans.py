"""Runs generated plans side by side in one real cluster. Each has its own namespace, and they share the nodes."""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import cast

import msgspec

from kubeproof.conformance.conform.generated.grammar import Family, load_families, read_grammar
from kubeproof.conformance.conform.generated.moves import Move, MoveChooser, make_step
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.steps import NotPossible, list_requests
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client import requests
from kubeproof.impl.client.informer import Informer
from kubeproof.impl.client.requests import Object
from tools.real_cluster.cluster import NODE_NAMES, RealCluster

NODE_MOVES = 0.2
"""The share of the moves of nodes that are taken. All of them together would leave no node on which a pod can run."""
WATCHED = (
    *(requests.NODES, requests.PODS, requests.CONFIG_MAPS, requests.RESOURCE_QUOTAS, requests.POD_DISRUPTION_BUDGETS),
    *(requests.DEPLOYMENTS, requests.REPLICA_SETS, requests.REPLICATION_CONTROLLERS, requests.AUTOSCALERS),
    *(requests.STATEFUL_SETS, requests.DAEMON_SETS, requests.CONTROLLER_REVISIONS, requests.JOBS, requests.CRON_JOBS),
    *(requests.SERVICES, requests.ENDPOINTS, requests.ENDPOINT_SLICES),
    *(requests.PERSISTENT_VOLUMES, requests.PERSISTENT_VOLUME_CLAIMS),
)
"""The collections from which moves choose their targets."""


@cache
def load_unusual_families() -> list[Family]:
    """Return the families that the reference implements, with the parts and moves of unusual.yaml."""
    unusual = read_grammar(Path(__file__).with_name("unusual.yaml"))
    families = []
    for name, family in load_families().items():
        if not family.feature:
            own = unusual["families"].get(name, {})
            usual = {f"usual-{part}": value for part, value in family.parts.items()}
            parts = family.parts | usual | unusual["parts"] | own.get("parts", {})
            if "mutable" in own:
                parts["mutable"] = parts["mutable"] | own["mutable"]
            families.append(msgspec.structs.replace(family, parts=parts, moves=family.moves | own.get("moves", {})))
    return families


def crashes_manager(step: Step, git_version: str) -> bool:
    """Whether a step would end the recording: a negative history limit of a StatefulSet causes a panic (k/k#129322, #129323)."""
    version = tuple(map(int, re.findall(r"\d+", git_version)[:3]))
    is_affected = version < (1, 31, 5) or version == (1, 32, 0)
    return is_affected and (at(step.value, "spec", "revisionHistoryLimit") or 0) < 0


class ObjectCache:
    """Watches the objects of all plans."""

    def __init__(self, cluster: RealCluster) -> None:
        self._informers = {
            resource.plural: Informer(resource.everywhere, cluster.admin.handle, lambda: None) for resource in WATCHED
        }
        self._objects: dict[Key, Object] = {}

    def list_objects(self, namespace: str) -> Iterator[tuple[Key, Object]]:
        """Yield the objects outside of namespaces, and those of one namespace under keys of the default one."""
        for plural, informer in self._informers.items():
            for event in informer.take().events:
                metadata = event.object["metadata"]
                key = Key(plural, metadata.get("namespace", ""), metadata["name"])
                self._objects[key] = event.object
                if event.type == "DELETED":
                    del self._objects[key]
        for key, value in self._objects.items():
            if key.namespace in ("", namespace):
                yield key._replace(namespace=key.namespace and "default"), value


class PlanNamespace:
    """A namespace of the real cluster that stands for the default one of a plan. The plan `replaces` some components."""

    def __init__(self, cluster: RealCluster, objects: ObjectCache, name: str, replaces: Collection[str]) -> None:
        self.name = name
        self._cluster = cluster
        self._objects = objects
        self._replaces = {*replaces}

    def create(self) -> None:
        """Create it, and wait until it accepts pods."""
        self.send(requests.create(requests.NAMESPACES.everywhere, {"metadata": {"name": self.name}}))
        self._cluster.wait_until_served(requests.SERVICE_ACCOUNTS.path(self.name, "default"))

    def delete(self) -> None:
        """Delete all its objects."""
        self.send(requests.delete_by_name(requests.NAMESPACES.path("", self.name)))

    def observe(self) -> Cluster:
        """Return the real cluster with those attributes of the harness's cluster that moves and steps use."""
        view = SimpleNamespace(
            objects=dict(self._objects.list_objects(self.name)),
            read=self.send,
            machines=self._cluster.machines,
            add_machine=self._cluster.add_machine,
            revive_machine=self._cluster.revive_machine,
            replacement=SimpleNamespace(names=self._replaces),
            rules=SimpleNamespace(findings=()),
            writes=(),
            stay_awake=lambda _: None,
        )
        return cast(Cluster, view)

    def send(self, request: Request) -> Response:
        """Send a request of the plan as the administrator."""
        path = request.path.replace("/namespaces/default/", f"/namespaces/{self.name}/")
        body = re.sub(rb'("namespaces?": \[?)"default"', rb'\1"%s"' % self.name.encode(), request.body)
        return self._cluster.admin.handle(request._replace(path=path, body=body))


class RunningPlan:
    """A plan whose steps are drawn as it runs."""

    def __init__(self, cluster: RealCluster, objects: ObjectCache, family: Family, number: int, seed: int, steps: int) -> None:
        self.family = family
        self.namespace = PlanNamespace(cluster, objects, f"{family.name}-{number}", family.replaces)
        self.step_count = 0
        self._has_ended = False
        self._cluster = cluster
        self._random = Random(seed)
        self._chooser = MoveChooser(family, seed, len(family.first) + steps, self._is_wanted)

    def set_up(self) -> None:
        """Create the namespace and the setup of the family. Another plan may have created the latter."""
        self.namespace.create()
        if self.family.setup:
            for value in self.family.parts[self.family.setup]:
                self._take(make_step(Move(self.family.setup, 0, value), self.family), self.namespace.observe())

    def advance(self) -> None:
        """Take the next step. The plan ends when no move applies, and the steps of other plans are its waiting time."""
        if self._has_ended:
            return
        view = self.namespace.observe()
        step = self._chooser.choose_step(view)
        self._has_ended = step is None
        if step and step.verb != "wait":
            self.step_count += 1
            self._take(step, view)

    def _take(self, step: Step, view: Cluster) -> None:
        with suppress(NotPossible):
            for request in list_requests(step, view):
                self.namespace.send(request)

    def _is_wanted(self, step: Step) -> bool:
        kind, _, name = step.target
        if step.verb == "add-node" and name not in NODE_NAMES:
            return False
        if crashes_manager(step, self._cluster.version):
            return False
        return kind != "Node" or self._random.random() < NODE_MOVES
