"""Objects change their owners: accounts come with what belongs to them, and pods are taken out of service to be examined."""

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    DEPLOYMENTS,
    PODS,
    SECRETS,
    SERVICE_ACCOUNTS,
    create,
    delete,
    merge,
)
from kubeproof.impl.control_plane.manifests import pod_spec, replicated
from kubeproof.impl.control_plane.people import CREATED, IS_THERE, OK_CODES, Operation, People, pods_of
from kubeproof.impl.sim.streams import Stream

SHOP, EXAMINED = "shop", "shop-examined"
DONE = "examined"
"""The label that a pod gets before it is deleted."""
GONE = 404
ACCOUNTS_MAX, REPLICAS_MAX = 3, 5


class Accountants(People):
    """They create and delete ServiceAccounts, each with a token in a Secret and settings in a ConfigMap that it owns."""

    pause_s = 0, 3

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._accounts: list[str] = []
        self._created = 0

    def act(self) -> Operation:
        """Create an account, or delete the oldest one."""
        if len(self._accounts) == ACCOUNTS_MAX:
            if (yield Request("DELETE", SERVICE_ACCOUNTS.path("default", self._accounts[0]))).code in (*OK_CODES, GONE):
                self._accounts.pop(0)
            return
        self._created += 1
        name = f"robot-{self._created}"
        account = yield create(SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": name}})
        if account.code != CREATED:
            return
        self._accounts.append(name)
        annotations = {"kubernetes.io/service-account.name": name}
        token = {"metadata": {"name": name, "annotations": annotations}, "type": "kubernetes.io/service-account-token"}
        yield create(SECRETS.path("default"), token)
        owner = {"apiVersion": "v1", "kind": "ServiceAccount", "name": name, "uid": account.body["metadata"]["uid"]}
        yield create(CONFIG_MAPS.path("default"), {"metadata": {"name": name, "ownerReferences": [owner]}})


class Examiners(People):
    """They take pods away from a Deployment by changing their labels, and delete them later. They also scale it."""

    pause_s = 0, 3

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._has_shop = False
        self._examined: list[tuple[str, str]] = []
        """The names and uids of the pods that they have."""

    @property
    def is_busy(self) -> bool:
        return bool(self._examined)

    def act(self) -> Operation:
        """Give back a pod, take another one, or scale."""
        if self.is_calm or len(self._examined) == REPLICAS_MAX:
            yield from self._delete(*self._examined[0])
        elif not self._has_shop:
            answer = yield create(DEPLOYMENTS.path("default"), replicated(SHOP, REPLICAS_MAX, pod_spec("0")))
            self._has_shop = answer.code in IS_THERE
        elif self._stream.chance(0.5):
            yield from self._take()
        else:
            yield merge(DEPLOYMENTS.path("default", SHOP), {"spec": {"replicas": self._stream.between(1, REPLICAS_MAX)}})

    def _take(self) -> Operation:
        found = yield pods_of(SHOP)
        if found.code in OK_CODES and found.body["items"]:
            metadata = self._stream.choose(found.body["items"])["metadata"]
            self._examined.append((metadata["name"], metadata["uid"]))
            yield merge(PODS.path("default", metadata["name"]), {"metadata": {"labels": {"app": EXAMINED}}})

    def _delete(self, name: str, uid: str) -> Operation:
        path = PODS.path("default", name)
        marked = yield merge(path, {"metadata": {"uid": uid, "labels": {DONE: "true"}}})
        if marked.code in OK_CODES:
            marked = yield delete(path, uid)
        if marked.code in (*OK_CODES, GONE):
            self._examined.pop(0)
