"""Runs the phases of a test in order, on servers that it starts or on those of the user's contexts.

It returns what has happened, and decides nothing. If a phase cannot go on, the journal up to there is still worth checking:
the obstacle is often the effect of a violation.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver import faults
from kubeproof.conformance.conform.apiserver.absences import BOOKMARKS
from kubeproof.conformance.conform.apiserver.client import Address
from kubeproof.conformance.conform.apiserver.cluster import Cluster, Setup, start_cluster
from kubeproof.conformance.conform.apiserver.faults import COMPACT_DELETION, NEW_LEADER, UNDER_LOAD, CompactedDeletion, Target
from kubeproof.conformance.conform.apiserver.journal import Journal
from kubeproof.conformance.conform.apiserver.load import run_load
from kubeproof.conformance.conform.apiserver.probes import probe_timeouts
from kubeproof.conformance.conform.apiserver.races import run_races
from kubeproof.conformance.conform.apiserver.resources import BUILT_IN, CUSTOM, POD, PODS, discover_default, discover_resources
from kubeproof.conformance.conform.apiserver.selectors import survey_selectors
from kubeproof.conformance.conform.apiserver.survey import Survey, survey_reads, survey_writes
from kubeproof.conformance.conform.apiserver.testbed import MARKER, Testbed
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.server import EtcdFailed
from kubeproof.conformance.record.kubernetes.cleanup import JSON
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.run.limits import LimitReached, Limits, explain_stop
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import StoreTraffic
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import ORDERS_PROGRESS_SINCE, lacks_fix
from kubeproof.conformance.systems.kubernetes.objects.fields import at

WRITES = "each form of write"
RACES = "races of two writes"
READS = "each form of read"
LOAD = "concurrent clients"


class Plan(NamedTuple):
    """What to test, and how. The fields are the options of the command."""

    servers: Setup | Sequence[Access]
    resources: Sequence[str] = ()
    objects: Sequence[Document] = ()
    faults: Sequence[str] = ()
    commands: Mapping[str, str] = {}
    has_races: bool = True
    seconds: float = 2
    rounds: int = 1
    seed: int = 0
    timeout_s: float = 30

    def list_phases(self) -> list[str]:
        """Return the names of the phases. A fault is one phase, however many rounds it has."""
        races = [RACES] if self.has_races else []
        return [WRITES, *races, READS, LOAD, *map(_name_phase, (*self.faults, *self.commands))]


@dataclass
class Record:
    """What has happened in a test."""

    journal: Journal = field(default_factory=Journal)
    survey: Survey = field(default_factory=Survey)
    cluster: Cluster | None = None
    versions: list[str] = field(default_factory=list)
    resources: Sequence[str] = ()
    faults: list[str] = field(default_factory=list)
    finished: set[str] = field(default_factory=set)
    """The phases that have come to their ends."""
    noticed: set[str] = field(default_factory=set)
    """The commands of `--custom-fault` whose effect a client has seen."""
    races: int = 0
    held_calls: int = 0
    compacted: list[CompactedDeletion] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    """The work that has not succeeded."""
    obstacle: Gap | None = None
    """Why the test is incomplete, if it is."""
    leftovers: Sequence[str] = ()


def run_campaign(plan: Plan, limits: Limits, announce: Callable[[str], None]) -> Record:
    """Run a test. `announce` is called with the name of each phase. Raises InvalidInput."""
    record = Record()
    try:
        with ExitStack() as stack:
            announce("starting")
            bed = _set_up(plan, record, limits, stack)
            stack.callback(_tear_down, bed, record)
            try:
                _Campaign(plan, bed, record, announce).run()
            except Inconclusive:
                if record.cluster:
                    record.cluster.require_running()  # A crash explains more than the timeout that it has caused.
                raise
    except (Inconclusive, LimitReached, EtcdFailed, Failed) as obstacle:
        record.obstacle = explain_stop(obstacle, f"the test is incomplete: {obstacle}", GapKind.FAILED_WORK)
    return record


def _name_phase(fault: str) -> str:
    return f"the fault {fault}"


def _set_up(plan: Plan, record: Record, limits: Limits, stack: ExitStack) -> Testbed:
    servers = plan.servers
    absences = record.survey.absences
    record.resources = plan.resources or (BUILT_IN,)
    if isinstance(servers, Setup):
        record.cluster = stack.enter_context(start_cluster(servers, 3 if NEW_LEADER in plan.faults else 1, limits))
        record.resources = plan.resources or (BUILT_IN, CUSTOM, PODS)
        if CUSTOM in record.resources:
            record.cluster.define_custom_resource()
        servers = [server.access for server in record.cluster.servers]
    for server in servers:
        with closing(Client(server)) as client:
            if version := at(client.send("GET", "/version", JSON).body, "gitVersion"):
                record.versions.append(str(version))
    with closing(Client(servers[0])) as client:
        if record.cluster or plan.resources:
            resources = discover_resources(client, record.resources, plan.objects, [POD] if record.cluster else [], absences)
        else:
            resources = [discover_default(client, plan.objects, absences)]
            record.resources = [resources[0].name]
    return Testbed(servers, resources, record.journal, limits, plan.timeout_s, absences, is_alone=record.cluster is not None)


def _tear_down(bed: Testbed, record: Record) -> None:
    with defer_signals():
        record.gaps += bed.tally.gaps
        bed.close()
        if record.cluster is None:
            record.leftovers = bed.remove_namespaces()
        elif (etcd := record.cluster.etcd) and lacks_fix(etcd.version, ORDERS_PROGRESS_SINCE):
            for server in record.cluster.servers:
                proxy = server.proxy
                record.journal.add_traffic(StoreTraffic(server.name, etcd.version, proxy.watch_requests, proxy.progress_requests))


class _Campaign(NamedTuple):
    plan: Plan
    bed: Testbed
    record: Record
    announce: Callable[[str], None]

    def run(self) -> None:
        plan, bed, record, announce = self
        with bed.open_namespace("writes") as namespace:
            announce(WRITES)
            survey_writes(bed, record.survey, namespace)
            record.finished.add(WRITES)
            if plan.has_races:
                self._run_races(namespace)
                record.finished.add(RACES)
        # One name is a prefix of the other, which a store's ranges must keep apart.
        with bed.open_namespace("load") as namespace, bed.open_namespace("load2") as neighbour:
            announce(READS)
            survey_reads(bed, record.survey, namespace)
            announce("each selector")
            for resource in bed.resources:
                survey_selectors(bed, record.survey, resource, namespace)
            with run_load(bed, record.survey, (namespace, neighbour), str(plan.seed)):
                announce(LOAD)
                probe_timeouts(bed, record.survey, namespace)
                for number in range(plan.rounds):
                    bed.sleep(plan.seconds)
                    bed.finish_phase("among concurrent clients")
                    self._inject_faults(namespace, plan.seed + number)
            record.finished.update([LOAD, *map(_name_phase, record.faults)])
            announce(f"{READS}, again")
            survey_reads(bed, record.survey, namespace)
            record.finished.add(READS)
        if COMPACT_DELETION in plan.faults:
            announce(COMPACT_DELETION)
            with bed.open_namespace("compaction") as namespace:
                faults.compact_deletion(self._choose_target(namespace, plan.seed), record.compacted)
            record.faults.append(COMPACT_DELETION)
            record.finished.add(_name_phase(COMPACT_DELETION))
        bookmarked = {entry.resource for entry in record.journal.entries if entry.args.get("type") == "BOOKMARK"}
        for resource in bed.resources:
            if resource.name not in bookmarked and not bed.absences.has(resource.name, "watch"):
                bed.absences.add(resource.name, BOOKMARKS, "no watch has sent one")

    def _run_races(self, namespace: str) -> None:
        record = self.record
        proxy = record.cluster.servers[0].proxy if record.cluster else None
        # By default pods are there for their selectors. The races are the most expensive phase.
        resources = [resource for resource in self.bed.resources if self.plan.resources or not proxy or resource.name != PODS]
        for is_held in run_races(self.bed, record.survey, resources, namespace, proxy):
            record.races += 1
            if is_held:
                record.held_calls += 1
            self.announce(f"race {record.races}")
        if proxy and not record.held_calls:
            reason = "no call to the store has NAMESPACE/NAME in its key, so none was held; omit that with --no-races"
            record.gaps.append(Gap(GapKind.FAILED_WORK, reason))

    def _inject_faults(self, namespace: str, first_turn: int) -> None:
        plan, bed, record, announce = self
        for turn, name in enumerate(plan.faults, first_turn):
            if fault := UNDER_LOAD.get(name):
                target = self._choose_target(namespace, turn)
                announce(f"{name} of {target.server.name}")
                faults.inject(
                    bed, record.survey, namespace, fault.start(target), fault.sentence, target.server.name, plan.seconds
                )
                record.faults.append(name)
                bed.finish_phase(f"after the fault {name}")
        for name, command in plan.commands.items():
            announce(name)
            started = bed.journal.read_clock()
            running = faults.run_command(bed, name, command)
            faults.inject(bed, record.survey, namespace, running, f"the command of {name} runs", "", plan.seconds)
            if any(entry.ended >= started and entry.shows_fault for entry in bed.journal.entries.copy()):
                record.noticed.add(name)
            record.faults.append(name)
            bed.finish_phase(f"after the fault {name}")

    def _choose_target(self, namespace: str, turn: int) -> Target:
        cluster = self.record.cluster
        assert cluster is not None
        server = cluster.servers[turn % len(cluster.servers)]
        return Target(self.bed, cluster, server, Address(self.bed.resources[0], namespace, MARKER))
