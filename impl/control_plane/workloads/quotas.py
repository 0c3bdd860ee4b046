"""A team whose namespace has a ResourceQuota. It creates as much as it may, also under names that are taken."""

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import NAMESPACES, RESOURCE_QUOTAS, SECRETS, create, get
from kubeproof.impl.control_plane.people import OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

NAMESPACE, QUOTA = "team", "objects"
COUNTED = "count/secrets"
LIMIT, NAMES = 5, 8
"""There are more names than the quota allows objects."""
CREATES = 0.7
LOOKS = 5
"""They look at the quota so often before they use it: each API server has seen by then that it is enforced."""


class Team(People):
    """They do one thing after the other: the quota controller counts what it has seen, and may miss what is just created."""

    pause_s = 1, 2

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._looks = 0

    def act(self) -> Operation:
        """Create or delete a Secret, as soon as the quota is enforced."""
        if self._looks < LOOKS:
            yield create(NAMESPACES.path(""), {"metadata": {"name": NAMESPACE}})
            yield create(RESOURCE_QUOTAS.path(NAMESPACE), {"metadata": {"name": QUOTA}, "spec": {"hard": {COUNTED: str(LIMIT)}}})
            quota = yield get(RESOURCE_QUOTAS.path(NAMESPACE, QUOTA))
            self._looks += quota.code in OK_CODES and COUNTED in quota.body["status"].get("used", {})
            return
        name = f"password-{self._stream.below(NAMES)}"
        if self._stream.chance(CREATES):
            yield create(SECRETS.path(NAMESPACE), {"metadata": {"name": name}})
        else:
            yield Request("DELETE", SECRETS.path(NAMESPACE, name))
