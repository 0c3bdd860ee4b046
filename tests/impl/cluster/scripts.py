"""A scripted cluster with a leader, and a watcher that keeps its events."""

from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.cluster.member import MemberBugs
from kubeproof.impl.cluster.script import Script
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.raft.bugs import Bugs
from kubeproof.impl.sim.world import World

THREE = (1, 2, 3)


class Notes:
    """A watcher that keeps what members do."""

    def __init__(self):
        self.seen = []
        self.groups = ()

    def trace(self, action, node, subject): ...

    def observe(self, action, id_, arguments):
        self.seen.append((action, id_, arguments))

    def network(self, what, sender, receiver, message): ...

    def partition(self, groups):
        self.groups = groups

    def select(self, wanted):
        """Return the member and the arguments of each event of one kind."""
        return [(id_, arguments) for action, id_, arguments in self.seen if action == wanted]

    def applied(self, id_):
        """Return the payloads that a member has applied, as text."""
        payloads = [bytes.fromhex(arguments["payload"]) for actor, arguments in self.select("apply") if actor == id_]
        return [payload.decode() for payload in payloads if payload.isascii() and payload.isalnum()]


def script(*bugs, **settings):
    """Return three members, of which 1 is the leader of term 2. Their logs have the three members and an empty entry."""
    injected = MemberBugs(Bugs(), ApplicationBugs(**dict.fromkeys(bugs, True)))
    made = Script(World(1), Settings(**settings), injected, Notes())
    made.cluster.bootstrap(THREE)
    made.pass_time()
    made.elect(1, THREE)
    converge(made)
    return made


def converge(made):
    """Deliver all messages and run all delayed actions."""
    made.pass_time()
    while made.network.held:
        made.settle(*made.cluster.members)
        made.pass_time()


def commit(made, *payloads, among=THREE):
    """Replicate payloads to some members. The messages to the others are lost."""
    for payload in payloads:
        assert made.member(1).propose(payload)
        made.settle(*among)
    made.drop()


def notes(made):
    return made.cluster.watcher


def served(made):
    return notes(made).select("read_served")
