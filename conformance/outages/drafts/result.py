"""Answers with a description to complete: in place of a table for a cluster that would be invented, or else as a fix."""

from collections.abc import Iterator, Sequence
from typing import get_args

from msgspec import structs

from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.describing import format_entry
from kubeproof.conformance.outages.drafts.drafting import ZONES, Entry, draft_description, list_unread_installers
from kubeproof.conformance.outages.inputs.description import Distribution
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.outages.inputs.unsupported import PLACEHOLDER
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.failover import Concern, FailoverDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.english import join_with_and

LACKS = {
    "distribution": "the distribution",
    ZONES: "the machines in each zone",
    ETCD: "where etcd runs",
    ENDPOINT: "what provides the endpoint of the API",
    "flags": "the installer's own timers",
}
"""What is lacking if each key is open."""
WITH_READER = (*get_args(Distribution), "Cluster API")
"""The installers of which only some files are unread."""
GAPS_NAMED_MAX = 4


def report_draft(subject: str, kind: str, spec: ClusterSpec, paths: Sequence[str], limits: Limits) -> Result:
    """Return the only result of a cluster whose machines are not known. Raises LimitReached."""
    entries = draft_description(spec, paths, limits)
    sentence = "no failure was tried, as your files describe only a part of the control plane"
    if installers := [name for name in list_unread_installers(spec) if name not in WITH_READER]:
        sentence = f"no failure was tried, as kubeproof does not read the settings of {join_with_and(installers)}"
    unread = [*spec.unmodelled, *spec.unresolved, *spec.aggravations]
    reasons = [*_list_reasons(spec, entries, unread)]
    details = FailoverDetails(
        failure="",
        release=spec.plane.version.label,
        cluster_release=spec.plane.version.choice.cluster_release,
        times={},
        excesses=[],
        notes=[],
        hazards=[],
        assumptions_made=[],
        not_modelled=unread,
        ignorable=[*spec.ignorable],
        input_scope=[*spec.scope],
        concerns=[_attach(Concern(sentence, reasons, [], "", is_unread=True), spec, entries)],
    )
    account = Account(gaps=[Gap(GapKind.UNREAD, sentence, tuple(spec.limits))])
    return decide(account).make_result(subject, kind, details)


def offer_draft(concern: Concern, spec: ClusterSpec, paths: Sequence[str], limits: Limits) -> Concern:
    """Return a concern about unread input with a description as its fix, if the user has none yet. Raises LimitReached."""
    if not concern.is_unread or spec.lines.written:
        return concern
    return _attach(concern, spec, draft_description(spec, paths, limits))


def _attach(concern: Concern, spec: ClusterSpec, entries: Sequence[Entry]) -> Concern:
    edit = f"replace each {PLACEHOLDER}" if any(entry.is_open for entry in entries) else "check each value"
    fix = f"save this in the current folder as plane.yaml, {edit}, and run `kubeproof failover plane.yaml`"
    if spec.lines.written:
        fix = f"set these keys in {spec.lines.written.origin.file}, and {edit}"
    return structs.replace(concern, fix=fix, description=[format_entry(*entry) for entry in entries])


def _list_reasons(spec: ClusterSpec, entries: Sequence[Entry], unread: Sequence[str]) -> Iterator[str]:
    """Yield what was read, what is lacking, and the gaps for which no line of the description stands."""
    files = [*dict.fromkeys(source.file for source in spec.facts.recognised)]
    yield f"kubeproof has found the control plane in {name_some(files)}"
    if lacks := [LACKS[entry.key] for entry in entries if entry.is_open and entry.key in LACKS]:
        yield f"it could not read {join_with_and(lacks)}"
    closed = [*[entry.key for entry in entries], *list_unread_installers(spec)]
    told = {text for name in closed for text in spec.facts.gaps.get(name, ())}
    others = [text for text in unread if text not in told]
    yield from (f"it does not model {text}" for text in others[:GAPS_NAMED_MAX])
    if len(others) > GAPS_NAMED_MAX:
        yield f"-v lists {len(others) - GAPS_NAMED_MAX} more of these"
