"""Makes the Account of one event, from which all its verdicts follow.

The search knows only the objects that it has explored. This module adds what the input leaves open, what the user accepts, and
what the deployed version already had. A property that was observed to fail never holds: if no violation counts, it is outside
the claim, and reported as not checked.
"""

import json
from collections.abc import Collection, Hashable, Iterator, Sequence
from functools import partial

from kubeproof.conformance.manifests.explanations.inherited import Inheritance
from kubeproof.conformance.manifests.explanations.narratives import abbreviate_names
from kubeproof.conformance.manifests.model.causes import has_one_kind, name_cause
from kubeproof.conformance.manifests.model.cluster.webhooks import find_fail_closed
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.model.properties import OF_CONVERGED_STATES, PROPERTIES, WITH_CAUSES
from kubeproof.conformance.manifests.outcomes import Counterexample, Loss, Outcome, Violation
from kubeproof.conformance.manifests.planning.rounds import accepts_unfinished
from kubeproof.conformance.manifests.reading.accepted import KEY, LEFT_OUT, WITHDRAWN, advise_acceptance, format_entry
from kubeproof.conformance.manifests.reading.left_out import depends_on, find_unaccepted, report_left_out
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.risks import (
    CONTAINERS_CREATED,
    OBJECTS_ACCEPTED,
    RENDERED,
    START,
    Effect,
    Risk,
    report_risks,
)
from kubeproof.conformance.manifests.search.search import LIVELOCK
from kubeproof.conformance.manifests.settings import spell_option
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.manifests import Exemption, ManifestWarning
from kubeproof.conformance.run.results.findings import Finding, accept
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

ACCEPTED = "accepted"
INHERITED = "inherited"
REASON = "the deployed version has it, too"

NOT_REQUIRED = "this is not required by default, because"
LOSSES = {
    "available": "can have an outage however the pods are placed",
    "budget_kept": "can be broken however the pods are placed",
    "pods_placed": "can lose a pod that Kubernetes does not replace",
}
"""What is only a note, by the property that it would violate (losses.py)."""
SINGLE_POD = "can be down, with only one pod"
EXCESS = "can be exceeded by a default rollout"


def build_account(
    outcome: Outcome, inputs: Inputs, inheritance: Inheritance, *, only_new: bool, is_configured: bool = False
) -> Account:
    """Return the account of an event. With `only_new`, the risks and omissions of the deployed version are no gaps."""
    account = Account(
        [*outcome.checked], gaps=[*inputs.gaps], outside=dict(_list_outside(outcome, inputs, is_configured=is_configured))
    )
    account.outside |= {name: reason for name, reason in inputs.blind_invariants.items() if name in outcome.checked}
    for gap in outcome.gaps:
        account.extend(_account_for_search(outcome, inputs, gap) if only_new else Account(gaps=[gap]))
    inherited = inputs.inherited if only_new else ()
    account.extend(_account_for_facts(outcome, inputs, inherited))
    if not outcome.checked:
        return account
    left_out = [owner for owner in inputs.left_out if depends_on(outcome.event, owner)]
    account.extend(_account_for_owners(outcome, inputs, [owner for owner in left_out if owner.ref not in inherited]))
    account.gaps += report_risks(outcome, list_open_risks(inputs, outcome.event, inherited), inputs.forbidden, inputs.application)
    inexact = {stand_in.ref for stand_in in inputs.stand_ins if any(stand_in.owner == owner.ref for owner in left_out)}
    for risk in list_open_risks(inputs, outcome.event, ()):
        if risk.is_of_guess and risk.key in inherited:
            account.extend(_exclude_search(outcome, str(risk)))
    for ref, field in inputs.guessed.items():
        account.extend(_exclude_search(outcome, f"{field} of {ref} has no usable value"))
    for example in _select_reported(outcome, inputs, inheritance):
        violation = _excuse(example, inputs, inheritance)
        name = violation.property
        if not inexact.isdisjoint(example.workloads):
            account.outside[name] = f"it fails for {min(inexact.intersection(example.workloads))}, which is only roughly modelled"
        elif example.identity in inheritance.undecided:
            account.gaps.append(_report_undecided(example, inputs, inheritance.stops[example.identity]))
        elif inputs.base_error and not violation.excuse:
            account.gaps.append(_report_unsettled(example, inputs, _doubt_novelty(violation.message, inputs)))
        elif not violation.excuse and (
            guessed := [ref for ref in (*list_concerned(example), *example.group) if ref in inputs.guessed]
        ):
            doubt = (
                f"{violation.message}, with a guess for {inputs.guessed[guessed[0]]} of {guessed[0]}, which has no usable value"
            )
            account.gaps.append(_report_unsettled(example, inputs, doubt))
        else:
            account.findings.append(violation)
            if violation.excuse:
                account.outside[name] = _describe_acceptance(example.subject, violation.excuse.effect)
                if violation.excuse.id == ACCEPTED:
                    account.extend(_account_for_rest(example, outcome.checked, inputs))
    return account


def _report_unsettled(example: Counterexample, inputs: Inputs, reason: str) -> Gap:
    """Return the gap for a violation that may not count."""
    return _make_unsettled(example.violation.property, example.subject, _locate(list_concerned(example), inputs), reason)


def _report_undecided(example: Counterexample, inputs: Inputs, stop: Gap) -> Gap:
    """Return the gap for a violation that may be old. If the runner has stopped that search, nothing should be accepted."""
    reason = f"{example.violation.message}, which may not be new: in the deployed version, {stop.reason}"
    gap = _report_unsettled(example, inputs, reason)
    if stop.depends_on_runner:
        fixes = ("run the check again, with more time or memory",)
        gap = gap._replace(reason=reason, doubts=tuple(doubt._replace(accept="", fixes=fixes) for doubt in gap.doubts))
    return gap._replace(kind=stop.kind, limit=stop.limit)


def _doubt_novelty(message: str, inputs: Inputs) -> str:
    return f"{message}, which may not be new, since the base is unusable: {inputs.base_error}"


def _make_unsettled(name: str, subject: Ref | None, place: Place | None, reason: str) -> Gap:
    doubt = Doubt(f"{subject or 'the change'} may violate {name}", (reason,), place=place, accept=format_entry(name, subject))
    return Gap(GapKind.UNSETTLED, f"{reason}. {advise_acceptance(name, subject)}", (name,), doubts=(doubt,))


def _locate(refs: Sequence[Ref], inputs: Inputs) -> Place | None:
    for ref in refs:
        if origin := inputs.origins.get(ref):
            return Place("", origin.file, origin.line, origin.foreign_source)
    return None


def list_accepted_properties(account: Account) -> list[str]:
    """Return the properties that are outside the claim because of an acceptance, and for no other reason."""
    reasons = {
        _describe_acceptance(next(iter(each.objects), None), each.excuse.effect) for each in account.findings if each.excuse
    }
    return [name for name, reason in account.outside.items() if reason in reasons]


def _describe_acceptance(subject: object, reason: str) -> str:
    """Return why a property has no verdict. It names the object, since another one may violate the property."""
    violation = f"its violation for {subject}" if subject else "its violation"
    return f"{violation} is accepted: {reason}"


def _account_for_search(outcome: Outcome, inputs: Inputs, gap: Gap) -> Account:
    """Return a gap of the search, unless a budget of work has caused it, and the user accepts that for each of its groups."""
    groups = [refs for other, refs in outcome.undecided if other == gap]
    if gap.depends_on_runner or not (groups and all(groups)):
        return Account(gaps=[gap])
    for refs in groups:
        if not accepts_unfinished(inputs.accepted, outcome.event, refs):
            entry = format_entry(LEFT_OUT, refs[0])
            doubts = tuple(doubt._replace(place=_locate(refs, inputs), accept=entry) for doubt in gap.doubts)
            return Account(gaps=[gap._replace(reason=f"{gap.reason}. {advise_acceptance(LEFT_OUT, refs[0])}", doubts=doubts)])
    return Account([RENDERED], outside=dict.fromkeys(gap.properties or (), f"it is accepted that {gap.reason}"))


def _select_reported(outcome: Outcome, inputs: Inputs, inheritance: Inheritance) -> Iterator[Counterexample]:
    """Yield one counterexample for each property and object. Of several causes or offences, it is one without an excuse."""

    def rank(example: Counterexample) -> tuple[bool, bool]:
        return bool(_excuse(example, inputs, inheritance).excuse), example.identity in inheritance.undecided

    alike: dict[Hashable, list[Counterexample]] = {}
    for example in outcome.counterexamples:
        alike.setdefault(example.identity.omit_code(), []).append(example)
    for examples in alike.values():
        yield min(examples, key=rank)


def find_user_reason(inputs: Inputs, example: Counterexample) -> str | None:
    """Return why the user accepts a violation, or None if no acceptance fits its event, property and objects."""
    name = example.violation.property
    cause = name_cause(example.violation.code)
    is_sole = has_one_kind(inputs.causes.get(example.identity[:3], ()))
    find = partial(
        inputs.find_acceptance_reason, name, example.event, needs_delay=example.needs_delay, cause=cause, is_sole=is_sole
    )
    if name == "budget_kept" and example.workloads:
        # Each workload of a shared budget can break it alone, and the search keeps only one counterexample for all of them.
        reasons = [find([workload, *example.violation.objects]) for workload in example.workloads]
        return None if None in reasons else reasons[0]
    return find(list_concerned(example) or [*inputs.origins])  # An invariant without an offender concerns all objects.


def collect_causes(outcomes: Sequence[Outcome]) -> dict[tuple[str, str, Ref | None], set[str]]:
    """Return the names of the causes for each event, property and object."""
    causes: dict[tuple[str, str, Ref | None], set[str]] = {}
    for outcome in outcomes:
        for example in outcome.counterexamples:
            if cause := name_cause(example.violation.code):
                causes.setdefault(example.identity[:3], set()).add(cause)
    return causes


def list_causes(inputs: Inputs, example: Counterexample) -> list[str]:
    """Return the causes for which the object of a violation fails its property in any event."""
    known = [names for (_, *failure), names in inputs.causes.items() if failure == [example.violation.property, example.subject]]
    return sorted({name for names in known for name in names})


def list_fact_causes(inputs: Inputs, fact: Risk) -> list[str]:
    """Return the causes of all facts by which the object of one violates its property."""
    alike = [
        risk for risk in inputs.risks if (risk.ref, risk.effect, risk.properties) == (fact.ref, fact.effect, fact.properties)
    ]
    return sorted({risk.cause for risk in alike})


def warn_of_other_causes(
    inputs: Inputs, name: str, event: str, refs: Sequence[Ref], causes: Sequence[str]
) -> Iterator[ManifestWarning]:
    """Yield a warning for each entry that would accept the violation of a property if it named these causes."""
    for entry in inputs.accepted if causes else ():
        if entry.is_about(name, event, inputs.add_owners(refs)) and not entry.if_slow:
            covered = join_with_and(entry.causes) if entry.causes else "one kind of cause"
            text = f"the entry that accepts {name} covers only {covered}, but {refs[0]} fails for {join_with_and(causes)}"
            written = (
                f"`causes = {json.dumps(causes)}`" if entry.field == KEY else f"`because {','.join(causes)}` before its colon"
            )
            yield ManifestWarning(text, entry.file, entry.line, advice=f"if you accept all of that, give the entry {written}")


def _account_for_rest(example: Counterexample, checked: Sequence[str], inputs: Inputs) -> Account:
    """Return the gap behind an accepted violation after which the event cannot happen to a workload."""
    name = example.violation.property
    workload = example.subject
    if workload is None or example.event == "install" or name not in (*WITH_CAUSES, LIVELOCK[0]):
        return Account()
    placements = example.start, *[step.placement for step in example.steps]
    has_served = any(pod.workload == workload and pod.phase == "ready" for each in placements for pod in each.pods)
    if name == LIVELOCK[0]:
        reason = f"the pods of {workload} may never come to rest"
    elif workload.kind in ROLLING and not has_served:
        reason = f"no pod of {workload} becomes ready"
    else:
        return Account()
    reason = f"{reason}, so what the event does to them is not checked"
    others = tuple(other for other in checked if other in PROPERTIES and other != name)
    if accepts_unfinished(inputs.accepted, example.event, [workload]):
        return Account([RENDERED], outside=dict.fromkeys(others, f"it is accepted that {reason}"))
    doubt = Doubt(reason, place=_locate([workload], inputs), accept=format_entry(LEFT_OUT, workload))
    return Account(gaps=[Gap(GapKind.UNSETTLED, f"{reason}. {advise_acceptance(LEFT_OUT, workload)}", others, doubts=(doubt,))])


def list_concerned(example: Counterexample) -> list[Ref]:
    """Return the workloads of a violation, and the object whose guarantee they break."""
    return [*dict.fromkeys([*example.workloads, *example.violation.objects])]


def _excuse(example: Counterexample, inputs: Inputs, inheritance: Inheritance) -> Violation:
    if (reason := find_user_reason(inputs, example)) is not None:
        return accept(example.violation, ACCEPTED, reason)
    if example.identity in inheritance.inherited:
        return accept(example.violation, INHERITED, REASON)
    return example.violation


def list_open_risks(inputs: Inputs, event: str, inherited: Collection[Hashable]) -> list[Risk]:
    """Return the risks that are neither accepted nor inherited."""
    risks = [risk for risk in inputs.risks if risk.key not in inherited]
    return [risk for risk in risks if not _find_risk_reason(inputs, event, risk)]


def _find_risk_reason(inputs: Inputs, event: str, risk: Risk) -> str | None:
    """Return why the user accepts a risk. An entry for the warnings or the unmodelled fields of an object excuses no fact."""
    if risk.effect is not Effect.FACT:
        return inputs.find_acceptance_reason(risk.accepted_as, event, risk.objects)
    is_sole = has_one_kind(list_fact_causes(inputs, risk))
    reason = inputs.find_acceptance_reason(risk.properties[0], event, risk.objects, cause=risk.cause, is_sole=is_sole)
    if not reason and risk.accepted_as == WITHDRAWN and risk.target:  # The user may accept the removal of this very object.
        return inputs.find_acceptance_reason(WITHDRAWN, event, [risk.target])
    return reason


def _account_for_facts(outcome: Outcome, inputs: Inputs, inherited: Collection[Hashable]) -> Account:
    """Return the findings for the certain facts. The evidence of each is its risk."""
    account = Account()
    for risk in inputs.risks:
        if risk.effect is not Effect.FACT:
            continue
        [name] = risk.properties
        finding = Finding(
            name,
            f"{risk.ref}: {risk.text}",
            objects=risk.objects,
            evidence=[risk],
            advice=risk.fix,
        )
        if reason := _find_risk_reason(inputs, outcome.event, risk):
            finding = accept(finding, ACCEPTED, reason)
        elif risk.key in inherited:
            finding = accept(finding, INHERITED, REASON)
        elif inputs.base_error and name != OBJECTS_ACCEPTED:  # What is rejected cannot have been deployed.
            gap = _make_unsettled(name, risk.ref, risk.make_place(""), _doubt_novelty(finding.message, inputs))
            account.extend(Account([name], gaps=[gap]))
            continue
        account.findings.append(finding)
        if finding.excuse:
            account.outside[name] = _describe_acceptance(risk.ref, finding.excuse.effect)
        elif name in (OBJECTS_ACCEPTED, CONTAINERS_CREATED):
            account.outside |= {other: f"{risk.ref} must be fixed first" for other in outcome.checked if other in START}
    return account


def _account_for_owners(outcome: Outcome, inputs: Inputs, left_out: Sequence[LeftOut]) -> Account:
    """Return what omitted owners do to an event. They are gaps if that is forbidden, or if the change loses their coverage."""
    unaccepted = find_unaccepted(left_out, inputs.accepted, outcome.event)
    if blocking := [owner for owner in unaccepted if LEFT_OUT in inputs.forbidden or owner.ref in inputs.lost]:
        return Account(gaps=[report_left_out(blocking)._replace(properties=outcome.checked)])
    if not unaccepted:
        return Account()
    return _exclude_search(outcome, f"{unaccepted[0].ref} is not modelled")


def _exclude_search(outcome: Outcome, reason: str) -> Account:
    """Return the account by which no property of a search holds."""
    return Account([RENDERED], outside={name: reason for name in outcome.checked if name in PROPERTIES})


def _list_outside(outcome: Outcome, inputs: Inputs, *, is_configured: bool) -> Iterator[tuple[str, str]]:
    """Yield the properties of which the search guarantees only a part, each with the reason."""
    if outcome.is_blocked:
        for name in OF_CONVERGED_STATES:
            if name in outcome.checked:
                yield name, "the upgrade is stuck with a node cordoned; the event drain checks the other workloads in that state"
    if outcome.outages:
        names = abbreviate_names([*map(str, outcome.outages)])
        option = spell_option("single_replicas", is_configured=is_configured)
        harm = _describe_harm(outcome.outages, inputs)
        yield "available", f"{NOT_REQUIRED} with only one pod, {names} can be down{harm}; {option} requires it"
    for name in dict.fromkeys(loss.property for loss in outcome.losses if loss.property in outcome.checked):
        subjects: dict[str, dict[str, None]] = {}
        for loss in outcome.losses:
            if loss.property == name:
                subjects.setdefault(_describe_loss(loss), {})[str(loss.subject)] = None
        causes = ", and ".join(f"{abbreviate_names([*names])} {reason}" for reason, names in subjects.items())
        option = spell_option("strict", is_configured=is_configured)
        yield name, f"{NOT_REQUIRED} {causes}; {option} requires it"


def list_exemptions(outcome: Outcome, inputs: Inputs, account: Account) -> list[Exemption]:
    """Return the objects of the properties that are outside the claim only because their losses are not required."""
    found = [Exemption("available", str(ref), SINGLE_POD + _describe_harm([ref], inputs)) for ref in outcome.outages]
    found += [Exemption(loss.property, str(loss.subject), _describe_loss(loss)) for loss in outcome.losses]
    violated = {finding.property for finding in account.findings}
    exempt = {name for name, reason in account.outside.items() if reason.startswith(NOT_REQUIRED)} - violated
    return [exemption for exemption in dict.fromkeys(found) if exemption.property in exempt]


def _describe_loss(loss: Loss) -> str:
    return EXCESS if loss.rolling else LOSSES[loss.property]


def _describe_harm(services: Collection[Ref], inputs: Inputs) -> str:
    """Return the end of a sentence about the outage of some Services, if they serve webhooks that fail closed."""
    webhooks = [webhook.name for webhook in find_fail_closed(inputs.objects) if webhook.service in services]
    if not webhooks:
        return ""
    needed = f"{'the webhook' if len(webhooks) == 1 else 'the webhooks'} {abbreviate_names(webhooks)}"
    return f", and the API server then rejects the requests that need {needed}"
