"""The controllers of coordinated leader election: two in kube-apiserver, and one in each candidate.

They send the requests for the decisions of impl/election/coordinator.py. Each reads the wall clock of its own machine.
"""

from collections.abc import Callable, Generator, Iterator
from functools import partial
from http import HTTPStatus

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.lease_candidate import parse_version
from kubeproof.impl.client.candidate import NAMESPACE, decode_record, encode_record
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, no_keys, sent, sent_unless_gone
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Start
from kubeproof.impl.client.requests import LEASES, Object, Resource, create, delete_by_name, get, replace
from kubeproof.impl.client.times import MICROS, micro_timestamp, seconds
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.election import LeaderElectionRecord
from kubeproof.impl.election.candidacy import OLDEST_EMULATION_VERSION, RENEWAL_S, LeaseCandidate
from kubeproof.impl.election.coordinator import Coordinator

CONTROLLER = "leader-election-controller"
"""The name of the controller, and of the Lease with which the API servers choose the one that runs it."""
LEASE_CANDIDATES = Resource("/apis/coordination.k8s.io/v1beta1", "leasecandidates")
COLLECTION_PERIOD_S = 1800
AS_RELEASED = Coordinator()

Clock = Callable[[], float]


def make_coordinator(clock: Clock, coordinator: Coordinator = AS_RELEASED) -> Start:
    """Return the starter of the API server's controllers. The ticks of `coordinator` are seconds."""
    coordinator = coordinator.scale(MICROS)
    watches = (Watched(LEASES), Watched(LEASE_CANDIDATES, _list_elections))
    election = Controller(CONTROLLER, watches, partial(_elect, coordinator, clock), expects=())
    collector = Controller(
        "leasecandidate-garbage-collector",
        (Watched(LEASE_CANDIDATES, no_keys),),
        partial(_collect, coordinator, clock),
        starts=(None,),
        expects=(),
    )
    return partial(ControllerManager, (election, collector), user_agent="kube-apiserver")


def make_candidacy(clock: Clock, lease: str, identity: str, binary_version: str, emulation_version: str) -> Start:
    """Return the starter of the controller that maintains the LeaseCandidate of a process, whether that is the leader or not."""
    spec = {
        "leaseName": lease,
        "binaryVersion": binary_version,
        "emulationVersion": emulation_version,
        "strategy": OLDEST_EMULATION_VERSION,
    }
    own = Watched(LEASE_CANDIDATES, _list_pinged, f"fieldSelector=metadata.name={identity}")
    controller = Controller("leasecandidate", (own,), partial(_renew, clock, spec), starts=(Key(NAMESPACE, identity),))
    return partial(ControllerManager, (controller,), user_agent=lease)


def _list_elections(_view: View, change: Change) -> Iterator[Key]:
    # A controller that starts while all candidates are pinged still gets the key of the Lease, if that exists.
    if not _decode_candidate(change.value).is_pinged:
        yield Key(change.value["metadata"]["namespace"], change.value["spec"]["leaseName"])


def _list_pinged(_view: View, change: Change) -> Iterator[Key]:
    if change.new and _decode_candidate(change.new).is_pinged:
        yield key_of(change.new)


def _elect(coordinator: Coordinator, clock: Clock, view: View, _memory: None, key: Key, _now: float) -> Step:
    started = clock()
    in_namespace = view.select(LEASE_CANDIDATES, by_namespace, key.namespace)
    candidates = {each["metadata"]["name"]: each for each in in_namespace if each["spec"]["leaseName"] == key.name}
    cached = view.get(LEASES, key)
    record = decode_record(cached["spec"], MICROS) if cached else None
    plan = coordinator.plan(record, [*map(_decode_candidate, candidates.values())], _count_ticks(started))
    for name in plan.pings:
        response = yield _set_time(candidates[name], "pingTime", started)
        if response.code >= HTTPStatus.INTERNAL_SERVER_ERROR:
            break  # The real pings are concurrent, so they time out together.
    requeues = plan.requeues
    if plan.grant:
        try:
            yield from _grant(coordinator, clock, key, plan.grant)
        except Failed:
            requeues = coordinator.requeue_after_error
    return Next(after_s=max(0, clock() - started) + coordinator.requeue_interval / MICROS) if requeues else None


def _grant(coordinator: Coordinator, clock: Clock, key: Key, grant: LeaderElectionRecord) -> Generator[Request, Response]:
    """Create or update the Lease after an election. Raises Failed."""
    response = yield create(LEASES.path(key.namespace), {"metadata": {"name": key.name}, "spec": encode_record(grant, MICROS)})
    if response.code == HTTPStatus.CREATED:
        return
    if response.code != HTTPStatus.CONFLICT:
        raise Failed(f"cannot create Lease {key.name}")
    lease = yield from sent(get(LEASES.path(*key)))
    old = decode_record(lease["spec"], MICROS)
    new = coordinator.assign(old, grant, _count_ticks(clock()))
    if new != old:
        yield from sent(replace(LEASES.path(*key), lease | {"spec": encode_record(new, MICROS)}))


def _collect(coordinator: Coordinator, clock: Clock, view: View, _memory: None, _key: None, _now: float) -> Step:
    def is_abandoned(value: Object) -> bool:
        return coordinator.is_abandoned(_decode_candidate(value), _count_ticks(clock()))

    for cached in filter(is_abandoned, view.all(LEASE_CANDIDATES)):
        path = LEASE_CANDIDATES.path(*key_of(cached))
        latest = yield get(path)
        if latest.code == HTTPStatus.OK and is_abandoned(latest.body):
            yield delete_by_name(path)
    return Next(after_s=COLLECTION_PERIOD_S)


def _renew(clock: Clock, spec: Object, _view: View, _memory: None, key: Key, _now: float) -> Step:
    found = yield from sent_unless_gone(get(LEASE_CANDIDATES.path(*key)))
    if found:
        yield from sent(_set_time(found, "renewTime", clock()))
    else:
        new = {"metadata": {"name": key.name}, "spec": spec | {"renewTime": micro_timestamp(clock())}}
        yield from sent(create(LEASE_CANDIDATES.path(key.namespace), new))
    return Next(after_s=RENEWAL_S)


def _set_time(value: Object, field: str, time: float) -> Request:
    return replace(LEASE_CANDIDATES.path(*key_of(value)), value | {"spec": value["spec"] | {field: micro_timestamp(time)}})


def _decode_candidate(value: Object) -> LeaseCandidate:
    spec = value["spec"]
    return LeaseCandidate(
        name=value["metadata"]["name"],
        renew_time=_count_ticks(seconds(spec["renewTime"])) if spec.get("renewTime") else 0,
        ping_time=_count_ticks(seconds(spec["pingTime"])) if spec.get("pingTime") else None,
        emulation_version=parse_version(spec.get("emulationVersion", "")),
        binary_version=parse_version(spec["binaryVersion"]),
        creation_time=_count_ticks(seconds(value["metadata"]["creationTimestamp"])),
        strategy=spec["strategy"],
    )


def _count_ticks(time: float) -> int:
    return round(time * MICROS)
