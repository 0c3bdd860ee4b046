"""Enumerates the faults worth injecting into an operator, from the records of its earlier runs.

Some faults apply at each write of the operator (a *point*): it is killed before or after the write, or the write is rejected.
Others apply to a step of the plan: a watch stalls, or the operator restarts on a stale API server. Only faults that fit all
fault-free runs are listed, and those that cannot lead to anything new are omitted. campaign.py runs a test for each.

`SENTENCES` says what each kind of fault means, `NOUNS` names it in a few words, and `describe` words a fault for reports.
A *rest* is a moment within a step at which the cluster is idle until its next timer.

The built-in controllers run in two different orders. The names of the tests with the second order end in `(reverse)`. After
`hold` and `lag`, the delayed events arrive one by one, and in a second test named `in one batch` they arrive together.

Requests for Leases get only the faults whose names start with `lease-`. If the operator ignores a step (`never_acts`), no fault
spans that step and the one before it.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.operators.harness.control_plane.replacement import CRON_JOBS
from kubeproof.conformance.operators.harness.inputs import (
    ANY_NAME,
    AT_REQUESTS,
    AT_WRITES,
    DETOURS,
    ERRORS_S,
    OF_LEADERSHIP,
    THE_OPERATOR,
    Fault,
    FaultKind,
    Operator,
    Point,
)
from kubeproof.conformance.operators.harness.record import USER, Record, RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

AT_STEPS: tuple[FaultKind, ...] = ("hold", "expire", "down")
SCHEDULED = ("jobs.batch", "cronjobs.batch/status")
"""What the CronJob controller writes."""
RESTS_MAX = 2
"""A frozen component also resumes at the first so many rests within a step. Later ones repeat them for the next pod."""
SENTENCES: dict[FaultKind, str] = {
    "kill-before": "{title} is killed before it {writes}",
    "kill-after": "{title} is killed after it {writes}",
    "reject": "the API server responds with 500 when {title} tries to {write}",
    "lose-response": "{title} {writes}, but the API server responds with 504",
    "lag": "all watches of {title} lag once it {writes}",
    "pause": "the leader is paused while it {writes}, another replica takes over, and the write arrives a step later",
    "outage": "{title} is killed after it {writes}, and the cluster goes on without a leader for a time",
    "freeze": "the idle leader is paused before {steps}, another replica takes over, and the former leader resumes {moment}",
    "lease-hangs": "{title}'s requests for its Lease get no response, and {steps} is taken when that has expired",
    "lease-fails": "{title}'s requests for its Lease fail with 503, and {steps} is taken when that has expired",
    "lease-lost": "a standby gets the Lease of the running leader, and {steps} is taken when that must have stepped down",
    "standby": "a second replica waits as a standby during all steps, and then gets SIGTERM",
    "handover": "the leader gets SIGTERM {interruption}",
    "replicas": "several replicas without an election act on all steps",
    "hold": "{title}'s watch of {resource} stalls during {steps}",
    "expire": "{title}'s watches miss {steps}, and end with 410 Gone",
    "down": "{title} is down during {steps}",
    "stale-restart": "after {steps} {title} restarts on an API server that has observed {changes} of {resource}",
    "fail-read": "the API server responds with 500 when {title} tries to {write}",
    "next-step": "the next step is taken just before {title} {writes}",
    "upgrade": "{title} is upgraded after {occasion}",
    "touch": "a write of another party lands just before {title} {writes}",
    "edit-child": "after {steps} another party edits a {child} that {title} has created",
    "delete-child": "after {steps} another party deletes a {child} that {title} has created",
    "reuse-name": "the object of {steps} is not changed, but deleted and created again with that change",
    "foreground": "the object of {steps} is deleted in the foreground",
    "delete-namespace": "the object of {steps} is deleted with its namespace",
    "resync": "after {steps} objects get new resourceVersions, without any other change",
    "unavailable": "all requests fail with 503 for {seconds} s once {title} tries to {write}",
    "forbidden": "all requests are denied with 403 for {seconds} s once {title} tries to {write}",
}
NOUNS: dict[FaultKind, str] = {
    "kill-before": "a crash before a write",
    "kill-after": "a crash after a write",
    "reject": "a failed write",
    "lose-response": "a lost response",
    "lag": "lagging watches",
    "pause": "a late write of a former leader",
    "outage": "a time without a leader",
    "freeze": "a former leader that resumes",
    "lease-hangs": "hanging Lease requests",
    "lease-fails": "failing Lease requests",
    "lease-lost": "a lost Lease",
    "standby": "a standby",
    "handover": "a clean shutdown of the leader",
    "replicas": "several active replicas",
    "hold": "a stalled watch",
    "expire": "expired watches",
    "down": "downtime during a step",
    "stale-restart": "a restart with a stale list",
    "fail-read": "a failed read",
    "next-step": "a user's change during a reconcile",
    "upgrade": "an upgrade",
    "touch": "a concurrent write",
    "edit-child": "an edit of an object that it has created",
    "delete-child": "a deletion of an object that it has created",
    "reuse-name": "a new object with an old name",
    "foreground": "a foreground deletion",
    "delete-namespace": "a deleted namespace",
    "resync": "a resync",
    "unavailable": "an unavailable API server",
    "forbidden": "temporarily denied requests",
}


def name_kinds(kinds: str) -> str:
    """Say in words what `kill-after + reject` and the like stand for."""
    nouns: dict[str, str] = {str(kind): noun for kind, noun in NOUNS.items()}
    return " followed by ".join(nouns.get(kind, kind) for kind in kinds.split(" + "))


def describe_all(faults: Iterable[Fault], kinds: Mapping[str, str], title: str) -> str:
    """Describe the faults of one test. The text is empty if it has none."""
    return ", then ".join(describe(fault, kinds, title) for fault in faults)


def describe_write_at(point: Point, kinds: Mapping[str, str]) -> str:
    """Describe a write, as in "create ConfigMap a in step 1"."""
    return f"{point.verb} {_describe_target(point, kinds, 'write')} {_describe_time(point)}"


def describe(fault: Fault, kinds: Mapping[str, str], title: str = THE_OPERATOR) -> str:
    """Describe a fault in a sentence, without capital and full stop. `kinds` maps resources to their kinds."""
    write = writes = ""
    if point := fault.point:
        verb = point.verb.removesuffix("collection")
        rest = f"{_describe_target(point, kinds, 'request' if fault.kind in AT_REQUESTS else 'write')} {_describe_time(point)}"
        write = f"{verb} {rest}"
        writes = f"{verb}{'es' if verb == 'patch' else 's'} {rest}"
    steps = f"step {fault.step}" if fault.span == 1 else f"steps {fault.step} to {fault.step + fault.span - 1}"
    changes = {0: "no change", 1: "only the first change"}.get(fault.changes, f"only the first {fault.changes} changes")
    moment = f"in idle period {fault.rest} of the step" if fault.rest else "at the end of the step"
    if fault.resource:
        moment += f", while its watch of {fault.resource} lags"
    sentence = SENTENCES[fault.kind].format(
        title=title,
        moment=moment,
        occasion=f"it {writes}" if writes else steps,
        interruption=f"while it {writes}" if writes else f"before {steps}, which is taken before another replica takes over",
        write=write,
        writes=writes,
        steps=steps,
        resource=fault.resource,
        changes=changes,
        child=kinds.get(fault.resource, fault.resource),
        seconds=ERRORS_S,
    )
    if fault.is_evicted:
        sentence += ", and its Pod stays with the phase Failed, since its kubelet has evicted it"
    if fault.is_batch:
        sentence += ", and the events then arrive in one batch"
    if fault.is_at_restart:
        sentence += ", after a restart"
    if fault.with_status:
        sentence += ", with the status that followed"
    return sentence


def _describe_time(point: Point) -> str:
    return f"in step {point.step}" if point.step else "during start-up"


def _describe_target(point: Point, kinds: Mapping[str, str], noun: str) -> str:
    resource, _, subresource = point.resource.partition("/")
    kind = kinds.get(resource, resource)
    part = f"the {subresource} of " if subresource else ""
    if point.name == ANY_NAME:
        return f"{part}any {kind} ({noun} {point.number})"
    namespace, _, name = point.name.rpartition("/")
    ordinal = f" ({noun} {point.number})" if point.number > 1 else ""
    return f"{part}{format_object_name(kind, name, namespace)}{ordinal}"


def list_single_faults(operator: Operator, records: Sequence[Record]) -> list[Fault]:
    """Return the faults that apply to all of these fault-free runs, the simplest kinds first."""
    points = [*filter(None, find_common([_list_points(record) for record in records]))]
    at_steps = [[*_generate_step_faults(operator, record)] for record in records]
    common = [fault for fault in at_steps[0] if all(fault in other for other in at_steps[1:])]
    return [*_generate_write_faults(operator, points, records[0]), *common]


def list_upgrades(operator: Operator, records: Sequence[Record]) -> list[Fault]:
    """Return the upgrades after each step, and after each write that the older version has made in all of these runs."""
    runs = [[write.point for write in record.writes if write.point and write.replica == 1] for record in records]
    at_steps = [Fault("upgrade", number) for number, step in enumerate(operator.steps, 1) if step.rests]
    return [*at_steps, *(Fault("upgrade", point.step, point) for point in find_common(runs) if point)]


def find_common(runs: Sequence[Sequence[Point]]) -> Iterator[Point | None]:
    """Yield for each point of the first run the name by which all runs have it, or None."""
    others = [{name for names in _name_points(run) for name in names} for run in runs[1:]]
    for names in _name_points(runs[0]):
        yield next((name for name in names if all(name in other for other in others)), None)


def list_second_faults(operator: Operator, record: Record) -> list[Fault]:
    """Return the faults that can follow the one of a test, including those at the writes of the operator's recovery."""
    (first,) = record.test.faults
    (position,) = record.reached
    if position is None or first.kind in (*DETOURS, *OF_LEADERSHIP, "replicas"):
        return []
    points = [write.point for write in record.writes[position:] if write.point]
    last = first.step + first.span - 1
    later = []
    for fault in _generate_step_faults(operator, record):
        # A stale restart happens after its step, so it can follow another kind of fault in the same step.
        is_at_end = fault.kind == "stale-restart" and first.kind != "stale-restart"
        if fault.step > last or (fault.step == last and is_at_end):
            later.append(fault)
    return [*_generate_write_faults(operator, points, record), *later]


def is_scheduled(point: Point) -> bool:
    """Whether a write may be one of the CronJob controller."""
    return point.resource in SCHEDULED


def find_stale_position(writes: Sequence[RecordedWrite], fault: Fault) -> int | None:
    """Return the index of the first write that the API server of a stale restart lacks, or None if there are too few."""
    own = [index for index, write in enumerate(writes) if write.key.resource == fault.resource]
    essential = [index for index in own if _is_essential(writes[index])]
    if fault.changes >= len(essential):
        return None
    if fault.with_status or not fault.changes:
        return essential[fault.changes]
    return own[own.index(essential[fault.changes - 1]) + 1]


def _list_points(record: Record) -> list[Point]:
    return [write.point for write in record.writes if write.point]


def _name_points(points: Iterable[Point]) -> Iterator[tuple[Point, Point]]:
    """Yield each point with and without its object's name, since an operator may invent another name in each run."""
    counts = Counter[Point]()
    for point in points:
        unnamed = point._replace(name=ANY_NAME, number=0)
        counts[unnamed] += 1
        yield point, unnamed._replace(number=counts[unnamed])


def _generate_write_faults(operator: Operator, points: Sequence[Point], record: Record) -> Iterator[Fault]:
    positions = [position for position, write in enumerate(record.writes) if write.point]
    pairs = zip(positions, _name_points(_list_points(record)), strict=True)
    position_of = {point: position for position, pair in pairs for point in pair}
    for kind in AT_WRITES:
        for point in points:
            if _can_differ(kind, position_of[point], operator, record):
                yield Fault(kind, point.step, point)


def _can_differ(kind: FaultKind, position: int, operator: Operator, record: Record) -> bool:
    """Whether a fault at a write can lead to something that no other fault leads to."""
    write = record.writes[position]
    assert write.point
    rests = [count for step, count in record.rests if step == write.step]
    if kind == "pause":
        return record.elects_leader and not record.has_lock_for_life
    if kind == "outage":
        # After `kill-after`, too, the built-in components do all that needs no timer before the next replica starts.
        is_timed = any(position < count < rests[-1] for count in rests)
        return is_timed or (write.controller == CRON_JOBS and is_scheduled(write.point))
    if kind == "kill-before" and operator.replaces:
        # It leaves the same objects as `kill-after` at the previous write, unless a step or a timer came between them. An
        # operator may also have changed something outside of the cluster meanwhile.
        since = max((count for _, count in record.rests if count <= position), default=0)
        return not any(earlier.point for earlier in record.writes[since:position])
    return True


def _generate_freezes(operator: Operator, record: Record) -> Iterator[Fault]:
    """Yield the freezes of the leader for each step: without lag, and with lag on each watch that has events in it."""
    if not record.elects_leader or record.has_lock_for_life or record.fixed_ports:
        return
    for step in range(1, len(operator.steps) + 1):
        written = {write.key.resource for write in record.writes if write.step == step}
        resources = sorted(resource for resource in written if (step, resource) in record.observed)
        if not resources:
            continue  # The former leader would learn nothing, and stay idle.
        # A single watch cannot be behind others.
        lagging = resources if len(resources) > 1 else []
        rests = sum(rest_step == step for rest_step, _ in record.rests)
        within = range(1, min(rests, RESTS_MAX + 1)) if operator.replaces else ()
        yield Fault("freeze", step)
        for rest in (*within, 0):
            yield from (Fault("freeze", step, resource=resource, rest=rest) for resource in lagging)


def _generate_step_faults(operator: Operator, record: Record) -> Iterator[Fault]:
    steps = len(operator.steps)
    watched = sorted((step, resource) for step, resource in record.observed if step > 0)
    for kind in AT_STEPS:
        if kind == "hold":
            targets = watched
        elif kind == "down" or watched:
            targets = [(step, "") for step in range(1, steps + 1)]
        else:
            continue  # An operator that only polls has no watches to expire.
        for step, resource in targets:
            for span in (1, 2):
                if step + span - 1 <= steps:
                    yield Fault(kind, step, resource=resource, span=span)
    for resource, since in sorted(record.stale_lists.items()):
        for fault in _generate_stale_restarts(steps, record.writes, resource):
            if fault.step >= since and operator.steps[fault.step - 1].rests:
                yield fault
    yield from _generate_freezes(operator, record)


def _generate_stale_restarts(steps: int, writes: Sequence[RecordedWrite], resource: str) -> Iterator[Fault]:
    """Yield the restarts on an API server that is behind in one resource, without duplicates.

    After each step, the server may be back at that step's start. For a resource that the user writes, it may also be at any
    earlier version after the last step.
    """
    own = [write for write in writes if write.key.resource == resource]
    essential = [write for write in own if _is_essential(write)]
    wanted = [
        (step, sum(write.step < step for write in essential), True) for step in sorted({write.step for write in essential} - {0})
    ]
    if any(write.actor == USER for write in own):
        wanted += [(steps, changes, with_status) for changes in range(len(essential)) for with_status in (False, True)]
    found: dict[tuple[int, int | None], Fault] = {}
    for step, changes, with_status in wanted:
        fault = Fault("stale-restart", step, resource=resource, changes=changes, with_status=with_status)
        position = find_stale_position(own, fault)
        plain = fault._replace(with_status=False)
        found.setdefault((step, position), plain if find_stale_position(own, plain) == position else fault)
    yield from found.values()


def _is_essential(write: RecordedWrite) -> bool:
    """Whether a write changes more than the status."""
    if not (write.old and write.new):
        return True
    old, new = (
        value | {"status": None, "metadata": value["metadata"] | {"resourceVersion": None, "managedFields": None}}
        for value in (write.old, write.new)
    )
    return old != new
