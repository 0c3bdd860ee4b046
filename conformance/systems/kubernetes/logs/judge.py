"""The main loop of the log checker: replays the facts of all logs in resourceVersion order, and calls the rules.

Several lines may mention the same version of an object: the write that made it, later reads, and watch events. Each such
mention is a `Sighting`. `LogChecker` merges all sightings of one revision into one `Version`, appends that to the history,
and calls the hooks of the rules (see rules/rule.py).

A response without a resourceVersion, such as a 404, has only its timestamps. It is checked once the replay has passed its end
by more than the clocks may differ. check.py drives this class, and verdicts.py reads its findings.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import chain, zip_longest

from msgspec import ValidationError

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.coverage import Coverage
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import (
    DELETED,
    DELETING,
    ETCD,
    FOUND,
    GET,
    LIST,
    MODIFIED,
    NO_ACTOR,
    NO_STREAM,
    PARTIAL,
    REDUCED,
    REMOVED,
    WATCH,
    WRITE,
    Listing,
    Malformed,
    Outcome,
    Request,
    Sighting,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import DECODERS, decode_object
from kubeproof.conformance.systems.kubernetes.logs.facts.order import ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited, Context
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Stream, Streams
from kubeproof.conformance.systems.kubernetes.logs.history.history import History, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.rules import RULES
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import Controllers
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import TOLERATED
from kubeproof.conformance.systems.kubernetes.logs.rules.heartbeats import Heartbeats
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Agenda, Rule, Shared

Methods = list[Callable[..., None]]
_FULLNESS = {PARTIAL: 0, REDUCED: 1}
"""Ranks the forms of a sighting by how much of the object they contain. A whole object has rank 2."""


class LogChecker:
    """Checks the events of each stream while they are read, and then all facts in the order of their versions."""

    def __init__(
        self,
        more_rules: Iterable[Callable[[Shared], Rule]],
        make_controllers: Callable[[Shared], Controllers],
        allowed_hazards: Collection[str] = (),
    ) -> None:
        self.context = Context(
            Clocks(), Streams(self._check_event), Processes(), ExternalSorter("ended"), Audited(), ExternalSorter("ended")
        )
        self.history = History(self.context.clocks, Coverage())
        self.findings = Findings(self.context.audited, {*TOLERATED, *allowed_hazards})
        self.shared = Shared(
            self.history, self.findings, self.context.processes, Agenda(), [], {}, self.context.audited, self.context.exchanges
        )
        self.controllers = make_controllers(self.shared)
        self.mistyped: dict[str, tuple[int, str]] = {}
        """By resource, the place and the problem of the first version that counts as without content for a wrong type in it."""
        self._heartbeats = Heartbeats(self.shared)
        rule_factories: list[Callable[[Shared], Rule]] = [*RULES, *more_rules]
        self._rules = [self._heartbeats, *[make_rule(self.shared) for make_rule in rule_factories], self.controllers]
        self._methods = cache(self._find_hooks)
        self._for_resource = cache(lambda resource: (DECODERS.get(resource, decode_object), self._methods("changed", resource)))
        self._clocks = self.context.clocks
        self._agenda = self.shared.agenda
        self.history.on_retired = self._methods("retired")
        self._at = 0
        self._open: list[Version] = []
        """The versions at the current revision. There is one, unless the logs are wrong."""
        self._marks: list[tuple[Sighting, Request]] = []
        """The responses to graceful deletions, which are merged after the other sightings of their revision."""
        self._listings: list[Listing] = []
        self._outcomes: Iterator[Outcome] = iter(())
        self._outcome: Outcome | None = None

    def add_rule(self, rule: Rule) -> None:
        """Add a rule that its caller reads afterwards. It gets no `retired` objects."""
        self._rules.insert(-1, rule)

    def _find_hooks(self, name: str, resource: str = "") -> Methods:
        return [method for rule in self._find_rules(resource) if (method := getattr(rule, name, None))]

    def _find_rules(self, resource: str) -> list[Rule]:
        return [rule for rule in self._rules if not resource or not rule.resources or resource in rule.resources]

    def _check_event(self, stream: Stream, type_: str, event: Sighting) -> None:
        for method in self._methods("streamed"):
            method(stream, type_, event)

    def start(self, outcomes: Iterable[Outcome]) -> None:
        """Prepare the replay once all logs are read. The `outcomes` must be sorted by their end times."""
        for stream in self.context.streams.opened:
            self.history.coverage.add(stream)
        self._rules = [rule for rule in self._rules if rule.applies]
        lease_rules = self._find_rules("leases")
        self._heartbeats.on_taken = [method for rule in lease_rules if (method := getattr(rule, rule.on_heartbeat, None))]
        self._heartbeats.on_overtaken = self._methods("overtaken")
        for method in self._methods("renewed"):
            method(chain.from_iterable(self.context.renewals))
        self.controllers.note_pauses()
        self._outcomes = iter(outcomes)
        self._outcome = next(self._outcomes, None)

    def follow(self, event: Sighting) -> None:
        """Check the next event when the input is a single watch, whose initial events may come in any order."""
        self.history.coverage.is_total = event.stream != NO_STREAM
        latest = self.history.latest[event.resource].get(event.name)
        if latest is None or event.at > latest.at:
            self.take([event])
            self._close_revision()

    def take(self, facts: Sequence[Sighting | Listing]) -> None:
        """Check the next facts, which must be sorted by resourceVersion."""
        for fact, following in zip_longest(facts, facts[1:]):
            if fact.at != self._at:
                self._close_revision()
                self._at = fact.at
                # Most writes are heartbeats of nodes. One that no other line mentions takes a fast path.
                is_alone = following is not None and following.at != fact.at
                if is_alone and type(fact) is Sighting and fact.heartbeat and self._heartbeats.take(fact):
                    continue
            if type(fact) is Sighting:
                if fact.change == MODIFIED and fact.request is not None and fact.request.verb == "delete":
                    self._marks.append((fact, fact.request))
                else:
                    self._merge(fact)
            elif type(fact) is Listing:
                self._listings.append(fact)
        self.history.trim()

    def finish(self) -> None:
        """Run the checks that remain after the last fact."""
        self._close_revision()
        self._check_timed(float("inf"))
        for method in self._methods("end"):
            method()
        self.findings.finish()

    def _merge(self, sighting: Sighting) -> None:
        """Add a sighting to its version."""
        request = sighting.request
        at = sighting.at
        version = self._match_open_version(sighting) if self._open else None
        if version is None:
            life = Life(sighting.resource, sighting.name, sighting.uid)
            version = Version(at, life, sighting, sighting, sighting.change, sighting, at)
            self._open.append(version)
        elif request is not None and request.verb == "delete" and sighting.change == DELETED and not version.change & DELETED:
            # The response has the version before the deletion, which has been reported. It still tells who has deleted.
            self._defer_deletion(sighting, request, REMOVED)
            return
        if sighting.source == WRITE:
            if version.write is None:
                version.write = request
            elif request is not None:
                _add_write(version, version.write, request)
        else:
            version.witness = version.witness or sighting
            if sighting.stream != NO_STREAM:
                if sighting.source != LIST:
                    version.streams += (sighting.stream,)
                if sighting.leg is not None and not sighting.change & DELETED:
                    version.holders += ((sighting.stream, sighting.leg),)
                    if sighting.change == MODIFIED:
                        version.modified_in += (sighting.stream,)
            if sighting.until > version.until:
                version.until = sighting.until
                version.listed = sighting
        if request is None:
            return
        if sighting.loss is not None:
            for method in self._methods("compared"):
                method(sighting, request)
        # A write that changes nothing has read the version that it returns.
        is_read = not (request.is_new or sighting.change & DELETED or sighting.source == WATCH)
        if is_read and (version.read is None or request.began > version.read.began):
            version.read = request
        if request.verb != "list" and (later := self._clocks.take(request)):
            for method in self._methods("overtaken"):
                method(request, later)

    def _merge_graceful_deletion(self, sighting: Sighting, request: Request) -> None:
        """Merge the response to a graceful deletion, unless it has lost a race with another deletion.

        The loser returns the version that it has read, with its own deletionTimestamp. That content was never stored
        (k8s.io/apiserver, errAlreadyDeleting), so it only says that the object is being deleted.
        """
        is_removed = any(version.change == DELETED and _is_same_object(version, sighting) for version in self._open)
        if is_removed and self.context.audited.is_test and b'"finalizers"' in sighting.content:
            sighting.change = DELETED  # It has removed the object in spite of its finalizers, which removals.py reports.
        contents = [version.fullest.content for version in self._open if _is_same_object(version, sighting)]
        if not any(content and b'"deletionTimestamp"' not in content for content in contents):
            self._merge(sighting)
            return
        self._defer_deletion(sighting, request, DELETING)

    def _defer_deletion(self, sighting: Sighting, request: Request, result: str) -> None:
        """Take the response to a deletion as one without a version."""
        request.at = 0
        outcome = Outcome(request.ended, request, result, sighting.resource, sighting.name, sighting.uid)
        self._agenda.run_after(request, partial(self._check_response, outcome))

    def _match_open_version(self, sighting: Sighting) -> Version | None:
        """Compare a sighting with the earlier ones of its revision. Return the version of its object, if they have one."""
        for version in self._open:
            # Most further sightings are gets that repeat the first one byte for byte, so they neither add nor contradict.
            if sighting.source == GET and _repeats(version, sighting):
                self.findings.count("revision_unique")
                return version
            if _is_same_object(version, sighting):
                for method in self._methods("sighted_again"):
                    method(version, sighting)
                _refine(version, sighting)
                return version
        for method in self._methods("shared"):
            method(self._open[0], sighting)
        return None

    def _close_revision(self) -> None:
        """Complete the current revision, and check the responses whose time the replay has now passed."""
        if self._open or self._marks or self._listings:
            self._append_open()
        passed = self._clocks.now - CLOCKS_DIFFER_S - self._clocks.shown_s
        if self._agenda.next < passed or (self._outcome is not None and self._outcome.ended < passed):
            self._check_timed(passed)

    def _append_open(self) -> None:
        history = self.history
        while self._marks:
            self._merge_graceful_deletion(*self._marks.pop(0))
        for version in self._open:
            fullest = version.fullest
            decode, methods = self._for_resource(version.life.resource)
            try:
                try:
                    if fullest.content and fullest.form != PARTIAL:
                        version.object = decode(fullest.content)
                    elif fullest.source == WATCH and fullest.content and b'"PartialObjectMetadata"' not in fullest.content:
                        version.object = decode_object(fullest.content)  # Only its spec was trimmed.
                except ValidationError as error:
                    self.mistyped.setdefault(version.life.resource, (fullest.place, f"{version.what} is invalid: {error}"))
                known = history.append(version)
                for method in methods:
                    method(version, known)
            except DECODING_ERRORS as error:
                raise Malformed(fullest.place, f"{version.what}: {error}") from error
            if version.change & DELETED:
                history.retire(version.life)
        self._open = []
        if self._listings:
            for listing in sorted(self._listings, key=lambda other: other.page.began if other.page else 0):
                for method in self._methods("listed"):
                    method(listing)
            self._listings = []

    def _check_timed(self, time: float) -> None:
        """Check the responses that ended before a time. The history has now passed the revisions at which they took effect."""
        while (outcome := self._outcome) is not None and outcome.ended < time:
            self._outcome = next(self._outcomes, None)
            self._check_response(outcome)
        self._agenda.run_until(time)

    def _check_response(self, outcome: Outcome) -> None:
        if outcome.result == FOUND and not self.history.knows_any(outcome.resource):
            return  # Nothing could contradict it. `SortedFacts.take_outcomes` relies on this.
        window = self.history.find_window(outcome.request)
        for method in self._methods("responded", outcome.resource):
            method(outcome, window)


def _is_same_object(version: Version, sighting: Sighting) -> bool:
    """Whether a sighting is of a version's object. Neither etcd's keys nor the kinds of objects always tell the resource."""
    life = version.life
    if life.name != sighting.name:
        return False
    return (
        life.resource == sighting.resource
        or life.uid == sighting.uid != ""
        or (sighting.source == ETCD) != (version.first.source == ETCD)
    )


def _repeats(version: Version, get: Sighting) -> bool:
    first = version.fullest
    if version.change & DELETED or version.first.source == ETCD:
        return False
    return first.content == get.content != b"" and first.form == get.form and first.resource == get.resource


def _add_write(version: Version, first: Request, second: Request) -> None:
    """Record a second write that has returned the same version, and decide which of the two has made it.

    The other one has changed nothing, or is the same request in its client's log.
    """
    # Prefer a write with a known sender, then one that has certainly made a new version, then the one that ended first.
    if (second.actor != NO_ACTOR, second.is_new, -second.ended) > (first.actor != NO_ACTOR, first.is_new, -first.ended):
        version.write = second
        first, second = second, first
    if (second.verb == "delete") != (first.verb == "delete") and (version.rival is None or version.rival.verb != second.verb):
        version.rival = second
    known = [(write.expected, write.expected_uid) for write in (first, *version.others)]
    if (second.expected, second.expected_uid) not in known:
        version.others += (second,)


def _refine(version: Version, sighting: Sighting) -> None:
    """Add to a version what a further sighting reveals. Where it contradicts the earlier sightings, these win."""
    if version.first.source == ETCD and sighting.source != ETCD:
        version.life.resource = sighting.resource
    version.life.uid = version.life.uid or sighting.uid
    possible_changes = version.change & sighting.change
    if possible_changes and possible_changes != version.change:
        version.change = possible_changes
        version.typed = sighting
    if sighting.content and (
        not version.fullest.content or _FULLNESS.get(sighting.form, 2) > _FULLNESS.get(version.fullest.form, 2)
    ):
        version.fullest = sighting
