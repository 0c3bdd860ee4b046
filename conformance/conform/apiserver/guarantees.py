"""Turns the record of a test into the account of its guarantees, and the decision on that into rows.

The guarantees are properties of `kubeproof check`, which checks them for each Run. A row holds only if it does in all, and if
the work that it rests on has succeeded (work.py).
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.conform.apiserver.absences import BOOKMARKS, FINALIZERS, FUTURE_VERSIONS, MERGE_PATCH, name_feature
from kubeproof.conformance.conform.apiserver.campaign import Record
from kubeproof.conformance.conform.apiserver.hazards import excuse_old_etcd
from kubeproof.conformance.conform.apiserver.journal import Entry
from kubeproof.conformance.conform.apiserver.resources import NAMESPACES
from kubeproof.conformance.conform.apiserver.shrinking import JournalFinding, check_entries
from kubeproof.conformance.run.results.decision import Account, Decision
from kubeproof.conformance.run.results.details.apiserver import Guarantee
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.features import Feature, Support, merge_features
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import IS_ACCEPTED, omit_accepted, read_property
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import OF_API_SERVERS, SPARES_OLD_ETCD, SUCCEEDS, Property
from kubeproof.conformance.systems.kubernetes.logs.readers.trials import STORE
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import BLAMELESS, rank_finding
from kubeproof.conformance.systems.kubernetes.objects.fields import at

GENERATION = "generation_counts_changes"
HAZARD = "hazard"
"""The verdict of a row that only known hazards violate."""
ACCEPTED = "accepted"
NEEDING = {
    "watch": (
        *(guarantee.id for guarantee in OF_API_SERVERS if guarantee.id.startswith("watch_")),
        "no_change_after_delete",
        "rejection_is_justified",
        "rejected_write_has_no_effect",
        "removal_is_requested",
        "finalizers_delay_removal",
    ),
    FINALIZERS: ("finalizers_delay_removal",),
    MERGE_PATCH: ("patch_keeps_other_fields",),
    FUTURE_VERSIONS: ("future_version_is_too_large",),
    BOOKMARKS: ("watch_bookmark",),
}
"""The guarantees that may have nothing to compare if a feature is absent."""


@dataclass
class Assessment:
    """The guarantees of a test, and what is known of them. The `findings` have their excuses, also forbidden ones."""

    guarantees: list[Property] = field(default_factory=lambda: [*OF_API_SERVERS, SUCCEEDS])
    findings: list[JournalFinding] = field(default_factory=list)
    comparisons: Counter[str] = field(default_factory=Counter)
    gaps: list[Gap] = field(default_factory=list)
    unchecked: list[Gap] = field(default_factory=list)
    """A gap for each guarantee and resource whose Run lacks what that guarantee needs."""
    outside: dict[str, str] = field(default_factory=dict)

    def make_account(self, forbidden: Collection[str]) -> Account:
        """Return the account, in which the hazards that are `forbidden` excuse nothing."""
        account = Account(gaps=[*self.gaps], outside={**self.outside})
        for finding in self.findings:
            is_forbidden = finding.excuse is not None and finding.excuse.id in forbidden
            account.findings.append(finding._replace(excuse=None) if is_forbidden else finding)
        # A mistake can keep its own guarantee from being checked on another resource. Nothing else may go unchecked.
        violated = {finding.property for finding in account.findings if not finding.excuse}
        account.gaps += [gap if read_property(gap.key) in violated else gap._replace(key="") for gap in self.unchecked]
        for guarantee in self.guarantees:
            if self.comparisons[guarantee.id]:
                account.checked.append(guarantee.id)
            elif guarantee.id not in self.outside:
                account.gaps.append(
                    Gap(GapKind.FAILED_WORK, f"nothing was compared, since it needs {guarantee.needs}", (guarantee.id,))
                )
        omit_accepted(account)
        return account

    def list_rows(self, decision: Decision) -> list[Guarantee]:
        """Return a row for each guarantee."""
        return [
            Guarantee(guarantee.id, *self._describe(guarantee.id, decision), self.comparisons[guarantee.id], guarantee.sentence)
            for guarantee in self.guarantees
        ]

    def _describe(self, id_: str, decision: Decision) -> tuple[str, str]:
        if id_ not in decision.properties and id_ in self.outside:
            return Support.ABSENT.value, self.outside[id_]
        if id_ not in decision.properties and decision.not_judged.get(id_) == IS_ACCEPTED:
            return ACCEPTED, decision.not_judged[id_]
        if id_ not in decision.properties:
            ids = {finding.excuse.id for finding in self.findings if finding.property == id_ and finding.excuse}
            return HAZARD, f"only known hazards break it: {', '.join(sorted(ids))}"
        messages = (finding.message for finding in decision.violations if finding.property == id_)
        return decision.properties[id_].value, next(messages, decision.not_judged.get(id_, ""))


def assess(record: Record, runs: Mapping[str, Sequence[Entry]]) -> Assessment:
    """Check each Run."""
    assessment = Assessment()
    if runs and not any(at(entry.args, "responseObject", "metadata", "generation") == 1 for entry in record.journal.entries):
        assessment.outside[GENERATION] = "the objects of these resources have no generation"
        assessment.guarantees = [guarantee for guarantee in assessment.guarantees if guarantee.id != GENERATION]
    if STORE in runs:
        assessment.guarantees.append(SPARES_OLD_ETCD)
    ids = tuple(guarantee.id for guarantee in assessment.guarantees)
    # Missing work also concerns the guarantees that have a hazard.
    for gap in filter(None, (record.obstacle, *dict.fromkeys(record.gaps))):
        assessment.gaps.append(gap._replace(properties=gap.properties or ids))
    for resource, entries in runs.items():
        lacking = {id_: verb for verb in record.survey.absences.list_verbs(resource) for id_ in NEEDING.get(verb, ())}
        _add_rules(assessment, resource, entries, ids, lacking)
        assessment.gaps += _list_blameless_failures(entries)
    assessment.findings = [excuse_old_etcd(finding, record) for finding in assessment.findings]
    assessment.findings.sort(key=lambda finding: (rank_finding(finding), ids.index(finding.property)))
    return assessment


def list_features(record: Record, findings: Sequence[JournalFinding]) -> list[Feature]:
    """Return a row for each verb of each resource."""
    rows = [Feature(_blame_feature(finding), Support.DIFFERS, finding.property) for finding in findings if not finding.excuse]
    support = Support.UNKNOWN if record.obstacle else Support.CONFORMS
    for entry in record.journal.entries:
        if entry.resource in record.resources and (entry.has_succeeded or entry.args.get("type") == "ADDED"):
            rows.append(Feature(name_feature(entry.resource, entry.verb or "watch"), support))
    return merge_features([*rows, *record.survey.absences.list_features()])


def _blame_feature(finding: JournalFinding) -> str:
    """Return the feature against which a finding counts. A read that only reveals a wrong write is right."""
    verbs = [entry.verb for entry, _ in finding.evidence if entry.verb]
    if finding.property.startswith("watch_") or not verbs:
        verb = "watch"
    else:
        blames_read = finding.property == "list_consistent"
        verb = next((each for each in verbs if (each in ("get", "list")) == blames_read), verbs[0])
    return name_feature(finding.evidence[0][0].resource, verb)


def _add_rules(
    assessment: Assessment, resource: str, entries: Sequence[Entry], ids: tuple[str, ...], lacking: Mapping[str, str]
) -> None:
    try:
        checked, findings = check_entries(f"{resource}.ndjson", entries)
    except InvalidInput as problem:
        assessment.gaps.append(Gap(GapKind.UNREAD, f"a response is malformed: {problem}", ids))
        return
    assert isinstance(checked.details, CheckDetails)
    comparisons = checked.details.comparisons or {}
    assessment.findings += [finding for finding in findings if finding.property in ids]
    for id_ in _list_decided_by(resource):
        count = comparisons.get(id_, 0)
        is_optional = id_ == GENERATION or resource == NAMESPACES.name
        if id_ not in ids or (is_optional and not count):
            continue
        if id_ in lacking and id_ not in checked.account.checked:
            assessment.outside[id_] = f"it needs what is absent ({name_feature(resource, lacking[id_])})"
            continue
        assessment.comparisons[id_] += count
        reasons = [gap.reason for gap in checked.account.gaps if gap.properties is None or id_ in gap.properties]
        assessment.gaps += [Gap(GapKind.UNSETTLED, f"{resource}: {reason}", (id_,)) for reason in reasons]
        # A log may lack what a property needs, but a test must have provided it.
        if id_ not in checked.account.checked:
            reason = f"{resource}: {checked.account.outside.get(id_, 'it was not checked')}"
            assessment.unchecked.append(Gap(GapKind.UNSETTLED, reason, (id_,), key=f"{id_}: {resource} cannot be checked"))


def _list_blameless_failures(entries: Sequence[Entry]) -> Iterator[Gap]:
    """Yield the required requests that may have met overload. The rules omit them after a violation, which may yet be excused."""
    for entry in entries:
        code = at(entry.args, "responseStatus", "code") or at(entry.args, "object", "code")
        if "required" in entry.args and code in BLAMELESS:
            problem = f"{entry.args['required'].form} ({entry.resource}): {entry.server} responds with {code}"
            reason = f"{problem}, which missing permissions, other clients or overload may cause"
            yield Gap(GapKind.FAILED_WORK, reason, (SUCCEEDS.id,))


def _list_decided_by(resource: str) -> list[str]:
    """Return the guarantees for which the comparisons of a Run count."""
    if resource == STORE:
        return [SPARES_OLD_ETCD.id]
    if resource == NAMESPACES.name:  # Its few requests must not stand in for those of the resources under test.
        return [SUCCEEDS.id]
    return [guarantee.id for guarantee in (*OF_API_SERVERS, SUCCEEDS)]
