"""The refinement mapping from a script with a ReplicaSet and the scheduler to models/control_plane.py.

That specification composes both over one store, with leaders that crash. It shows that replicas and node capacity are not
exceeded, by having each creation and binding supply an "assignment" of a replica number and CPUs to every pod. The mapping (see
../abstraction.py) constructs these assignments.

Each decision is checked against the cache that the leader has at that moment. Its own writes count as unanswered until that cache
has them, like expectations. A scale-down takes effect when all informers have caught up. In a script no request of a process is
applied after its crash, so a crash is mapped as a takeover by a successor. ../failover_model/control_plane.py covers two leaders.
"""

from collections.abc import Iterator, Sequence
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import is_active, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.shares import Share, choose_share, has_whole_processors
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.conduct import MANAGER
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, ERROR, Step
from kubeproof.conformance.systems.kubernetes.scripted.processes import SCHEDULER
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models import control_plane as spec

SERVER = "kube-apiserver"
OWNER = "the ReplicaSet"
BIRTH = "birth"
BINDING = "binding"
REMOVAL = "removal"
NOWHERE = Share("", ())

Process = tuple[str, int]
"""A role, with the number of crashes before the start."""
Version = tuple[str, str]
"""A write, as (BIRTH, BINDING or REMOVAL, the UID of a pod)."""


class PodAssignment(NamedTuple):
    """The replica number and the CPUs that an assignment gives to a pod."""

    pod: str
    replica: int
    share: Share


class ControlPlane(Abstraction):
    """Pods by their UIDs. A pod counts as removed when it is no longer active."""

    specification = spec.control_plane
    kinds = ("replicasets", "pods")
    constants = {spec.controllers.symbol: MANAGER, spec.schedulers.symbol: SCHEDULER}  # noqa: RUF012

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._replicas = self._wanted = 0
        self._leaders: dict[str, Process] = {}
        self._senders: dict[Version, Process] = {}
        self._written: set[Version] = set()
        self._sees: dict[Process, set[Version]] = {}
        self._awaits: dict[Process, set[Version]] = {}
        self._unanswered: set[Version] = set()
        self._shares: dict[str, Share] = {}

    def list_uncovered(self) -> list[str]:
        pods = [write for write in self.writes if write.kind == "pods"]
        is_alone = {write.actor for write in pods if write.creates} == {"replicaset-controller"}
        is_covered = (
            is_alone and len({*map(uid, self.list_versions("replicasets"))}) == 1 and any(write.change == BINDS for write in pods)
        )
        if is_covered and has_whole_processors(self.list_versions("pods")):
            return []
        return ["scripts with other pods than those of one ReplicaSet, which are scheduled and request whole processors"]

    def compute_state(self) -> Tuples:
        return {
            spec.wanted: product([OWNER], range(self._wanted)),
            spec.written: self._written,
            spec.cached: product([SERVER], self._written),
            spec.started: self._sees,
            spec.leads: self._leaders.values(),
            spec.fenced: self._sees.keys() - self._leaders.values(),
            spec.sees: [(process, version) for process, versions in self._sees.items() for version in versions],
            spec.awaits: [(process, version) for process, versions in self._awaits.items() for version in versions],
            spec.in_flight: (),
            spec.unanswered: [(self._senders[version], version) for version in self._unanswered],
        }

    def list_fixed_elements(self) -> Elements:
        return {
            spec.Pod: [*self._shares],
            spec.Version: [*product((BIRTH, BINDING, REMOVAL), self._shares)],
            spec.ReplicaSet: [OWNER],
            spec.Replica: range(len(self._shares) + 1),
            spec.Share: [*self._shares.values()],
            spec.Node: [share.node for share in self._shares.values()],
            spec.Unit: [unit for share in self._shares.values() for unit in share.units],
            spec.Role: [MANAGER, SCHEDULER],
        }

    def compute_rigid(self, elements: Elements) -> Tuples:
        pods = elements[spec.Pod]
        versions = elements[spec.Version]
        entries = [(assignment, entry) for assignment in elements[spec.Assignment] for entry in assignment]
        return {
            spec.birth: [(pod, (BIRTH, pod)) for pod in pods],
            spec.removal: [(pod, (REMOVAL, pod)) for pod in pods],
            spec.binds: [((BINDING, pod), pod) for pod in pods],
            spec.target: [(version, self._shares[version[1]].node) for version in versions],
            spec.sender: [(version, self._senders.get(version, (MANAGER, 0))) for version in versions],
            spec.role: [(process, process[0]) for process in elements[spec.Process]],
            spec.owned: product(pods, [OWNER]),
            spec.replica: [(assignment, entry.pod, entry.replica) for assignment, entry in entries],
            spec.share: [(assignment, entry.pod, entry.share) for assignment, entry in entries],
            spec.node: [(share, share.node) for share in elements[spec.Share]],
            spec.has: [(share, unit) for share in elements[spec.Share] for unit in share.units],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        for role in sorted({MANAGER, SCHEDULER} - self._leaders.keys()):
            yield from self._take_over((role, 0))
        for write in writes:
            if write.kind == "pods":
                yield from self._explain_pod(write, step)
            else:
                yield from self._explain_replica_set(write)
        if step.name == CAUGHT_UP:
            for replica in range(self._replicas, self._wanted):
                yield "scale_down", {"o": OWNER, "x": replica}
            self._wanted = self._replicas
        elif step.name == CRASH:
            role, crashes = self._leaders[step.process]
            yield "stop", {"w": (role, crashes)}
            yield from self._take_over((role, crashes + 1))
        elif step.name == ERROR and isinstance(step.cause, Request) and step.cause.method == "POST" and step.process == MANAGER:
            pod = f"rejected {len(self._shares)}"
            yield from self._create(pod, step)
            yield "reject", {"w": self._leaders[MANAGER], "v": (BIRTH, pod)}

    def _take_over(self, process: Process) -> Iterator[Proposal]:
        role, _ = process
        self._leaders[role] = process
        self._sees[process] = {*self._written}
        self._awaits[process] = {*self._written}
        yield "take_over", {"w": process}
        yield "relist", {"w": process, "a": SERVER}

    def _explain_replica_set(self, write: Write) -> Iterator[Proposal]:
        self._replicas = get_spec_replicas(write.new)
        for replica in range(self._wanted, self._replicas):
            yield "scale_up", {"o": OWNER, "x": replica}
        self._wanted = max(self._wanted, self._replicas)

    def _explain_pod(self, write: Write, step: Step) -> Iterator[Proposal]:
        pod = uid(write.value)
        if write.old is None:
            yield from self._create(pod, step)
            yield from self._apply((BIRTH, pod))
        elif write.change == BINDS and (node := step.objects.get("nodes", node_of(write.new))):
            yield from self._observe(SCHEDULER, step)
            counted = self._list_counted_pods(SCHEDULER)
            self._shares[pod] = choose_share(write.value, node, {other: self._shares[other] for other in counted})
            self._senders[BINDING, pod] = self._leaders[SCHEDULER]
            yield (
                "bind",
                {
                    "w": self._leaders[SCHEDULER],
                    "p": pod,
                    "v": (BINDING, pod),
                    "m": self._build_assignment(counted),
                },
            )
            yield from self._apply((BINDING, pod))
        elif is_active(write.old) and not (write.new and is_active(write.new)):
            yield "delete", {"p": pod}
            yield from self._store((REMOVAL, pod))

    def _observe(self, role: str, step: Step) -> Iterator[Proposal]:
        """Yield the events that bring a leader to the cache that it has. A removed pod counts until it leaves that cache."""
        assert step.sender_cache is not None
        process = self._leaders[role]
        cached = {uid(pod): pod for pod in step.sender_cache.pods if is_active(pod)}
        for version in sorted(self._written - self._sees[process]):
            kind, pod = version
            if pod in cached:
                is_observed = kind == BIRTH or (kind == BINDING and bool(node_of(cached[pod])))
            else:
                is_observed = (REMOVAL, pod) in self._written
            if is_observed:
                self._sees[process].add(version)
                yield "watch_event", {"w": process, "a": SERVER, "v": version}
            if is_observed and self._senders.get(version) == process:
                self._unanswered.remove(version)
                self._awaits[process].add(version)
                yield "respond", {"w": process, "v": version}

    def _create(self, pod: str, step: Step) -> Iterator[Proposal]:
        yield from self._observe(MANAGER, step)
        self._shares[pod] = NOWHERE
        self._senders[BIRTH, pod] = self._leaders[MANAGER]
        yield (
            "create",
            {
                "w": self._leaders[MANAGER],
                "o": OWNER,
                "p": pod,
                "m": self._build_assignment([*self._list_counted_pods(MANAGER), pod]),
            },
        )

    def _list_counted_pods(self, role: str) -> list[str]:
        seen = self._sees[self._leaders[role]]
        return [pod for pod in self._shares if (BIRTH, pod) in self._written and (REMOVAL, pod) not in seen]

    def _build_assignment(self, counted: list[str]) -> tuple[PodAssignment, ...]:
        return tuple(
            [PodAssignment(pod, counted.index(pod) if pod in counted else 0, share) for pod, share in self._shares.items()]
        )

    def _apply(self, version: Version) -> Iterator[Proposal]:
        self._unanswered.add(version)
        yield "write", {"v": version}
        yield from self._store(version)

    def _store(self, version: Version) -> Iterator[Proposal]:
        self._written.add(version)
        yield "server_observe", {"a": SERVER, "v": version}


CONTROL_PLANE = build_script_mapping(ControlPlane)
