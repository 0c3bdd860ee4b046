"""The course of `kubeproof conform store`: checks each need at each member, and again after each fault.

Every check works under its own key prefix. It runs once for each member, which then gets its reads and watches (probe.py).

A fault is tested in three ways. Clients and watchers work while it lasts, and their history is checked (history.py). Some checks
write before it, and test afterwards what has become of that (`SPANS` in needs.py). And the ordinary checks run again.
Only the quick checks come before the first fault, so that a mistake in its command shows soon.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.conform.store.history import History
from kubeproof.conformance.conform.store.needs import (
    COMPACTION_NEEDS,
    EXTRAS,
    MOSTLY_WAITING,
    NEEDS,
    NOT_REPEATED,
    RACES,
    SPANS,
    SPANS_WITHOUT_HISTORY,
    Need,
)
from kubeproof.conformance.conform.store.probe import (
    COMPACTED,
    FailedAt,
    Ignored,
    Probe,
    Stopped,
    Undecided,
    Verification,
    Violated,
    run_together,
)
from kubeproof.conformance.conform.store.progress import EXCUSES
from kubeproof.conformance.record.etcd.aiming import Aiming, Consent, Target
from kubeproof.conformance.record.etcd.client import DEADLINE_EXCEEDED, PERMISSION_DENIED, UNAUTHENTICATED, Failed
from kubeproof.conformance.record.etcd.custom_faults import Fault, Injected, run_under_faults
from kubeproof.conformance.record.etcd.endpoint import Endpoint, Security, connect_all
from kubeproof.conformance.record.etcd.load import CLIENT_TIMEOUT_S, Recovery
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.fault_commands import RECOVERY_FACTOR
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.store import StoreFault, StoreMoment
from kubeproof.conformance.run.results.findings import AnyFinding, Finding, Version, apply_excuses
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import (
    get_accepted_keys,
    is_accepting,
    make_key,
    note_tested,
    omit_accepted,
    reject_wide_key,
)
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories.subjects import LINEARIZABLE

HOW_TO_COMPACT = "add --compact to check it, which discards the history of the whole store, or --no-compact to omit it"
CLIENTS_PER_MEMBER = 2
"""With fewer, a member that is paused would leave the others without concurrent requests."""
INTERRUPTED = "the test was interrupted"
ACROSS_FAULT = "across a fault"
AFTER_FAULT = "after a fault"
WIDE_ENDINGS = "", ": missing", ": surplus", ": wrong", ": out of order or repeated"
"""Stored keys may have these in place of the detail in brackets."""
_BY_ID = {need.id: need for need in (*NEEDS, *COMPACTION_NEEDS, *EXTRAS)}
_GROUP_OF = {id_: group for group in MOSTLY_WAITING for id_ in group}


class Options(NamedTuple):
    """What to check, and how to reach the store."""

    security: Security = Security()
    compact: bool | None = None
    """Whether to check compaction or to omit it. If the user has said neither, its needs are `unknown`."""
    only: re.Pattern[str] | None = None
    """Selects rows by their ids."""
    timeout_s: float = 12.0
    race_s: float = 0.0
    """The time for which each check of a race is repeated, at all members together."""
    release: Version | None = None
    """The release of Kubernetes that will use the store. None stands for a current one."""
    faults: Sequence[Fault] = ()
    stress: bool = False
    """Whether faults may be aimed at moments that slow the whole store."""


@dataclass(slots=True)
class Row:
    """The work on a need."""

    need: Need
    account: Account = field(default_factory=Account)
    attempts: int = 0


class Campaign:
    """One test of a store, whose `versions` are those that its endpoints have reported at the start. `size` counts members."""

    def __init__(
        self,
        versions: dict[Endpoint, str | None],
        size: int,
        prefix: str,
        options: Options,
        limits: Limits,
        announce: Callable[[str], None],
    ) -> None:
        needs = (*NEEDS, *EXTRAS) if options.compact is False else _BY_ID.values()
        self.rows = {need.id: Row(need) for need in needs if options.only is None or options.only.search(need.id)}
        self.probes: list[Probe] = []
        self.faults: list[StoreFault] = []
        self.gaps: list[Gap] = []
        """Those of faults. They make the result `unknown`, but no need."""
        self._needs = [row.need for row in self.rows.values() if options.compact or row.need not in COMPACTION_NEEDS]
        self._unfinished = {need.id for need in self._needs}
        """The needs that have not had their whole check yet."""
        self._aiming = Aiming([fault.name for fault in options.faults], Consent(bool(options.compact), options.stress), size)
        self._hits: list[list[str]] = []
        """The moments that each fault has hit."""
        self._versions = versions
        self._members = [*versions]
        """Those that have not stayed down after a fault."""
        self._prefix = prefix
        self._options = options
        self._limits = limits
        self._announce = announce
        self._phase = ""
        self._last_fault = ""
        self._work = Account()
        """All that the current fault has shown of the needs."""
        self._keys_without_fault = {*get_accepted_keys()}
        """The keys of the differences that need no fault, as far as that is known."""

    def run(self) -> None:
        """Run all checks and faults. Raises InvalidInput if the command of a fault fails."""
        for row in self.rows.values():
            if row.need not in self._needs:
                row.account.gaps.append(Gap(GapKind.UNREAD, HOW_TO_COMPACT, (row.need.id,)))
        try:
            if self._options.faults:
                self._check([need for need in self._needs if need.id not in NOT_REPEATED])
                self._test_faults()
            self._finish_needs()
        except KeyboardInterrupt:
            self._abandon_needs(GapKind.UNREAD, INTERRUPTED)
            if omitted := self._options.faults[len(self.faults) :]:
                reason = f"{INTERRUPTED} before the end of these faults: {join_names(each.name for each in omitted)}"
                self.gaps.append(Gap(GapKind.UNREAD, reason, ()))
            raise

    def count_moments(self) -> list[StoreMoment]:
        """Return how often the faults have hit each moment."""
        return self._aiming.count(self._hits)

    def _finish_needs(self) -> None:
        """Run the checks that are left. What they find may be the damage of any fault."""
        if not self._members:
            self._abandon_needs(GapKind.FAILED_WORK, "no member responds")
            return
        self._work = Account()
        needs = [need for need in self._needs if need.id in self._unfinished]
        checked = {need.id for need in needs if self._is_open(need)}
        try:
            self._check(needs, is_last=True)
        finally:
            for fault in self.faults:
                fault.survived &= self._is_work_clean()
        for fault in self.faults[-1:]:
            fault.unchecked = [id_ for id_ in fault.unchecked if id_ not in checked]

    def _abandon_needs(self, kind: GapKind, reason: str) -> None:
        for id_ in self._unfinished:
            self.rows[id_].account.gaps.append(Gap(kind, reason, (id_,)))

    def _is_work_clean(self) -> bool:
        return not (self._work.gaps or decide(self._work).violations)

    def _test_faults(self) -> None:
        faults = self._options.faults
        for number, fault in enumerate(faults, 1):
            if not self._test_fault(fault, self._aiming.targets[number - 1], number) and faults[number:]:
                self._doubt(f"these faults were not injected: {join_names(each.name for each in faults[number:])}")
                return

    def _test_fault(self, fault: Fault, target: Target, number: int) -> bool:
        """Inject a fault, and check what it has done. Returns whether another one may follow."""
        # The history of the fault is the check of `linearizable`.
        needs = [need for need in self._needs if need not in EXTRAS and need.id != LINEARIZABLE]
        self._phase = f"before the fault {fault.name}"
        self._work = Account()
        spanning_ids = SPANS_WITHOUT_HISTORY if target.discards_history else SPANS
        spans = [span for id_ in spanning_ids if _BY_ID[id_] in needs for span in self._start_span(_BY_ID[id_])]
        self._phase = f"in the test of the fault {fault.name}"
        self._announce(self._phase)
        probe = self._make_probe("fault", self._members)
        chores = [chore for _, spanning, _ in spans for chore in spanning.chores]
        outcomes: list[tuple[Injected, Recovery]] = []
        account = _attempt(LINEARIZABLE, probe, lambda: outcomes.append(self._inject(fault, target, probe, number, chores)))
        self._add_findings(account.findings)
        self.gaps += [gap._replace(reason=f"{self._phase}: {gap.reason}", properties=()) for gap in account.gaps]
        if not outcomes:
            return False
        [(injected, recovery)] = outcomes
        self._hits.append(injected.moments)
        self._last_fault = fault.name
        self._phase = f"after the fault {fault.name}"
        if not injected.effects:
            self._doubt(injected.describe())
        if unrecovered := recovery.explain():
            self._doubt(f"{self._phase}, {unrecovered}")
        self._members = [member for member in self._members if member not in recovery.down]
        repeated = [need for need in needs if self._members and need.id not in NOT_REPEATED and self._is_open(need)]
        if self._members:
            self._check([need for need in repeated if need in NEEDS])
            for span in spans:  # The leases have had time to end, and the next compaction would discard the history.
                self._finish_span(*span)
            self._check([need for need in repeated if need in COMPACTION_NEEDS])
        is_survived = bool(injected.effects) and not unrecovered and self._is_work_clean()
        unchecked = [need.id for need in needs if need not in repeated]
        self.faults.append(StoreFault(fault.name, injected.effects, is_survived, unchecked, injected.snapshots))
        return not unrecovered

    def _inject(
        self, fault: Fault, target: Target, probe: Probe, number: int, chores: Iterable[Callable[[Endpoint], object]]
    ) -> tuple[Injected, Recovery]:
        history = History(probe, number, has_faults=True)
        options = self._options
        recovery_s = RECOVERY_FACTOR * options.timeout_s
        urls = ",".join(member.url for member in self._members)
        try:
            with connect_all(urls, options.security, CLIENT_TIMEOUT_S) as impatient, history.open_load(impatient) as load:
                for chore in chores:
                    load.start_chore(chore)
                clients = CLIENTS_PER_MEMBER * max(2, len(impatient))
                [injected], recovery = run_under_faults(load, clients, 0, [(fault, target)], recovery_s)
        except KeyboardInterrupt:
            self._add_findings(history.check(is_cut_short=True).findings)
            raise
        findings, doubt, _ = history.check()
        self._add_findings(findings)
        if doubt:
            self._doubt(f"the history {self._phase} is undecided: {doubt}")
        patient = dict(zip(impatient, self._members, strict=True))
        return injected, recovery._replace(down=[patient[member] for member in recovery.down])

    def _add_findings(self, findings: Iterable[AnyFinding]) -> None:
        """Add the violations in a history, each to its need, even if `--only` has not selected that."""
        for finding in findings:
            self._add(_BY_ID[finding.property], Account(findings=[finding]), "")

    def _doubt(self, reason: str) -> None:
        self.gaps.append(Gap(GapKind.FAILED_WORK, shortened(reason), ()))
        self._work.gaps.append(self.gaps[-1])

    def _start_span(self, need: Need) -> list[tuple[Need, Probe, Verification]]:
        probe = self._make_probe(need.id, self._members)
        spans: list[tuple[Need, Probe, Verification]] = []
        self._add_check(need, probe, _attempt(need.id, probe, lambda: spans.append((need, probe, SPANS[need.id](probe)))))
        return spans

    def _finish_span(self, need: Need, probe: Probe, verify: Verification) -> None:
        for members in self._rotate():
            if self._is_open(need):
                probe.members = members
                account = _attempt(need.id, probe, verify)
                account.findings = [finding._replace(variant=ACROSS_FAULT) for finding in account.findings]
                self._add_check(need, probe, account)

    def _check(self, needs: Iterable[Need], *, is_last: bool = False) -> None:
        """Check needs at each member. Only the last check of a race takes its whole time."""
        groups: dict[object, list[Need]] = {}
        for need in needs:
            groups.setdefault(_GROUP_OF.get(need.id, need), []).append(need)
        for group in groups.values():
            self._check_everywhere(group, self._options.race_s if is_last else 0)
            self._unfinished -= {need.id for need in group if is_last or need.id not in RACES}

    def _check_everywhere(self, needs: Sequence[Need], race_s: float) -> None:
        self._announce(f"{join_names(need.id for need in needs)} {self._phase}".strip())
        orders = self._rotate()
        checks = [(need, self._make_probe(need.id, members, race_s / len(members))) for need in needs for members in orders]
        if needs[0].id in _GROUP_OF:
            self._run_checks(checks)
        else:
            for check in checks:
                self._run_checks([check])

    def _run_checks(self, checks: Sequence[tuple[Need, Probe]]) -> None:
        """Run the checks of the needs that are still open concurrently."""
        checks = [(need, probe) for need, probe in checks if self._is_open(need)]
        tasks = [partial(_attempt, need.id, probe, partial(need.check, probe)) for need, probe in checks]
        accounts = run_together(tasks, [probe for _, probe in checks]) if len(tasks) > 1 else [task() for task in tasks]
        for (need, probe), account in zip(checks, accounts, strict=True):
            self.rows[need.id].attempts += probe.attempts
            account.findings = [*map(self._tell_fault, account.findings)]
            if need.id in account.checked and need.id not in RACES | NOT_REPEATED:  # These fail only by chance.
                note_tested(partial(_is_key_of, need.id, probe.compared))
            self._add_check(need, probe, account)

    def _tell_fault(self, finding: AnyFinding) -> AnyFinding:
        """Give the damage of a fault a key of its own, which accepts no failure without one."""
        if not self._last_fault:
            self._keys_without_fault.add(make_key(finding))
        return finding if make_key(finding) in self._keys_without_fault else finding._replace(variant=AFTER_FAULT)

    def _is_open(self, need: Need) -> bool:
        """Whether more work could change the result. A violation may take a timeout, and only its key would be news."""
        return is_accepting() or not decide(self.rows[need.id].account).violations

    def _rotate(self) -> list[list[Endpoint]]:
        """Return the members in one order for each, which is then the first."""
        return [self._members[first:] + self._members[:first] for first in range(len(self._members))]

    def _make_probe(self, name: str, members: Sequence[Endpoint], race_s: float = 0) -> Probe:
        prefix = f"{self._prefix}{len(self.probes)}/{name}/"
        self.probes.append(Probe(members, prefix, self._options.timeout_s, self._limits, race_s, self._versions[members[0]]))
        self.probes[-1].last_fault = self._last_fault
        self.probes[-1].goes_on = is_accepting()
        return self.probes[-1]

    def _add_check(self, need: Need, probe: Probe, account: Account) -> None:
        account.findings = [apply_excuses(finding, EXCUSES, self._options.release, probe) for finding in account.findings]
        self._add_findings(probe.findings)
        has_reader = len(self._versions) > 1 and need.id != LINEARIZABLE
        self._add(need, account, f"at {probe.members[0].url}" if has_reader else "")

    def _add(self, need: Need, account: Account, where: str) -> None:
        if context := ", ".join(filter(None, (self._phase, where))):
            account.findings = [each._replace(message=shortened(f"{context}: {each.message}")) for each in account.findings]
            # The reason of a limit of the whole run stays the same for all needs.
            account.gaps = [gap if gap.limit else gap._replace(reason=f"{context}: {gap.reason}") for gap in account.gaps]
        if need not in EXTRAS:
            omit_accepted(account, _identify)
        self.rows.setdefault(need.id, Row(need)).account.extend(account)
        self._work.extend(account)


def _identify(finding: AnyFinding) -> str | None:
    """Return the key of a finding. One without a code has ended its check, or cannot be linearized, so it cannot be accepted."""
    key = make_key(finding) if finding.code else None
    reject_wide_key(f"{finding.property}: {ACROSS_FAULT}" if finding.variant == ACROSS_FAULT else finding.property, key)
    comparison, has_detail, _ = finding.code.partition(" [")
    for ending in WIDE_ENDINGS if has_detail else ():
        reject_wide_key(make_key(finding._replace(code=comparison + ending)), key)
    return key


def _is_key_of(id_: str, codes: Iterable[str], key: str) -> bool:
    """Whether a key is about one of these comparisons of a need, and needs no fault."""
    return not key.endswith((ACROSS_FAULT, AFTER_FAULT)) and any(key.startswith(f"{id_}: {code}") for code in codes)


def _attempt(id_: str, probe: Probe, check: Callable[[], object]) -> Account:
    """Run a check of a need, and return its account."""
    account = Account()
    try:
        check()
    except Violated as violation:
        account.findings.append(Finding(id_, shortened(str(violation)), violation.code, (probe.prefix,)))
    except Stopped:
        if all(finding.property != id_ for finding in probe.findings):
            account.gaps.append(Gap(GapKind.FAILED_WORK, "its check has stopped at the violation of another need", (id_,)))
    except Ignored as difference:
        account.outside[id_] = shortened(str(difference))
    except Undecided as obstacle:
        account.gaps.append(Gap(GapKind.FAILED_WORK, shortened(str(obstacle)), (id_,)))
    except LimitReached as limit:
        account.gaps.append(limit.make_gap((id_,)))
    except Failed as failure:
        request = "a request"
        if isinstance(failure, FailedAt) and len(probe.members) > 1:
            request += f" to {failure.url}"
        message = shortened(f"{request} failed: {failure}")
        if failure.code == DEADLINE_EXCEEDED:
            account.gaps.append(Gap(GapKind.LIMIT, f"{request} got no response within {probe.timeout_s:g} s (--timeout)", (id_,)))
        elif failure.is_transient or failure.code in (PERMISSION_DENIED, UNAUTHENTICATED) or str(failure) == COMPACTED:
            # Another client may compact the store at any time.
            account.gaps.append(Gap(GapKind.FAILED_WORK, message, (id_,)))
        else:
            account.findings.append(Finding(id_, message, objects=(probe.prefix,)))
    else:
        account.checked.append(id_)
    distinct = {difference.code: difference for difference in reversed(probe.differences)}
    probe.differences.clear()
    account.findings[:0] = [Finding(id_, shortened(str(distinct[code])), code, (probe.prefix,)) for code in reversed(distinct)]
    return account
