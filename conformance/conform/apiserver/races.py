"""Enumerates the races of two clients for one object: each form of write, against each rival, at each of its calls to the store.

A server turns one write into several calls, such as a read and then a deletion. Random clients rarely get between two of them.
Here the proxy holds the first call until the rival has finished; on the next object it holds the second one, and so on until
the write needs no further call. Holding responses would add nothing, since the store cannot tell that from a late next call.

The rival also goes first once, which makes each precondition stale. Without a proxy, that and a simultaneous start are all.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.absences import MERGE_PATCH
from kubeproof.conformance.conform.apiserver.client import Client, Request, read_version
from kubeproof.conformance.conform.apiserver.proxy import Disturbance, Proxy, Trap
from kubeproof.conformance.conform.apiserver.resources import Resource
from kubeproof.conformance.conform.apiserver.survey import Survey
from kubeproof.conformance.conform.apiserver.testbed import Testbed
from kubeproof.conformance.conform.apiserver.work import ATTEMPTS, Work
from kubeproof.conformance.conform.apiserver.writes import DRY_RUNS, FINALIZER, Change, State, Write, list_writes, read_state

Rival = Callable[[Change], list[Request]]


def _create(change: Change) -> list[Request]:
    return [writes.create(change, finalizers=[FINALIZER])]


def _update(change: Change) -> list[Request]:
    return [writes.patch(change)]


def _protect(change: Change) -> list[Request]:
    return [writes.patch(change, finalizers=[FINALIZER])]


def _release(change: Change) -> list[Request]:
    return [writes.patch(change, finalizers=None)]


def _remove(change: Change) -> list[Request]:
    state = read_state(change.known)
    if state is State.TERMINATING:
        return _release(change)
    if state is State.PROTECTED:
        return [*_release(change), writes.delete(change)]
    return [writes.delete(change)]


def _recreate(change: Change) -> list[Request]:
    return [*_remove(change), *_create(change)]


RIVALS: dict[State, tuple[Rival, ...]] = {
    State.ABSENT: (_create,),
    State.PLAIN: (_protect, _remove, _recreate),
    State.PROTECTED: (_update, _release, _remove, _recreate),
    State.TERMINATING: (_update, _remove, _recreate),
}


class _Race(NamedTuple):
    """A write through the first server, and its rival through another."""

    bed: Testbed
    writer: Client
    other: Client
    resource: Resource
    namespace: str
    form: Write
    rival: Rival

    def run_alone(self) -> None:
        """Send the write without its rival. If it fails even so, its defeats in the races show nothing."""
        for _ in range(ATTEMPTS):
            request, _ = self._prepare()
            if self._write(request):
                return
        self._add_gap(self.bed.servers[0], request)

    def run_in_sequence(self) -> None:
        request, rivals = self._prepare()
        if not self._interfere(rivals):
            self._add_gap(self.bed.servers[-1], rivals[0])
        self._write(request)
        self.bed.observe(self.bed.servers[0], request.address)

    def run_together(self) -> None:
        request, rivals = self._prepare()
        successes: list[bool] = []
        writing = self.bed.spawn(lambda: successes.append(self._write(request)))
        successes.append(self._interfere(rivals))
        self.bed.join([writing])
        if not any(successes):
            self._add_gap(self.bed.servers[0], request)

    def count_calls(self, proxy: Proxy) -> int:
        """Return how many calls the write makes when nothing disturbs it."""
        request, _ = self._prepare()
        trap = Trap(request.address.key.encode(), number=0)
        with proxy.disturb(Disturbance(trap=trap)):
            self._write(request)
        return trap.calls

    def run_with_held_call(self, proxy: Proxy, number: int) -> bool:
        """Let the rival act before a call of the write, and return whether the write has made that call."""
        bed = self.bed
        request, rivals = self._prepare()
        key = request.address.key
        trap = Trap(key.encode(), number)
        successes: list[bool] = []
        with proxy.disturb(Disturbance(trap=trap)):
            threads = [bed.spawn(lambda: successes.append(self._write(request)))]
            bed.wait(lambda: trap.is_sprung or not threads[0].is_alive())
            if is_held := trap.is_sprung:
                started = bed.journal.read_clock()
                # A server that locks the object makes the rival wait for the held write.
                threads.append(bed.spawn(lambda: successes.append(self._interfere(rivals))))
                bed.wait(lambda: not threads[1].is_alive(), bed.timeout_s / 6)
                sentence = f"call {number} of the {request.verb} to the store is held"
                bed.journal.add_fault(bed.servers[0], started, sentence, self.resource.name, key)
        bed.join(threads)
        if not any(successes):
            self._add_gap(bed.servers[0], request)
        return is_held

    def _prepare(self) -> tuple[Request, list[Request]]:
        address, known = self.bed.prepare(self.bed.servers[0], self.resource, self.namespace, self.form.state)
        # A server starts from its cached copy, so its calls are the same each time only if that is fresh.
        self.bed.wait_for_informers(address, read_version(known))
        request = self.form.build(Change(address, self.writer.make_mark(), known))
        return request, self.rival(Change(address, self.other.make_mark(), known))

    def _write(self, request: Request) -> bool:
        return self._send(self.writer, self.bed.servers[0], request)

    def _interfere(self, requests: list[Request]) -> bool:
        """Send the rival's requests, and return whether the first has succeeded. The others depend on the kind's finalizers."""
        successes = [self._send(self.other, self.bed.servers[-1], request) for request in requests]
        return successes[0]

    def _send(self, client: Client, server: str, request: Request) -> bool:
        response = client.send(server, request)
        self.bed.tally.check_response(request, response)
        return response.is_success

    def _add_gap(self, server: str, request: Request) -> None:
        self.bed.tally.add_gap(Work.of(server, request), f"in a race of the form `{self.form.name}`")


def run_races(bed: Testbed, survey: Survey, resources: Sequence[Resource], namespace: str, proxy: Proxy | None) -> Iterator[bool]:
    """Run all races, and yield after each whether a call was held. `proxy` is that of the first server."""
    with bed.make_client("writer") as writer, bed.make_client("rival") as other:
        for resource in resources:
            if bed.absences.has(resource.name, MERGE_PATCH):  # The rivals need it.
                continue
            for form in survey.select(resource, list_writes(resource)):
                if form not in DRY_RUNS:
                    races = [_Race(bed, writer, other, resource, namespace, form, rival) for rival in RIVALS[form.state]]
                    yield from _run_form(races, proxy)


def _run_form(races: list[_Race], proxy: Proxy | None) -> Iterator[bool]:
    races[0].run_alone()
    for race in races:
        race.run_in_sequence()
        yield False
    if proxy is None:
        for race in races:
            race.run_together()
            yield False
        return
    for race, number in product(races, range(1, races[0].count_calls(proxy) + 1)):
        yield race.run_with_held_call(proxy, number)
