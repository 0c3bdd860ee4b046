"""Decides each guarantee from the record of a test, and tells violations from known hazards.

The guarantees are properties of `kubeproof check`, which decides them for each Run. A row holds only if it does in all.

The etcd that the test starts is not its subject. So the known flaws of an old etcd are hazards there, and violations with
`--store` or `--context`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.conform.apiserver.campaign import Record
from kubeproof.conformance.conform.apiserver.faults import COMPACTED
from kubeproof.conformance.conform.apiserver.journal import Entry
from kubeproof.conformance.conform.apiserver.resources import NAMESPACES
from kubeproof.conformance.conform.apiserver.shrinking import Finding, check_entries
from kubeproof.conformance.run.decision import decide
from kubeproof.conformance.run.details.apiserver import Guarantee
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.verdict import InvalidInput, Verdict
from kubeproof.conformance.systems.kubernetes.logs import hazards
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import OF_API_SERVERS, SPARES_OLD_ETCD, SUCCEEDS, Property
from kubeproof.conformance.systems.kubernetes.logs.readers.trials import STORE
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import ORDERS_PROGRESS_SINCE, lacks_fix
from kubeproof.conformance.systems.kubernetes.objects.fields import at

GENERATION = "generation_counts_changes"
HAZARD = "hazard"
"""The verdict of a row that only known hazards violate."""
LOSES_DELETION = "old_etcd_loses_deletion"
FAILS_WATCHES = "old_etcd_fails_watches"
HAZARDS = {id_: hazard.effect for id_, hazard in hazards.HAZARDS.items()} | {
    LOSES_DELETION: "etcd before 3.4.34 and 3.5.16 hides a compacted deletion, so a cache keeps the object (etcd#18089).",
    FAILS_WATCHES: "On etcd before 3.4.31 and 3.5.13, streaming lists fail, and so do the watches that a server turns into them.",
}
KEEPS_DELETIONS_SINCE = ((3, 4, 34), (3, 5, 16))


@dataclass
class Assessment:
    """The guarantees that apply, and by their ids the comparisons, and why some are undecided or do not apply."""

    guarantees: list[Property] = field(default_factory=lambda: [*OF_API_SERVERS, SUCCEEDS])
    findings: list[Finding] = field(default_factory=list)
    comparisons: Counter[str] = field(default_factory=Counter)
    doubts: dict[str, str] = field(default_factory=dict)
    irrelevant: dict[str, str] = field(default_factory=dict)

    def list_rows(self, allowed: Collection[str]) -> list[Guarantee]:
        """Return a row for each guarantee. The hazards that are `allowed` violate none."""
        return [
            Guarantee(guarantee.id, *self._decide(guarantee, allowed), self.comparisons[guarantee.id], guarantee.sentence)
            for guarantee in self.guarantees
            if guarantee.id not in self.irrelevant
        ]

    def _decide(self, guarantee: Property, allowed: Collection[str]) -> tuple[str, str]:
        findings = [finding for finding in self.findings if finding.property == guarantee.id]
        for finding in findings:
            if finding.hazard not in allowed:
                return Verdict.VIOLATED.value, finding.reason
        if guarantee.id in self.doubts:
            return Verdict.UNKNOWN.value, self.doubts[guarantee.id]
        if findings:
            return HAZARD, f"holds but for {', '.join(sorted({finding.hazard for finding in findings}))}"
        if not self.comparisons[guarantee.id]:
            return Verdict.UNKNOWN.value, f"it needs {guarantee.needs}"
        return Verdict.HOLDS.value, ""


def assess(record: Record, runs: Mapping[str, Sequence[Entry]]) -> Assessment:
    """Check each Run."""
    assessment = Assessment()
    for resource, entries in runs.items():
        _add_rules(assessment, resource, entries)
    if runs and not any(at(entry.args, "responseObject", "metadata", "generation") == 1 for entry in record.journal.entries):
        assessment.irrelevant[GENERATION] = "the objects of these resources have no generation"
    if record.cluster and record.cluster.etcd:
        version = record.cluster.etcd.version
        assessment.findings = [_blame_etcd(finding, version) for finding in assessment.findings]
    if STORE in runs:
        assessment.guarantees.append(SPARES_OLD_ETCD)
    return assessment


def _add_rules(assessment: Assessment, resource: str, entries: Sequence[Entry]) -> None:
    try:
        verdicts, findings = check_entries(f"{resource}.ndjson", entries)
    except InvalidInput as problem:
        assessment.doubts |= {guarantee.id: f"a response is malformed: {problem}" for guarantee in assessment.guarantees}
        return
    assert isinstance(verdicts.details, CheckDetails)
    decision = decide(verdicts.account)
    comparisons = verdicts.details.comparisons or {}
    assessment.findings += [finding for finding in findings if finding.property in comparisons]
    for id_ in _list_decided_by(resource):
        count = comparisons.get(id_, 0)
        assessment.comparisons[id_] += count
        is_undecided = decision.properties.get(id_, Verdict.UNKNOWN) is Verdict.UNKNOWN
        is_optional = id_ == GENERATION or resource == NAMESPACES.name
        if is_undecided and (count or not is_optional):
            assessment.doubts[id_] = f"{resource}: {decision.not_judged.get(id_)}"


def _list_decided_by(resource: str) -> list[str]:
    """Return the guarantees for which the comparisons of a Run count."""
    if resource == STORE:
        return [SPARES_OLD_ETCD.id]
    if resource == NAMESPACES.name:  # Its few requests must not stand in for those of the resources under test.
        return [SUCCEEDS.id]
    return [guarantee.id for guarantee in (*OF_API_SERVERS, SUCCEEDS)]


def _blame_etcd(finding: Finding, version: str) -> Finding:
    """Mark a finding as a hazard if this version of etcd explains it."""
    is_about_deletion = f"/{COMPACTED}-" in finding.reason
    if is_about_deletion and lacks_fix(version, KEEPS_DELETIONS_SINCE):
        return finding._replace(hazard=LOSES_DELETION)
    lacks_progress = finding.property == SUCCEEDS.id and "RequestWatchProgress" in finding.reason
    if lacks_progress and lacks_fix(version, ORDERS_PROGRESS_SINCE):
        return finding._replace(hazard=FAILS_WATCHES)
    return finding
