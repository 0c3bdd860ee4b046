"""What the phases of a test share: the servers, its own namespaces with their informers, threads, and ways to wait.

Each namespace has a *marker* for each resource, an object that is only ever patched. A watch that has delivered the marker's
latest version has caught up. So the test waits for versions instead of sleeping, and a slow machine only makes it take longer.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import product, takewhile
from secrets import token_hex
from threading import Event, Thread

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.absences import MERGE_PATCH, Absences
from kubeproof.conformance.conform.apiserver.client import Address, Client, Request, Response, Stopped, is_written
from kubeproof.conformance.conform.apiserver.journal import Journal
from kubeproof.conformance.conform.apiserver.resources import NAMESPACES, Resource
from kubeproof.conformance.conform.apiserver.watches import RETRY_S, Informer, Stream, Watch
from kubeproof.conformance.conform.apiserver.work import ATTEMPTS, Tally
from kubeproof.conformance.conform.apiserver.writes import Change, State
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.record.kubernetes.cleanup import Cleanup, Found
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.record.kubernetes.leftovers import Leftover, make_release, name_resource, print_leftovers
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.retries import TRANSIENT, send_with_retries
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.fault_commands import RECOVERY_FACTOR
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.features import NUMERIC_VERSIONS
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver import messages
from kubeproof.impl.client.requests import Object

MARKER = "marker"
POLL_S = 0.1
BUSY = (429, 502, 503, 504)
"""The statuses that overload can cause."""


class Testbed:
    """The state of one test. `timeout_s` is how long a healthy server may take to deliver an event."""

    def __init__(
        self,
        servers: Sequence[Access],
        resources: Sequence[Resource],
        journal: Journal,
        limits: Limits,
        timeout_s: float,
        absences: Absences,
        *,
        is_alone: bool,
    ) -> None:
        self.servers = [server.name for server in servers]
        self.resources = resources
        self.journal = journal
        self.absences = absences
        self._refusal: InvalidInput | None = None
        """Why no namespace was created, which matters only if objects need one."""
        self.tally = Tally(journal)
        self.timeout_s = timeout_s
        self.is_alone = is_alone
        """Whether the servers are known to have no other clients, such as controllers."""
        self.prefix = f"kubeproof-{token_hex(3)}"
        self.namespaces: dict[str, str | None] = {}
        """The uid of each, or None on a server without Namespace objects, such as an aggregated one that is called directly.

        It is also None if the response to the creation was lost.
        """
        self._requested: set[str] = set()
        """Those whose creation the server has not refused."""
        self.stopped = Event()
        """Once it is set, no client writes."""
        self._peers = {servers[0].name: servers[0]}
        """The servers that are known to belong to the same cluster."""
        self._access = {server.name: server for server in servers}
        self.limits = limits
        self.informers: dict[Address, list[Informer]] = {}
        self._watches: set[Watch] = set()
        self._threads: set[Thread] = set()
        self._errors: list[Exception] = []
        self.client = self.make_client("tester")
        """The client of the main thread."""

    def make_client(self, name: str) -> Client:
        """Return a new client, which the caller closes."""
        return Client(name, self._access, self.journal, self.stopped)

    def get_other(self, server: str) -> str:
        """Return the next server, which is the same if there is only one."""
        return self.servers[self.servers.index(server) - 1]

    # ---- threads

    def spawn(self, work: Callable[[], object]) -> Thread:
        """Start a thread. Its exception is raised by the next wait."""

        def run() -> None:
            try:
                work()
            except Stopped:
                return
            except Exception as error:
                self._errors.append(error)
            finally:
                self._threads.discard(thread)

        thread = Thread(target=run, daemon=True)
        self._threads.add(thread)
        thread.start()
        return thread

    def wait(self, is_done: Callable[[], object], seconds: float | None = None) -> bool:
        """Wait for a condition, and return whether it came true. Raises LimitReached.

        Only the requested sleep counts, so the time in which this machine is stalled is not held against a server.
        """
        left_s = self.timeout_s if seconds is None else seconds
        step_s = POLL_S / 32
        while True:
            self.limits.check()
            if self._errors:
                raise self._errors[0]
            if is_done():
                return True
            if left_s <= 0:
                return False
            time.sleep(step_s)
            left_s -= step_s
            step_s = min(2 * step_s, POLL_S)

    def sleep(self, seconds: float) -> None:
        """Let the other threads work. Raises LimitReached."""
        self.wait(lambda: False, seconds)

    def join(self, threads: Sequence[Thread]) -> None:
        """Wait for threads whose requests have to return. Raises Inconclusive."""
        seconds = RECOVERY_FACTOR * self.timeout_s
        if not self.wait(lambda: not any(thread.is_alive() for thread in threads), seconds):
            raise Inconclusive(f"a request got no response within {seconds:g} s (--timeout)")

    def finish_phase(self, phase: str) -> None:
        """Give the concurrent clients the time for the work that is due. What they fail to do is a gap."""
        self.wait(lambda: not self.tally.due)
        self.tally.end_phase(phase)

    def start_watch(self, client: str, server: str, request: Request) -> Watch:
        """Start a watch in the background."""
        watch = Watch(Stream(client, self._access[server], request.address, self.journal), request)

        def run() -> None:
            watch.run()
            self._watches.discard(watch)

        self._watches.add(watch)
        self.spawn(run)
        return watch

    # ---- objects

    def make_address(self, resource: Resource, namespace: str, stem: str = "object") -> Address:
        """Return the address of a new object, whose name is part of no other."""
        return Address(resource, namespace, f"{stem}-{next(self.journal.numbers)}x")

    def prepare(self, server: str, resource: Resource, namespace: str, state: State) -> tuple[Address, Object]:
        """Bring a new object into a state, and return it. Raises Inconclusive."""
        for _ in range(ATTEMPTS):
            address = self.make_address(resource, namespace)
            if state is State.ABSENT:
                return address, {}
            change = Change(address, self.client.make_mark())
            metadata = {} if state is State.PLAIN else {"finalizers": [writes.FINALIZER]}
            response = self.client.send(server, writes.create(change, **metadata))
            if response.is_success and state is State.TERMINATING:
                response = self.client.send(server, writes.delete(change))
                if not response.version:
                    response = self.client.send(server, Request("get", address))
            if response.version:
                return address, response.body
            self.sleep(RETRY_S)
        raise Inconclusive(f"{server} does not keep a {state.name.lower()} object of {resource.name}: {response.describe()}")

    def touch(self, server: str, address: Address) -> int:
        """Change a red object, and return the new version. Raises Inconclusive."""
        return self.paint(server, address, writes.RED).version

    def paint(self, server: str, address: Address, colour: str) -> Response:
        """Patch an object as soon as a server accepts that. Raises Inconclusive."""
        deadline = time.monotonic() + RECOVERY_FACTOR * self.timeout_s
        while True:
            response = self._change(server, Change(address, self.client.make_mark(), colour=colour))
            if response.version:
                return response
            if response.code == 404 and at(response.body, "details", "name") == address.name:
                raise Inconclusive(f"{server} has lost {address.resource.name} {address.key}: {response.describe()}")
            if time.monotonic() > deadline:
                raise Inconclusive(f"{server} accepts no patch of {address.resource.name} (--timeout): {response.describe()}")
            self.sleep(RETRY_S)

    def _change(self, server: str, change: Change) -> Response:
        if not self.absences.has(change.address.resource.name, MERGE_PATCH):
            return self.client.send(server, writes.patch(change))
        found = self.client.send(server, Request("get", change.address))
        return self.client.send(server, writes.update(change._replace(known=found.body))) if found.version else found

    def observe(self, server: str, address: Address) -> None:
        """Read what a write has done, unless the informers show that."""
        if self.absences.has(address.resource.name, "watch"):
            self.client.send(server, Request("get", address))

    def wait_for_informers(self, address: Address, version: int) -> None:
        """Wait until each server has delivered a version. No fault may be active. Raises Inconclusive."""
        for informer in self.informers[address.collection]:
            self._wait_for_informer(informer, version)

    def _wait_for_informer(self, informer: Informer, version: int) -> None:
        for _ in range(RECOVERY_FACTOR):
            watch = informer.watch
            was_open = watch is not None and watch.opening is not None
            reached = informer.reached
            if self.wait(lambda: informer.reached >= version):
                return
            if watch and was_open and not watch.ended.is_set() and informer.reached == reached:
                watch.close(awaited=version)
                break
        stream = informer.stream
        why = f": {informer.failure.describe()}" if informer.failure else ""
        raise Inconclusive(f"no watch of {stream.server.name} delivers version {version} of {stream.address.resource.name}{why}")

    def settle(self) -> None:
        """Wait until each server accepts writes, and all informers have caught up. Raises Inconclusive."""
        for collection in self.informers:
            marker = collection._replace(name=MARKER)
            versions = [self.touch(server, marker) for server in self.servers]
            self.wait_for_informers(marker, versions[-1])

    # ---- namespaces

    @contextmanager
    def open_namespace(self, suffix: str) -> Iterator[str]:
        """Create a namespace, and keep informers on it for a block. Raises InvalidInput and Inconclusive."""
        name = f"{self.prefix}-{suffix}"
        self._create_namespace(name)
        collections = [Address(resource, name) for resource in self.resources]
        for collection in collections:
            version = self._create_marker(collection._replace(name=MARKER))
            if len(self.namespaces) == 1 and not self.is_alone:
                self._look_for_watches(collection)
            if self.absences.has(collection.resource.name, "watch"):
                self.informers[collection] = []
                continue
            streams = [Stream("informer", server, collection, self.journal) for server in self._access.values()]
            self.informers[collection] = [Informer(stream) for stream in streams]
            for informer in self.informers[collection]:
                self.spawn(informer.run)
            self.wait_for_informers(collection, version)
        yield name
        self.settle()
        for collection in collections:
            for informer in self.informers.pop(collection):
                informer.stop()

    def _look_for_watches(self, collection: Address) -> None:
        reasons = [*takewhile(bool, (self._try_watch(collection) for _ in range(ATTEMPTS)))]
        if len(reasons) == ATTEMPTS:
            self.absences.add(collection.resource.name, "watch", reasons[0])

    def _try_watch(self, collection: Address) -> str:
        """Return why there seem to be no watches, or "". It stays out of the Run, where it would count as a broken watch."""
        stream = Stream("tester", self._access[self.servers[0]], collection, Journal())
        watch = Watch(stream, Request("watch", collection, {"resourceVersion": "0"}))
        self.spawn(watch.run)
        with closing(watch):
            self.wait(lambda: watch.has_objects or watch.ended.is_set(), self.timeout_s / 6)
            return watch.explain_absence()

    def _create_namespace(self, name: str) -> None:
        self.namespaces[name] = None
        self._requested.add(name)
        response = self._create(Address(NAMESPACES, name=name))
        if not response.is_success:
            self.absences.add(NAMESPACES.name, "", f"status {response.code}")
            if response.code not in TRANSIENT:
                self._requested.remove(name)
        if not response.is_success and response.code != 404:
            self._refusal = InvalidInput(self.servers[0], None, f"cannot create the namespace {name}: {response.describe()}")
            if response.code in (401, 403, 409):
                del self.namespaces[name]
            if response.code in (401, 403, 409, *BUSY):
                raise self._refusal
        self.namespaces[name] = at(response.body, "metadata", "uid")

    def _create_marker(self, marker: Address) -> int:
        first = self.servers[0]
        resource = marker.resource.name
        response = self._create(marker)
        if not response.is_success:
            problem = f"expected an object of {resource} that {first} accepts: {response.describe()}"
            raise self._refusal or InvalidInput("--object", None, problem)
        if not response.version:
            self.absences.add(NUMERIC_VERSIONS, "", "a new object has none")
            raise Inconclusive(f"{resource} have no numeric resourceVersions, by which changes are ordered")
        for server in self.servers[1:]:
            for _ in range(ATTEMPTS):
                if (found := self.client.send(server, Request("get", marker))).is_success:
                    self._peers[server] = self._access[server]
                    break
                self.sleep(self.timeout_s / 10)
            else:
                raise InvalidInput(server, None, f"expected a server of the same cluster as {first}, got {found.describe()}")
        return response.version

    def _create(self, address: Address) -> Response:
        """Create an object. Admission may not know a new namespace yet, or miss its service account."""
        responses: list[Response] = []

        def send(_: messages.Request) -> messages.Response:
            with defer_signals():  # A namespace that appears after the cleanup has looked for it would stay.
                responses.append(self.client.send(self.servers[0], writes.create(Change(address, self.client.make_mark()))))
            return messages.Response(responses[-1].code, responses[-1].body)

        outcome = send_with_retries(send, messages.Request("POST", ""), self.timeout_s / 15, self.sleep, (403, *TRANSIENT))
        if (responses[-1].code, outcome.code) == (409, 200):  # An attempt without a response has succeeded.
            return self.client.send(self.servers[0], Request("get", address))
        return responses[-1]

    def close(self) -> None:
        """End all writes and watches, and give the requests in flight some time to return."""
        self.stopped.set()
        for informers in self.informers.values():
            for informer in informers:
                informer.stop()
        deadline = time.monotonic() + self.timeout_s / 6
        while self._threads and time.monotonic() < deadline:
            for watch in self._watches.copy():
                watch.close()
            time.sleep(POLL_S)
        self.client.close()

    def remove_namespaces(self) -> list[str]:
        """Remove the namespaces with the test's objects. Print what may be left, and return the namespaces of that."""
        is_own = partial(is_written, journal=self.journal)
        paths = {
            NAMESPACES.format_path(name=name): {"metadata": {"uid": self.namespaces[name]}} for name in sorted(self._requested)
        }
        with ExitStack() as stack:
            senders = [stack.enter_context(closing(Sender(server))) for server in self._peers.values()]
            cleanup = Cleanup(senders, Ownership(is_own))

            def find() -> list[Found | Leftover]:
                # No controller knows the test's finalizer, so the deletion of a namespace alone would never finish.
                found: list[Found | Leftover] = []
                for resource, namespace in product(self.resources, self.namespaces):
                    path = resource.format_path(namespace)
                    own = [name_resource(path), "-n", namespace, "-l", writes.HOME]
                    if_unread = Leftover(path, "they cannot be listed", [["delete", *own, "--wait=false"], make_release(*own)])
                    found += cleanup.search(path, partial(is_own, resource.plural), if_unread)
                return [*found, *cleanup.read(paths)]

            left = cleanup.finish(find) if self.namespaces else []
        print_leftovers(senders[0].access, left)
        return [name for name in self.namespaces if any(name in leftover.path.split("/") for leftover in left)]
