"""The entry point of `kubeproof conform store`: connects to a live store, runs campaign.py, and builds the result.

All keys are below a random prefix, and are deleted at the end. Each need becomes a row with its own verdict. A timeout or an
unavailable store gives `unknown`, not `violated`, and a difference from etcd that cannot harm Kubernetes gives `ignored`.
"""

import re
import time
from collections.abc import Callable, Iterable
from secrets import token_hex

from msgspec import UNSET

from kubeproof.conformance.conform.store.campaign import Campaign, Options, Row
from kubeproof.conformance.conform.store.needs import EXTRAS
from kubeproof.conformance.conform.store.probe import Probe, Violated
from kubeproof.conformance.record.etcd.cleanup import remove_keys
from kubeproof.conformance.record.etcd.client import PERMISSION_DENIED, UNAUTHENTICATED, Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint, NotReachable, connect_all, find_aliases
from kubeproof.conformance.record.etcd.leftovers import describe_leftover
from kubeproof.conformance.record.etcd.workload import PREFIX
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import Interrupted, defer_signals
from kubeproof.conformance.run.results.decision import Account, Decision, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.store import IgnoredDifference, StoreDetails, StoreNeed
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import shortened

KIND = "conform"
IGNORED = "ignored"
"""The verdict of a row in which the store differs from etcd without harm to Kubernetes."""


def check_store(
    url: str,
    options: Options,
    limits: Limits,
    announce: Callable[[str], None] = lambda _: None,
    tell: Callable[[str], object] | None = None,
) -> Result:
    """Check the members of a store, whose URLs are separated by commas. `announce` is told what is checked next.

    Raises Interrupted with the result so far after a signal, and InvalidInput if the command of a fault fails. `tell` is called
    if keys may remain, since the latter has no result that would say so.
    """
    started = time.monotonic()
    prefix = f"{PREFIX}{token_hex(8)}/"
    is_interrupted = False
    leftover = ""
    try:
        with connect_all(url, options.security, options.timeout_s) as members:
            versions = {member: _check_access(member, prefix) for member in members}
            aliases = find_aliases(members, prefix)
            campaign = Campaign(versions, len(members) - len(aliases), prefix, options, limits, announce)
            try:
                try:
                    campaign.run()
                finally:
                    with defer_signals():
                        names = {probe.prefix: probe.names for probe in campaign.probes}
                        leftover = remove_keys([member.client for member in members], names)
                        if leftover and tell:
                            tell(describe_leftover(url, prefix, leftover))
            except KeyboardInterrupt:  # Also a second one, which was deferred.
                is_interrupted = True
    except NotReachable as problem:
        # The URL may contain a password, which `connect` has rejected.
        return Result(re.sub(r"(?<![^/])[^/]*@", "", url), KIND, Verdict.INVALID, message=shortened(str(problem)))
    rows = campaign.rows.values()
    account = _combine(rows)
    account.gaps += campaign.gaps
    decision = decide(account)
    message = _summarize(decision)
    if leftover:
        message += f"; keys may be left under {prefix}: {leftover}"
    needs = [*map(_describe, rows)]
    differences = [IgnoredDifference(need.id, need.message) for need in needs if need.verdict == IGNORED]
    details = StoreDetails(
        version=versions[members[0]],
        prefix=prefix,
        differences=differences,
        needs=needs,
        leftover=leftover or UNSET,
        endpoints=[member.url for member in members if member not in aliases],
        aliases={alias.url: first.url for alias, first in aliases.items()},
        faults=campaign.faults,
        moments=campaign.count_moments(),
    )
    result = decision.make_result(url, KIND, details, message=message, seconds=time.monotonic() - started)
    if is_interrupted:
        raise Interrupted(result)
    return result


def _check_access(member: Endpoint, prefix: str) -> str | None:
    """Return the version that a member reports. Raises NotReachable unless the client may use the prefix."""
    probe = Probe([member], prefix, 0, Limits())
    try:
        probe.read("health")
    except (Failed, Violated) as problem:
        expected = "a store with etcd's gRPC API that accepts this client"
        raise NotReachable(f"{member.url}: expected {expected}, got: {problem}") from None
    try:
        probe.try_delete("health", 1)  # The key is absent, so only the permission to write is tested.
    except Failed as failure:
        if failure.code in (PERMISSION_DENIED, UNAUTHENTICATED):
            raise NotReachable(f"--user: {failure}: expected a role that may read and write the prefix {PREFIX}") from None
    return member.fetch_version()


def _combine(rows: Iterable[Row]) -> Account:
    """Return the account of the store, whose subjects are the needs. The extras lie outside the claim."""
    account = Account()
    for row in rows:
        if row.need in EXTRAS:
            continue
        account.extend(row.account)
        subject = Demand(DemandKind.CASE, row.need.id)
        account.demands.append(subject)
        decision = decide(row.account)
        if decision.properties.get(row.need.id) in (Verdict.HOLDS, Verdict.VIOLATED):
            account.used.add(subject)
        elif row.need.id in decision.not_judged and not row.account.gaps:
            account.excused.add(subject)
    return account


def _summarize(decision: Decision) -> str:
    verdicts = decision.properties
    if decision.violations:
        return decision.explain()
    if unknown := [id_ for id_, verdict in verdicts.items() if verdict is Verdict.UNKNOWN]:
        first = next(id_ for gap in decision.gaps for id_ in gap.properties or ())
        met = f"{len(verdicts) - len(unknown)} of {len(verdicts)} needs of Kubernetes are confirmed"
        return f"{met}; the need {first} is undecided: {decision.not_judged[first]}"
    if verdicts and decision.gaps:
        return decision.explain()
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
    further = [*dict.fromkeys(finding.message for finding in decision.violations if finding.message != message)]
    return StoreNeed(need.id, label, message, is_needed, need.reason, need.source, row.attempts or UNSET, further or UNSET)
