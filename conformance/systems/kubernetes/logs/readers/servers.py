"""Tracks which API server has written the current part of an audit log, and who sends its requests.

Audit events do not name their server, and users concatenate the logs of several. So a jump back in time starts a new clock, and
a new UID of the user system:apiserver marks a new process. `Servers` also caches the actor of each distinct sender.

This is the only state that audit.py needs from earlier lines. So a worker that reads a piece from the middle of a log
(parallel.py) only keeps a `Journal` of times and senders, which the parent replays after the earlier pieces.
"""

from array import array
from collections.abc import Iterable

import msgspec
from msgspec import field

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Clocks, ServerProcess
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import NO_ACTOR
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import COMPONENTS, Actor, Processes, identify_product
from kubeproof.conformance.systems.kubernetes.objects.writes import identify_actor

CLOCKS = 16
"""A log whose time jumps back more often than this counts as unordered."""
RESTART_S = 1.0
"""An API server that restarts writes nothing for at least this long."""
MAX_CACHED_SENDERS = 50_000
"""The cache of senders is bounded, since tokens rotate and their number grows with the log."""
SERVER = "system:apiserver"
"""The user as which an API server sends requests to itself. Each process makes up a uid for it."""

Sender = tuple[bytes, bytes, str]
"""The fields user, sourceIPs and userAgent of an event, the first two as JSON."""


class _Extra(Fields, frozen=True):
    credential: tuple[str, ...] = field(default=(), name="authentication.kubernetes.io/credential-id")
    pod: tuple[str, ...] = field(default=(), name="authentication.kubernetes.io/pod-uid")


class _User(Fields, frozen=True):
    username: str = ""
    uid: str = ""
    extra: _Extra | None = None


_decode_user = msgspec.json.Decoder(_User).decode
_decode_addresses = msgspec.json.Decoder(tuple[str, ...] | None).decode


class Servers:
    """Follows a log line by line. `number` is that of the current clock; `actors` has the number and name of each sender."""

    def __init__(self, clocks: Clocks, processes: Processes) -> None:
        self._clocks = clocks
        self._processes = processes
        self._clocks_seen = 0
        self._start_clock()

    def pass_time(self, ended: float) -> None:
        """Take the time of the next line.

        A pause may be a restart, a small step back is disorder, and a large one another machine.
        """
        clock = self._clock
        back = clock.latest - ended
        if -RESTART_S < back <= 0:
            clock.latest = ended
        elif back < 0:
            self._quiet_since = clock.latest
            clock.latest = ended
            clock.earliest = clock.earliest or ended
        elif back <= CLOCKS_DIFFER_S:
            clock.disorder = max(clock.disorder, back)
        elif self._clocks_seen < CLOCKS:
            self._start_clock()
            self._clock.earliest = self._clock.latest = ended
        else:
            clock.is_one = False
            clock.is_mixed = True

    def add_actor(self, sender: Sender) -> tuple[int, str]:
        """Return the number and the name of a sender that `actors` lacks. It never has an API server, whose times are noted."""
        if known := self._own_senders.get(sender):
            process, found = known
            process.last = self._clock.latest
            return found
        user_json, addresses_json, agent = sender
        user = _decode_user(user_json or b"{}")
        addresses = _decode_addresses(addresses_json or b"[]") or ()
        if user.username.startswith("system:node:"):
            self._clock.kubelets.setdefault(user.username, self._clock.latest)
        extra = user.extra or _Extra()
        product = identify_product(user.username, agent)
        credential = "".join(extra.credential[:1])
        # Tokens rotate while a process runs. Its pod and its certificate stay.
        token = credential if credential.startswith("JTI=") else ""
        stable_credential = "".join(extra.pod[:1]) if token or extra.pod else credential
        component_token = token if product in COMPONENTS else ""
        actor = Actor(user.username, "".join(addresses[:1]), product, stable_credential, component_token, self.number)
        if len(self.actors) > MAX_CACHED_SENDERS:
            self.actors.clear()
        number = self._processes.intern_actor(actor)
        self._processes.note_agent(number, agent)
        found = number, identify_actor(agent, user.username) or "a client"
        if user.username == SERVER and user.uid:
            self._own_senders[sender] = self._note_process(user.uid), found
        else:
            self.actors[sender] = found
        return found

    def _note_process(self, uid: str) -> ServerProcess:
        clock = self._clock
        if uid not in clock.servers:
            clock.servers[uid] = ServerProcess(clock.latest, clock.latest, self._quiet_since)
            clock.is_one = len(clock.servers) == 1 and not clock.is_mixed
        clock.servers[uid].last = clock.latest
        return clock.servers[uid]

    def keeps_clock(self, times: Iterable[float]) -> bool:
        """Whether the next lines, which have these times, all belong to the current clock."""
        latest = self._clock.latest
        for time in times:
            if time > latest:
                latest = time
            elif latest - time > CLOCKS_DIFFER_S:
                return self._clocks_seen >= CLOCKS
        return True

    def replay(self, journal: Journal) -> dict[int, int]:
        """Take the next lines, which must keep the clock. Return the actors' numbers, by those in the journal."""
        numbers = {NO_ACTOR: NO_ACTOR}
        passed = 0
        for count, sender, number in journal.senders:
            self._pass_times(journal.times[passed:count])
            passed = count
            numbers[number], _ = self.actors.get(sender) or self.add_actor(sender)
        self._pass_times(journal.times[passed:])
        return numbers

    def _pass_times(self, times: Iterable[float]) -> None:
        for time in times:
            self.pass_time(time)

    def _start_clock(self) -> None:
        self.number = self._clocks.add()
        self._clock = self._clocks.all[self.number]
        self._clocks_seen += 1
        self.actors: dict[Sender, tuple[int, str]] = {}
        self._own_senders: dict[Sender, tuple[ServerProcess, tuple[int, str]]] = {}
        self._quiet_since = 0.0


class SingleClock(Servers):
    """Follows requests that their clients have timed on one clock, whichever server has served them."""

    def __init__(self, clocks: Clocks, processes: Processes) -> None:
        super().__init__(clocks, processes)
        self._clock.is_one = True

    def pass_time(self, ended: float) -> None:
        clock = self._clock
        clock.earliest = min(clock.earliest or ended, ended)
        clock.latest = max(clock.latest, ended)


class Journal(Servers):
    """Notes the `times` of lines, and the new `senders`: each with the count of times so far, and the number of its actor."""

    def __init__(self, clocks: Clocks, processes: Processes) -> None:
        super().__init__(clocks, processes)
        self.times = array("d")
        self.senders: list[tuple[int, Sender, int]] = []
        self._kept = 1
        """So many times stay, since the last of them is the first of all or that of a sender."""

    def pass_time(self, ended: float) -> None:
        times = self.times
        # A time between two close ones shows neither disorder nor a restart.
        if len(times) > self._kept and times[-2] <= times[-1] <= ended < times[-2] + RESTART_S / 2:
            times[-1] = ended
        else:
            times.append(ended)

    def add_actor(self, sender: Sender) -> tuple[int, str]:
        number, name = super().add_actor(sender)
        self.senders.append((len(self.times), sender, number))
        self._kept = max(self._kept, len(self.times))
        return number, name
