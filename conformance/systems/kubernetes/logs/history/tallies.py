"""Runs the shared rules about controllers (kubernetes/rules/) on the writes reconstructed from logs, and tallies the results.

For each rule it records which writes were checked, why others were skipped, and which seem to violate it. These are only
suspects: logs/rules/controllers.py decides at the end whether the logs were complete enough to prove them.

The rules accept whatever a stale cache justifies, but logs do not show caches. So this module assumes an informer lag
(`--cache-lag`), and extends it while a leader is paused or after an API server restarts. Unless the user has set that lag, a
write that a longer one explains is only in doubt. Its input is only notices (notices.py), so it can run in a worker process.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import combinations
from math import ceil, inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import NO_ACTOR, Admission
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object, guess_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import GKE, GKE_REQUEST_S
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.history.completeness import Completeness, name_scope
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Reading, RecordedStore, Start
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED
from kubeproof.conformance.systems.kubernetes.logs.history.notices import Changed, Listed, Notice, Renewed, Responded, Vanished
from kubeproof.conformance.systems.kubernetes.logs.history.ports import MAY_BE_FREED, SHARED_PORTS_FREED, HostPorts
from kubeproof.conformance.systems.kubernetes.logs.history.screening import describe_invalid, find_misread
from kubeproof.conformance.systems.kubernetes.logs.history.timing import SKEW_S, Timing
from kubeproof.conformance.systems.kubernetes.logs.history.webhooks import list_webhooks, undo_webhooks
from kubeproof.conformance.systems.kubernetes.logs.history.writes import Invalid, WriteReconstructor
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object, name, namespace, node_of, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.filters import Filter
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.masks import find_masked_input
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded, Version, iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, NO_REQUEST, SCHEDULER, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.lag import (
    BEYOND_SEARCH,
    SPARE_WRITES,
    depends_on_cache,
    describe_lag,
    find_older_state,
)
from kubeproof.conformance.systems.kubernetes.rules.placement import (
    DEFAULT_SCHEDULER,
    FILTERS,
    OTHER_PROFILE,
    get_scheduler_name,
    list_port_holders,
    nodes_are_selected,
    ports_are_exclusive,
    taints_are_tolerated,
)
from kubeproof.conformance.systems.kubernetes.rules.replicas import find_foreign_owner, only_orphans_are_adopted
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch, Rule

LAG_S = 5.0
"""The informer lag that is usually assumed."""
LONGEST_LAG_S = 60.0
"""The lag that is assumed after a disturbance. A reflector backs off for up to 60 s (client-go, reflector.go)."""
RENEWAL_S = 4.0
"""A leader renews its Lease every 2 s. One that has not for this long is paused or cut off, and so are its informers."""
ORDERED_MAX = 5
"""Of up to this many writes in flight, every subset is tried as having come later."""
RECORD = "add a recording made with `kubeproof record kubernetes --all-fields`"
IN_FLIGHT = "other writes were in flight, and only a watch tells their order"
NO_SENDER = "no audit log tells who has written, and when: add one, or your requests with --whole-cluster"
OLDER_CACHE = "the logs lack the versions that a cache may have had before their start"
MAY_BE_A_CLIENT = "another client may have made this write: add an audit log, or your requests with --whole-cluster"
SIMULATED = Flags(scheduler_names=("default-scheduler", "second-scheduler"))
"""The scheduler of a simulated cluster may have these profiles."""


def _find_possible_actors(rule: Rule, write: Write) -> list[str]:
    """Return the actors of a rule that may have made a write. What a workload creates or adopts, it then owns."""
    if not write.creates and rule is not only_orphans_are_adopted:
        return [*rule.actors]
    kinds = {guess_resource(owner.get("kind", ""), "") for owner in owners(write.new)}
    return [actor for actor in rule.actors if actor not in WORKLOADS or WORKLOADS[actor] in kinds]


def _is_edit(write: Write) -> bool:
    """Whether a write is an update or a patch of the object itself."""
    return write.request.method in ("PUT", "PATCH") and write.request.path == "/"


def _find_evident_actor(write: Write) -> str:
    """Return the controller of a write that users hardly make: a creation for a workload, or a step of a rollout. Else ""."""
    if not write.creates and not (write.kind == "replicasets" and write.change == UPDATES):
        return ""
    # The rules about CronJobs need the time of a write.
    kinds = {guess_resource(owner.get("kind", ""), "") for owner in owners(write.new) if owner.get("controller")} - {"cronjobs"}
    return next((actor for actor, kind in WORKLOADS.items() if kind in kinds), "")


def _is_bound_pod(write: Write) -> bool:
    return write.kind == "pods" and write.new is not None and bool(node_of(write.new))


def _choose_postponed(in_flight: list[Version]) -> list[Sequence[Version]]:
    """Return the subsets of writes in flight to try. Of many writes, these are only all, and some single ones."""
    if len(in_flight) > ORDERED_MAX:
        return [in_flight, *combinations(in_flight[: 2**ORDERED_MAX], 1)]
    return [subset for size in range(len(in_flight)) for subset in combinations(in_flight, size + 1)]


def _may_rest_on_staleness(rule: Rule, write: Write, known_actor: str, finding: Check) -> bool:
    """Whether the actor of a write in a watch is evident, and only an unknown cache may have kept a rule from rejecting it."""
    if known_actor:
        return finding is True and rule in (nodes_are_selected, taints_are_tolerated)
    return finding is not True and write.kind == "pods" and write.creates and write.actor in WORKLOADS


class Settings(NamedTuple):
    """The rules to check, and what logs do not tell: the lag of caches, and the further profiles of kube-scheduler."""

    rules: Sequence[Rule]
    lag_s: float | None = None
    profiles: Sequence[str] = ()
    allows_any_lag: bool = False
    """Whether a write that only an older cache justifies is in doubt. Otherwise it breaks its rule."""


class Suspect(NamedTuple):
    """A write that breaks a rule, unless the logs lack other writes. The rule has read the revisions `first` to `last`."""

    resource: str
    name: str
    act: str
    """Who does what to which object."""
    contrast: str
    """What the rule has expected, and what it has got."""
    place: int
    actor: str
    time: float
    first: int
    last: int
    lag_s: float
    about: list[tuple[int, str]]
    """The line of the object whose specification the write breaks."""
    kinds: set[str]
    scopes: set[str]
    """The kinds and the parts of the cluster (completeness.py) that the rule has read."""
    sender: int
    """The number of the actor in `Processes`."""
    writers: set[int]
    """The actors whose writes of the objects that the rule has read may be missing in the sender's cache."""
    doubt: str
    """Why the logs cannot confirm it even if they have every request, or ""."""
    code: str = ""
    """That of the rule's Mismatch."""
    webhooks: Sequence[str] = ()
    """The webhooks without whose changes the write would keep the rule."""
    queried: Sequence[str] = ()
    """The kinds that the rule has read besides the write itself."""
    uids: Sequence[str] = ()
    """The objects that it has read."""
    own_uids: Sequence[str] = ()
    """The written object and its owners."""
    bound_pods: Sequence[str] = ()
    """Those that a kubelet may have changed, other than the written one."""
    unchanged: Set[str] = frozenset()
    """The kinds whose writes the logs need not have, because a snapshot shows that those which it has read have had none."""
    steady_since: float = inf
    """A cache from any later time leads to the same result."""
    searched_s: float = 0.0
    """How old the oldest state is in which the rule was tried."""
    profile: str = ""
    """The profile with which its scheduler would be right, if no input tells the profiles."""

    @property
    def sentence(self) -> str:
        """The write, and what is wrong with it."""
        return ": ".join(filter(None, (self.act, self.contrast)))


@dataclass(slots=True)
class Tally:
    """The results of one rule: the revisions of the `first` and `last` checked write, and why others were `skipped`."""

    kinds: set[str] = field(default_factory=set)
    first: int = 0
    last: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    suspects: list[Suspect] = field(default_factory=list)
    doubtful: list[Suspect] = field(default_factory=list)
    """The suspects with a doubt. They are kept apart, so that many of them displace no proof."""
    mutated: list[Suspect] = field(default_factory=list)
    """The first writes that break the rule only because of a webhook."""
    unexplained: tuple[int, str] | None = None
    """The place and the sentence of the first write in a watch that breaks the rule in the present state, but is not proven."""


class Summary(NamedTuple):
    """The tallies by the ids of their rules, and where the audit logs are `complete`."""

    tallies: dict[str, Tally]
    complete: Completeness
    invalid: Mapping[str, Invalid] = {}
    """By rule, the first invalid object that has kept it from checking a write. Each is a gap."""
    bindings: Mapping[str, int] = {}
    """The place of the first binding, by why it is not held to the scheduler's filters, or by "" if it is."""
    binders: Mapping[str, set[int]] = {}
    """By the name of a scheduler, the actors that have bound its pods."""
    profiles: Set[str] = frozenset()
    """The schedulers that pods name."""


class Tallies:
    """Checks the writes that notices describe.

    From its arguments it reads only what no longer changes once the logs are read, so a worker's copy of them suffices.
    """

    spare_writes = SPARE_WRITES

    def __init__(
        self, settings: Settings, audited: Audited, clocks: Clocks, name_process: Callable[[int], str] | None = None
    ) -> None:
        self.rules = settings.rules
        self.pauses: list[tuple[float, float]] = []
        """The periods in which a leader has not renewed a Lease whose versions the logs lack."""
        self._settings = settings
        self._audited = audited
        self._clocks = clocks
        self._checker = Checker(settings.rules)
        self._exhaustive = self._checker
        """Has the rules that count an unknown write as skipped."""
        self._store = RecordedStore(audited)
        flags = Flags(scheduler_names=tuple(dict.fromkeys((DEFAULT_SCHEDULER, *settings.profiles))))
        self._cluster = History(flags=flags, skew_s=CLOCKS_DIFFER_S, store=self._store)
        self._timing = Timing(self._cluster, self.spare_writes, name_process)
        self._writes = WriteReconstructor(
            clocks, self._cluster, self._timing, self._check, self._check_alone, self._skip, settings.profiles
        )
        self._ports = HostPorts()
        self._tallies = {rule.id: Tally() for rule in settings.rules}
        self._invalid: dict[str, Invalid] = {}
        self._bindings: dict[str, int] = {}
        self._binders: dict[str, set[int]] = {}
        self._profiles: set[str] = set()
        self._reporters: set[tuple[str, str]] = set()
        """The clients that have written a status, each with its kind."""
        self._changed: dict[tuple[str, str], float] = {}
        """By kind and namespace, or "" if that is unknown, the time of the last write."""
        self._renewed: dict[str, float] = {}
        self._disturbed_until = self._horizon = self._passed = 0.0
        self._revision = 0

    @property
    def lag_s(self) -> float:
        """The assumed lag of caches. The faults of a simulation delay watches."""
        usual_s = LONGEST_LAG_S if self._audited.is_simulated else LAG_S
        return usual_s if self._settings.lag_s is None else self._settings.lag_s

    def start_from(self, start: Start) -> None:
        """Take the objects at the start of the logs, before any notice."""
        self._writes.start_from(start)

    def take(self, notice: Notice) -> None:
        """Take the next notice."""
        match notice:
            case Changed():
                self._writes.take_version(notice)
            case Responded():
                self._writes.take_outcome(notice.outcome, notice.time)
            case Vanished():
                self._writes.take_absence(notice)
            case Listed():
                self._store.listed.add(notice.resource)
            case Renewed():
                self._renewed[notice.lease] = notice.time

    def finish(self) -> Summary:
        """Return what the rules have found."""
        for kind, invalid in self._writes.invalid.items():
            for rule in self._checker.about(kind, None, None):
                self._invalid.setdefault(rule.id, invalid)
        return Summary(self._tallies, self._writes.completeness, self._invalid, self._bindings, self._binders, self._profiles)

    def _check(self, write: Write, place: int) -> None:
        self._revision = write.revision or self._revision
        if not 0 < write.time < self._passed + SKEW_S:
            self._pass_time(write.time)
        for rule in self._checker.about(write.kind, write.actor or None, write.change):
            if write.actor or not rule.actors:
                self._check_rule(rule, write, place, write.actor)
                continue
            # A write with an unknown actor is right if it would be, whichever of the rule's actors had made it.
            for actor in _find_possible_actors(rule, write):
                self._check_rule(rule, write._replace(actor=actor), place, write.actor)
        if write.kind == "pods":
            self._note_ports(write, place)
            if self._settings.profiles:
                self._profiles.add(get_scheduler_name(write.value))
            # Any other request only shows a binding that the logs lack.
            if write.change == BINDS and (
                write.request is NO_REQUEST or write.request.method == "POST" or self._is_edit_of_known(write)
            ):
                self._note_binding(write, place)
                if request := self._timing.get_request():
                    self._binders.setdefault(get_scheduler_name(write.value), set()).add(request.actor)
        if write.actor and not self._audited.has_controllers:
            self._check_other_controller(write, place)
        self._changed[write.kind, namespace(write.value)] = self._cluster.now

    def _check_alone(self, write: Write, place: int) -> None:
        """Check a write whose previous version is unknown for what its result alone can prove: an adoption across namespaces.

        A workload's controller edits only what it controls or adopts, except that the Job controller also finalizes orphans.
        """
        may_adopt = write.actor in WORKLOADS and write.actor != "job-controller" and _is_edit(write)
        if not may_adopt or only_orphans_are_adopted not in self._checker.about(write.kind, write.actor, UPDATES):
            return
        self._store.reading = Reading(self._cluster.observed, ())
        with suppress(Unrecorded):
            if write.new and (foreign := find_foreign_owner(write, self._cluster)) is not None:
                orphan = write.new | {"metadata": write.new["metadata"] | {"ownerReferences": []}}
                self._add_suspect(only_orphans_are_adopted, foreign, write._replace(old=orphan), place, "")

    def _is_edit_of_known(self, write: Write) -> bool:
        """Whether a write is an edit, and no version is missing before it."""
        return _is_edit(write) and self._store.is_known_since(write.kind, make_object_key(write.value), self._cluster.count - 1)

    def _note_binding(self, binding: Write, place: int) -> None:
        """Hold a scheduler of any name to the filters that every scheduler has. Beside kube-scheduler, a user may overrule it."""
        exemption = self._explain_exemption(binding)
        flags = self._cluster.flags
        profile = get_scheduler_name(binding.value)
        has_upstream = self._audited.has_controllers or self._audited.is_simulated or self._audited.is_test
        if not exemption or (has_upstream and profile in flags.scheduler_names):
            self._bindings.setdefault(exemption, place)
            return
        self._bindings.setdefault("", place)
        self._cluster.flags = flags._replace(scheduler_names=(profile,))
        for rule in self._checker.about(binding.kind, SCHEDULER, BINDS):
            if rule in (nodes_are_selected, taints_are_tolerated):
                self._check_rule(rule, binding._replace(actor=SCHEDULER), place, SCHEDULER)
            elif rule in FILTERS:
                self._tallies[rule.id].skipped[exemption] += 1
        self._cluster.flags = flags

    def _check_other_controller(self, write: Write, place: int) -> None:
        """Hold a client that reports the status of workloads to the rules of their controller, which it probably is."""
        if write.request.path.endswith("/status"):
            self._reporters.add((write.actor, write.kind))
        actor = _find_evident_actor(write)
        if actor and actor != write.actor and (write.actor, WORKLOADS[actor]) in self._reporters:
            for rule in self._checker.about(write.kind, actor, write.change):
                if rule.actors:
                    self._check_rule(rule, write._replace(actor=actor), place, "")

    def _suspect_owner(self, rule: Rule, violation: Mismatch, write: Write, place: int) -> None:
        """Keep a write of an unknown sender as a suspect if it is a controller's job, and wrong however late it was made."""
        cluster = self._cluster
        reading = self._store.reading
        if write.actor != _find_evident_actor(write) or reading.missing or reading.doubt:
            return
        now = cluster.now
        cluster.now = write.time or inf
        with suppress(Unrecorded):
            if is_violated(rule.holds(write, cluster)):
                self._add_suspect(rule, violation, write, place, MAY_BE_A_CLIENT)
        cluster.now = now

    def _explain_exemption(self, binding: Write) -> str:
        """Return why a binding is not held to the scheduler's filters, or ""."""
        profile = get_scheduler_name(binding.value)
        if profile not in self._cluster.flags.scheduler_names:
            return f"the pods name another scheduler; add --scheduler-profile {profile}"
        if binding.actor != SCHEDULER:
            return f"the sender is not {SCHEDULER}; if it is a scheduler, add --scheduler-profile {profile}"
        return ""

    def _note_ports(self, write: Write, place: int) -> None:
        try:
            self._ports.take(write)
        except READ_ERRORS:
            problem = describe_invalid((write.kind, value) for value in (write.new, write.old))
            if not problem:
                raise
            self._invalid.setdefault(ports_are_exclusive.id, Invalid(place, problem))

    def _check_rule(self, rule: Rule, write: Write, place: int, known_actor: str) -> None:
        """Check a write against a rule, or note the invalid object that keeps the rule from it."""
        try:
            self._run_rule(rule, write, place, known_actor)
        except READ_ERRORS:
            if self._skip_masked(rule, write):
                return
            problem = describe_invalid(self._list_read(write))
            if not problem:
                raise
            self._invalid.setdefault(rule.id, Invalid(place, problem))

    def _list_read(self, write: Write) -> list[tuple[str, Object | None]]:
        """Return the kinds and the recent states of a written object, and of those that its rule has read."""
        read = [version.write for latest in self._store.list_read(self._store.reading) for version in iter_version_chain(latest)]
        return [(each.kind, value) for each in (write, *read) for value in (each.new, each.old)]

    def _skip_masked(self, rule: Rule, write: Write) -> bool:
        """Count a write as skipped if a masked value may have misled its rule, and return whether one may."""
        if self._audited.is_test or self._audited.is_simulated:
            return False
        read = [value for _, value in self._list_read(write) if value and value is not write.new]
        reason = find_masked_input(write.actor, write.new, read)
        if reason:
            self._tallies[rule.id].skipped[reason] += 1
        return bool(reason)

    def _skip_misread(self, rule: Rule, write: Write, place: int) -> bool:
        """Note a gap if a field of a wrong type may have misled the rule that a write breaks, and return whether one may."""
        own = self._store.latest[write.kind][make_object_key(write.value)]
        read = [own, *self._store.list_read(self._store.reading)]
        versions = {version.number: version for latest in read for version in iter_version_chain(latest)}
        problem = find_misread(versions.values(), lambda: rule.holds(own.write._replace(actor=write.actor), self._cluster))
        if problem:
            self._invalid.setdefault(rule.id, Invalid(place, problem))
        return bool(problem)

    def _run_rule(self, rule: Rule, write: Write, place: int, known_actor: str) -> None:
        """Run one rule on a write, and count it as checked, as skipped for a reason, or as a suspect."""
        tally = self._tallies[rule.id]
        self._store.reading = reading = Reading(self._cluster.observed, rule.monotone)
        try:
            if write.old is not None:
                self._store.require_previous(write, self._cluster.count)
            finding = rule.holds(write, self._cluster)
        except Unrecorded as error:
            tally.skipped[self._describe_missing(str(error))] += 1
            return
        is_unsure = not self._store.has_requests and _may_rest_on_staleness(rule, write, known_actor, finding)
        if is_unsure and (wrong := self._check_present(rule, write)):
            tally.unexplained = tally.unexplained or (place, wrong)
            if finding is None:
                tally.skipped[NO_SENDER] += 1
        if isinstance(finding, Mismatch):
            if (rule.actors and not known_actor) or not (write.time or write.change == BINDS):
                tally.skipped[NO_SENDER] += 1
                self._suspect_owner(rule, finding, write, place)
                return
            missing = reading.missing
            doubt = self._reconsider(rule, write)
            if missing and doubt != "":  # A part of a rule can only prove a violation.
                tally.skipped[self._describe_missing(missing)] += 1
                return
            if doubt is not None and reading.doubt not in self._writes.bare_writes:
                self._add_suspect(rule, finding, write, place, doubt)
        if lacking := reading.doubt[0] if reading.doubt else reading.partial or reading.stand_in:
            tally.skipped[self._describe_missing(lacking)] += 1
        for kind, _ in reading.queries:
            tally.kinds.add(kind)
        if finding is not None:
            tally.kinds.add(write.kind)
            tally.first = tally.first or self._revision
            tally.last = self._revision

    def _check_present(self, rule: Rule, write: Write) -> str:
        """Return how a write breaks a rule unless a cache was stale, or "". A watch has no times that would bound its age."""
        cluster = self._cluster
        usual = cluster.observed
        cluster.observed = cluster.count
        try:
            finding = rule.holds(write, cluster)
        except Unrecorded:
            return ""
        finally:
            cluster.observed = usual
        return ": ".join(self._describe_violation(finding, write)) if isinstance(finding, Mismatch) else ""

    def _advise(self) -> str:
        return "the recorded watch does not cover that" if self._audited.has_full_recording else RECORD

    def _describe_missing(self, kind: str) -> str:
        """Say what the input lacks of the objects of a kind, and what to do about it."""
        store = self._store
        if store.has_requests:
            return f"the logs lack {kind} that were created earlier, or bodies of writes: {self._advise()}"
        if kind in store.trimmed or kind in store.listed:
            return f"the input lacks fields or versions of {kind}: {self._advise()}"
        return f"the input has no watch that starts with a list of all {kind}: {self._advise()}"

    def _reconsider(self, rule: Rule, write: Write) -> str | None:
        """Check a write that breaks a rule again, with all that the durations of requests allow.

        Return None if that justifies it. Otherwise return why the logs cannot confirm the violation, or "".
        """
        cluster = self._cluster
        reading = self._store.reading
        reading.seeks_excuse = True
        usual = cluster.observed
        is_kept = True
        try:
            is_slow = cluster.is_from_slow_sync(write)
            if write.time:
                start = self._timing.find_sync_start(write, self.lag_s)
                reading.observed, is_kept = self._timing.find_observed(self._store.list_read(reading), start - self.lag_s)
                cluster.observed = cluster.read = reading.observed
            if reading.observed < usual and not is_violated(rule.holds(write, cluster)):
                return None
            doubt = self._try_orders(rule, write)
        except Unrecorded as missing:
            return self._describe_missing(str(missing))
        finally:
            cluster.observed = cluster.read = usual
        if doubt != "":
            return doubt
        if doubt := self._describe_doubt():
            return doubt
        if is_slow or not is_kept:
            return "its sync may have started long before; raise --cache-lag"
        return ""

    def _describe_doubt(self) -> str:
        """Say what the input may lack of the objects that the rule has read, or return ""."""
        reading = self._store.reading
        if reading.doubt is None:
            return f"the snapshot may lack some {reading.presumed}; {self._advise()}" if reading.presumed else ""
        kind, key = reading.doubt
        return f"the logs may lack a recent version of {describe_named_object(kind, '/'.join(key))}; {self._advise()}"

    def _try_orders(self, rule: Rule, write: Write) -> str | None:
        """Run a rule as if writes in flight had come later. The result is that of `_reconsider`."""
        in_flight = self._timing.find_in_flight(self._store.list_read(self._store.reading))
        # In a monotone rule, an object that is removed later excuses nothing.
        in_flight = [version for version in in_flight if version.write.new or version.write.kind not in rule.monotone]
        unordered = f"{IN_FLIGHT}; {self._advise()}"
        doubt = unordered if len(in_flight) > ORDERED_MAX else ""
        for postponed in _choose_postponed(in_flight):
            with self._store.postpone(postponed, self._cluster.count):
                if is_violated(rule.holds(write, self._cluster)):
                    continue
            if all(version.write.actor != write.actor for version in postponed):
                return None
            doubt = unordered  # In this order, the actor's other write may be the one that breaks the rule.
        return doubt

    def _blame_webhooks(self, rule: Rule, write: Write, admission: Admission) -> Sequence[str]:
        """Return the one webhook, or else all, without which a write keeps a rule. Raises UnknownEffect or Unrecorded."""
        webhooks = list_webhooks(admission)
        for blamed in dict.fromkeys([*combinations(webhooks, 1), tuple(webhooks)]):
            requested = undo_webhooks(write, admission, blamed)
            with self._store.substitute(write, requested):
                if not is_violated(rule.holds(requested, self._cluster)) or self._reconsider(rule, requested) is None:
                    return blamed
        return ()

    def _add_suspect(self, rule: Rule, violation: Mismatch, write: Write, place: int, doubt: str) -> None:
        tally = self._tallies[rule.id]
        if lack := self._find_lack_of_start(write):
            tally.skipped[lack] += 1
            return
        request = self._timing.get_request()
        if self._is_about_ports(rule, violation):
            violation, doubt = self._examine_ports(violation, write, doubt)
        webhooks: Sequence[str] = ()
        if request and request.admission:
            try:
                webhooks = self._blame_webhooks(rule, write, request.admission)
            except UnknownEffect, Unrecorded:
                doubt = f"the logs do not tell what the webhook {' and '.join(list_webhooks(request.admission))} has changed"
        searched_s = self._compute_current_lag_s()
        if not (doubt or webhooks) and len(tally.suspects) < MAX_SUSPECTED and (older := self._list_older_states(write)):
            searched_s = max(searched_s, write.time - self._timing.get_end(older[-1]))
            doubt = self._try_older_caches(rule, write, older)
        suspects = tally.doubtful if doubt else tally.suspects
        if webhooks:
            suspects = tally.mutated
        sender = request.actor if request else NO_ACTOR
        knows_profiles = self._settings.profiles or self._audited.is_simulated or self._audited.is_test
        profile = get_scheduler_name(write.value) if violation.code == OTHER_PROFILE and not knows_profiles else ""
        # One binding stands for all of its profile, so that these displace no other suspect.
        if profile and any((other.profile, other.sender) == (profile, sender) for other in suspects):
            return
        if len(suspects) >= MAX_SUSPECTED or self._skip_masked(rule, write) or self._skip_misread(rule, write, place):
            return
        reading = self._store.reading
        read = self._store.list_read(reading)
        keys = [make_object_key(write.value), *[version.key for version in read]]
        act, contrast = self._describe_violation(violation, write)
        suspect = Suspect(
            resource=write.kind,
            name="/".join(keys[0]),
            act=act,
            contrast=contrast,
            place=place,
            actor=write.actor,
            time=write.time,
            first=self._timing.get_revision(reading.observed) or tally.first or self._revision,
            last=self._revision,
            lag_s=self._compute_current_lag_s(),
            about=self._find_line(violation.about or self._find_filtered_node(rule, write)),
            kinds={write.kind, *[kind for kind, _ in reading.queries]},
            scopes={*map(name_scope, keys)},
            sender=sender,
            writers=self._timing.collect_writers(read, reading.observed),
            doubt=doubt,
            code=violation.code,
            profile=profile,
            webhooks=webhooks,
            queried=sorted({kind for kind, _ in reading.queries}),
            uids=[uid(version.write.value) for version in read],
            own_uids=[uid(write.value), *[owner["uid"] for owner in owners(write.value)]],
            bound_pods=[
                uid(each.write.value) for each in read if _is_bound_pod(each.write) and each.write.value is not write.value
            ],
            unchanged=self._find_unchanged_kinds(read, write.time or inf) - {write.kind},
            steady_since=self._find_last_change(write),
            searched_s=searched_s,
        )
        suspects.append(suspect)

    def _list_older_states(self, write: Write) -> range:
        """Return the states to try beyond the assumed lag. A test or a simulation knows how long it delays watches."""
        if not (self._settings.allows_any_lag and write.time) or self._audited.is_simulated or self._audited.is_test:
            return range(0)
        states = self._timing.list_older_states()
        return states[: bisect_left(states, True, key=lambda state: self._timing.get_end(state) == -inf)]

    def _try_older_caches(self, rule: Rule, write: Write, states: range) -> str:
        """Return the lag with which a state of the logs justifies a write, or may, as a doubt. Return "" if none does."""
        store = self._store
        own = store.reading

        def start_reading(state: int) -> None:
            store.reading = Reading(state, rule.monotone)

        try:
            state = find_older_state(rule, write, self._cluster, states, start_reading)
            if state is None:
                is_cut = self._timing.has_forgotten(store.list_read(store.reading))
                return BEYOND_SEARCH if is_cut and depends_on_cache(rule, write, self._cluster) else ""
            if not store.reading.is_certain:
                return ""
        finally:
            store.reading = own
        return describe_lag(ceil(write.time - self._timing.get_end(state) + SKEW_S))

    def _find_unchanged_kinds(self, read: Sequence[Version], time: float) -> set[str]:
        """Return the kinds of which the rule has read only unchanged objects, and cannot have relied on an absence."""
        shown = Filter(unchanged=self._audited.unchanged)
        changed = {version.write.kind for version in read if not shown.is_unchanged(uid(version.write.value), time)}
        enumerable = self._audited.with_bodies | self._store.listed | {kind for kind, _ in self._store.scopes}
        return {version.write.kind for version in read} - changed - enumerable

    def _find_last_change(self, write: Write) -> float:
        """Return when a kind that the rule has read was last written before, as far as that can concern the write."""
        if write.creates:
            return inf  # It may merely be late, as a Job after its deadline.
        kinds = {write.kind, *[kind for kind, _ in self._store.reading.queries]}
        own = namespace(write.value)
        # The scheduler and the controllers of nodes work on the pods of all namespaces.
        is_global = not own or (write.kind == "pods" and write.actor not in WORKLOADS)
        times = [time for (kind, scope), time in self._changed.items() if kind in kinds and (is_global or scope in ("", own))]
        start, _ = self._clocks.find_common_time()
        return max([start, *times])

    def _find_lack_of_start(self, write: Write) -> str:
        """Return why the state at the start of the logs cannot count against a write, or ""."""
        reading = self._store.reading
        if reading.stand_in:
            return self._describe_missing(reading.stand_in)
        start, _ = self._clocks.find_common_time()
        if self._timing.find_sync_start(write, self.lag_s) - self._compute_current_lag_s() > start:
            return ""
        read = [write, *[version.write for version in self._store.list_read(reading)]]
        return OLDER_CACHE if reading.has_snapshot or any(self._writes.has_origin(each.value) for each in read) else ""

    def _describe_violation(self, violation: Mismatch, write: Write) -> tuple[str, str]:
        """Return the write in words, and what is wrong with it."""
        if write.change == BINDS and not self._store.has_requests:
            write = write._replace(actor=get_scheduler_name(write.value))
        elif write.change == BINDS and (request := self._timing.get_request()):
            write = write._replace(actor=request.sender)
        return describe(None, write), describe(violation)

    def _is_about_ports(self, rule: Rule, violation: Mismatch) -> bool:  # noqa: ARG002
        return rule is ports_are_exclusive

    def _examine_ports(self, violation: Mismatch, write: Write, doubt: str) -> tuple[Mismatch, str]:
        """Return a violation with the code of the known bug if that has freed each port, or with a doubt if it may have."""
        pod = write.value
        since = write.time - self._compute_current_lag_s()
        holders = list_port_holders(pod, self._cluster.objects)
        remembered = [holder for holder in holders if not self._ports.is_forgotten(holder, pod, since)]
        if not remembered:
            return violation._replace(code=SHARED_PORTS_FREED), doubt
        lacks_pods = bool(self._store.reading.partial)
        if all(self._ports.may_be_forgotten(holder, lacks_pods=lacks_pods) for holder in remembered):
            return violation, doubt or MAY_BE_FREED
        return violation, doubt

    def _find_filtered_node(self, rule: Rule, write: Write) -> Object | None:
        """Return the node of a binding that has failed one of the scheduler's filters."""
        return self._store.latest["nodes"]["", node_of(write.value)].write.new if rule in FILTERS else None

    def _find_line(self, value: Object | None) -> list[tuple[int, str]]:
        if not value or (line := self._store.find_line(value)) is None:
            return []
        place, kind = line
        what = describe_named_object(kind, f"{namespace(value)}/{name(value)}")
        return [(place, f"the state of {what} at resourceVersion {value['metadata'].get('resourceVersion')}")]

    def _skip(self, kind: str, actor: str, changes: Sequence[str]) -> None:
        self._changed[kind, ""] = self._cluster.now
        if kind == "pods":
            self._ports.last_skipped = self._cluster.now
        for id_ in {rule.id for change in changes for rule in self._exhaustive.about(kind, actor or None, change)}:
            self._tallies[id_].skipped[self._describe_missing(kind)] += 1

    def _compute_current_lag_s(self) -> float:
        return max(self.lag_s, self._cluster.now - self._horizon) if self._cluster.now < self._disturbed_until else self.lag_s

    def _pass_time(self, now: float) -> None:
        """Forget what all caches have. They may fall far behind while a leader is paused, or after an API server restarts."""
        self._passed = now
        if self._audited.is_simulated:
            self._cluster.flags = SIMULATED
        if self._audited.provider == GKE:
            self._cluster.skew_s = CLOCKS_DIFFER_S + GKE_REQUEST_S
        if any(now - time > RENEWAL_S for time in self._renewed.values()):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        if any(before + RENEWAL_S < now < after + self.lag_s for before, after in self.pauses):
            self._disturbed_until = max(self._disturbed_until, now + SKEW_S)
        if any(0 <= now - time < LONGEST_LAG_S for time in self._clocks.restarts):
            self._disturbed_until = max(self._disturbed_until, now + self.lag_s)
        lag_s = max(self.lag_s, LONGEST_LAG_S) if now < self._disturbed_until else self.lag_s
        self._horizon = max(self._horizon, now - lag_s)
        if now:
            self._timing.observe_until(self._horizon)
        else:  # watches have no times of writes
            self._timing.observe_until(-inf, REMEMBERED)
