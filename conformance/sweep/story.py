"""Tells one branch of a sweep: who leads, the fault, the writes of the workload, and each change of leader.

Each step is an event whose actor is a machine. Reads, renewals and the messages of Raft are omitted. Besides its `sentence`, an
event can have these `args`, from which report/branch.py draws a lane for each process:

- `process`: who acts, and for a write or a `failure` also `sent_ms`, the time of its request. The event has that of the commit.
  `write` is the same for similar requests, such as "create pod". The one that the finding is about `is_cited`.
- `target`: what a fault hits, and `until_ms`, when that ends, even if the story ends before. A lasting fault has no end.
  If the target is a message, `process` is its receiver, and a `recovery` has the target there.
- `delays`: the periods in which a fault makes a collection late.
"""

from collections.abc import Iterator, Sequence
from math import inf
from typing import Any, NamedTuple

from msgspec import Struct

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.sweep import faults
from kubeproof.conformance.sweep.branch import REST_MS, Branch, is_renewal
from kubeproof.conformance.sweep.clients import Client, describe_error
from kubeproof.conformance.sweep.faults import Fault, find_process, list_machines, list_victims
from kubeproof.conformance.sweep.moments import REPORT
from kubeproof.conformance.sweep.playing import Active
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name
from kubeproof.conformance.systems.kubernetes.objects.sentences import (
    Clause,
    compose_sentence,
    describe_object_change,
    describe_write_request,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.control_plane.connection import UNKNOWN_CODE
from kubeproof.impl.control_plane.machine import Process
from kubeproof.impl.control_plane.messages import Call, Reply
from kubeproof.impl.control_plane.port import Port
from kubeproof.impl.raft.types import Message, MessageType

BEGINNINGS = {
    faults.CRASH: "{} crashes",
    faults.PAUSE: "{} is paused",
    faults.PARTITION: "the network cuts {} off",
    faults.MACHINE_LOSS: "{} loses power",
    faults.COLD_START: "all machines of the control plane lose power",
    faults.LOST_MESSAGE: "{} is lost",
    faults.LATE_MESSAGE: f"{{}} is delayed by {faults.LATE_MS} ms",
}
DELAYS = {
    faults.LATE_LIST: f"; the list of {{}} will reach the next leader {faults.LATE_COLLECTION_MS / 1000} s late",
    faults.LATE_WATCH: f"; the next watch of {{}} will begin {faults.LATE_COLLECTION_MS / 1000} s late",
}
ENDS = {
    faults.CRASH: "{} restarts",
    faults.PAUSE: "{} resumes",
    faults.PARTITION: "the network reaches {} again",
    faults.MACHINE_LOSS: "{} restarts",
    faults.COLD_START: "the machines restart",
}
STEPS = {
    "crash": ("{} crashes", "{} restarts"),
    "stop": ("{} gets SIGTERM", "{} restarts"),
    "silence": ("{} dies without closing its connections", "{} restarts"),
    "isolate": ("the network cuts {} off", "the network reaches {} again"),
    "pause": ("{} is paused", "{} resumes"),
    "stall": ("the disk of {} stalls", "the disk of {} works again"),
    "slow-disk": ("each sync of {} takes {:g} s", "the disk of {} is fast again"),
    "slow-link": ("each round trip to {} takes {:g} s", "the link of {} is fast again"),
    "cut-peers": ("{} loses its connections to the members of etcd", "{} reaches the members of etcd again"),
    "errors": ("{} fails requests", "{} serves again"),
    "hang": ("{} lets requests wait", "{} serves again"),
    "lag": ("the watch cache of {} lags by {:g} s", "the watch cache of {} catches up"),
}
"""The beginning and the end of each verb of a user's story."""
ELECTION = "election"
RECOVERY = "recovery"
REQUEST = "request"
RELEASE = "release"
FAILURE = "failure"
FINDING = "finding"
KEY_ACTIONS = (ELECTION, RECOVERY, REQUEST, RELEASE)
"""Besides the fault, these steps tell a branch from the schedule."""
MESSAGES = {
    "Call": "a request",
    "Reply": "a response",
    "Events": "a watch event",
    "StoreCall": "a request",
    "StoreAnswer": "a response",
    "StoreEvents": "a watch event",
}


class Delay(Struct):
    """A period in which a process gets no event of a late collection. It has no end if the branch ends before that is known."""

    machine: str
    process: str
    sentence: str
    time_ms: int
    until_ms: int | None = None


class Step(NamedTuple):
    """Something that happens on a machine."""

    time_ms: int
    machine: str
    action: str
    sentence: str
    line: int = 0
    """The last line of the audit trace at that time, by which findings say when they were made."""
    request: Request | None = None
    process: str | None = None
    sent_ms: int | None = None
    target: str | None = None
    until_ms: int | None = None
    write: str | None = None
    is_cited: bool | None = None
    delays: list[Delay] | None = None


class Story(NamedTuple):
    """The steps of a branch, and what the checks have found in it."""

    steps: list[Step]
    findings: list[AnyFinding]
    requests: dict[int, Request]
    """The request in each line of the audit trace."""
    accepted: Sequence[Step]
    """For each write that an API server has accepted, the step that tells it if it has no commit."""

    def find_cited(self, finding: AnyFinding) -> Request | None:
        """Return the request that a finding is about."""
        first = next(iter(finding.evidence), None)
        return first.request if isinstance(first, Write) else self.requests.get(getattr(first, "line", 0))

    def include_cited(self, finding: AnyFinding) -> Story:
        """Return the story with the write that a finding is about, even if that has changed nothing."""
        cited = self.find_cited(finding)
        if any(step.request is cited for step in self.steps):
            return self
        steps = [*self.steps, *(step for step in self.accepted if step.request is cited)]
        return self._replace(steps=sorted(steps, key=lambda step: step.time_ms))

    def end_at(self, finding: AnyFinding) -> list[Step]:
        """Return the steps up to the one that a finding is about. One about the whole run has them all."""
        cited = self.find_cited(finding)
        line = finding.step
        ends = [number for number, step in enumerate(self.steps) if cited and step.request is cited]
        steps = [step._replace(is_cited=True) if [number] == ends[-1:] else step for number, step in enumerate(self.steps)]
        if not ends and line is not None:
            ends = [number for number, step in enumerate(self.steps) if 0 < step.line <= line]
        first_fault = next((number for number, step in enumerate(self.steps) if step.target is not None), 0)
        return steps[: max(ends[-1], first_fault) + 1] if ends else steps


def select_key_steps(steps: Sequence[Step], count: int) -> list[Step]:
    """Return at most so many steps: the faults, the last step, what tells the branch from the schedule, and then late ones."""

    def rank(number: int) -> tuple[int, ...]:
        step = steps[number]
        is_routine = step.action == "update" or bool(step.request and REPORT.search(step.request.path))
        return number == len(steps) - 1, step.target is not None, step.action in KEY_ACTIONS, not is_routine, number

    return [steps[number] for number in sorted(sorted(range(len(steps)), key=rank)[-count:])]


def tell_branch(branch: Branch, fault: Fault | None, limits: Limits) -> Story:
    """Run a branch from its start, and return its story."""
    narrator = _Narrator(branch)
    branch.start()
    if fault:
        branch.advance(fault.moment)
        narrator.tell_fault(fault)
    found = branch.finish(fault, limits).account.findings
    rename = Renaming(narrator.holders).rename
    findings = [finding._replace(message=rename(finding.message)) for finding in found]
    steps = sorted([*narrator.steps, *narrator.tell_writes()], key=lambda step: step.time_ms)
    return Story(steps, findings, narrator.requests, narrator.accepted)


class _Narrator:
    def __init__(self, branch: Branch) -> None:
        self.steps: list[Step] = []
        self.accepted: list[Step] = []
        self._branch = branch
        self._cluster = branch.cluster
        self._term = max(member.member.node.raft.term for member in self._cluster.etcd if member.member)
        self._calls: list[tuple[int, Call]] = []
        """The requests to API servers, each with the time at which it was sent."""
        self.requests: dict[int, Request] = {}
        self.holders: dict[str, str] = {}
        """The process behind each identity that a Lease can have as its holder."""
        self._recording = branch.checked.recording
        self._lines: dict[int, int] = {}
        """The last line of the audit trace when each revision was committed."""
        branch.checked.answered = lambda call: self.requests.setdefault(self._recording.line, call.request)
        branch.observers.append(lambda write: self._lines.setdefault(write.revision, self._recording.line))
        self._cluster.connections.taps.append(self._take_request)
        self._cluster.network.tap = self._take_message
        self._tell_leaders()

    def _add(self, actor: Process, action: str, sentence: str, **details: Any) -> None:
        self.steps.append(self._make_step(actor, action, sentence, **details))

    def _make_step(self, actor: Process, action: str, sentence: str, **details: Any) -> Step:
        return Step(self._branch.world.now_ms, actor.machine.name, action, sentence, self._recording.line, **details)

    def _tell_leaders(self) -> None:
        cluster = self._cluster
        leaders = [*(each for each in cluster.etcd if each.is_leader), *(each for each in cluster.components if each.leads)]
        for machine in list_machines(cluster):
            names = [leader.name for leader in leaders if leader.machine is machine]
            roles = f"the leader{'s' if names[1:] else ''} {join_with_and(names)}" if names else "no leader"
            self.steps.append(Step(cluster.world.now_ms, machine.name, "start", f"{machine.name} runs {roles}"))

    def tell_fault(self, fault: Fault) -> None:
        """Tell a fault that is about to be injected, and later its end."""
        if fault.kind == faults.STORY:
            assert self._branch.player
            self._branch.player.tell = self._tell_step
            return
        cause = fault.cause
        victim = list_victims(self._cluster, cause)[0]
        target = cause.target
        receiver = None
        arrival = self._cluster.network.find_arrival()
        if arrival and cause.kind in faults.OF_MESSAGES:
            sender = find_process(self._cluster, arrival.sender)
            receiver = _name_process(victim)
            target = f"{_name_message(arrival.message)} from {_name_process(sender)} to {receiver}"
        sentence = BEGINNINGS[cause.kind].format(target)
        if arrival and cause.kind == faults.LOST_MESSAGE and not isinstance(arrival.sender, int):
            sentence += ", and their connection breaks"
        if fault.late_collection:
            sentence += DELAYS[fault.kind].format(fault.late_collection)
        position = len(self.steps)
        delays = self._follow_delays(fault, victim) if fault.late_collection else None
        self._add(victim, fault.kind, sentence, target=target or "the control plane", process=receiver, delays=delays)

        def tell_end() -> None:
            self.steps[position] = self.steps[position]._replace(until_ms=self._branch.world.now_ms)
            if cause.kind in ENDS:
                self._add(victim, RECOVERY, ENDS[cause.kind].format(target), process=self.steps[position].target)

        self._branch.after_healing = tell_end

    def _follow_delays(self, fault: Fault, victim: Process) -> list[Delay]:
        """Return a list that gets the delays of a fault as they occur."""
        world = self._branch.world
        delays: list[Delay] = []

        def begin(process: Process) -> Delay:
            what = "events" if fault.kind == faults.LATE_WATCH else "list"
            sentence = f"{process.name} waits for the {what} of {fault.late_collection}"
            delays.append(Delay(process.machine.name, process.name, sentence, world.now_ms))
            return delays[-1]

        def extend(process: Process) -> None:
            current = (each for each in delays if each.process == process.name and (each.until_ms or inf) >= world.now_ms)
            (next(current, None) or begin(process)).until_ms = world.now_ms + faults.LATE_COLLECTION_MS

        if fault.kind == faults.LATE_WATCH:  # Its watch breaks now, and its informer backs off before it opens the late one.
            begin(victim)
        self._branch.after_delay = extend
        return delays

    def _tell_step(self, active: Active, has_ended: bool) -> None:
        """Tell a step of a user's story, once for each machine."""
        step = active.step
        until_ms = None if step.end_ms is None else active.begun_ms + step.end_ms - step.start_ms
        for machine, victim in {victim.machine.name: victim for victim in active.victims}.items():
            target = victim.name if step.component else machine
            beginning, end = (text.format(target, step.latency_ms / 1000) for text in STEPS[step.verb])
            if has_ended:
                self._add(victim, RECOVERY, end, process=target)
            else:
                self._add(victim, step.verb, beginning, target=target, until_ms=until_ms)

    def _take_request(self, _sender: str, _receiver: str, message: object) -> None:
        if isinstance(message, Call):
            self._calls.append((self._branch.world.now_ms, message))
            if "/leases" in message.request.path:
                self.holders |= {each.candidate.identity: each.name for each in self._cluster.components if each.candidate}

    def _take_message(self, sender: object, receiver: object, message: Any) -> None:
        if isinstance(message, Message) and message.type is MessageType.MsgApp and message.term > self._term:
            self._term = message.term
            member = find_process(self._cluster, sender)
            self._add(member, ELECTION, f"{member.name} wins the election of term {message.term}", process=member.name)
        elif isinstance(message, Reply):
            self._tell_response(find_process(self._cluster, receiver), message)

    def _tell_response(self, client: Process, reply: Reply) -> None:
        calls = reversed(self._calls)
        sent = (each for each in calls if (each[1].sender, each[1].number) == (client.name, reply.number))
        sent_ms, call = next(sent, (0, None))
        if call is None or "/leases" in call.request.path:
            return
        if clause := describe_write_request(call.request, reply.response):
            who = _name_process(client)
            sentence = compose_sentence(who, [clause])
            if reply.response.code >= UNKNOWN_CODE:  # It may have taken effect.
                sentence = f"{sentence.partition(', which is rejected')[0]}, and gets {describe_error(reply.response)}"
            details = {"request": call.request, "process": who, "sent_ms": sent_ms, "write": _name_write(clause)}
            if reply.response.code >= 400:
                self._add(client, FAILURE, sentence, **details)
            else:
                self.accepted.append(self._make_step(client, clause.verb, f"{sentence}, which changes nothing", **details))

    def tell_writes(self) -> Iterator[Step]:
        """Yield each committed write, and also its request if that is much older."""
        branch = self._branch
        calls: dict[int, tuple[int, Call]] = {id(call.request): (sent_ms, call) for sent_ms, call in self._calls}
        for write in branch.list_writes():
            if is_renewal(write) or id(write.request) not in calls:
                continue
            sent_ms, call = calls[id(write.request)]
            client = find_process(self._cluster, call.sender)
            time_ms = branch.get_time_ms(write)
            who = _name_process(client)
            step = Step(time_ms, client.machine.name, "", "", self._lines[write.revision], write.request, who, sent_ms)
            if write.kind == "leases":
                yield _tell_lease(step, write)
                continue
            clause = describe_object_change(write.old, write.new)
            sentence = compose_sentence(who, [clause._replace(detail=clause.gist or clause.detail)])
            if (delay_ms := time_ms - sent_ms) > REST_MS:
                yield Step(sent_ms, client.machine.name, REQUEST, f"{who} sends a request to {clause.verb} {clause.object}")
                sentence += f", {delay_ms / 1000:.1f} s after it has sent the request"
            yield step._replace(action=clause.verb, sentence=sentence, write=_name_write(clause))


def _tell_lease(step: Step, write: Write) -> Step:
    lease = f"the Lease {name(write.value)}"
    if at(write.new, "spec", "holderIdentity"):
        return step._replace(action=ELECTION, sentence=f"{step.process} acquires {lease}")
    holder = str(at(write.old, "spec", "holderIdentity")).rpartition("_")[0]
    remark = "" if holder == step.machine else f", which its successor on {holder} holds"
    return step._replace(action=RELEASE, sentence=f"{step.process} releases {lease}{remark}")


def _name_write(clause: Clause) -> str:
    return f"{clause.verb} {clause.object.noun}"


def _name_process(process: Process) -> str:
    if isinstance(process, Client):
        return "the user"
    return f"a client of {process.name.removesuffix('-port')}" if isinstance(process, Port) else process.name


def _name_message(message: object) -> str:
    return message.type.name if isinstance(message, Message) else MESSAGES.get(type(message).__name__, "a message")
