"""Reads stories and procedures, the user's own and those of procedures.yaml, and lays their steps out as a schedule.

A step follows the previous one after 10 s by default. A promotion, and the step after the start of a new voter, follow after
`member-join`. A start follows after `restart`, or after 2 s if the member has just been added.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from importlib.resources import files
from math import inf
from typing import NamedTuple

import yaml
from msgspec import structs

from kubeproof.conformance.outages.inputs.description import GivenStep, read_seconds
from kubeproof.conformance.outages.inputs.faults import (
    LAG,
    VERBS,
    Fault,
    Schedule,
    list_steps,
    plan_step,
    read_faults,
    read_lag,
    read_target,
    repeat_faults,
    require_few_variants,
)
from kubeproof.conformance.outages.inputs.growth import add_machines, list_free_names
from kubeproof.conformance.outages.inputs.lifecycle import bound_exit
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.membership import Membership
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import DATASTORE, ETCD, SERVING, Health
from kubeproof.conformance.outages.inputs.rollouts import ROLL_OUT, roll_out
from kubeproof.conformance.outages.inputs.serving import read_impairment
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.outages.inputs.versions import VERSIONED, parse_minor
from kubeproof.conformance.run.settings.configuration import Keys, convert, reject_key
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.impl.control_plane.cluster import API_SERVER

RUN = "run"
ALL_VERBS = tuple(dict.fromkeys([*VERBS, LAG, ROLL_OUT, *map(str, Action), RUN]))
OPTIONS = {
    "like": (Action.CREATE,),
    "to": (Action.SET_VERSION, RUN),
    "for": (*VERBS, LAG),
    "latency": (*[verb for verb, manner in VERBS.items() if manner.is_slow], LAG),
    "share": ("errors", "hang"),
    "checks": ("errors", "hang"),
    "needs": (*Action, "restart", RUN),
    "ignore-refusal": tuple(action for action in Action if action.changes_members),
}
"""The keys that only some verbs take."""
FIELDS = {field.encode_name: field.name for field in structs.fields(GivenStep)}
PAUSE_S = 10.0
"""The usual time between two steps. It exceeds the 5 s for which etcd wants its members connected before a change."""
FIRST_START_S = 2.0
"""The time from the addition of a member to its start."""
INSTANT = (Action.CREATE, Action.SET_VERSION)
"""These change nothing that runs, so they need no pause."""
STEPS_MAX = 100
LEARNERS_SINCE = 29
"""Before this version, kubeadm adds a voter (the feature gate EtcdLearnerMode)."""


class Procedure(NamedTuple):
    """The steps and faults of a procedure or a story, at the times that they have if none has to wait."""

    name: str
    entries: Schedule
    origin: str = ""
    """Why a shipped one was chosen."""
    is_requested: bool = True
    """Whether the user has asked for it, so that it has to reach its end."""


@cache
def load_shipped() -> Mapping[str, Sequence[GivenStep]]:
    """Return the shipped procedures by their names."""
    text = files(__package__).joinpath("procedures.yaml").read_text(encoding="utf-8")
    return convert(yaml.safe_load(text), dict[str, list[GivenStep]])


def read_procedure(
    plane: Plane, name: str, steps: Sequence[GivenStep], keys: Keys, *, is_story: bool = False, has_caches: bool = False
) -> Procedure:
    """Read a list of steps. Those of a story have fixed times, and the others wait for each other. Raises InvalidKey.

    Only an engine that `has_caches` takes the verb `lag`.
    """
    is_maintenance = not is_story or any(verb not in (*VERBS, LAG, ROLL_OUT) for step in steps for verb in _list_verbs(step))
    reader = _Reader(plane, is_maintenance=is_maintenance)
    for number, step in enumerate(steps):
        if step.lag and not has_caches:
            problem = "the table of outages has no bound for a lagging API server: give this file to `kubeproof explore sweep`"
            raise reject_key((*keys, number, LAG), problem)
        reader.read(step, (*keys, number), is_story=is_story)
    if not reader.entries:
        raise reject_key(keys, f"expected steps, such as {'{at: 0s, lose: cp-1}' if is_story else '{remove-member: cp-1}'}")
    entries = tuple(sorted(reader.entries, key=lambda entry: entry.start))
    require_few_variants(reader.plane, entries, keys)
    return Procedure(name, entries)


def lay_out(plane: Plane, entries: Schedule) -> Schedule:
    """Return the schedule of some entries: a stop also becomes a fault, and a start ends the faults of its processes."""
    plane = add_machines(plane, list_steps(entries))
    first = next((entry.start for entry in entries if entry.is_ordered), inf)
    schedule: list[Fault] = []
    for entry in entries:
        step = entry.step
        if step and step.action is Action.START:
            schedule = [part for fault in schedule for part in _end_fault(plane, fault, entry, first)]
        schedule.append(entry)
        if step and step.action is Action.STOP:
            schedule.append(Fault(Manner.GRACEFUL, entry.hosts, step.component, entry.start, is_ordered=entry.is_ordered))
    return tuple(schedule)


def _end_fault(plane: Plane, fault: Fault, start: Fault, first: float) -> Iterator[Fault]:
    """Yield what a start leaves of a fault. A procedure repairs no machine that fails after its `first` step."""
    assert start.step
    host = start.step.host
    component = start.step.component
    is_meant = fault.hits(host, component) if component else host in fault.hosts
    if start.step.is_restart and not fault.manner.is_graceful:
        is_meant = False
    is_accident = start.is_ordered and not fault.is_ordered and fault.start >= first
    if not is_meant or is_accident or fault.end < inf or not fault.manner.ends_processes:
        yield fault
        return
    if others := tuple(other for other in fault.hosts if other != host):
        yield fault._replace(hosts=others)
    yield fault._replace(hosts=(host,), end=start.start, is_ordered=start.is_ordered)
    if component and fault.component is None:
        yield from (fault._replace(hosts=(host,), component=own) for own in plane.list_components(host) if own != component)


def _list_verbs(step: GivenStep) -> list[str]:
    return [verb for verb in ALL_VERBS if getattr(step, FIELDS[verb])]


def _read_verb(step: GivenStep, keys: Keys) -> str:
    verbs = _list_verbs(step)
    if len(verbs) != 1:
        raise reject_key(keys, f"expected one of {', '.join(ALL_VERBS)}, got {len(verbs)}")
    for key, takers in OPTIONS.items():
        if getattr(step, FIELDS[key]) and verbs[0] not in takers:
            raise reject_key((*keys, key), f"expected this key only with {', '.join(takers)}")
    return verbs[0]


class _Reader:
    """Collects the entries of one list of steps. Its plane has the machines that these have created."""

    def __init__(self, plane: Plane, *, is_maintenance: bool) -> None:
        self.plane = plane
        self.entries: list[Fault] = []
        self._is_maintenance = is_maintenance
        self._now = 0.0
        self._due: float | None = None
        """The time of the next entry, if one is given."""
        self._exited = 0.0
        """By when the API servers have exited that the procedure has started again."""

    def read(self, given: GivenStep, keys: Keys, *, is_story: bool) -> None:
        """Add one of the user's steps."""
        if given.at and (given.after is not None or not is_story):
            raise reject_key((*keys, "at"), "expected either `at` in a story, or `after` for the time since the step before")
        if is_story and not given.run and (given.needs or given.ignore_refusal):
            raise reject_key(keys, "expected `needs` and `ignore-refusal` only in `procedures`: no step of a story waits")
        self._due = None
        self._now = max(self._now, self._exited)
        if given.after is not None:
            self._due = self._now + self._read_pause(given.after, keys)
        elif is_story:
            self._due = read_seconds(given.at, (*keys, "at"))
        before = len(self.entries)
        self._read(given, keys, is_ordered=not is_story)
        if given.every is not None or given.times is not None:
            self.entries += repeat_faults(self.entries[before:], given, keys)
        if given.to and not any(step.action is Action.SET_VERSION for step in list_steps(tuple(self.entries[before:]))):
            raise reject_key((*keys, "to"), "expected this key only with a procedure that joins or upgrades a node")

    def _read_pause(self, after: str | float, keys: Keys) -> float:
        named = {name.replace("_", "-"): seconds for name, seconds in self.plane.durations._asdict().items()}
        return named[str(after)] if after in named else read_seconds(after, (*keys, "after"))

    def _read(self, given: GivenStep, keys: Keys, *, is_ordered: bool) -> None:
        verb = _read_verb(given, keys)
        targets = getattr(given, FIELDS[verb])
        restarts = verb == "restart" or (verb == "stop" and given.length is not None)
        has_machines = not any(target.startswith("leader ") for target in targets)
        if verb == RUN:
            for target in targets:
                self._run(target, given, keys)
                self._now = max(self._now, self._exited)
        elif verb == LAG:
            time = self._advance(PAUSE_S)
            self.entries += [fault.delay(time) for fault in read_lag(self.plane, given, keys)]
        elif verb == ROLL_OUT:
            if is_ordered:
                raise reject_key((*keys, verb), "expected this verb only in `stories`")
            time = self._advance(PAUSE_S)
            self.entries += [fault.delay(time) for target in targets for fault in roll_out(self.plane, target, (*keys, verb))]
        elif restarts and is_ordered and has_machines:
            self._add_steps(Action.STOP, targets, given, (*keys, verb), is_ordered=True)
            if given.length is not None:
                self._due = self._now + read_seconds(given.length, (*keys, "for"))
            self._add_steps(Action.START, targets, GivenStep(restart=targets), (*keys, verb), is_ordered=True)
        elif verb not in VERBS or (verb == "stop" and self._is_maintenance and has_machines and not restarts):
            self._add_steps(Action(verb), targets, given, (*keys, verb), is_ordered=is_ordered)
        else:
            time = self._advance(PAUSE_S)
            if VERBS[verb].fails_requests:
                faults = [fault for target in targets for fault in read_impairment(self.plane, given, verb, target, keys)]
            else:
                voters = Membership(self.plane, tuple(self.entries)).find_members(time).voters if given.partition else ()
                faults = [*read_faults(self.plane, given, verb, voters, keys)]
            self.entries += [fault.delay(time)._replace(is_ordered=is_ordered) for fault in faults]

    def _advance(self, usual_s: float) -> float:
        """Return the time of the next entry. The first one that has an effect needs no pause."""
        if self._due is not None:
            self._now = self._due
        elif any(entry.step is None or entry.step.action not in INSTANT for entry in self.entries):
            self._now += usual_s
        self._due = None
        return self._now

    def _choose_pause(self, action: Action) -> float:
        last = self.entries[-1].step if self.entries else None
        match action:
            case _ if action in INSTANT:
                return 0.0
            case Action.PROMOTE:
                return self.plane.durations.member_join
            case Action.START:
                return FIRST_START_S if last and last.action.adds_member else self.plane.durations.restart
        actions = [step.action for step in list_steps(tuple(self.entries)) if step.action not in INSTANT]
        if actions[-2:] == [Action.ADD_VOTER, Action.START]:
            return max(PAUSE_S, self.plane.durations.member_join)
        return PAUSE_S

    def _add_steps(self, action: Action, targets: Sequence[str], given: GivenStep, keys: Keys, *, is_ordered: bool) -> None:
        time = self._advance(self._choose_pause(action))
        for target in targets:
            for step in self._resolve(action, target, given, keys):
                if any(own.creates and own.start > time and own.hosts[0] in (step.host, step.value) for own in self.entries):
                    raise reject_key(keys, "expected this step after the `create` of its machine")
                planned = step._replace(needs_api=bool(given.needs), ignores_refusal=given.ignore_refusal)
                if action is Action.START and (given.restart or self._has_stopped_component(step)):
                    planned = planned._replace(is_restart=True)
                if is_ordered and step.starts(API_SERVER):
                    self._await_exit(step.host)
                self.entries.append(plan_step(planned, time)._replace(is_ordered=is_ordered))
                self.plane = add_machines(self.plane, [step])
                if len(self.entries) > STEPS_MAX:
                    raise reject_key(keys, f"expected at most {STEPS_MAX} steps, with those of each `run` and each machine")

    def _await_exit(self, host: str) -> None:
        """Let the user's next step wait for the exit of a stopped API server, since its start does."""
        server = self.plane.get(host, API_SERVER)
        for entry in self.entries:
            step = entry.step
            if server and step and step.action is Action.STOP and step.host == host and step.component in (None, API_SERVER):
                _, most_s = bound_exit(server.timers)
                self._exited = max(self._exited, entry.start + most_s)

    def _has_stopped_component(self, start: Step) -> bool:
        """Whether the last step on a machine, apart from those for other components, has stopped just this component."""
        for step in reversed(list_steps(tuple(self.entries))):
            if step.host == start.host and step.component in (None, start.component) and step.action is not Action.SET_VERSION:
                return step.action is Action.STOP and step.component is not None
        return False

    def _resolve(self, action: Action, target: str, given: GivenStep, keys: Keys) -> Iterator[Step]:
        if action is Action.CREATE:
            if target in self.plane.by_name or not re.fullmatch(r"\w[\w.-]*", target):
                raise reject_key(keys, f"expected a name that no machine has, got {target!r}")
            like = self._find_node(given.like, (*keys[:-1], "like"))
            yield Step(action, target, value=like)
            yield from (upgrade._replace(host=target) for upgrade in self._list_upgrades(like))
            return
        if action.adds_member and " " not in target:
            self._find_node(target, keys)
        hosts, component = read_target(self.plane, target, keys)
        if not hosts:
            raise reject_key(keys, "expected a machine: each is tried as the leader anyway")
        value = ""
        if action is Action.SET_VERSION:
            if self.plane.version.minor is None:
                raise reject_key(keys, "expected `release` in this file, as the version before this step")
            try:
                value = f"1.{parse_minor(given.to or '')}"
            except ValueError as error:
                raise reject_key((*keys[:-1], "to"), str(error)) from None
        for host in hosts:
            step = Step(action, host, component, value)
            if expected := self._find_lack(step) or self._find_defect(step):
                raise reject_key(keys, f"expected {expected}, got {target!r}")
            yield step if action in (Action.STOP, Action.START, Action.SET_VERSION) else step._replace(component=None)

    def _list_upgrades(self, host: str) -> list[Step]:
        """Return the steps that have set versions on a machine until now."""
        steps = Membership(self.plane, tuple(self.entries)).steps
        return [step for time, step in steps if time <= self._now and step.action is Action.SET_VERSION and step.host == host]

    def _find_node(self, name: str | None, keys: Keys) -> str:
        """Return the machine of the control plane with some name, or else the first."""
        plane = self.plane
        nodes = [
            *dict.fromkeys(host for component in (*SERVING, ETCD) for host in plane.list_hosts(component) if host != DATASTORE)
        ]
        if name and name not in nodes:
            raise reject_key(keys, f"expected one of {', '.join(nodes)}, got {name!r} (a new machine needs `create` first)")
        return name or nodes[0]

    def _find_lack(self, step: Step) -> str:
        """Return what a step would need to apply to its machine, if anything."""
        plane = self.plane
        if step.action.changes_members or step.action is Action.MOVE_LEADER:
            if not plane.get(step.host, ETCD) or step.host == DATASTORE or step.component not in (None, ETCD):
                return "a machine with etcd (a new one has the processes of the machine in `like`)"
        elif step.action.changes_backends:
            is_balanced = plane.endpoint.is_balancing or plane.node_endpoint.is_balancing
            if not is_balanced or not plane.get(step.host, API_SERVER):
                return "an API server behind an endpoint of the kind balancer, vip, local or dns"
        elif step.action is Action.SET_VERSION and step.component not in (None, *VERSIONED):
            return "a component of Kubernetes"
        return ""

    def _find_defect(self, step: Step) -> str:
        member = self.plane.get(step.host, ETCD)
        if step.action.adds_member and member and member.health is not Health.UP:
            return "a new machine, from `create`, since what is down in the input stays down"
        return ""

    def _run(self, target: str, given: GivenStep, keys: Keys) -> None:
        """Add the steps of a shipped procedure."""
        name, _, place = target.partition(" on ")
        if name not in load_shipped():
            raise reject_key((*keys, RUN), explain_unknown_value(name, load_shipped()))
        if name == "kubeadm-join" and (self.plane.version.minor or inf) < LEARNERS_SINCE:
            name = "kubeadm-join-voter"
        hosts = dict(zip(("NEW", "OTHER"), list_free_names(self.plane), strict=False))
        hosts["NODE"] = self._find_node(place, (*keys, RUN))
        before = len(self.entries)
        for shipped in load_shipped()[name]:
            if step := self._adapt(shipped, hosts, given):
                if step.after is not None and len(self.entries) > before:
                    self._due = self._now + self._read_pause(step.after, keys)
                self._read(step, keys, is_ordered=True)

    def _adapt(self, shipped: GivenStep, hosts: Mapping[str, str], run: GivenStep) -> GivenStep | None:
        """Return a shipped step for the user's machines, unless it does not apply to them."""
        [verb] = _list_verbs(shipped)
        targets = []
        for target in getattr(shipped, FIELDS[verb]):
            component, word, placeholder = target.rpartition(" on ")
            host = hosts[placeholder]
            if verb != RUN and component and not self.plane.get(host, component):
                continue
            if verb in (RUN, *VERBS) or not self._find_lack(Step(Action(verb), host)):
                targets.append(f"{component}{word}{host}")
        if not targets or (verb == Action.SET_VERSION and run.to is None):
            return None
        # A machine that has begun to join needs no controller for the rest.
        needs = None if verb in (Action.START, Action.PROMOTE, Action.SET_VERSION) else run.needs
        return structs.replace(
            shipped,
            **{FIELDS[verb]: targets},
            like=shipped.like and hosts[shipped.like],
            to=run.to if verb in OPTIONS["to"] else None,
            needs=shipped.needs or needs,
        )
