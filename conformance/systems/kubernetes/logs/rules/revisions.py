"""Checks in logs that each resourceVersion stands for exactly one change: one object, one content, one write.

All lines that mention a revision must agree, whether they come from a write, a list, a watch or etcd (`revision_unique`). Two
writes with one revision that are far apart in time show a restore of etcd without a revision bump (`revision_not_reused`). And
on one machine's clock, no response may have a revision that only a later write gets (`revisions_follow_time`).
"""

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference, compare
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import STORE, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, KINDS, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.definitions import (
    DEFINITIONS,
    explains,
    find_definition,
    list_values_to_explain,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared, choose_violated_property
from kubeproof.conformance.systems.kubernetes.objects.masks import may_be_omitted

CHANGES = {
    facts.ADDED: "its creation",
    facts.MODIFIED: "a modification",
    facts.DELETED: "its deletion",
    facts.PRESENT: "a state in which it exists",
    facts.LEFT: "a modification or its deletion",
}
SOURCES = {
    facts.WRITE: "the response to a write",
    facts.GET: "a get",
    facts.LIST: "a list",
    facts.WATCH: "a watch",
    facts.ETCD: "etcd",
}
SECOND_SOURCES = {
    facts.WRITE: "the response to another write",
    facts.GET: "another get",
    facts.LIST: "another list",
    facts.WATCH: "another watch",
    facts.ETCD: "another event of etcd",
}
"""How the second of two lines from the same kind of source is called."""
SEVERAL_COUNTERS = "the API server counts versions for each kind or object, and Kubernetes has one counter for all"
USE_ONE_COUNTER = "draw all resourceVersions from one counter, or check the controllers with --whole-cluster, which needs none"


class Revisions(Rule):
    """Compares all lines that mention the same revision."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._doubts: dict[str, tuple[Sighting, Sighting, Difference]] = {}
        """One of each difference in custom objects. A later version of their definition may explain it."""
        self._unlogged: set[str] = set()
        """The definitions that were written without a body in the log."""

    def sighted_again(self, version: Version, sighting: Sighting) -> None:
        self.checked("revision_unique")
        if sighting.source == facts.WRITE and self._is_written_twice(version, sighting):
            return
        if not version.change & sighting.change:
            self._report(version.typed, sighting, "the change", CHANGES[version.change], CHANGES[sighting.change])
        first = version.fullest
        if first.content and sighting.content and first.content != sighting.content:
            self._compare(first, sighting)
        elif version.life.uid and sighting.uid and version.life.uid != sighting.uid:
            self._report(first if first.uid else version.first, sighting, "metadata.uid", version.life.uid, sighting.uid)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        if outcome.resource == DEFINITIONS and outcome.result in (facts.ACCEPTED, facts.UNKNOWN):
            self._unlogged.add(outcome.name)

    def _compare(self, first: Sighting, second: Sighting) -> None:
        for difference in compare(first.content, first.form, second.content, second.form):
            if not self.audited.is_test and _may_be_shipped_without(first, second, difference):
                lack = f"the audit logs lack {difference.field}, which a recording has"
                self.findings.obstacles.setdefault(choose_violated_property(first, second), lack)
                continue
            if not (find_definition(first) and (values := list_values_to_explain(first, difference))):
                self._report(first, second, *difference.texts)
                return
            if len(self._doubts) < MAX_SUSPECTED:
                self._doubts.setdefault(repr((first.resource, difference.path, values)), (first, second, difference))
            else:
                self._note_undecided(first, second, difference)

    def _decide(self, first: Sighting, second: Sighting, difference: Difference) -> None:
        """Decide about a difference in a custom object.

        It is a violation only if no version of its definition explains it, and the logs have all of them since that of the
        object.
        """
        history = self.history
        name = find_definition(first)
        known = history.list_versions_since(DEFINITIONS, name, 0)
        whole = [version.fullest.content for version in known if version.is_whole]
        if any(
            explains(definition, difference.path, value)
            for definition in whole
            for value in list_values_to_explain(first, difference)
        ):
            return
        versions, are_all = history.find_versions_during(DEFINITIONS, name, first.at, history.revision)
        if are_all and versions and history.revision > first.at and len(whole) == len(known) and name not in self._unlogged:
            self._report(first, second, *difference.texts)
        else:
            self._note_undecided(first, second, difference)

    def _note_undecided(self, first: Sighting, second: Sighting, difference: Difference) -> None:
        self.findings.obstacles.setdefault(
            choose_violated_property(first, second),
            f"{difference.field} of {describe_named_object(first.resource, first.name)} differs at resourceVersion {first.at}, "
            "as after a change of its CustomResourceDefinition: only a recorded watch of the definitions "
            "has all their versions",
        )

    def shared(self, version: Version, sighting: Sighting) -> None:
        first = version.first
        other = describe_named_object(sighting.resource, sighting.name)
        # The keys of a lease in etcd expire together.
        may_have_expired = all(event.source == facts.ETCD and event.change == facts.DELETED for event in (first, sighting))
        if may_have_expired or EVENTS in (first.resource, sighting.resource):
            return
        reason = f"{version.what} and {other} both have resourceVersion {sighting.at}"
        finding = make_finding("revision_unique", version.life, reason, (first.place, version.what), (sighting.place, other))
        # An empty etcd has the revision 1, so not even a restore gives it to a write. Counters that start there do.
        # An aggregated API may count as it likes, which says nothing about the built-in kinds.
        if sighting.at == 1 and {first.resource, sighting.resource} & KINDS.keys():
            self.history.has_several_counters = True
            self.findings.add(finding._replace(cause=SEVERAL_COUNTERS, advice=USE_ONE_COUNTER))
        elif not self._is_reused(version, sighting):
            self.findings.add(finding)

    def overtaken(self, request: Request, later: Request) -> None:
        clock = self.clocks.all[request.clock]
        if request.place > later.place and not self.audited.is_test:
            # The order of the lines is that of the versions, so the clock was set back.
            clock.is_mixed = True
        elif self.history.lost_at is None:
            self.violated(
                "revisions_follow_time",
                STORE,
                f"a response has resourceVersion {request.at} before the write that gets {later.at} is sent",
                (request.place, f"this {request.verb} returns resourceVersion {request.at} at {format_timestamp(request.ended)}"),
                (later.place, f"this {later.verb} starts at {format_timestamp(later.began)} and gets {later.at}"),
                is_certain=lambda: clock.is_one,
            )

    def end(self) -> None:
        for doubt in self._doubts.values():
            self._decide(*doubt)
        if self.history.count > 1:
            self.checked("revision_unique", self.history.count - 1)
        for clock in self.clocks.all:
            if clock.is_one and clock.count > 1:
                self.checked("revisions_follow_time", clock.count - 1)
        if (writes := sum(clock.count for clock in self.clocks.all)) > 1:
            self.checked("revision_not_reused", writes - 1)

    def _report(self, first: Sighting, second: Sighting, field: str, one: str, other: str) -> None:
        what = f"{describe_named_object(second.resource, second.name)} at resourceVersion {second.at}"
        where = SOURCES[first.source]
        elsewhere = (SECOND_SOURCES if first.source == second.source else SOURCES)[second.source]
        self.violated(
            "bind_once" if field == "spec.nodeName" else choose_violated_property(first, second),
            first,
            f"{what}: {field} is {one} in {where}, but {other} in {elsewhere}",
            (first.place, f"{field} is {one}"),
            (second.place, f"{field} is {other}"),
        )

    def _is_written_twice(self, version: Version, sighting: Sighting) -> bool:
        """Whether two requests have both made this version. One request may be in a log twice, and in the log of its client."""
        first = version.write
        second = sighting.request
        if first is None or second is None or not (first.is_new and second.is_new):
            return False
        is_in_client_log = (first.actor == facts.NO_ACTOR) != (second.actor == facts.NO_ACTOR)
        if is_in_client_log or (first.began, first.ended) == (second.began, second.ended):
            return False
        if not self._is_reused(version, sighting):
            reason = f"two writes of {version.what} are accepted, and both get resourceVersion {version.at}"
            self.violated(
                "revision_unique",
                version.life,
                reason,
                (first.place, f"the {first.verb}"),
                (second.place, f"another {second.verb}"),
            )
        return True

    def _is_reused(self, version: Version, sighting: Sighting) -> bool:
        """Whether the writes of one revision are so far apart that the store must have gone back between them."""
        if version.write is None or sighting.request is None or sighting.source != facts.WRITE:
            return False
        writes = (version.write, version.what), (sighting.request, describe_named_object(sighting.resource, sighting.name))
        (earlier, first), (later, second) = sorted(writes, key=lambda write: write[0].began)
        if later.began - earlier.ended <= CLOCKS_DIFFER_S:
            return False
        self.history.note_restore(later.began)
        self.violated(
            "revision_not_reused",
            version.life,
            f"resourceVersion {version.at} is given out a second time, after a restore",
            (earlier.place, f"{first} gets it at {format_timestamp(earlier.ended)}"),
            (later.place, f"{second} gets it at {format_timestamp(later.began)}"),
        )
        return True


def _may_be_shipped_without(first: Sighting, second: Sighting, difference: Difference) -> bool:
    """Whether an audit log lacks a field that shippers remove, and a recorded watch has it."""
    lacking, other = (first, second) if difference.first is None else (second, first)
    if None not in (difference.first, difference.second) or lacking.stream != facts.NO_STREAM or other.stream == facts.NO_STREAM:
        return False
    return may_be_omitted(difference.path)
