"""The faults of random incidents. Each is a function that injects it into a healthy control plane, and returns its repair."""

import shutil
from collections.abc import Callable
from functools import partial
from random import Random

from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from kubeproof.impl.store.requests import CompactionRequest, DeleteRangeRequest
from tools.incidents.kubelet import Pod
from tools.incidents.network import ADDRESSES, match_port
from tools.incidents.plane import CLIENT_PORT, ELECTED, PEER_PORT, PEER_URLS, PROGRAMS, SERVERS, Plane
from tools.incidents.probes import attempt, read_lease, write_key

REQUEST_S = 30
Repair = Callable[[], None]
Harm = Callable[[Plane, Pod], Repair]
Fault = Callable[[Plane, Random], Repair]


def _kill(_: Plane, pod: Pod) -> Repair:
    pod.kill()
    return pod.start


def _stop(plane: Plane, pod: Pod) -> Repair:
    plane.stop(pod)
    return pod.start


def _pause(_: Plane, pod: Pod) -> Repair:
    pod.pause()
    return pod.resume


def _isolate(plane: Plane, member: Pod) -> Repair:
    def repair() -> None:
        member.machine.clear_rules()
        plane.truth.note(member.name, "network", "connected")

    plane.truth.note(member.name, "network", "isolated")
    member.machine.drop(*match_port(PEER_PORT))
    return repair


def _harm_members(harms: list[Harm], plane: Plane, random: Random) -> Repair:
    """Harm one member after another, in a random order."""
    repairs = []
    for harm, node in zip(random.sample(harms, len(harms)), random.sample(list(ADDRESSES), len(harms)), strict=True):
        repairs.append(harm(plane, plane.pods[ETCD, node]))
        plane.wait(random.uniform(0, 10))

    def repair() -> None:
        for step in random.sample(repairs, len(repairs)):
            step()
            plane.wait(random.uniform(0, 5))

    return repair


def _harm_leader(harm: Harm, plane: Plane, _: Random) -> Repair:
    return harm(plane, plane.pods[ETCD, plane.find_leader()])


def _harm_server(plane: Plane, random: Random) -> Repair:
    return random.choice([_kill, _stop])(plane, plane.pods[API_SERVER, random.choice(list(ADDRESSES))])


def _harm_holder(plane: Plane, random: Random) -> Repair:
    program = random.choice(ELECTED)
    node = read_lease(plane.connect(SERVERS["cp-1"], REQUEST_S), program).partition("_")[0]
    return random.choice([_kill, _pause])(plane, plane.pods[program, node])


def _exceed_quota(plane: Plane, random: Random) -> Repair:
    node = random.choice(list(ADDRESSES))
    with plane.connect_member(node, REQUEST_S) as client:
        while attempt(partial(write_key, client, bytes(500_000))) != "nospace":
            plane.wait(0.1)

    def repair() -> None:
        with plane.connect_member(node, REQUEST_S) as client:
            client.call(CompactionRequest(client.call(DeleteRangeRequest(b"/probe")).header.revision))
        plane.wait(3)
        endpoints = ",".join(f"{address}:{CLIENT_PORT}" for address in ADDRESSES.values())
        for command in "defrag", "alarm disarm":
            plane.machines[node].run(f"etcdctl --endpoints={endpoints} --command-timeout={REQUEST_S}s {command}")

    return repair


def _separate_member(plane: Plane, random: Random, *, is_forced: bool) -> Repair:
    """Make one member a cluster of its own.

    A restore gives it a new cluster id, so that two stores accept writes. With --force-new-cluster it keeps the id, and its
    peers exit when it tells them that they were removed.
    """
    node = random.choice(list(ADDRESSES))
    member = plane.pods[ETCD, node]
    plane.stop(member)
    member.machine.run("mv data original")
    if is_forced:
        member.machine.run("cp -a original data")
    else:
        tool = "etcdutl" if shutil.which("etcdutl") else "etcdctl"
        cluster = f"--name={node} --initial-cluster={node}={PEER_URLS[node]} --initial-advertise-peer-urls={PEER_URLS[node]}"
        member.machine.run(f"{tool} snapshot restore original/member/snap/db --skip-hash-check --data-dir=data {cluster}")
    plane.truth.note(member.name, "data", "separate")
    member.flags["force-new-cluster"] = is_forced
    member.start()
    del member.flags["force-new-cluster"]

    def repair() -> None:
        # The other components of the node have cached the history that is now discarded.
        pods = [plane.pods[program, node] for program in PROGRAMS]
        for pod in reversed(pods):
            pod.kill()
        shutil.rmtree(member.machine.folder / "data")
        member.machine.run("mv original data")
        plane.truth.note(member.name, "data", "original")
        for pod in pods:
            pod.start()

    return repair


FAULTS: dict[str, Fault] = {
    "kill-leader": partial(_harm_leader, _kill),
    "isolate-leader": partial(_harm_leader, _isolate),
    "stop-member": partial(_harm_members, [_stop]),
    "pause-member": partial(_harm_members, [_pause]),
    "kill-two": partial(_harm_members, [_kill, _kill]),
    "stop-and-pause": partial(_harm_members, [_stop, _pause]),
    "isolate-two": partial(_harm_members, [_isolate, _isolate]),
    "quota": _exceed_quota,
    "restore-one": partial(_separate_member, is_forced=False),
    "force-one": partial(_separate_member, is_forced=True),
    "lose-apiserver": _harm_server,
    "lose-holder": _harm_holder,
}
