"""The adapter that runs the shared rules of kubernetes/rules/ on logs: those about controllers, the scheduler and admission.

These rules expect a complete stream of writes. `Controllers` passes the history to history/tallies.py, in a worker process if
the logs are long, which reconstructs the writes and returns those that seem wrong. At the end it decides about each: it is a
violation only if the logs have all writes of the objects that the rule has read, and no former leader was still active. If
they may lack some, the write is named, and the rule is `unknown`.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Mapping, Set
from contextlib import contextmanager
from functools import cached_property, partial
from itertools import chain, pairwise

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Listing, Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation, LogFinding, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, Pod
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED, ONE_LEADER, PROPERTIES
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import GKE, GKE_REQUEST_S
from kubeproof.conformance.systems.kubernetes.logs.history.completeness import Completeness, find_edges, find_filter, name_scope
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Start
from kubeproof.conformance.systems.kubernetes.logs.history.history import TOO_FEW_VERSIONS, Life, Version
from kubeproof.conformance.systems.kubernetes.logs.history.notices import (
    Listed,
    Notice,
    Renewed,
    Responded,
    Vanished,
    announce_version,
)
from kubeproof.conformance.systems.kubernetes.logs.history.ports import SHARED_PORTS_FREED
from kubeproof.conformance.systems.kubernetes.logs.history.sequence import Sequencer
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import (
    LONGEST_LAG_S,
    RENEWAL_S,
    Settings,
    Summary,
    Suspect,
    Tallies,
    Tally,
)
from kubeproof.conformance.systems.kubernetes.logs.history.timing import SKEW_S
from kubeproof.conformance.systems.kubernetes.logs.history.writes import Invalid
from kubeproof.conformance.systems.kubernetes.logs.rules import rule as of_logs
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import (
    UNFENCED,
    Handover,
    blame_webhooks,
    match_former_leader,
    match_hazards,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.identities import find_shared_uids
from kubeproof.conformance.systems.kubernetes.objects.edges import AT_END, Edges
from kubeproof.conformance.systems.kubernetes.objects.filters import NO_KUBELETS, Filter
from kubeproof.conformance.systems.kubernetes.objects.uids import MAY_CONFUSE, find_ambiguous_kinds, find_mixed_owners
from kubeproof.conformance.systems.kubernetes.objects.writes import MANAGERS, SCHEDULER, WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.checker import select_rules_with, state_breach
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
from kubeproof.conformance.systems.kubernetes.rules.nodes import SUCCESSOR_EVICTED
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR, SUCCESSOR_LOSES_TOKEN
from kubeproof.conformance.systems.kubernetes.rules.placement import (
    FILTERS,
    OTHER_PROFILE,
    ZONE_LABEL_IGNORED,
    only_own_pods_are_bound,
    taints_are_tolerated,
)
from kubeproof.conformance.systems.kubernetes.rules.replicas import OTHER_NAMESPACE
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, FORBIDDEN, RESPONSE, Rule
from kubeproof.conformance.systems.kubernetes.rules.volumes import POD_LIST_SHARED
from kubeproof.conformance.workers.pipeline import Consumer, fork_consumer

RENEW_DEADLINE_S = 10.0
"""A leader remains active for this long after its renewal has failed (--leader-elect-renew-deadline)."""
COMPONENT_LEASES = frozenset(f"kube-system/{component}" for component in (*MANAGERS, SCHEDULER))
NEAR_HANDOVER = "a former leader may still have been active, and may have made this write or confused its sender"
MAY_BE_STALE = (
    "only an audit log, or your requests with --whole-cluster, can tell whether a stale cache or another client explains it"
)
UNORDERED = "GKE does not log when a request began, so concurrent writes have no order: add a recorded watch"
WITHOUT_UIDS = "objects have no uids, by which their owners find them; --whole-cluster follows names instead"
LOST_WRITES = "the store has lost writes"
CODED_HAZARDS = ZONE_LABEL_IGNORED, SUCCESSOR_EVICTED, SUCCESSOR_LOSES_TOKEN, SHARED_PORTS_FREED, POD_LIST_SHARED
"""The code of a suspect says whether one of these has caused it."""
IGNORED_RESOURCES = frozenset({EVENTS, "leases"})
"""Most writes are of these, and no rule that needs nothing but writes reads them."""


def make_controllers(settings: Settings, shared: of_logs.Shared) -> Controllers:
    """Return the adapter for the rules of some settings."""
    return Controllers(shared, Tallies(settings, shared.audited, shared.history.clocks))


def select_rules_for_logs() -> list[Rule]:
    """Return the rules that need nothing but writes, except for guarantees that this folder checks even in logs with gaps."""
    own = {id_ for property_ in PROPERTIES for id_ in find_ids(property_.id)}
    on_writes = [rule for rule in select_rules_with() if {*rule.kinds} - {CONVERGED, RESPONSE, FORBIDDEN}]
    return [rule for rule in on_writes if rule.id not in own]


class Controllers(of_logs.Rule):
    """A rule holds only if it has checked each write that it is about. `unchecked` says what the logs lack for the others.

    `excused` are the writes that break a rule because of a former leader, which Kubernetes allows.
    `unconfirmed` has, by rule, the writes that break it unless the logs lack something.
    """

    on_heartbeat = "note_heartbeat"

    def __init__(self, shared: of_logs.Shared, tallies: Tallies) -> None:
        super().__init__(shared)
        self.rules = tallies.rules
        self.unchecked: dict[str, str] = {}
        self.excused: list[LogFinding] = []
        self.unconfirmed: dict[str, list[Suspect]] = {}
        self.pauses: list[float] = []
        """The times at which a leader has renewed its Lease too late, so that its caches may be behind."""
        self._renewed: dict[str, float] = {}
        self._unordered: defaultdict[str, list[tuple[float, str]]] = defaultdict(list)
        """By kind, the times and scopes of the writes with neither a version nor a start, as on GKE."""
        self._listed: set[str] = set()
        """The kinds of which a snapshot has the objects, and the audit logs would have each write."""
        self._tallies = tallies
        self._list_exchanges = shared.exchanges.peek
        self._consumer: Consumer[Notice, Summary] = self._tallies
        self._summary = Summary({}, Completeness((0, 0)))
        self._sequencer = Sequencer(self.history, self._announce_version, self._announce_outcome)
        self._rejected: deque[Outcome] = deque(maxlen=MAX_SUSPECTED)
        """A former leader that resumes tries to renew its Lease. That shows it even if the logs start after its tenure."""

    @property
    def applies(self) -> bool:
        return bool(self.rules)

    @property
    def lag_s(self) -> float:
        """The assumed lag of caches."""
        return self._tallies.lag_s

    @contextmanager
    def use_worker(self, check: Callable[[], None]) -> Iterator[None]:
        """Have a worker process check the writes, while this one continues with the history. All logs must have been read."""
        with fork_consumer(self._tallies, Notice, check) as self._consumer:
            yield

    def note_pauses(self) -> None:
        """Tell the rules when leaders were paused, once the renewals without versions are read."""
        tenures = [tenure for tenure in self.tenures if tenure.lease in COMPONENT_LEASES]
        self._tallies.pauses = [(before.time, after.time) for tenure in tenures for before, after in tenure.pauses]

    def start_from(self, start: Start) -> None:
        """Take the objects at the start of the logs, before any version."""
        self._tallies.start_from(start)
        self._listed = {kind for kind, _ in start.scopes}

    def changed(self, version: Version, _known: Version | None) -> None:
        life = version.life
        write = version.write
        if write is not None:
            if life.resource == "leases" and life.name in COMPONENT_LEASES:
                self._announce_later(Renewed(life.name, write.began))
                if write.ended > self._renewed.get(life.name, write.ended) + 2 * RENEWAL_S:
                    self.pauses.append(write.ended)
                self._renewed[life.name] = write.ended
            if write.is_new:
                self._sequencer.pass_write(write)
        if life.resource in IGNORED_RESOURCES:
            return
        self._sequencer.take_version(version)
        if write is not None and write.sender and _hides_a_step(version) and self.clocks.has_write_since(write):
            self._sequencer.take_outcome(Outcome(write.ended, write, facts.REMOVED, life.resource, life.name, life.uid))

    def note_heartbeat(self, version: Version, _before: Version) -> None:
        """Use a node's heartbeat only to bound the times of earlier versions."""
        if self._sequencer.untimed and version.write is not None:
            self._sequencer.pass_write(version.write)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        if outcome.result == facts.CONFLICT and outcome.resource == "leases" and outcome.name in COMPONENT_LEASES:
            self._rejected.append(outcome)
            self.pauses.append(outcome.ended)
        may_have_written = outcome.request.verb != "get" and outcome.result in (*facts.SUCCESSES, facts.UNKNOWN)
        if may_have_written and outcome.request.sender and outcome.resource not in IGNORED_RESOURCES:
            self._sequencer.take_outcome(outcome)

    def listed(self, listing: Listing) -> None:
        if self.history.knows_all(listing.resource, listing.at, listing.at):
            self._announce_later(Listed(listing.resource))

    def retired(self, life: Life) -> None:
        if life.absence is not None and life.removal is None and life.resource not in IGNORED_RESOURCES:
            self._sequencer.defer(partial(self._announce_absence, life))

    def end(self) -> None:
        self._sequencer.finish()
        self._summary = self._consumer.finish()
        self._conclude()

    def _conclude(self) -> None:
        for rule in self.rules:
            tally = self._summary.tallies[rule.id]
            for suspect in tally.suspects + tally.doubtful + tally.mutated:
                self._report(rule, tally, suspect)
            if max(len(tally.suspects), len(tally.doubtful)) >= MAX_SUSPECTED:
                self.findings.overflowed.append(rule.id)
            if why := self._find_lack(rule, tally):
                self.unchecked[rule.id] = why
            else:
                self.checked(rule.id)

    @property
    def invalid(self) -> Mapping[str, Invalid]:
        """By rule, the first invalid object that has kept it from checking a write."""
        return self._summary.invalid

    @property
    def profiles(self) -> Set[str]:
        """The schedulers that pods name, if the user has named any."""
        return self._summary.profiles

    @cached_property
    def edges(self) -> Edges:
        """Where the audit logs were cut. It may be used only after the last fact."""
        namespaces = self.history.iter_live("namespaces")
        terminating = {last.life.name[1:] for last in namespaces if last.object and last.object.metadata.deletion_timestamp}
        return find_edges(self.audited, self.clocks)._replace(terminating=terminating)

    @cached_property
    def filter(self) -> Filter:
        """What the audit logs may omit. It may be used only after the last fact."""
        return find_filter(self.audited, self.processes, chain.from_iterable(self._list_exchanges()))

    def list_warnings(self) -> list[Citation]:
        """Return the writes that a reader would expect to be checked, each with why it was not."""
        warnings = []
        tallies = self._summary.tallies
        for id_, tally in tallies.items():
            if tally.unexplained and not self.findings.is_violated(id_):
                place, sentence = tally.unexplained
                warnings.append((place, f"{sentence}. That breaks {id_}, but {MAY_BE_STALE}"))
        if taints_are_tolerated.id not in tallies:
            return warnings
        # An audit log that starts after its nodes is the normal case, unlike a watch of only a scheduler's pods.
        lacks_nodes = not tallies[taints_are_tolerated.id].last and not self.audited.requested
        lack = self.unchecked.get(taints_are_tolerated.id) if lacks_nodes else ""
        for exemption, place in self._summary.bindings.items():
            if why := exemption or lack:
                warnings.append((place, f"bindings were not checked against taints and selectors: {why}"))
        return warnings

    def has_skipped(self, rule: Rule) -> bool:
        """Whether the logs have a write that a rule is about, but lack what it needs."""
        return bool(self._summary.tallies[rule.id].skipped)

    # ---- notices

    def _announce_version(self, version: Version, request: Request | None) -> None:
        outcomes = self._sequencer.find_outcomes(version.life.resource, version.life.name)
        self._consumer.take(announce_version(version, request, self._sequencer.now, outcomes))

    def _announce_outcome(self, outcome: Outcome) -> None:
        if self.audited.provider == GKE:
            namespace, _, name = outcome.name.partition("/")
            self._unordered[outcome.resource].append((outcome.request.began, name_scope((namespace, name))))
        self._consumer.take(Responded(self._sequencer.now, outcome))

    def _announce_absence(self, life: Life) -> None:
        if not self._sequencer.find_outcomes(life.resource, life.name):
            self._consumer.take(Vanished(life.resource, life.name, life.uid))

    def _announce_later(self, notice: Notice) -> None:
        self._sequencer.defer(partial(self._consumer.take, notice))

    # ---- verdicts

    def _report(self, rule: Rule, tally: Tally, suspect: Suspect) -> None:
        if not self.history.has_lost_nothing():
            return
        if why := self._find_confusion(rule, suspect):
            tally.skipped[why] += 1
            return
        former_leaders = self._list_former_leaders(suspect)
        finding = self._find_excuse(rule.id, suspect, former_leaders)
        if finding.excuse:
            self.findings.add(finding)
            tally.skipped[finding.excuse.effect] += 1
            if finding.excuse.id == UNFENCED:
                self.excused.append(finding)
        elif rule is only_own_pods_are_bound and self._is_other_scheduler(suspect.sender):
            tally.skipped["another scheduler has bound them; name its profile with --scheduler-profile"] += 1
        elif suspect.profile and not self._has_other_scheduler(suspect.profile):
            tally.skipped[f"no log shows whether {SCHEDULER} has the profile {suspect.profile} (--scheduler-profile)"] += 1
        elif self._is_unordered(suspect):
            tally.skipped[UNORDERED] += 1
        elif doubt := self._find_doubt(suspect, former_leaders):
            self.unconfirmed.setdefault(rule.id, []).append(suspect._replace(doubt=doubt))
        else:
            justifies = f"no cache that lags by up to {suspect.searched_s:.0f} s explains this write; --cache-lag sets that time"
            if not suspect.time:
                justifies = "a stale cache cannot explain this write, since no earlier state allows it"
            elif suspect.profile:
                justifies = f"another scheduler binds the pods of {suspect.profile}"
            elif suspect.code == OTHER_PROFILE:
                justifies = "if kube-scheduler has a profile of that name, say so with --scheduler-profile"
            justifies = self.edges.qualify(justifies, suspect.time)
            finding = make_finding(rule.id, suspect, suspect.sentence, *suspect.about, (suspect.place, justifies))
            cause = "; ".join(filter(None, (suspect.contrast, f'the rule is "{rule.sentence}"')))
            self.findings.add(finding._replace(sentence=state_breach(suspect.act), cause=cause, variant=suspect.code))

    @cached_property
    def shared_uids(self) -> Mapping[str, Set[str]]:
        """By each uid of several objects, the kinds that it fails to identify. It may be used only after the last fact."""
        shared = find_shared_uids(self.history)
        return {uid: find_ambiguous_kinds(holders) | find_mixed_owners(holders) for uid, holders in shared.items()}

    def _find_confusion(self, rule: Rule, suspect: Suspect) -> str:
        """Return why the uids may have misled the sender of a suspect or its rule (objects/uids.py), or ""."""
        if suspect.actor not in (COLLECTOR, *WORKLOADS):
            return ""
        involved = {*suspect.uids, *suspect.own_uids}
        if "" in involved:
            return WITHOUT_UIDS
        shared = [self.shared_uids[uid] for uid in involved & self.shared_uids.keys()]
        return MAY_CONFUSE if any(shared) or (shared and rule.actors == (COLLECTOR,)) else ""

    def _find_excuse(self, id_: str, suspect: Suspect, former_leaders: Mapping[str, Citation]) -> LogFinding:
        """Return the finding of a suspect, with an excuse if a former leader, a webhook or a known flaw has caused it."""
        involved = {self.processes.actors[actor].process for actor in (suspect.sender, *suspect.writers)}
        handover = Handover(involved, {*former_leaders})
        finding = match_former_leader(make_finding(id_, suspect, suspect.sentence, (suspect.place, "this write")), handover)
        if finding.excuse:
            lines = dict(line for process, line in former_leaders.items() if process in involved)
            last = suspect.place, lines.pop(suspect.place, "this write")
            return finding._replace(evidence=[*lines.items(), last])
        release = self.processes.releases.get(suspect.sender)
        return match_hazards(blame_webhooks(finding, suspect.webhooks), suspect.code, *CODED_HAZARDS, release=release)

    def _find_doubt(self, suspect: Suspect, former_leaders: Mapping[str, Citation]) -> str:
        """Return why the logs do not prove that a suspect is wrong, or ""."""
        if suspect.code == OTHER_NAMESPACE:
            return ""
        kinds = {kind for kind in suspect.kinds if not self.history.coverage.has_outlasted(kind, suspect.first, suspect.last)}
        if doubt := suspect.doubt or self._find_incomplete(
            kinds - suspect.unchanged, suspect.first, suspect.last, suspect.scopes
        ):
            return doubt
        if self._is_unordered(suspect):
            return UNORDERED
        if former_leaders or self._may_hide_former_leader(suspect):
            return NEAR_HANDOVER
        return AT_END if self._may_lack_cause(suspect) else self._find_filtered(suspect)

    def _is_unordered(self, suspect: Suspect) -> bool:
        """Whether a write that its rule has read may have taken effect on the other side of a suspect than the logs suggest."""
        return any(
            abs(time - suspect.time) <= GKE_REQUEST_S and time != suspect.time and scope in suspect.scopes
            for kind in suspect.kinds
            if not self.history.coverage.covers(kind, "", suspect.first - 1, suspect.last)
            for time, scope in self._unordered.get(kind, ())
        )

    def _may_lack_cause(self, suspect: Suspect) -> bool:
        """Whether a write is at the end of the audit logs, and no watch shows what was in flight."""
        if all(self.history.coverage.covers(kind, "", suspect.first - 1, suspect.last) for kind in suspect.kinds):
            return False
        return any(self.edges.may_lack_cause(suspect.time, scope) for scope in suspect.scopes)

    def _find_filtered(self, suspect: Suspect) -> str:
        """Return why a filter may have removed the write that justifies a suspect, or "". A watch would have that write."""
        coverage = self.history.coverage
        unwatched = [kind for kind in suspect.queried if not coverage.covers(kind, "", suspect.first - 1, suspect.last)]
        needs_kubelets = not all(self.filter.is_unchanged(pod, suspect.time) for pod in suspect.bound_pods)
        if self.filter.lacks_kubelets and needs_kubelets and "pods" in unwatched:
            return NO_KUBELETS
        if unwatched and (deletion := self.filter.find_hidden_deletion(suspect.uids, suspect.time)):
            return deletion
        return self.filter.find_hidden_edits({*unwatched} - suspect.unchanged)

    def _has_other_scheduler(self, profile: str) -> bool:
        """Whether another scheduler than the cluster's own serves a name. An administrator may bind any pod by hand."""
        binders = self._summary.binders.get(profile, ())
        return any(self._is_other_scheduler(binder) and self.processes.actors[binder].product != "kubectl" for binder in binders)

    def _is_other_scheduler(self, sender: int) -> bool:
        """Whether a process of kube-scheduler is not the cluster's own: it has another Lease, or else another user."""
        if leases := {role.lease for role in self.processes.roles(sender)}:
            return leases != {f"kube-system/{SCHEDULER}"}
        return self.processes.actors[sender].user != f"system:{SCHEDULER}"

    def _list_former_leaders(self, suspect: Suspect) -> dict[str, Citation]:
        """Return the processes of a write's component that were active around its time without their Lease, each with a line."""
        margin = suspect.lag_s + CLOCKS_DIFFER_S
        component = _name_component(suspect)
        rejected = {
            self.processes.actors[renewal.request.actor].process: (
                renewal.request.place,
                "a former leader fails to renew its Lease",
            )
            for renewal in self._rejected
            if renewal.name.endswith(component) and abs(suspect.time - renewal.ended) <= margin + RENEW_DEADLINE_S
        }
        return rejected | {
            leader.process: (min(leader.writes).place, f"{leader.process} writes while {leader.holder} holds the Lease")
            for leader in self.unfenced.values()
            if leader.lease.endswith(component) and min(leader.writes).time - margin <= suspect.time <= leader.latest + margin
        }

    def _may_hide_former_leader(self, suspect: Suspect) -> bool:
        """Whether a write follows a change of the leader, in logs that cannot tell the candidates apart."""
        tenures = [tenure for tenure in self.tenures if tenure.lease.endswith(_name_component(suspect))]
        if not suspect.time:  # A watch does not tell which leader has bound the other pods.
            return bool(suspect.bound_pods) and len(tenures) > 1
        if ONE_LEADER not in self.findings.obstacles:
            return False
        # A former leader whose cache has the last change would decide as its successor does.
        cached = suspect.steady_since + self.lag_s + CLOCKS_DIFFER_S
        return any(
            0 <= suspect.time - new.first.time <= LONGEST_LAG_S and former.last.time < cached for former, new in pairwise(tenures)
        )

    def _find_incomplete(self, kinds: Set[str], first: int, last: int, scopes: Set[str] | None = None) -> str:
        """Say of which kinds neither watches nor audit logs have all writes between two revisions, or return ""."""
        is_ordered = self.clocks.shown_s < SKEW_S
        if is_ordered and self._summary.complete.covers(first, last, scopes):
            kinds = kinds - self.audited.with_bodies - self._listed
        lacking = ", ".join(kind for kind in sorted(kinds) if not self.history.coverage.covers(kind, "", first - 1, last))
        if not lacking:
            return ""
        if not is_ordered:
            return f"the times in the logs do not order the writes of {lacking}: add a recorded watch"
        return f"the logs lack writes of {lacking}: add the audit logs of all API servers, or a recorded watch"

    def _find_lack(self, rule: Rule, tally: Tally) -> str:
        """Return why a rule cannot be reported as holding, or ""."""
        if not self.history.has_lost_nothing():
            return LOST_WRITES
        follows_any_owner = rule.actors == (COLLECTOR,) and tally.last
        if any(follows_any_owner or kinds & tally.kinds for kinds in self.shared_uids.values()):
            return MAY_CONFUSE  # A rule that looks one of them up by its uid may have read the other.
        if tally.skipped:
            why = tally.skipped.most_common(1)[0][0]
            count = tally.skipped.total()
            return f"{count:,} {'write' if count == 1 else 'writes'} could not be checked: {why}"
        if self.history.count < 2:
            return TOO_FEW_VERSIONS
        if not tally.last and rule in FILTERS and (exempt := [*filter(None, self._summary.bindings)]):
            return exempt[0]
        if not tally.last:
            return "the logs have no write of the kind in question"
        return self._find_incomplete(tally.kinds, tally.first, tally.last)


def _name_component(suspect: Suspect) -> str:
    return SCHEDULER if suspect.actor == SCHEDULER else "controller-manager"


def _hides_a_step(version: Version) -> bool:
    """Whether a deletion has marked a pod before it removed it, in a version that no log has, but controllers observe."""
    if version.change != facts.DELETED or version.before is None:
        return False
    pod = version.before.object
    return type(pod) is Pod and not pod.metadata.deletion_timestamp and not version.streams
