"""A simulated cluster with all its checks. Seeded simulations and the sweep of single faults share it.

| what is checked | when | where |
|---|---|---|
| the rules, on each committed write | during the run | safety.py |
| responses and watch events, against what etcd has committed | during the run | responses.py, watches.py |
| what leaders send | during the run | renewals.py, fencing.py |
| the specifications | during the run | following/ |
| the history between API servers and etcd | in `judge` | store_history.py |
| the trace, as the logs of a real cluster | in `judge` | recording.py |
| that the cluster has reached its goal | in `find_problem` | convergence.py |

The checks only observe, so they change no run. A forked process inherits their state, and checks only what follows.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import TraceFinding, cite_finding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding, Finding, apply_excuses
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import UNFENCED as RULE_BROKEN_BY_FORMER_LEADER
from kubeproof.conformance.systems.kubernetes.logs.rules.removals import REQUESTED
from kubeproof.conformance.systems.kubernetes.objects.fields import name, namespace
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.simulation import blame
from kubeproof.conformance.systems.kubernetes.simulation.broken import NEEDS, PropertyViolated
from kubeproof.conformance.systems.kubernetes.simulation.commits import Commits
from kubeproof.conformance.systems.kubernetes.simulation.convergence import Problem, find_convergence_problems
from kubeproof.conformance.systems.kubernetes.simulation.fencing import STALE_RELEASE, UNFENCED, Leaders
from kubeproof.conformance.systems.kubernetes.simulation.recording import Recording
from kubeproof.conformance.systems.kubernetes.simulation.renewals import Renewals
from kubeproof.conformance.systems.kubernetes.simulation.responses import NO_EFFECT, Responses
from kubeproof.conformance.systems.kubernetes.simulation.safety import Safety
from kubeproof.conformance.systems.kubernetes.simulation.store_history import StoreHistory
from kubeproof.conformance.systems.kubernetes.simulation.watches import Watches
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.control_plane.bugs import NO_BUGS
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.control_plane.connection import Shown
from kubeproof.impl.control_plane.messages import Call, Events, StoreAnswer, StoreCall
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.sim.world import World

MEMBERS_RUN = "members_run"
HAZARD_IDS = UNFENCED.id, STALE_RELEASE.id, RULE_BROKEN_BY_FORMER_LEADER
"""The ids of the excuses that a finding can have."""
OF_CLOUD_MANAGER = {"routes_lead_to_their_nodes", "services_have_their_balancer"}
"""The goals that no cluster reaches without a cloud controller manager."""
OF_CONTROLLERS = {"bind_within_capacity": SCHEDULER, "bind_to_existing_node": SCHEDULER, "no_evict_healthy": CONTROLLER_MANAGER}
"""The properties of logs that a component keeps by its cache, so that its former leader can break them, each with the Lease."""


class CheckedCluster:
    """The cluster, its trace, and the checks. `header` has the options in the header of the trace."""

    def __init__(self, world: World, options: Options, header: Mapping[str, Any], file: LineSink | None = None) -> None:
        # The specifications load slowly, and `kubeproof serve` imports this package, too.
        from kubeproof.conformance.systems.kubernetes.simulation.following import Following

        self.world = world
        self.recording = Recording(world, header, file)
        self.cluster = Cluster(world, options, self.recording)
        self.safety = Safety(self.cluster)
        self.stop: Callable[[PropertyViolated], object] = lambda _: None
        """Called when a property of NEEDS is violated, and the trace has its cause. It may raise that to end the run."""
        self.answered: Callable[[Call], object] = lambda _: None
        """Called when an API server has responded to a request."""
        self._has_hazards = options.bugs == NO_BUGS and not options.is_fenced
        self._checked: set[str] = set()
        self._findings: dict[str, AnyFinding] = {}
        """The first violation of each property about responses, watches and leaders."""
        self._hazards: dict[str, AnyFinding] = {}
        self._commits = Commits()
        self._responses = Responses(self._commits, self._report)
        self._watches = Watches(self._commits, self._report)
        self._leaders = Leaders(self.cluster, self._report)
        self._renewals = Renewals(self.safety.history, self.safety.checked)
        self._following = Following(self.cluster)
        self._store_history = StoreHistory(lambda: self.recording.line)
        for component in self.cluster.components:
            component.released = partial(self._run_check, self._renewals.take_release, component.name)
            if component.lease == CONTROLLER_MANAGER:  # It watches all objects.
                self.recording.watch(component)
        for client in (*self.cluster.components, *self.cluster.kubelets):
            client.shown = partial(self._take_delivery, client.shown)
        self.recording.proposed = self.safety.take_proposal
        self.recording.judge_answer = self._take_response
        self.safety.applied = self._store_history.take_commit
        self.safety.committed = self._take_write
        self.safety.excuses = self._excuse_write
        self.cluster.connections.taps.append(self._take_message)

    @property
    def writes(self) -> list[Write]:
        """All committed writes. The `process` of each is the name of its sender, or "" for an API server's own."""
        return self._commits.writes

    @property
    def is_violated(self) -> bool:
        """Whether a check during the run has found something that no hazard explains."""
        findings = (*self._findings.values(), *self._following.conclude().findings)
        return bool(self.safety.violations) or any(not finding.excuse for finding in findings)

    def mark(self) -> None:
        """Let `judge` skip the trace so far, which the caller has checked or does not care about."""
        self.recording.mark()

    def find_problem(self) -> Problem | None:
        """Return why the cluster has not converged."""
        has_cloud = CLOUD_MANAGER not in self.cluster.options.without
        rules = [id_ for id_ in load_all_rules() if has_cloud or id_ not in OF_CLOUD_MANAGER]
        return next(find_convergence_problems(self.safety, self.cluster, rules), None)

    def judge(self, limits: Limits) -> Account:
        """Return the account of all checks but convergence. Raises LimitReached."""
        trace = self.recording.check_trace(limits)
        account = trace.account
        account.checked = [name for name in account.checked if name not in account.outside]
        account.checked += sorted((self.safety.checked | self._checked | {MEMBERS_RUN}) - {*account.checked})
        account.outside = {name: why for name, why in account.outside.items() if name not in account.checked}
        if self._are_removals_requested():  # A server that crashes logs no request, so the trace alone can leave that in doubt.
            account.gaps = [gap for gap in account.gaps if gap.properties != (REQUESTED,)]
        account.findings = [
            *(self._explain_logged(found) for found in trace.findings if not self._is_due_to_unlogged_write(found)),
            *(broken.finding._replace(step=broken.line) for broken in self.safety.violations.values()),
            *self._hazards.values(),
        ]
        account.extend(self._store_history.check(limits))
        account.findings += self._findings.values()
        for process in self.cluster.etcd:
            account.findings += [Finding(MEMBERS_RUN, f"{process.name} has crashed: {panic}") for panic in process.panics[:1]]
        account.extend(self._following.conclude())
        return account

    def _are_removals_requested(self) -> bool:
        """Whether a client's request has made each removal. A server removes Endpoints by itself, with their Service."""
        return all(write.process or write.new or write.kind == "endpoints" for write in self.writes)

    def _is_due_to_unlogged_write(self, found: TraceFinding) -> bool:
        """Whether the checker of logs blames a rejected request for a change of an object whose writes the trace lacks in part.

        A server that crashes after a commit logs nothing, and the client's next attempt gets a conflict. responses.py knows
        which request has made each write, and so decides the property for such an object.
        """
        if found.property != NO_EFFECT:
            return False
        unlogged = {
            ObjectName(write.kind, f"{namespace(write.value)}/{name(write.value)}".removeprefix("/"))
            for write in self._responses.list_unanswered_writes()
        }
        return not unlogged.isdisjoint(found.objects)

    def _explain_logged(self, found: TraceFinding) -> AnyFinding:
        """Return a finding of the checker of logs with its line, and with the hazard that has caused it, if one has."""
        found = found._replace(message=cite_finding(found))
        if not self._has_hazards or found.excuse or not found.evidence:
            return found
        lines = self.recording.get_lines()
        if found.property in OF_CONTROLLERS and (line := found.evidence[0].line):
            names = [about.name.rpartition("/")[2] for about in found.objects if isinstance(about, ObjectName)]
            time_s = (blame.get_event(lines, line).time_ms or 0) / 1000
            return self._leaders.excuse_logged(found, OF_CONTROLLERS[found.property], names, time_s)
        version = tuple(map(int, self.cluster.options.release.split(".")))
        return apply_excuses(found, (UNFENCED, STALE_RELEASE), version, lines)

    def _excuse_write(self, finding: AnyFinding, write: Write) -> bool:
        """Return whether a former leader has caused a controller to break a rule, and keep that as a hazard."""
        if not self._has_hazards:
            return False
        explained = self._leaders.excuse_write(finding, write)
        if explained.excuse:
            self._hazards.setdefault(finding.property, explained._replace(step=self.recording.line))
        return explained.excuse is not None

    def _report(self, property_: str, problem: str) -> None:
        self._checked.add(property_)
        if problem and property_ not in self._findings:
            message = f"at {self.world.now_ms / 1000:.3f} s, {problem}"
            self._findings[property_] = Finding(property_, message, step=self.recording.line)

    def _take_message(self, _sender: str, receiver: str, message: object) -> None:
        if isinstance(message, Events):
            self._watches.take(receiver, message)
        elif isinstance(message, Call):
            exchange = self._responses.take_call(message, self.safety.revision)
            if message.request.is_set("watch"):
                self._watches.take_call(exchange)
            self._leaders.take_call(message)
        elif isinstance(message, StoreCall):
            self._store_history.take_call(message)
        elif isinstance(message, StoreAnswer):
            self._store_history.take_answer(receiver, message)

    def _take_delivery(self, then: Shown, request: Request, message: Events) -> None:
        if exchange := self._responses.get_exchange(request):
            self._watches.take_delivery(exchange, message)
            self._leaders.take_delivery(exchange.call.sender, message)
        then(request, message)

    def _take_write(self, write: Write, requests: Sequence[Request]) -> None:
        exchange = self._responses.get_exchange(write.request)
        self._commits.add(write._replace(process=exchange.call.sender) if exchange else write)
        self._responses.take_write(write, requests)
        self._leaders.take_write(write, requests)

    def _take_response(self, server: str, call: Call, response: Response) -> None:
        exchange = self._responses.take_call(call, 0)  # The first requests are sent while the cluster is constructed.
        if isinstance(response.body, Watch):
            self._watches.open(server, exchange)
        else:
            self._responses.take_response(server, exchange, response)
        for broken in self.safety.violations.values():
            if broken.request is call.request:
                broken.line = self.recording.line
                if broken.property in NEEDS:
                    self.stop(broken)
        if call.request.method == "GET":
            self.safety.take_read(call.request)
        self._run_check(self._renewals.take, call, response)
        self.answered(call)

    def _run_check(self, check: Callable[..., None], *arguments: object) -> None:
        try:
            check(*arguments)
        except PropertyViolated as broken:
            self._findings.setdefault(broken.property, broken.finding._replace(step=self.recording.line))
            self.stop(broken)
