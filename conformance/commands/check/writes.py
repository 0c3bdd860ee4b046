"""Formats what became of the writes of controllers in an audit log, and how to compare more of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from msgspec.structs import asdict

from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first, keep_whole
from kubeproof.conformance.report.results import FEW_NAMES
from kubeproof.conformance.run.details.check import CheckDetails, UnexplainedWrite
from kubeproof.conformance.run.details.evidence import PropertyViolation

SHOWN_MAX = 5
"""By default at most this many writes of one sort are printed, and this many fields of each."""
ADD_SNAPSHOT = (
    "to check more writes, add a snapshot of the objects that are older than the log: see `kubeproof help snapshots.md`"
)
POLICY = "the audit policy that `kubeproof check --audit-policy` prints"


def format_log_notes(details: CheckDetails, *, has_policy_advice: bool = True) -> list[str]:
    """Return what was assumed and what is in doubt, and how to check more."""
    body = []
    if isinstance(lag_s := details.cache_lag_s, int | float):
        body += detail([f"assumed: caches lag by at most {lag_s:g} s, or longer after a disturbance (--cache-lag)"], "assumption")
    body += _format_writes(details)
    body += keep_first([f"hazard: {_cite_write(hazard)}" for hazard in details.former_leaders or ()], 1, "more hazard")
    doubted = set()
    for suspect in details.unconfirmed or ():
        doubt = [f"possible violation: {_cite_write(suspect)}", *[f"  {write.what}" for write in suspect.evidence]]
        body += detail(doubt, "more possible violation", 1) if suspect.property in doubted else doubt
        doubted.add(suspect.property)
    if details.snapshot_command:
        body.append(ADD_SNAPSHOT)
    if has_policy_advice:
        body += _advise_on_policy(details)
    return body


def needs_policy(details: CheckDetails) -> bool:
    """Return whether the audit policy seems to omit writes."""
    if not details.audit_rules:
        return False
    from kubeproof.conformance.systems.kubernetes.logs.policy import lacks_writes

    return lacks_writes(details.audit_rules)


def _cite_write(violation: PropertyViolation) -> str:
    write = violation.evidence[0]
    return f"{write.file}:{write.line}: {violation.property}: {violation.message}"


def _advise_on_policy(details: CheckDetails) -> list[str]:
    if details.provider and details.not_judged:
        advice = "to check more, run `kubeproof record kubernetes --all-fields`, and add the audit log of that time"
        return [f"the audit policy of {details.provider} is fixed: {advice}"]
    if needs_policy(details):  # That policy covers them all, and JSON has each of the many rules.
        return [f"to check more properties, give kube-apiserver {POLICY}"]
    return detail([keep_whole(_format_audit_rule(rule, names)) for rule, names in (details.audit_rules or {}).items()])


def _format_audit_rule(rule: str, names: Sequence[str]) -> str:
    properties = f"{len(names)} properties" if len(names) > FEW_NAMES else ", ".join(names)
    return f"to check {properties}, add this rule to the audit policy: {rule}"


def _format_writes(details: CheckDetails) -> list[str]:
    """Return how many writes of controllers the reference explains, and the first unexplained ones with their diffs."""
    totals: Counter[str] = Counter()
    for counts in (details.writes or {}).values():
        totals += Counter(asdict(counts))
    if not totals:
        return []
    lines = detail(["writes of controllers: " + ", ".join(f"{count:,} {status}" for status, count in totals.most_common())])
    for number, write in enumerate(write for write in details.unexplained_writes or () if write.status != "undecided"):
        diff = abridge(format_write_diff(write), format_write_diff(write, SHOWN_MAX))
        if write.doubt:
            diff.append(f"not proven: {write.doubt}")
        sides = f"{write.controller} (+) differs from the reference (-), which is kubeproof's model of it"
        entry = [f"{write.status}: {write.file}:{write.line}: {sides}", *indent(diff, "  ")]
        lines += entry if number < SHOWN_MAX else detail(entry, f"more {write.status} write", 1)
    return lines


def format_write_diff(write: UnexplainedWrite, max_fields: int | None = None) -> list[str]:
    """Return the lines of a diff from the reference's write to the logged one."""
    lines = [f"- reference: {write.reference or 'no write'}", f"+ logged:    {write.request or 'no write'}"]
    for difference in write.differences[:max_fields]:
        lines += [f"- {difference.field}: {difference.reference}", f"+ {difference.field}: {difference.logged}"]
    return lines
