"""A machine with its containers. They go on when the kubelet stops, or does not reach the API server."""

from collections.abc import Mapping

from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.view import Key
from kubeproof.impl.node.containers import TERMINATED
from kubeproof.impl.node.images import Behaviours, by_name
from kubeproof.impl.node.pods import NodePod, new_pod
from kubeproof.impl.release import DEFAULT_RELEASE
from kubeproof.impl.scheduler.framework import PodInfo

POD_ADDRESSES = "10.244.0.0/14"
"""Those of all machines together."""
CAPACITY = {"cpu": "4", "memory": "16Gi", "ephemeral-storage": "100Gi", "pods": "110"}


class Machine:
    """`number` is part of all addresses. What people and faults change are attributes; the kubelet looks at them."""

    def __init__(self, name: str, number: int, capacity: dict[str, str] | None = None) -> None:
        self.name, self.number = name, number
        self.capacity = capacity or CAPACITY
        self.labels: dict[str, str] = {}
        """The further labels with which its node registers (--node-labels)."""
        self.taints: list[Object] = []
        """Likewise its taints (--register-with-taints)."""
        self.pods: dict[str, NodePod] = {}
        """By uid."""
        self.admitted: dict[str, PodInfo] = {}
        """The pods that need room, by uid."""
        self.mounts: Mapping[tuple[str, Key], str] = {}
        """The disk behind each claim of an admitted pod, by the pod's uid and the claim. It is "" if nothing is attached."""
        self.lease_s = 40
        """The duration of the node's Lease (nodeLeaseDurationSeconds)."""
        self.is_ready = True
        self.waits_for_cloud = False
        """Whether a new node is ready only when the cloud knows its machine (--cloud-provider=external)."""
        self.pressures: frozenset[str] = frozenset()
        """Those of memory, disk and PID that are scarce: MemoryPressure, for example."""
        self.is_cut_off = False
        """Whether the kubelet does not reach the API server."""
        self.pod_cidr = f"10.{244 + (number >> 8)}.{number & 255}.0/24"
        """The addresses of its pods."""
        self.is_given_addresses = False
        """Whether the controller manager chooses them (--allocate-node-cidrs)."""
        self.phase = 1.0
        """The part of a period after which the kubelet first renews its Lease."""
        self.clock_s = 0.0
        """How much the clock of the machine is ahead."""
        self.may_end_containers = True
        """Whether a container that ignores its deletion may still be ended from outside. The kubelet then polls it."""
        self.writes_events = False
        """Whether the kubelet writes Events about containers that cannot start or keep failing."""
        self.behaviours: Behaviours = by_name
        self.kubelet_version = DEFAULT_RELEASE.git_version

    @property
    def address(self) -> str:
        """The address of the machine itself."""
        return f"10.{self.number >> 16}.{self.number >> 8 & 255}.{self.number & 255}"

    def create_sandbox(self, pod: Object, now: float) -> NodePod:
        """Return the runtime's pod for an admitted one, with the lowest free address."""
        used = {each.address for each in self.pods.values()}
        prefix = self.pod_cidr.removesuffix("0/24")
        free = (f"{prefix}{number}" for number in range(2, 255))
        address = self.address if pod["spec"].get("hostNetwork") else next(each for each in free if each not in used)
        return new_pod(pod, address, now, self.clock_s, self.behaviours)

    def update_pod(self, pod: NodePod, now: float) -> None:
        """Note the new state of a pod. One that has ended needs no room."""
        self.pods[pod.uid] = pod
        if pod.is_stopping and not pod.is_running(now):
            self.admitted.pop(pod.uid, None)

    def remove_pod(self, uid: str) -> None:
        """Remove what is left of a pod."""
        self.pods.pop(uid, None)
        self.admitted.pop(uid, None)

    def release(self, uid: str, now: float) -> None:
        """End the containers of a pod, also those that do not end when they are told to."""
        pod = self.pods[uid]
        ended = [each._replace(run=each.run and each.run._replace(ends=now, exit_code=TERMINATED)) for each in pod.containers]
        self.update_pod(pod._replace(containers=tuple(ended)), now)

    def running(self, now: float) -> list[NodePod]:
        """The pods of which containers run, whatever the API server knows."""
        return [each for each in self.pods.values() if each.is_running(now)]
