"""The refinement mapping from whole members of etcd (../model/) to the specification of Raft, models/raft.

The model of Raft alone has a storage that loses nothing. Here a member restarts from what its write-ahead log has synced. So this
checks that the server meets the hypothesis `durable_log`. Each step is converted to one of that model, whose mapping is reused.

A new cluster starts in term 1, with a committed entry for each member. The specification starts in term 0 with empty logs, so
terms and indexes are counted from there.
"""

from collections.abc import Iterable
from dataclasses import replace
from functools import cache, partial

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.etcd.model.member import CAMPAIGN, CRASH, NOW_MS, Running
from kubeproof.conformance.systems.etcd.model.model import NEVER, EtcdSystem
from kubeproof.conformance.systems.etcd.model.prepare import start_cluster
from kubeproof.conformance.systems.raft.model import member as raft_member
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running as RaftMember
from kubeproof.conformance.systems.raft.refinement.raft import Map, Step, build_world
from kubeproof.impl.etcd.wal import WAL
from kubeproof.impl.raft.types import Entry, Message
from kubeproof.models import raft as spec

EVENTS = {CRASH.name: Event(raft_member.RESTART), CAMPAIGN.name: Event(raft_member.CAMPAIGN)}


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    if not isinstance(model.system, EtcdSystem):
        return [OtherSystems.than("etcd")]
    leader = model.system.first[0]
    assert isinstance(leader, Running)
    features = {
        "learners": bool(leader.member.node.raft.tracker.config.learners),
        "stepwise": any(member.stepwise for member in model.system.members),
        "snapshot_count": model.system.members[0].options.snapshot_count != NEVER,
    }
    return [name for name, is_used in features.items() if is_used]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of running members, and those of the election that precedes the search."""
    cluster = model.system
    assert isinstance(cluster, EtcdSystem)
    voters = len(cluster.members)
    convert_member = cache(partial(_convert_member, voters))
    convert_message = cache(partial(_convert_message, voters))

    def convert(transition: Transition) -> Step:
        component, before, cause, step = transition
        trigger: Event | Message = Event("request")
        if isinstance(cause, Event):
            trigger = EVENTS.get(cause.name, cause)
        elif isinstance(cause.body, Message):
            trigger = convert_message(cause.body)
        sends = tuple(convert_message(sent.body) for sent in step.sends if isinstance(sent.body, Message))
        return Step(convert_member(component, before), trigger, convert_member(component, step.state), sends)

    started = [Running(member.export(NOW_MS)) for member in start_cluster(cluster.members[0].options, voters)]
    first = [convert_member(component, state) for component, state in enumerate(started)]
    election = _replay_election(cluster, started)
    steps = [transition for transition in taken if isinstance(transition[3].state, Running)]
    world = build_world(Setup(members=voters), first, map(convert, [*election, *steps]))
    mapped = Map(world)
    initial = [First(mapped.known(state), mapped.knowledge(state)) for state in first]
    return Reading(world, initial, steps, lambda transition: mapped.abstract(convert(transition)), election)


def _replay_election(cluster: EtcdSystem, started: Iterable[Running]) -> list[Transition]:
    """Return the steps by which member 1 becomes leader, with all messages delivered in order."""
    states: list[system.Local] = [*started]
    members = [replace(member, terms=2) for member in cluster.members]
    causes: list[tuple[int, Event | system.Message]] = [(0, CAMPAIGN)]
    taken: list[Transition] = []
    for component, cause in causes:
        member = members[component]
        before = states[component]
        step = member.step(before, cause) if isinstance(cause, Event) else member.receive(before, cause)
        assert step is not None
        taken.append((component, before, cause, step))
        states[component] = step.state
        causes += [(sent.body.to - 1, sent) for sent in step.sends if isinstance(sent.body, Message)]
    return taken


def _convert_member(voters: int, component: int, state: Running) -> RaftMember:
    node = state.member.node
    raft = node.raft
    progress = tuple((id_, peer._replace(match=_shift_index(voters, peer.match))) for id_, peer in raft.tracker.progress)
    raft = raft._replace(
        term=_shift_term(raft.term),
        log=raft.log._replace(committed=_shift_index(voters, raft.log.committed)),
        tracker=raft.tracker._replace(progress=progress),
    )
    storage = WAL(state.member.wal).written()
    entries = (Entry(0, 0), *_convert_entries(voters, storage.entries))
    return RaftMember(component + 1, node._replace(raft=raft), storage._replace(entries=entries))


def _convert_message(voters: int, message: Message) -> Message:
    return message._replace(
        term=_shift_term(message.term),
        log_term=_shift_term(message.log_term),
        index=_shift_index(voters, message.index),
        commit=_shift_index(voters, message.commit),
        entries=_convert_entries(voters, message.entries),
    )


def _convert_entries(voters: int, entries: Iterable[Entry]) -> tuple[Entry, ...]:
    later = (entry for entry in entries if entry.index > voters)
    return tuple(entry._replace(term=_shift_term(entry.term), index=_shift_index(voters, entry.index)) for entry in later)


def _shift_term(term: int) -> int:
    return max(term - 1, 0)


def _shift_index(voters: int, index: int) -> int:
    return max(index - voters, 0)


RAFT = RefinementMap(spec.raft, list_unsupported, read, lambda _: ["endless heartbeats, which only the model of Raft has"])
