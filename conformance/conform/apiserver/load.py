"""The random clients that run while faults come and go: writers, a reader and watchers for each server.

They share a few names, so that they collide often. Each pauses between requests: bugs come from overlapping requests and from
faults, not from throughput, and the test should not overload a cluster that others use.

Each phase needs a success of each verb (work.py). That is not left to luck: clients first do the work that is due.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from random import Random
from threading import Event

from kubeproof.conformance.conform.apiserver.absences import MERGE_PATCH
from kubeproof.conformance.conform.apiserver.client import WRITE_METHODS, Address, Client, Request, Response
from kubeproof.conformance.conform.apiserver.reads import (
    READS,
    RESUMED_WATCH,
    SELECTING_LISTS,
    SELECTING_WATCHES,
    WATCHES,
    Read,
    iter_pages,
)
from kubeproof.conformance.conform.apiserver.resources import Resource
from kubeproof.conformance.conform.apiserver.survey import Survey
from kubeproof.conformance.conform.apiserver.testbed import MARKER, Testbed
from kubeproof.conformance.conform.apiserver.work import Work
from kubeproof.conformance.conform.apiserver.writes import BLUE, RED, Change, State, delete_by_colour, list_writes, read_state
from kubeproof.impl.client.requests import Object

NAMES = ("a", "a-a", "ab", "b")
"""Some are prefixes of others, which a store's ranges must keep apart."""
TICK_S = 0.3
"""Clients start their requests at multiples of this, so that they overlap although they are few."""
Act = Callable[[Client, str, Address, str, Random], None]
"""A client's turn, given its server, an object, and the verb that is due or ""."""


class _Load:
    """What the clients know together: the last seen copy of each object, and the versions of each resource."""

    def __init__(self, bed: Testbed, survey: Survey, namespaces: Sequence[str], seed: str) -> None:
        self.stopped = Event()
        self._bed = bed
        self._survey = survey
        self._seed = seed
        self._addresses = [Address(resource, space, name) for resource in bed.resources for space in namespaces for name in NAMES]
        self._copies: dict[Address, Object] = {}
        self._versions = {
            resource: [bed.touch(bed.servers[0], Address(resource, namespaces[0], MARKER))] for resource in bed.resources
        }

    def list_work(self) -> Iterator[Work]:
        """Yield each verb that a resource offers, for each server."""
        for resource in self._bed.resources:
            optional = {form.optional_verb for form in self._survey.select(resource, list_writes(resource))} - {""}
            for verb in ("create", "patch", "delete", "get", "list", "watch", *optional):
                if self._bed.absences.has(resource.name, MERGE_PATCH if verb == "patch" else verb):
                    continue
                yield from (Work(server, resource.name, verb) for server in self._bed.servers)

    def repeat(self, name: str, server: str, verbs: Collection[str], act: Act) -> None:
        """Run one client. Half of its requests are for the object that all clients prefer at that tick."""
        random = Random(f"{self._seed} {name}")
        read_clock = self._bed.journal.read_clock
        with self._bed.make_client(name) as client:
            while not self.stopped.wait(TICK_S - read_clock() % TICK_S):
                common = Random(f"{self._seed} {round(read_clock() / TICK_S)}")
                choices = self._list_due(server, verbs) or [(address, "") for address in self._addresses]
                act(client, server, *random.choice((random, common)).choice(choices), random)

    def _list_due(self, server: str, verbs: Collection[str]) -> list[tuple[Address, str]]:
        """Return the verbs that are due, each with the objects for which it should succeed."""
        return [
            (address, verb)
            for address in self._addresses
            for verb in verbs
            if Work(server, address.resource.name, verb) in self._bed.tally.due
            if (address not in self._copies) == (verb == "create")
        ]

    def write(self, client: Client, server: str, address: Address, due: str, random: Random) -> None:
        resource = address.resource
        known = self._copies.get(address, {})
        forms = self._survey.select(resource, list_writes(resource))
        state = read_state(known)
        if known and due:
            state = State.PLAIN
        elif known and random.random() < 0.3:
            state = random.choice((State.ABSENT, State.PLAIN, State.PLAIN))
        change = Change(address, client.make_mark(), known, random.choice((RED, BLUE)))
        requests = [form.build(change) for form in forms if form.state is state]
        if due:
            requests = [request for request in requests if request.verb == due and "dryRun" not in request.query]
        if not requests:
            return
        request = random.choice(requests)
        if request.verb == "deletecollection" and random.random() < 0.5:
            request = delete_by_colour(change)
        response = client.send(server, request)
        self._count(request, response)
        is_stored = request.verb in ("create", "update", "patch") and "dryRun" not in request.query
        if not (response.is_success and is_stored) or state is State.TERMINATING:
            request = Request("get", address)
            response = client.send(server, request)
            self._bed.tally.check_response(request, response)
        if response.version:
            self._copies[address] = response.body
            self._versions[resource].append(response.version)
        elif response.code == 404:
            self._copies.pop(address, None)

    def read(self, client: Client, server: str, address: Address, due: str, random: Random) -> None:
        forms = [form for form in READS if due in ("", form.verb)]
        if form := self._choose_form(address.resource, forms, random):
            request = form.build(address, self._choose_version(address.resource, random))
            for response in iter_pages(client, request, lambda: random.choice((server, server, *self._bed.servers))):
                self._count(request, response)
                if self.stopped.wait(random.choice((0, TICK_S))):
                    return

    def watch(self, client: Client, server: str, address: Address, due: str, random: Random) -> None:
        """Watch for a while, and then resume on any server."""
        if due:
            self._follow(client, server, RESUMED_WATCH.build(address, self._versions[address.resource][-1]), random)
            return
        form = self._choose_form(address.resource, WATCHES, random)
        if form is None:
            return
        reached = self._follow(client, server, form.build(address, self._choose_version(address.resource, random)), random)
        if reached and not self.stopped.wait(TICK_S):
            resumed = RESUMED_WATCH._replace(scope=form.scope).build(address, reached)
            self._follow(client, random.choice(self._bed.servers), resumed, random)

    def _follow(self, client: Client, server: str, request: Request, random: Random) -> int:
        # kube-apiserver sends a bookmark two seconds before the timeout.
        watch = self._bed.start_watch(client.name, server, request.add_query({"timeoutSeconds": "3"}))
        self.stopped.wait(random.choice((0.5, 1, 3)))
        self._bed.tally.check_watch(watch)
        watch.close()
        if watch.has_objects:
            self._bed.tally.count_success(Work.of(server, request), watch.started)
        return watch.reached

    def _count(self, request: Request, response: Response) -> None:
        self._bed.tally.check_response(request, response)
        if response.is_success and "dryRun" not in request.query:
            self._bed.tally.count_success(Work.of(response.entry.server, request), response.entry.started)

    def _choose_form(self, resource: Resource, forms: Sequence[Read], random: Random) -> Read | None:
        working = self._survey.select(resource, forms)
        if not working:
            return None
        form = random.choice(working)
        if form.has_name_in_path or random.random() < 0.4:
            return form
        scope = random.choice(self._survey.scopes[resource])
        surveyed = self._survey.select(resource, SELECTING_WATCHES if form.verb == "watch" else SELECTING_LISTS)
        if not self._survey.select(resource, [other._replace(scope=scope) for other in surveyed]):
            return form
        return form._replace(scope=scope)

    def _choose_version(self, resource: Resource, random: Random) -> int:
        return random.choice(self._versions[resource][-random.choice((1, 10, 100)) :])


@contextmanager
def run_load(bed: Testbed, survey: Survey, namespaces: Sequence[str], seed: str) -> Iterator[None]:
    """Keep the clients running for a block."""
    load = _Load(bed, survey, namespaces, seed)
    roles: list[tuple[str, Collection[str], Act, int]] = [
        ("writer", WRITE_METHODS, load.write, 2),
        ("reader", ("get", "list"), load.read, 1),
        ("watcher", ("watch",), load.watch, 2),
    ]
    bed.tally.expect(load.list_work())
    threads = []
    try:
        for role, verbs, act, count in roles:
            for number, server in enumerate(bed.servers * count, 1):
                threads.append(bed.spawn(partial(load.repeat, f"{role}-{number}", server, verbs, act)))
        yield
    finally:
        load.stopped.set()
    bed.join(threads)
