"""Injects a user's own faults into a store under load, and finds out what each has done.

Nothing tells kubeproof what a command does, or to which member. So a fault has taken effect only if the clients have noticed
something that they did not notice just before it (members.py), or if a member reports a new term of Raft. A command that has hit
the wrong process shows neither, and must not pass for a fault that the store has survived. This cannot exclude a
coincidence: a store that stalls only while a harmless command runs.

For the same reason, all members are brought to a moment (aiming.py), and the command starts then. It has hit that moment only if
a member fails immediately, and so not if it first sleeps or logs in to another machine.
"""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, nullcontext, suppress
from functools import partial
from random import Random
from subprocess import Popen
from typing import NamedTuple

from kubeproof.conformance.record.etcd.aiming import Target
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import Load, Recovery
from kubeproof.conformance.record.etcd.log import Entry
from kubeproof.conformance.record.etcd.members import SYMPTOMS, Symptom
from kubeproof.conformance.record.etcd.moments import Aim
from kubeproof.conformance.record.etcd.snapshots import Snapshots
from kubeproof.conformance.run.process.fault_commands import STALL_S, demand_effect, run_fault_command
from kubeproof.conformance.run.settings.names import join_names

CALM_S = 1.0
"""The clients work for so long before a command, and after it."""
AIM_S = 0.25
"""A moment lasts for so long after the start of a command."""


class Fault(NamedTuple):
    """A shell command that starts a fault and ends it."""

    name: str
    command: str


class Injected(NamedTuple):
    """A fault whose command has ended, with what the clients have noticed of it."""

    name: str
    effects: list[str]
    snapshots: list[str] | None
    """The URLs of the members that have caught up from a snapshot, if that is known."""
    moments: list[str]
    """The names of those that it has hit."""

    def describe(self) -> str:
        """Say whether the fault has taken effect, and how."""
        if self.effects:
            return f"the fault {self.name} took effect: {'; '.join(self.effects)}"
        return demand_effect(self.name).problem


def list_faults(commands: Mapping[str, str], rounds: int) -> list[Fault]:
    """Return the faults of all rounds."""
    return [Fault(name, command) for _ in range(rounds) for name, command in commands.items()]


def run_under_faults(
    load: Load, clients: int, operations: int, faults: Sequence[tuple[Fault, Target]], recovery_s: float
) -> tuple[list[Injected], Recovery]:
    """Run a load to its end, with one fault at a time. Raises InvalidInput if a command fails.

    No fault follows one from which the store has not recovered: it could revive a silent watch, and so hide it.
    """
    load.awaits_faults = bool(faults)
    load.start_watchers()
    if faults:
        load.start_watchers_ahead()
        load.start_watchers_at_edges(is_etcd=False)
    load.start_clients(clients, operations)
    injected = []
    snapshots = Snapshots(load.members.all if faults and _read_term(load.members.all) else ())
    if faults:
        load.start_chore(snapshots.look)
    for fault, target in faults:
        outcome, recovery = _Injection(load, fault, target, snapshots, recovery_s).run()
        injected.append(outcome)
        if recovery.explain():
            return injected, recovery
    if faults:
        load.start_watchers()  # They show the history of each member, with the part that it has missed while it was down.
    return injected, load.finish(recovery_s)


class _Injection:
    """One run of a fault's command."""

    def __init__(self, load: Load, fault: Fault, target: Target, snapshots: Snapshots, recovery_s: float) -> None:
        self._load = load
        self._fault = fault
        self._target = target
        self._snapshots = snapshots
        self._recovery_s = recovery_s
        self._aim = Aim(load, load.members.all, Random(load.latest))
        self._usual: list[Symptom] = []
        """What the clients have noticed before the command, also because of the steps that lead to a moment."""
        self._term = 0
        self._hits: list[str] = []

    def run(self) -> tuple[Injected, Recovery]:
        load = self._load
        members = load.members
        outage = self._target.outage
        members.take_symptoms()
        load.sleep(CALM_S)
        load.wait(partial(members.have_ended, members.waited_s), self._recovery_s)  # A timeout takes longer than the calm.
        self._term = _read_term(members.list_up())
        with outage.reach(self._aim) if outage else nullcontext():
            with ExitStack() as stack:
                self._await_end(self._start(stack))
            load.sleep(CALM_S)
            recovery = load.recover(self._recovery_s)
        effects = _describe([symptom for symptom in members.take_symptoms() if symptom not in self._usual], members.all)
        if 0 < self._term < _read_term(members.list_up()):
            effects.append("the members held an election")
        receivers = self._snapshots.take_receivers()
        if outage and receivers:
            self._hits.append(outage.name)
        return Injected(self._fault.name, effects, receivers, self._hits), recovery

    def _start(self, stack: ExitStack) -> Popen[bytes]:
        """Start the command at its moment. It may run until the stack is closed."""
        load = self._load
        members = load.members
        moment = self._target.start
        with ExitStack() as until_known:
            with moment.reach(self._aim) if moment else nullcontext(False) as is_reached:
                self._usual = members.take_symptoms()
                can_hit = is_reached and not members.down
                event = load.log.reserve("fault", self._fault.name)
                until_known.callback(self._record, event)
                shell = stack.enter_context(run_fault_command(*self._fault, self._recovery_s, stop_load=load.stop))
                has_failed = can_hit and load.wait(lambda: members.down, AIM_S)
            if moment and can_hit and (has_failed or self._is_hanging()):
                self._hits.append(moment.name)
        return shell

    def _is_hanging(self) -> bool:
        """Whether a request that is open now will stall, as it does at a paused member."""
        members = self._load.members
        return not self._load.wait(partial(members.have_ended, members.waited_s), STALL_S)

    def _record(self, event: Entry) -> None:
        args = {"moment": self._hits[0]} if self._hits else {}
        self._load.log.settle(event, is_kept=True, **args)

    def _await_end(self, shell: Popen[bytes]) -> None:
        """Wait for the command. Until there was a snapshot, the others outrun each member that is away alone."""
        load = self._load
        outrun = self._target.outage and self._target.outage.during_outage
        done: set[Endpoint] = set()

        def list_to_outrun() -> list[Endpoint]:
            away = [*load.members.down.copy()]
            is_wanted = outrun and not self._snapshots.has_receivers
            return away if is_wanted and len(away) == 1 and away[0] not in done else []

        while load.wait(lambda: shell.poll() is not None or list_to_outrun()) and shell.poll() is None:
            if outrun and (away := list_to_outrun()):
                outrun(self._aim._replace(members=away))
                if load.members.down.issuperset(away):  # It was not cut short.
                    done.update(away)


def _read_term(members: Sequence[Endpoint]) -> int:
    """Return the term of the first member that responds. It is 0 for a store without Raft."""
    for member in members:
        with suppress(Failed):
            return member.client.fetch_status().term
    return 0


def _describe(symptoms: Sequence[Symptom], members: Sequence[Endpoint]) -> list[str]:
    """Return a sentence for each kind of symptom. Of a member's symptoms, only the gravest is named."""
    urls: dict[str, list[str]] = {}
    for member in members:
        if kind := next((each for each in SYMPTOMS if Symptom(member, each) in symptoms), None):
            urls.setdefault(kind, []).append(member.url)
    return [f"{kind} at {join_names(affected)}" for kind, affected in urls.items()]
