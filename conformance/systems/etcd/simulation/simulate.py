"""The entry point of `kubeproof simulate etcd`: runs a cluster of the reference etcd under random faults, and checks it.

Time is simulated, and one seed determines everything. A leader is elected; clients, watchers and an administrator are active
while faults happen; then all faults end, and the cluster converges. Finally the clients' history is checked like a real one
(../histories), and the members are compared (rest.py).
"""

from collections.abc import Callable, Collection, Mapping
from functools import partial
from itertools import starmap

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.replay.simulation import Outcome, conclude, run_simulation
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.conformance.systems.etcd.simulation.clients import Client, LeaseHolder
from kubeproof.conformance.systems.etcd.simulation.members import Members
from kubeproof.conformance.systems.etcd.simulation.operators import Administrator
from kubeproof.conformance.systems.etcd.simulation.plan import LEADER_PAUSE, Plan, make_plan, parse_plan
from kubeproof.conformance.systems.etcd.simulation.requests import TTL_S
from kubeproof.conformance.systems.etcd.simulation.rest import check_convergence, find_panics
from kubeproof.conformance.systems.etcd.simulation.watchers import Watcher
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import API_SERVER, ELECTION_TIMEOUT_MS, SHORT, Cluster, Options
from kubeproof.impl.control_plane.faults import Faults
from kubeproof.impl.raft.bugs import KNOWN_BUGS as RAFT_BUGS
from kubeproof.impl.raft.bugs import Bugs as RaftBugs
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import Options as StoreOptions
from kubeproof.impl.store.watch import WatchOptions

CLIENTS = 4
HOLDERS = 10
ELECTED_S = 5
"""The time in which the first leader is elected."""
FAULTS_S = 60
"""The time during which faults happen."""
CONVERGENCE_S = 15 + 2 * TTL_S[1]
"""The time after the last fault: requests end, and leases expire, which a new leader may have extended."""
FAULT_EVERY_S = 4.0
"""The mean time between two faults."""
FAULT_LASTS_S = 1, 8
"""The range of durations of a fault."""
LEADER_PAUSE_S = 5, 11
"""The range of times for which a leader is paused. The others elect a new one in less."""
STORE = StoreOptions(
    election_timeout_ms=ELECTION_TIMEOUT_MS,
    checkpoint_interval_ms=3500,
    compaction_batch_limit=2,
    watch=WatchOptions(channel_limit=8),
)
"""Options that make rare cases frequent.

Leases have checkpoints, at a longer interval than a new leader adds to them. Compactions take several steps, between which
members may crash. Only few responses are buffered for a slow watcher.
"""
QUOTA_BYTES = 30_000
"""Members run out of space unless they are compacted and defragmented from time to time."""
PROGRESS_RESPONSE_S = 2
ALWAYS_CHECKED = "members_run", "members_agree", "leases_end", "progress_reported"
"""The properties that are checked on the converged members."""
LACKING = {
    "quota_kept": "no client has got a response during the alarm NOSPACE",
    "lease_runs_down": "no client has read the time to live of a lease",
}
"""The properties that clients check if they have the occasion."""


def simulate(
    _system: str,
    *,
    nodes: int = 3,
    seed: int = 1,
    faults: Collection[str] = (),
    bug: Collection[str] = (),
    out: str | None = None,
    limits: Limits | None = None,
) -> Result:
    """Simulate a cluster and check it. The Run is written to `out`; a violation is always kept. Raises InvalidInput."""
    plan = make_plan(nodes, seed, faults, bug)
    return run_simulation("etcd", SimulationDetails(**plan._asdict()), partial(run_into, plan), out, limits)


def remake(options: Mapping[str, object]) -> Callable[[Limits, LineSink], object] | None:
    """Return a function that writes the Run with these options again, or None for another Run. Raises InvalidInput."""
    if options.get("simulation") != "etcd":
        return None
    plan = parse_plan(options)
    return partial(run_into, plan)


def run_into(plan: Plan, limits: Limits, file: LineSink | None) -> Outcome:
    """Run a plan and write its Run."""
    with pause_collector():
        return _Simulation(plan, limits, file).run()


class _Simulation:
    def __init__(self, plan: Plan, limits: Limits, file: LineSink | None) -> None:
        self._limits = limits
        self._world = World(plan.seed)
        self._lines = _Lines(file)
        self._recording = Recording(self._lines, "kubeproof simulate", plan.options(), lambda: self._world.now_ms)
        options = Options(
            plan.nodes,
            nodes=0,
            bugs=switched_on(plan.bugs),
            without=(API_SERVER,),
            times=SHORT,
            store=STORE,
            quota_bytes=QUOTA_BYTES,
            applies_apart=True,
            raft_bugs=RaftBugs(**{name: True for name in plan.bugs if name in RAFT_BUGS}),
            has_short_timeouts=True,
        )
        self._cluster = Cluster(self._world, options, Unobserved())
        self._members = Members(self._world, self._cluster.etcd, self._cluster.store_ports, self._recording)
        self._faults = Faults(self._cluster, plan.faults, FAULT_EVERY_S, self._record_fault, lasts=_get_fault_duration)

    def run(self) -> Outcome:
        """Run all phases, and then check the clients' history and the members."""
        try:
            self._advance(ELECTED_S)
            account = self._check(self._run_workload())
        except LimitReached as limit:
            account = Account(gaps=[limit.make_gap()])
        details = self._collect_details()
        if account.findings:
            details.violated = [*dict.fromkeys(finding.property for finding in account.findings)]
        return conclude(account, details)

    def _check(self, watchers: list[Watcher]) -> Account:
        if panics := [*find_panics(self._cluster.etcd)]:
            return Account(findings=[*starmap(Finding, panics)])
        account = judge(read_run("", iter([bytes(self._lines.written)])), self._limits).account
        account.checked += [*ALWAYS_CHECKED, *LACKING]
        account.outside |= {name: why for name, why in LACKING.items() if name not in self._members.checked}
        account.outside = {name: why for name, why in account.outside.items() if name not in ALWAYS_CHECKED}
        account.findings += starmap(Finding, [*self._members.broken, *check_convergence(self._cluster.etcd, watchers)])
        return account

    def _run_workload(self) -> list[Watcher]:
        """Run the clients while faults happen, then stop both and let the cluster converge."""
        members = self._members
        actors: list[Client | LeaseHolder | Administrator] = [
            Administrator(members),
            *(Client(members, number) for number in range(CLIENTS)),
            *(LeaseHolder(members, number, renews=number > 0) for number in range(HOLDERS)),
        ]
        watchers = [Watcher(members, number) for number in range(len(members.ports))]
        self._faults.start()
        self._advance(FAULTS_S)
        for actor in actors:
            actor.is_calm = True
        self._faults.heal()
        self._advance(CONVERGENCE_S)
        for watcher in watchers:
            watcher.request_progress()
        self._advance(PROGRESS_RESPONSE_S)
        return watchers

    def _record_fault(self, name: str, where: str, seconds: int) -> None:
        self._recording.write("fault", "environment", name=name, where=where, seconds=seconds)

    def _advance(self, seconds: int) -> None:
        for _ in range(seconds):
            self._world.run(self._world.now_ms + 1000)
            self._limits.check()

    def _collect_details(self) -> SimulationDetails:
        return SimulationDetails(simulated_s=self._world.now_ms // 1000, environment=self._faults.happened)


def _get_fault_duration(fault: str) -> tuple[int, int]:
    return LEADER_PAUSE_S if fault == LEADER_PAUSE else FAULT_LASTS_S


class _Lines:
    """Keeps a Run in memory for the check, and also writes it to a file if there is one."""

    def __init__(self, file: LineSink | None) -> None:
        self.written = bytearray()
        self._file = file

    def write(self, line: bytearray) -> None:
        """Append a line."""
        self.written += line
        if self._file:
            self._file.write(line)
