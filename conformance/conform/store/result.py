"""The entry point of `kubeproof conform store`: runs each check of needs.py against a live store, and builds the result.

Every check works under its own key prefix, below a random one, and its keys are deleted at the end. Each need becomes a row
with its own verdict. A timeout or an unavailable store gives `unknown`, not `violated`, and a difference from etcd that cannot
harm Kubernetes gives `ignored`.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from secrets import token_hex
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.conform.store.needs import COMPACTION_NEEDS, EXTRAS, NEEDS, Need
from kubeproof.conformance.conform.store.probe import COMPACTED, Ignored, Probe, Undecided, Violated
from kubeproof.conformance.conform.store.progress import EXCUSES
from kubeproof.conformance.record.etcd.cleanup import remove_keys
from kubeproof.conformance.record.etcd.client import DEADLINE_EXCEEDED, PERMISSION_DENIED, UNAUTHENTICATED, Client, Failed
from kubeproof.conformance.record.etcd.endpoint import NotReachable, Security, connect
from kubeproof.conformance.record.etcd.leftovers import describe_leftover
from kubeproof.conformance.record.etcd.shared import PREFIX
from kubeproof.conformance.record.interruption import defer_signals
from kubeproof.conformance.run.acceptance import omit_accepted
from kubeproof.conformance.run.decision import Account, Decision, decide
from kubeproof.conformance.run.details.store import IgnoredDifference, StoreDetails, StoreNeed
from kubeproof.conformance.run.findings import Finding, Version, apply_excuses
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Result, Verdict, shortened

KIND = "conform"
IGNORED = "ignored"
"""The verdict of a row in which the store differs from etcd without harm to Kubernetes."""
HOW_TO_COMPACT = "add --compact to check it, which discards the history of the whole store, or --no-compact to omit it"


class Options(NamedTuple):
    """What to check, and how to reach the store."""

    security: Security = Security()
    compact: bool | None = None
    """Whether to check compaction or to omit it. If the user has said neither, its needs are `unknown`."""
    only: re.Pattern[str] | None = None
    """Selects rows by their ids."""
    timeout_s: float = 12.0
    race_s: float = 0.0
    """The time for which each check of a race is repeated."""
    release: Version | None = None
    """The release of Kubernetes that will use the store. None stands for a current one."""


class Row(NamedTuple):
    """The work on a need."""

    need: Need
    account: Account
    attempts: int = 0


def check_store(
    url: str,
    options: Options,
    limits: Limits,
    announce: Callable[[str], None] | None = None,
    tell: Callable[[str], object] | None = None,
) -> Result:
    """Check a store. `announce` is called with the id of each row before its check.

    `tell` is called if keys may remain, since an interrupted test has no result that would say so.
    """
    started = time.monotonic()
    prefix = f"{PREFIX}{token_hex(8)}/"
    probes: list[Probe] = []
    rows: list[Row] = []
    try:
        with connect(url, options.security, options.timeout_s) as client:
            version = _check_access(url, client, prefix)
            try:
                for need in _select(options):
                    if need in COMPACTION_NEEDS and not options.compact:
                        rows.append(Row(need, _report_gap(need, GapKind.UNREAD, HOW_TO_COMPACT)))
                        continue
                    if announce:
                        announce(need.id)
                    probe = Probe(client, f"{prefix}{need.id}/", options.timeout_s, limits, options.race_s, version)
                    probes.append(probe)
                    account = _check(need, probe, options.release)
                    if need not in EXTRAS:
                        omit_accepted(account)
                    rows.append(Row(need, account, probe.attempts))
            finally:
                with defer_signals():
                    leftover = remove_keys(client, {probe.prefix: probe.names for probe in probes})
                    if leftover and tell:
                        tell(describe_leftover(url, prefix, leftover))
    except NotReachable as problem:
        # The URL may contain a password, which `connect` has rejected.
        return Result(re.sub(r"(?<![^/])[^/]*@", "", url), KIND, Verdict.INVALID, message=shortened(str(problem)))
    decision = decide(_combine(rows))
    message = _summarize(decision)
    if leftover:
        message += f"; keys may be left under {prefix}: {leftover}"
    needs = [*map(_describe, rows)]
    differences = [IgnoredDifference(need.id, need.message) for need in needs if need.verdict == IGNORED]
    details = StoreDetails(version=version, prefix=prefix, differences=differences, needs=needs, leftover=leftover or UNSET)
    return decision.make_result(url, KIND, details, message=message, seconds=time.monotonic() - started)


def _select(options: Options) -> list[Need]:
    needs = (*NEEDS, *EXTRAS) if options.compact is False else (*NEEDS, *COMPACTION_NEEDS, *EXTRAS)
    return [need for need in needs if options.only is None or options.only.search(need.id)]


def _check_access(url: str, client: Client, prefix: str) -> str | None:
    """Return the version that the store reports. Raises NotReachable unless the client may use the prefix."""
    probe = Probe(client, prefix, 0, Limits())
    try:
        probe.read("health")
    except (Failed, Violated) as problem:
        raise NotReachable(f"{url}: expected a store with etcd's gRPC API that accepts this client, got: {problem}") from None
    try:
        probe.try_delete("health", 1)  # The key is absent, so only the permission to write is tested.
    except Failed as failure:
        if failure.code in (PERMISSION_DENIED, UNAUTHENTICATED):
            raise NotReachable(f"--user: {failure}: expected a role that may read and write the prefix {PREFIX}") from None
    with suppress(Failed):
        return client.fetch_status().version
    return None


def _check(need: Need, probe: Probe, release: Version | None) -> Account:
    try:
        need.check(probe)
    except Violated as violation:
        finding: Finding[str, object] = Finding(need.id, shortened(str(violation)), violation.code, (probe.prefix,))
        return Account(findings=[apply_excuses(finding, EXCUSES, release, probe)])
    except Ignored as difference:
        return Account(outside={need.id: shortened(str(difference))})
    except Undecided as obstacle:
        return _report_gap(need, GapKind.FAILED_WORK, str(obstacle))
    except LimitReached as limit:
        return Account(gaps=[limit.make_gap((need.id,))])
    except Failed as failure:
        if failure.code == DEADLINE_EXCEEDED:
            return _report_gap(need, GapKind.LIMIT, f"a request got no response within {probe.timeout_s:g} s (--timeout)")
        message = f"a request failed: {failure}"
        # Another client may compact the store at any time.
        if failure.is_transient or failure.code == PERMISSION_DENIED or str(failure) == COMPACTED:
            return _report_gap(need, GapKind.FAILED_WORK, message)
        return Account(findings=[Finding(need.id, shortened(message), objects=(probe.prefix,))])
    return Account(checked=[need.id])


def _report_gap(need: Need, kind: GapKind, reason: str) -> Account:
    return Account(gaps=[Gap(kind, shortened(reason), (need.id,))])


def _combine(rows: Sequence[Row]) -> Account:
    """Return the account of the store. The extras lie outside the claim."""
    account = Account()
    for row in rows:
        if row.need not in EXTRAS:
            account.extend(row.account)
    return account


def _summarize(decision: Decision) -> str:
    verdicts = decision.properties
    if decision.violations:
        return decision.explain()
    if unknown := [id_ for id_, verdict in verdicts.items() if verdict is Verdict.UNKNOWN]:
        first = next(id_ for gap in decision.gaps for id_ in gap.properties or ())
        met = f"{len(verdicts) - len(unknown)} of {len(verdicts)} needs of Kubernetes are confirmed"
        return f"{met}; the need {first} is undecided: {decision.not_judged[first]}"
    if not verdicts:
        return "--only selects nothing that Kubernetes needs of this store: choose another pattern, or omit it"
    return "the store meets each checked need of Kubernetes"


def _describe(row: Row) -> StoreNeed:
    need = row.need
    decision = decide(row.account)
    is_needed = need not in EXTRAS
    label = str(decision.properties.get(need.id, IGNORED))
    if decision.violations and not is_needed:
        label = IGNORED
    message = decision.not_judged.get(need.id) or decision.explain()
    return StoreNeed(need.id, label, message, is_needed, need.reason, need.source, row.attempts or UNSET)
