"""A cluster of Raft members in one simulated world."""

from collections.abc import Sequence

from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.cluster.member import Member, MemberBugs
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.cluster.watcher import Watcher
from kubeproof.impl.raft.bugs import Bugs
from kubeproof.impl.sim.network import Transport
from kubeproof.impl.sim.world import World

NO_MEMBER_BUGS = MemberBugs(Bugs(), ApplicationBugs())


class Cluster:
    """Members by id, in the order of their creation. All have the same settings and the same bugs."""

    def __init__(
        self,
        world: World,
        network: Transport,
        settings: Settings,
        bugs: MemberBugs = NO_MEMBER_BUGS,
        watcher: Watcher | None = None,
    ) -> None:
        self.members: dict[int, Member] = {}
        self.settings = settings
        self.world = world
        self.network = network
        self._bugs = bugs
        self.watcher = watcher

    def add(self, id_: int) -> Member:
        """Add a member with an empty disk, without starting it."""
        member = Member(id_, self.world, self.network, self.settings, self._bugs, self.watcher)
        self.members[id_] = member
        return member

    def replacement_id(self, removed: int) -> int:
        """The id for the replacement of a removed member: never used before, as Raft requires."""
        return removed if self._bugs.application.removed_id_used_again else max(self.members) + 1

    def bootstrap(self, ids: Sequence[int]) -> None:
        """Start a new cluster of these members."""
        for id_ in ids:
            self.add(id_)
        for id_ in ids:
            others = self._bugs.application.bootstrapped_with_other_peers and id_ == ids[-1]
            self.members[id_].start((id_,) if others else tuple(ids))

    def leader(self) -> Member | None:
        """The leader of the highest term among the running members; None if there is no leader."""
        leaders = [member for member in self.members.values() if member.is_leader]
        return max(leaders, key=lambda member: member.term, default=None)
