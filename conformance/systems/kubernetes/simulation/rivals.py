"""Small workloads with rivals, for the sweep of single faults. Each request adds many moments to sweep, so they have few.

What a workload needs beforehand is sent when it is constructed, and the rest by `start`. The checks (checks.py) judge all
responses, so the users only retry until they know each outcome.
"""

import json
from abc import ABC, abstractmethod
from functools import partial
from typing import ClassVar

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS, create, merge
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.manifests import alone, pod_spec, replicated
from kubeproof.impl.control_plane.workloads.rivals import Clients, Script, annotate, make_pod, send

NAME = "web"
MOST_OF_A_NODE = "3"
"""The CPUs of a pod beside which no other pod of a workload fits."""


class Rivals(Clients, ABC):
    """A workload. Its owner uses the first API server, and the rivals use the next one."""

    sentence: ClassVar[str]

    @abstractmethod
    def start(self) -> None:
        """Send the first requests."""

    def _change(self, request: Request, path: str) -> None:
        """Send the owner's request, and read a path at each API server after it."""
        self.run("owner", 0, send(request, partial(self.read_everywhere, path)))


class Binding(Rivals):
    """The shortest workload."""

    sentence = "a user creates a pod, two schedulers bind it, and each API server is read"

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.bind_pods(1, NAME, cluster.nodes[-1].name, partial(self.read_everywhere, PODS.path("default", NAME)))

    def start(self) -> None:
        """Create the pod."""
        self._change(create(PODS.path("default"), make_pod(NAME, NAME)), PODS.path("default", NAME))


class Creation(Rivals):
    """Adds a controller, which creates the pod."""

    sentence = "a user creates a ReplicaSet, two schedulers bind its pod, and each API server is read"

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.bind_pods(1, NAME, cluster.nodes[-1].name, partial(self.read_everywhere, PODS.path("default")))

    def start(self) -> None:
        """Create the ReplicaSet. The first reads are concurrent with that."""
        path = REPLICA_SETS.path("default", NAME)
        self._change(create(REPLICA_SETS.path("default"), replicated(NAME, 1, pod_spec())), path)
        self.read_everywhere(path)


class Rollout(Rivals):
    """It has no rival scheduler, which would cover for one that forgets a pod. The anti-affinity tests the scheduler's cache."""

    sentence = "a user changes the image of a Deployment while another one replaces it, and each API server is read"

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.run(
            "owner", 0, send(create(DEPLOYMENTS.path("default"), replicated(NAME, 1, pod_spec() | {"affinity": alone(NAME)})))
        )

    def start(self) -> None:
        """Change the image. The patch fails if it is applied again, which exposes a server that repeats it."""
        path = DEPLOYMENTS.path("default", NAME)
        image = "/spec/template/spec/containers/0/image"
        patch = [{"op": "test", "path": image, "value": "app:1"}, {"op": "replace", "path": image, "value": "app:2"}]
        self.run("rival-writer", 1, annotate(path, "rival"))
        self._change(
            Request("PATCH", path, {}, {"content-type": "application/json-patch+json"}, json.dumps(patch).encode()), path
        )


class Scaling(Rivals):
    """A leader decides rightly only if it knows the pods that exist, which its successor has from a list alone.

    The pods prefer a node that is nearly full. Among equal nodes, a scheduler that has forgotten pods could be right by luck.
    """

    sentence = "a user scales a Deployment up whose pods prefer a node without room, and each API server is read"

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.run("owner", 0, self._prepare(cluster.nodes[0].name))

    def start(self) -> None:
        """Ask for a second pod."""
        path = DEPLOYMENTS.path("default", NAME)
        self._change(merge(path, {"spec": {"replicas": 2}}), path)

    @staticmethod
    def _prepare(node: str) -> Script:
        yield create(PODS.path("default"), {"metadata": {"name": "large"}, "spec": pod_spec(MOST_OF_A_NODE) | {"nodeName": node}})
        preference = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
        affinity = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": preference}]}
        yield create(DEPLOYMENTS.path("default"), replicated(NAME, 1, pod_spec() | {"affinity": {"nodeAffinity": affinity}}))


WORKLOADS: dict[str, type[Rivals]] = {"binding": Binding, "creation": Creation, "rollout": Rollout, "scaling": Scaling}
