"""Divides the writes of one controller into syncs of the reference, and decides about those that fit into none.

Logs do not say where a sync ends. So a write either starts a new sync, or continues one of the last few, which is then searched
again. Each write is used once. engine.py makes an `Explainer` for each controller, process and namespace.

A failed search proves a violation if the recording has all that the syncs read, the search has ended, the release is modelled,
and the difference matters. Otherwise fields/ may still prove one field wrong. If not, and the recording lacks something,
dependence.py estimates whether that could make the difference. A write that needs an object which no cache has, such as a binding
to an unknown node, goes to these two without a search. A slice that lacks nothing but its nodes needs neither.

These doubts keep an unexplained write from being a violation:

- The write was rejected, or it closely follows another write of its controller whose body is not logged.
- The write is at the end of the logs, so its cause may have been logged after it.
- The write differs only in annotations, reasons, hints, preconditions, `propagationPolicy`, `terminatingReplicas` or
  `startTime`.
- The control plane was disturbed in the minute before: an API server restarted or timed out, a leader paused, or a conflict
  revealed a very old cache. A mere change of leader can explain why a write was sent, but not why a field in it is wrong.
- An older cache than is assumed explains the write, and the user has set no limit to the lag.
- The conclusion relies on a snapshot that may omit objects.
- The conclusion relies on an object whose edits a filter may have removed.
- The write depends on a flag, or on a state inside the controller, that logs do not show.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial
from itertools import islice, pairwise
from math import ceil, inf
from typing import NamedTuple

from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.systems.kubernetes.objects.edges import AT_END
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, uid
from kubeproof.conformance.systems.kubernetes.objects.masks import find_masked_input, is_masked
from kubeproof.conformance.systems.kubernetes.objects.partial import OWNERS
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.lag import describe_lag
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Status, name_created
from kubeproof.conformance.systems.kubernetes.write_validation.budget import FREE_SYNCS, Budget
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache, LackFound
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import (
    changes_nothing,
    compare_stored,
    is_volatile,
    matters,
)
from kubeproof.conformance.systems.kubernetes.write_validation.dependence import Dependence, UnfitValue, may_share_sync
from kubeproof.conformance.systems.kubernetes.write_validation.effects import is_deletion
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence
from kubeproof.conformance.systems.kubernetes.write_validation.fields.proofs import (
    COLLECTORS,
    check_fields,
    collect_evidence,
    find_suspect_fields,
)
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import shows_object
from kubeproof.conformance.systems.kubernetes.write_validation.search import Miss, Search
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Subject
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import Sync
from kubeproof.impl.client.requests import CONTROLLER_REVISIONS, ENDPOINT_SLICES, PODS, REPLICA_SETS
from kubeproof.impl.release import SUPPORTED

OWNED = (PODS, REPLICA_SETS, CONTROLLER_REVISIONS)
PRESUMED = (
    "it is wrong unless the snapshot omits objects; to settle it, "
    "take one as in `kubeproof help checking-kubernetes.md#add-a-snapshot`"
)
ANNOTATORS = ("deployment-controller", "daemon-set-controller", "persistent-volume-binder")
"""These keep a part of their state in annotations."""
LOSSY_SYNCS = 40
"""So many syncs are tried under the assumption that requests were lost."""
STALLED_SYNCS = 200
"""So many are tried on the caches of stalled watches."""
LAGGING_WRITES = 100
"""The searches for an older cache have their own budget, which is that of so many writes."""
SYNCS_BEFORE_SHORTCUT = 20
"""If so many syncs have not explained a write, its cache may be far behind."""
REOPENED = 3
"""A write may continue one of so many syncs before it."""
REMEMBERED = 20
"""The expectations of so many syncs are kept."""
MOST_WRITES = 1100
"""A sync of a Job patches and deletes up to 500 pods."""
MOST_UPDATES = 4
"""No sync replaces one object more often."""


class _Option(NamedTuple):
    """A search for a sync that follows the first `kept` syncs of a key, and replaces the others."""

    key: Hashable
    kept: int
    search: Search


class Explainer:
    """Explains writes that are given in the order of their starts.

    `hinted` also has objects that may have changed since a snapshot. They can explain a write, but never count against one.
    """

    def __init__(
        self, subject: Subject, store: Store, calls: Sequence[Call], budget: Budget, hinted: Store | None = None
    ) -> None:
        self._hinted = hinted
        self._subject = subject
        self._store = store
        self._budget = budget
        self._budget_for_lag = Budget(LAGGING_WRITES)
        self._queues: dict[Hashable, list[Call]] = defaultdict(list)
        self._positions: dict[Call, dict[Hashable, int]] = {call: {} for call in calls}
        self._syncs: dict[Hashable, list[list[Call]]] = defaultdict(list)
        self._explained: set[Call] = set()
        self._assumed: set[Call] = set()
        """The explained writes whose syncs have read something that the recording lacks."""
        self._lacks: dict[Call, str] = {}
        self._last_reported = inf
        self._unread = [call for call in calls if _lacks_body(call, subject)]
        for call in calls:
            for key in self._find_keys(call):
                self._positions[call][key] = len(self._queues[key])
                self._queues[key].append(call)
        self._dependences = {
            key: Dependence(subject, store, budget, key, queue, self._explained) for key, queue in self._queues.items()
        }

    def explain_all(
        self, since: float, until: float, last_reported: float, check: Callable[[], None]
    ) -> Iterator[tuple[Call, Deviation | None]]:
        """Yield each write that ended between two times with its deviation, or with None. The others are only context.

        An undecided write after the place `last_reported` is only counted, so it may lack the nearest write of the reference.
        """
        self._last_reported = last_reported
        deviations = {}
        for call in self._positions:
            if call not in self._explained and call.began <= until + self._store.settings.lag_s:
                check()
                deviations[call] = self._explain(call)
        for call in self._positions:
            if not since < call.ended <= until:
                continue
            deviation = None if call in self._explained else deviations[call]
            if deviation and deviation.gap and not _lacks_body(call, self._subject):
                check()
                if not self._lacks_only_nodes(call):
                    deviation = self._prove_fields(call, deviation) or self._examine_lack(call, deviation) or deviation
            elif deviation and not deviation.gap and not self._positions[call]:
                deviation = self._prove_fields(call, deviation) or deviation  # Only a field can say why no sync sends it.
            elif not deviation and call in self._assumed:
                deviation = self._refute(call)
            if deviation and not deviation.gap and call not in self._explained and (lag_s := self._find_longer_lag(call)):
                deviation = deviation._replace(gap=Gap(GapKind.UNSETTLED, describe_lag(lag_s)))
            yield call, deviation

    def _find_longer_lag(self, call: Call) -> int:
        """Return the lag of a cache from within the recording that explains a write, or 0 if none is found."""
        store = self._store
        longest_s = call.began - max(store.start, store.calls[0].began)
        if not store.settings.allows_any_lag or longest_s <= store.settings.lag_s:
            return 0
        options = self._list_options(call, longest_s, store.settings.skew_s, is_afterwards=True)
        for count, (_, _, search) in enumerate(_take_turns(options)):
            if count >= FREE_SYNCS and not self._budget_for_lag.pay(count, self._subject.cost, is_decisive=True):
                break
            # What the recording lacks must not take the place of the older state, unless every cache lacks something.
            if search.advance() and (call in self._lacks or not search.cache.lack) and not search.cache.has_stale_response():
                lag_s = search.cache.measure_lag() + max(0, call.began - search.cache.until)
                return ceil(min(lag_s, longest_s)) if lag_s > store.settings.lag_s else 0
        return 0

    def _lacks_only_nodes(self, call: Call) -> bool:
        """Whether a slice would be explained if the recording had its nodes. No check can then find a wrong field in it."""
        if call not in self._lacks or call.resource != ENDPOINT_SLICES or call.method == "DELETE":
            return False
        with suppress(UnfitValue):
            positions = self._positions[call].items()
            return any(self._dependences[key].is_sent_with_unseen_nodes(position) for key, position in positions)
        return False

    def _prove_fields(self, call: Call, deviation: Deviation) -> Deviation | None:
        """Return a write as a violation, if one of its fields is wrong whatever its gap hides, or as probably wrong."""
        evidence = self._collect_evidence(call)
        if evidence is None:
            return None
        outcome = check_fields(evidence)
        if outcome.wrong:
            return deviation._replace(status=Status.UNEXPLAINED, reference=deviation.request, differences=outcome.wrong, gap=None)
        if self._store.settings.unordered:
            return None
        if deviation.status is Status.UNDECIDED and (suspect := find_suspect_fields(evidence, outcome)):
            gap = Gap(GapKind.UNSETTLED, self._describe_suspicion(evidence))
            return deviation._replace(status=Status.UNEXPLAINED, reference=deviation.request, differences=suspect, gap=gap)
        return None

    def _refute(self, call: Call) -> Deviation | None:
        """Return a write as a violation, if a snapshot has the object whose assumed absence has explained it."""
        if call.sender not in COLLECTORS or not self._store.settings.sightings:
            return None
        evidence = self._collect_evidence(call)
        if evidence and (wrong := check_fields(evidence).wrong):
            deviation = self._report(Status.UNEXPLAINED, call, Miss(), None)
            return deviation._replace(reference=deviation.request, differences=wrong)
        return None

    def _collect_evidence(self, call: Call) -> Evidence | None:
        return collect_evidence(self._store, call, next((self._queues[key] for key in self._positions[call]), []))

    def _describe_suspicion(self, evidence: Evidence) -> str:
        call = evidence.call
        if self._store.may_lack_cause(call):
            return AT_END
        return evidence.hidden_edit or f"only an unusual change that the logs lack could make it right{self._advise(call)}"

    def _examine_lack(self, call: Call, deviation: Deviation) -> Deviation | None:
        """Return an undecided write as unexplained, if it has a difference that the lacks of the recording cannot excuse."""
        if call not in self._lacks or self._store.settings.unordered:
            return None
        # A deletion is a choice among objects, and has no fields that would be the same for each choice.
        if call.method == "DELETE" or (self._subject.doubt(call) and not self._subject.start_decided):
            return None
        misses = []
        for key, position in self._positions[call].items():
            try:
                miss = self._dependences[key].find_unexcused(position)
            except UnfitValue as error:
                reason = f"{self._lacks[call]}, and the reference has raised {error} on a value that was tried for that"
                return deviation._replace(status=Status.UNEXPLAINED, gap=Gap(GapKind.FAILED_WORK, reason))
            # The values that are tried do not cover descriptions, such as the revision of an unseen ReplicaSet.
            if miss is None or not (call.is_accepted or any(map(matters, miss.differences))):
                return None
            misses.append(miss)
        # A new object names its owner, so no gap hides the key of its sync.
        is_owned = call.resource in OWNED or at(call.body, "metadata", "ownerReferences")
        if not misses and not (call.method == "POST" and is_owned):
            return None
        if self._find_masked(call, self._list_nearby_responses(call)):
            return None
        gap = Gap(
            GapKind.UNSETTLED,
            f"{self._lacks[call]}, but no value that was tried for that changes the difference{self._advise(call)}",
        )
        return self._report(Status.UNEXPLAINED, call, next(iter(misses), Miss()), gap)

    @cached_property
    def _has_annotations(self) -> bool:
        return any(at(call.response or call.body, "metadata", "annotations") for call in self._store.calls)

    def _find_masked(self, call: Call, read: Sequence[Object]) -> str:
        """Return what a shipper has removed from some objects, if that may hide the reason for a write."""
        if self._store.settings.is_complete:
            return ""
        if call.sender in ANNOTATORS and not self._has_annotations:
            return "the logs lack all annotations"
        return find_masked_input(call.sender, call.response, read)

    def _list_nearby_responses(self, call: Call) -> list[Object]:
        """Return the objects that a write's neighbours for the same key have stored."""
        return [
            write.response
            for key, position in self._positions[call].items()
            for write in self._queues[key][max(0, position - REMEMBERED) : position + REMEMBERED]
            if write.response and write is not call
        ]

    def _advise(self, call: Call) -> str:
        """Return which input would settle a write, unless its lack already says that."""
        if call.release is None or self._store.find_lack(call.began, call.key.namespace):
            return ""
        if self._store.has_start(""):
            return "; to settle it, add logs that have this"
        if self._store.settings.listed or self._hinted:
            return "; to settle it, add the earlier logs"
        return "; to settle it, add the earlier logs, or a snapshot from within the logs and before the write"

    def _find_keys(self, call: Call) -> list[Hashable]:
        return (
            []
            if _lacks_body(call, self._subject)
            else [*dict.fromkeys(self._subject.find_keys(call, self._hinted or self._store))]
        )

    def _explain(self, call: Call) -> Deviation | None:
        settings = self._store.settings
        if _lacks_body(call, self._subject):
            gap = Gap(GapKind.UNREAD, f"the logs lack the bodies of writes of {call.resource.plural}")
            return self._report(Status.UNDECIDED, call, Miss(), gap)._replace(has_body=False)
        lack = self._find_lack(call)
        if undecided := self._skip_search(call, lack):
            return undecided
        is_idle = changes_nothing(call, self._store)
        if call.stalls and self._search_stalled(call):
            return None
        if self._hinted and not is_idle and self._search_hinted(call, FREE_SYNCS):
            return None
        windows = [(settings.lag_s, 0.0)]
        if settings.skew_s:
            windows.append((settings.lag_s, settings.skew_s))
        if self._store.is_disturbed(call.began):
            windows.append((self._store.find_longest_lag(call.began), 0))
        if self._subject.usually_waits(call):
            windows.append((settings.lag_s + self._bound_wait(call), settings.skew_s))
        searches: list[Search] = []
        for lag_s, skew_s in windows:
            if searches and settings.unordered and (lack or _follows_order(call)):
                break  # A wider window could prove nothing.
            turns = islice(_take_turns(self._list_options(call, lag_s, skew_s)), FREE_SYNCS if is_idle else None)
            searches += self._search(turns, 0 if searches else FREE_SYNCS, is_decisive=not (lack or settings.unordered))
            if call in self._explained or is_idle:
                return None
            lack = next((search.cache.lack for search in searches if search.cache.lack), lack)
        partial_lack = next((search.cache.partial_lack for search in searches if search.cache.partial_lack), "")
        if self._hinted and (lack or partial_lack) and self._search_hinted(call, None):
            return None
        if not lack and self._store.may_lack_past(call):
            lack = "the logs lack the versions that a cache may have had before their start"
        nearest = min((search.nearest for search in searches if search.nearest), key=lambda miss: miss.distance, default=Miss())
        if partial_lack and not lack and self._find_gap(call, nearest, searches):
            lack = partial_lack  # A cache that was not tried may lead the sync to an unknown field.
        may_be_reaction = all(map(is_volatile, nearest.differences)) and not (call.method == "POST" and lack)
        if may_be_reaction and self._subject.may_overtake(call) and self._store.is_cut_from_cause(call):
            lack = lack or AT_END
        elif settings.unordered and not lack and _follows_order(call):
            lack = settings.unordered
        elif lack := lack or self._inherit_lack(call):
            self._lacks[call] = lack
        elif self._may_follow_loss(call):
            lack = "the logs lack a write of a pod that the reference sends first; it may have reached no API server"
        elif self._may_have_overtaken(call):
            lack = "the logs end before the other writes of its batch"
        elif masked := self._find_masked(call, _list_read(searches)):
            lack = masked
        if lack:
            return self._report(Status.UNDECIDED, call, nearest, Gap(GapKind.UNREAD, lack))
        doubt = self._find_gap(call, nearest, searches)
        return self._report(Status.UNDECIDED if doubt and settings.unordered else Status.UNEXPLAINED, call, nearest, doubt)

    def _skip_search(self, call: Call, lack: str) -> Deviation | None:
        """Return a write as undecided after one sync, if it needs an object that no cache has."""
        store = self._hinted or self._store
        if not needs_unseen_object(self._subject, call, store):
            return None
        # For these, the result depends on the nearest write of the reference, which only a search finds.
        if call.release is None or store.is_cut_from_cause(call):
            return None
        option = next(self._list_options(call, store.settings.lag_s, 0), None)
        if option is None:
            return None
        self._budget.spent += 1
        cache = option.search.cache
        cache.stops_at_lack = call.place > self._last_reported
        miss = None
        with suppress(LackFound):
            miss = option.search.measure_newest()
        lack = cache.lack or lack
        if not lack:
            return None  # The object may be known to be absent, and then a search can prove the write wrong.
        self._lacks[call] = lack
        return self._report(Status.UNDECIDED, call, miss, Gap(GapKind.UNREAD, lack))

    def _search(self, turns: Iterator[_Option], free: int, *, is_decisive: bool) -> list[Search]:
        """Advance the searches for a write in turns, until one succeeds. Return those that were started."""
        started: list[_Option] = []
        for count, option in enumerate(turns):
            if option not in started:
                started.append(option)
            is_decisive = is_decisive and not option.search.cache.lack
            if count == SYNCS_BEFORE_SHORTCUT and is_decisive and self._follow_counts(started[0]):
                break
            if count >= free and not self._budget.pay(count, self._subject.cost, is_decisive=is_decisive):
                break
            self._budget.spent += 1
            if sync := option.search.advance():
                self._accept(option, sync)
                break
        return [option.search for option in started]

    def _follow_counts(self, option: _Option) -> bool:
        """Return whether the shortcut of a search explains its write."""
        for count, sync in enumerate(option.search.follow_counts()):
            self._budget.spent += 1
            if sync:
                self._accept(option, sync)
                return True
            if not self._budget.pay(count, self._subject.cost, is_decisive=True):
                break
        return False

    def _accept(self, option: _Option, sync: Sync) -> None:
        self._syncs[option.key][option.kept :] = [sync.calls]
        self._explained.update(sync.calls)
        if option.search.cache.lack:
            self._assumed.update(sync.calls)

    def _search_hinted(self, call: Call, most: int | None) -> bool:
        options = self._list_options(call, self._store.settings.lag_s, 0, self._hinted)
        self._search(islice(_take_turns(options), most), FREE_SYNCS, is_decisive=False)
        return call in self._explained

    def _search_stalled(self, call: Call) -> bool:
        """Try the caches that end where the watches have stalled, which are too old for the usual search to reach.

        A failure proves nothing, since some controllers add their own writes to their caches.
        """
        options = self._list_options(call, self._store.settings.lag_s, 0, is_stalled=True)
        self._search(islice(_take_turns(options), STALLED_SYNCS), STALLED_SYNCS, is_decisive=True)
        return call in self._explained

    def _bound_wait(self, call: Call) -> float:
        """Return how long the sync of a write may have waited for a provider: at most since the last write for its key."""
        earlier = [self._queues[key][position - 1] for key, position in self._positions[call].items() if position]
        return min([self._subject.longest_wait_s, *[call.began - write.began for write in earlier]])

    def _may_follow_wait(self, call: Call) -> bool:
        """Whether a write may be right if its sync has waited unusually long for a provider."""
        settings = self._store.settings
        options = self._list_options(call, settings.lag_s + self._subject.longest_wait_s, settings.skew_s)
        for count, (_, _, search) in enumerate(_take_turns(options)):
            if count >= FREE_SYNCS and not self._budget.pay(count, self._subject.cost, is_decisive=True):
                return True
            self._budget.spent += 1
            if search.advance() or search.cache.lack:
                return True
        return False

    def _may_follow_loss(self, call: Call) -> bool:
        """Whether a status is right if requests of its sync were lost on their way, which no audit log shows."""
        settings = self._store.settings
        if call.subresource != "status" or settings.is_complete:
            return False
        for count, (_, _, search) in enumerate(islice(_take_turns(self._list_options(call, settings.lag_s, 0)), LOSSY_SYNCS)):
            if count >= FREE_SYNCS and not self._budget.pay(count, self._subject.cost, is_decisive=True):
                break
            self._budget.spent += 1
            search.cache.loses_requests = True
            if search.advance():
                return True
        return False

    def _may_have_overtaken(self, call: Call) -> bool:
        """Whether a write is right if other writes of its sync were still to come when the recording ended."""
        if call.method == "PUT" or call.subresource or self._subject.start_decided or self._store.settings.is_complete:
            return False
        with suppress(UnfitValue):
            for key, position in self._positions[call].items():
                is_open = self._store.is_near_end(call) or self._may_outlast_logs(self._queues[key][position:])
                if is_open and self._dependences[key].is_sent_with_others(position):
                    return True
        return False

    def _may_outlast_logs(self, calls: Sequence[Call]) -> bool:
        """Whether the last writes of a key may all be of one sync, which had not ended when the recording did."""
        store = self._store
        is_recent = calls[-1].ended > store.calls[-1].ended - store.settings.lag_s
        return is_recent and all(may_share_sync(earlier, later, store) for earlier, later in pairwise(calls))

    def _list_options(
        self,
        call: Call,
        lag_s: float,
        skew_s: float,
        store: Store | None = None,
        *,
        is_stalled: bool = False,
        is_afterwards: bool = False,
    ) -> Iterator[_Option]:
        """Yield the searches for a write. It `is_afterwards` if the later writes already have their syncs."""
        subject = self._subject
        for reopened in range(REOPENED + 1):
            for key in self._positions[call]:
                syncs = self._syncs[key]
                if is_afterwards:
                    syncs = [sync for sync in syncs if sync[0].began <= call.began]
                kept = len(syncs) - reopened
                if kept < 0:
                    continue
                redone = sorted((old for sync in syncs[kept:] for old in sync), key=lambda old: old.began)
                calls = _cut_sync([*redone, *self._list_following(call, key)], lag_s)
                if call not in calls:
                    continue
                earlier = [old for sync in syncs[max(0, kept - REMEMBERED) : kept] for old in sync]
                began = calls[0].began
                release = call.release or SUPPORTED[0]
                decided = _find_start(earlier, began) if subject.has_stages else self._store.get_decision_time(calls[0])
                since = decided - lag_s
                cache = Cache(
                    store or self._store, release, call.key.namespace, since, began + skew_s, subject.digests, subject.rereads
                )
                cache.list_irrelevant = partial(subject.list_irrelevant, call)
                if is_stalled:
                    cache.stalls = calls[0].stalls or {}
                yield _Option(key, kept, Search(subject, cache, key, calls, earlier, [*redone, call]))

    def _list_following(self, call: Call, key: Hashable) -> list[Call]:
        position = self._positions[call][key]
        return [later for later in self._queues[key][position : position + MOST_WRITES] if later not in self._explained]

    def _find_lack(self, call: Call) -> str:
        """Return what the recording lacks about a write, whatever its sync has read."""
        store = self._store
        if call.release is None:
            return "the reference does not model the release of the sender"
        cache = Cache(store, call.release, call.key.namespace, call.began - store.settings.lag_s, call.began, {})
        if call.method != "POST" or call.subresource:
            recent = cache.list_recent(call.resource, call.key, call.began)
            # The owners name the sync, and an update repeats the unknown fields, which only its response supplies.
            has_owners = all(known.has(OWNERS) for version in recent if version.lack and (known := version.knowledge))
            if not has_owners or (call.method == "PUT" and not shows_object(call)):
                cache.note_lack(cache.partial_lack)
        if not self._positions[call] and not store.has_start(call.key.namespace) and not _is_foreign(call, cache):
            cache.note_lack("the logs lack the objects from before their start")
        if call.began < min(store.start, store.calls[0].ended) and not store.settings.is_complete:
            cache.note_lack("the request began before the start of the logs")
        return store.find_lack(call.began, call.key.namespace) or cache.lack

    def _inherit_lack(self, call: Call) -> str:
        """Return the lack of a write whose sync this one may continue, as a retry does. No search has followed that sync."""
        for key, position in self._positions[call].items():
            for earlier in reversed(self._queues[key][max(0, position - REMEMBERED) : position]):
                if not may_share_sync(earlier, call, self._store):
                    break
                if earlier in self._lacks:
                    return self._lacks[earlier]
        return ""

    def _find_gap(self, call: Call, nearest: Miss, searches: Sequence[Search]) -> Gap | None:
        """Return why an unexplained write in a complete recording proves no violation, or None."""
        if not call.is_accepted:
            return Gap(GapKind.UNSETTLED, f"the write was rejected with status {call.code}")
        if not all(search.has_ended for search in searches):
            return Gap(GapKind.LIMIT, "the search for a cache was cut off", limit=Limit.SIZE)
        if nearest.differences and not any(map(matters, nearest.differences)):
            return Gap(GapKind.UNSETTLED, "the difference may have no consequences")
        # A former leader has its own expectations, so it may repeat or undo what the new one has done.
        if self._store.has_unbounded_lag(call.began) or (self._store.is_disturbed(call.began) and not nearest.differences):
            return Gap(GapKind.UNSETTLED, "the control plane was disturbed, so the cache may have been older")
        earlier = [other for other in self._unread if other.key.namespace == call.key.namespace and other.began < call.ended]
        if earlier and call.began < earlier[-1].ended + self._store.settings.lag_s:
            return Gap(GapKind.UNREAD, "it may continue the sync of a write whose body the logs lack")
        if self._store.may_lack_cause(call):
            return Gap(GapKind.UNSETTLED, AT_END)
        if reason := self._subject.doubt(call):
            return Gap(GapKind.UNSETTLED, reason)
        if self._subject.longest_wait_s and self._may_follow_wait(call):
            return Gap(GapKind.UNSETTLED, "a slow call to the provider may have delayed it; if so, say so with --cache-lag")
        if any(search.cache.presumes for search in searches):
            return Gap(GapKind.UNSETTLED, PRESUMED)
        if reason := self._store.settings.filter.find_hidden_deletion(map(uid, _list_read(searches)), call.began):
            return Gap(GapKind.UNSETTLED, reason)
        read = {plural for search in searches for plural in search.cache.collect_plurals()}
        if reason := self._store.settings.filter.find_hidden_edits(read):
            return Gap(GapKind.UNSETTLED, reason)
        return None

    def _report(self, status: Status, call: Call, nearest: Miss | None, gap: Gap | None) -> Deviation:
        """Return the deviation of a write. `nearest` is None if its sync was not run to the end."""
        wanted, differences = nearest or Miss()
        reference = f"{wanted.method} {wanted.path}" if wanted else ""
        if nearest and not differences and call.method == "PUT":
            differences = compare_stored(call, self._store) or ()
        request = f"{call.method} {call.path}"
        deviation = Deviation(status, self._subject.name, call.place, call.began, request, reference, differences, gap)
        created = (call.key.name or name_created(call.body)) if call.method == "POST" and not call.subresource else ""
        return deviation._replace(deleted=_name_deleted(call), created=created)


def needs_unseen_object(subject: Subject, call: Call, store: Store) -> bool:
    """Whether no search can explain a write, because it needs an object that no cache has."""
    needed = () if _lacks_body(call, subject) else subject.list_needed(call, store)
    if all(store.has_state(resource, key) or is_masked(key.name) for resource, key in needed):
        return False
    return not changes_nothing(call, store)


def _name_deleted(call: Call) -> str:
    """Return what a write deletes, or "". The mark of a pod counts, since it explains the deletion that follows."""
    marks = items(call.body, "status", "conditions") if call.resource == PODS else []
    is_marked = any(at(mark, "type") == "DisruptionTarget" and at(mark, "status") == "True" for mark in marks)
    if not call.is_accepted or not (is_deletion(call) or is_marked):
        return ""
    if not call.key.name:
        return f"the {call.resource.plural} in {call.key.namespace or 'the cluster'}"
    return f"{call.resource.plural} {'/'.join(filter(None, call.key))}"


def _follows_order(call: Call) -> bool:
    """Whether a write reports the momentary states of other objects, which the exact order of their writes decides."""
    return call.subresource == "status" or call.resource.plural in ("endpoints", "endpointslices")


def _list_read(searches: Sequence[Search]) -> list[Object]:
    """Return each state once that the searches for a write have read."""
    return [*{id(value): value for search in searches for value in search.cache.list_values()}.values()]


def _lacks_body(call: Call, subject: Subject) -> bool:
    if subject.creates_opaquely and call.method == "POST":
        return call.body is None and not call.key.name
    return call.body is None and call.method != "DELETE"


def _is_foreign(call: Call, cache: Cache) -> bool:
    """Whether a write without a key is of a dependent whose owners are known. No unseen workload could have sent it."""
    is_known = bool(cache.store.list_recent(call.resource, call.key, cache.since, cache.until))
    return call.sender in WORKLOADS and call.resource in OWNED and call.method != "POST" and is_known


def _take_turns(options: Iterator[_Option]) -> Iterator[_Option]:
    """Yield options in turns until their searches have ended. Each round admits one more, and favors the first."""
    active: list[_Option] = []
    while (admitted := next(options, None)) or active:
        if admitted:
            active.append(admitted)
        for option in (active[0], active[0], *active):
            if not option.search.has_ended:
                yield option
        active = [option for option in active if not option.search.has_ended]


def _cut_sync(calls: list[Call], pause_s: float) -> list[Call]:
    """Return as many of the first calls as one sync can have sent."""
    updates: dict[Hashable, int] = defaultdict(int)
    ended = calls[0].ended
    for count, call in enumerate(calls):
        if call.method == "PUT" and call.is_accepted:
            updates[call.key] += 1
        if call.began > ended + pause_s or updates[call.key] > MOST_UPDATES:
            return calls[:count]
        ended = max(ended, call.ended)
    return calls


def _find_start(earlier: Sequence[Call], began: float) -> float:
    """Return when the first stage of a sync may have begun: with the first write since the last one of the status."""
    for call in reversed(earlier):
        if call.subresource == "status":
            break
        began = min(began, call.began)
    return began
