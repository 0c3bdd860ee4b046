"""Reports what a whole cluster breaks that all other checks rest on: unique uids and versions, and the types of fields.

Each such fault is reported once, and silences only what it could change.

- A cluster that gives one uid to several objects violates `uids_are_unique`. Everything else is still checked, since kubeproof
  tells the objects apart by their kinds and names. But the garbage collector is not blamed for an object that shares its uid or
  whose owner does, and no controller is if the sharers are of one kind.
- A cluster that changes an object without a new resourceVersion violates `revision_unique`. The controllers and the scheduler
  are still checked.
- A cluster that serves a field of a wrong type, such as `"replicas": "3"`, violates `fields_have_their_types`, once for each
  kind and field. Each rule is still checked, except where it reads that field. The rule is then listed as not checked, unless
  another object violates it. If objects are found by that field, as by their owners, the rule is not checked for any of that
  kind.

An object whose `metadata`, name, namespace or `spec` has a wrong type makes the trace invalid.

Without `--whole-cluster`, logs are checked more cautiously, since they may have been damaged on their way:

- Shared uids of built-in kinds violate `uids_are_unique`, too. No rule about the garbage collector then holds. If the sharers
  are of one kind, or are workloads that control pods, no rule about their kinds does.
- If objects have no uids, the writes of workloads and of the garbage collector are not held against them.
- If a built-in object and another one have the resourceVersion 1, the versions are not from one counter. That violates
  `revision_unique`, and leaves nothing else to check in logs, which are ordered by their versions.
- A field of a wrong type is a warning if it is near the start of an audit log, or in an event of a new structure. A rule that
  needs it is `unknown` at worst. A line is unreadable only if the field identifies the object, or tells whether it is removed.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.conform.cluster.checker.results import CHECKER, Found
from kubeproof.conformance.conform.cluster.trace.mistypings import TYPED, Mistypings
from kubeproof.conformance.conform.cluster.trace.sharing import Shared, qualify_uid
from kubeproof.conformance.conform.cluster.trace.trace import Change, Trace
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.objects import uids
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, labels, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR, garbage_is_collected
from kubeproof.conformance.systems.kubernetes.rules.placement import pods_that_fit_are_bound

REVISION_UNIQUE = "revision_unique"
_OF_COLLECTOR = frozenset(
    {garbage_is_collected.id, "ownership", *[rule.id for rule in CHECKER.rules if rule.actors == (COLLECTOR,)]}
)
"""The properties that only the garbage collector can break. `ownership` is its specification."""
_OF_PLACEMENT = frozenset(
    {pods_that_fit_are_bound.id, *[rule.id for rule in CHECKER.rules if rule.actors in ((SCHEDULER,), (KUBELET,))]}
)


def report_shared_uids(shared: Shared) -> Iterator[AnyFinding]:
    """Yield one finding for all shared uids, if there are any."""
    for its_uid, changes in [*shared.items()][:1]:
        holders = [*map(_make_holder, changes)]
        evidence = [Evidence(*change.line, f"{holder.what} has it") for change, holder in zip(changes[:2], holders, strict=False)]
        message = uids.describe_sharing(its_uid, holders, len(shared))
        yield Finding(uids.UNIQUE, message, evidence=evidence[::-1], advice=uids.FIX, cause=uids.CAUSE)


def may_follow_from_sharing(found: Found, shared: Shared) -> bool:
    """Whether a shared uid of one of its objects, or of their owners, may have caused a finding."""
    finding = found.finding
    if not shared or finding.property in _OF_PLACEMENT:
        return False
    values = [*finding.evidence[0].values, *([found.change.old, found.change.new] if found.change else ())]
    involved = {its_uid for value in values if value for its_uid in (uid(value), *[owner.get("uid") for owner in owners(value)])}
    for its_uid, changes in shared.items():
        ambiguous = uids.find_ambiguous_kinds(map(_make_holder, changes))
        for change in changes:
            is_confusing = finding.property in _OF_COLLECTOR or change.kind in ambiguous
            if is_confusing and change.new and qualify_uid(its_uid, change.new) in involved:
                return True
    return False


def _make_holder(change: Change) -> uids.Holder:
    return uids.Holder(change.kind, describe_named_object(change.kind, "/".join(change.key)))


def report_repeated_version(trace: Trace) -> Iterator[AnyFinding]:
    """Yield one finding if an object has changed without getting a new resourceVersion. A restore may do so, as a fault."""
    first: dict[tuple[str, str], Change] = {}
    for change in () if trace.faults else trace.changes:
        if not change.new or not change.version or change.is_listed:
            continue
        earlier = first.setdefault((uid(change.new), change.version), change)
        if earlier is not change and change.old and _select_content(earlier.new) != _select_content(change.new):
            yield Finding(
                REVISION_UNIQUE,
                f"{_make_holder(change).what} has two different states with resourceVersion {change.version}",
                evidence=[Evidence(*change.line, "the second state"), Evidence(*earlier.line, "the first state")],
                advice="make the API server give each change a new resourceVersion",
                cause="an update names the version that it has read, so it can undo a change that has kept that version",
            )
            return


def _select_content(value: Object | None) -> list[object]:
    """Return the parts of an object that are as the cluster has served them. completion.py may have counted its generation."""
    return [at(value, "spec"), at(value, "status"), at(value, "data"), labels(value), finalizers(value), owners(value)]


def report_mistypings(mistypings: Mistypings) -> Iterator[AnyFinding]:
    """Yield a finding for each kind and field with a wrong type. It does not quote the value, which may be confidential."""
    for (kind, _), (wrong, key, line) in mistypings.first.items():
        what = describe_named_object(kind, "/".join(key))
        yield Finding(
            TYPED,
            f"the cluster serves {what} with a wrong type in {wrong.name}: {wrong.expectation}",
            f"{kind} {wrong.name}",
            (Key(kind, *key),),
            evidence=[Evidence(*line, "the first object with it")],
            advice="make the component that writes this field use its type, and the API server reject any other",
            cause="a typed client such as client-go fails to decode this object, and each list that contains it",
        )


def drop_known_faults(findings: Iterable[AnyFinding], earlier: Iterable[AnyFinding]) -> list[AnyFinding]:
    """Return the findings of a test without those of this module that an earlier test of the cluster has had."""
    known = {(finding.property, finding.code) for finding in earlier if finding.property in (uids.UNIQUE, REVISION_UNIQUE, TYPED)}
    return [finding for finding in findings if (finding.property, finding.code) not in known]
