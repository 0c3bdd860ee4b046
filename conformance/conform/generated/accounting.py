"""Says what a generated campaign has checked, found and missed. Its claim is only about the tests that have run."""

from collections.abc import Iterator

from kubeproof.conformance.conform.forbidding import can_provoke, demand_hazard
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign
from kubeproof.conformance.conform.generated.excusing import EXCUSES
from kubeproof.conformance.conform.generated.plan import demand_family
from kubeproof.conformance.conform.generated.trial import DRAWS, REPLAYS
from kubeproof.conformance.conform.keys import Keys
from kubeproof.conformance.conform.known_flaws.hazards.conditions import list_conditions
from kubeproof.conformance.operators.demands import list_used_options
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.properties import CONVERGES, NO_EXIT
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules


def account_for_campaign(campaign: GeneratedCampaign) -> Account:
    """Return the account of the tests that have finished."""
    account = Account(gaps=[*_list_unsettled(campaign), *_list_unchecked(campaign), *_list_failed_work(campaign)])
    if any(trial.writes for trial in campaign.trials):
        account.checked = [NO_EXIT, CONVERGES, *sorted({name for trial in campaign.trials for name in trial.checked})]
    account.findings = [group.simplest.violation for group in campaign.groups.values() if group.simplest.is_confirmed]
    for trial in campaign.trials:
        account.findings += trial.excused
        account.outside |= trial.unchecked
        for key, finding in trial.keyed:
            Keys(get_accepted_keys(), trial.plan.family).report(finding, key, account)
        account.outside |= dict.fromkeys(sorted(trial.shared), "the baseline violates it too")
    # A sample that happens to miss a flaw of the release does not make its property hold.
    for excuse in EXCUSES:
        for name in excuse.properties:
            is_tolerated = name not in campaign.subject.forbidden and excuse.releases.include(campaign.runner.own_release)
            if is_tolerated and name in account.checked:
                account.outside.setdefault(name, f"Kubernetes does not guarantee it: {excuse.effect}")
    account.extend(account_for_tests(campaign))
    account.extend(_account_for_demands(campaign))
    return account


def account_for_tests(campaign: GeneratedCampaign) -> Account:
    """Return the tests as the subjects of the claim.

    A test with a fault repeats a plan that has passed. So it has an excuse if the fault has provoked a known bug. If the
    component has broken a tie in another way, and never sent the request for the fault, the next test has taken its place.
    """
    account = Account(demands=[Demand(DemandKind.CASE, name) for name in campaign.started])
    for trial in campaign.trials:
        subject = Demand(DemandKind.CASE, str(trial.plan))
        if trial.is_cut_short and not trial.suspicion and (trial.shared or not trial.plan.faults):
            cause = "a known bug, an accepted difference or a failure that the baseline shares"
            where = "the test" if trial.plan.faults else f"each of {DRAWS} draws of"
            reason = f"{cause} has ended {where} `{trial.plan}` early: correct it, or select other families with --family"
            account.gaps = account.gaps or [Gap(GapKind.FAILED_WORK, reason)]
        elif not trial.suspicion and (trial.excused or trial.shared or trial.keyed or not trial.is_reached):
            account.excused.add(subject)
        else:
            account.used.add(subject)
    return account


def _account_for_demands(campaign: GeneratedCampaign) -> Account:
    trials = [trial for trial in campaign.trials if trial.is_reached]
    account = Account(used={demand for trial in trials for demand in list_used_options(trial.plan.faults)})
    for name in sorted(campaign.subject.forbidden):
        conditions = [condition for excuse in EXCUSES if name in excuse.properties for condition in list_conditions(excuse)]
        account.demands.append(demand_hazard(name, conditions))
        checking = [trial for trial in trials if name in (NO_EXIT, CONVERGES, *trial.checked)]
        if any(can_provoke(conditions, trial.plan.faults, has_races=True) for trial in checking):
            account.used.add(account.demands[-1])
    if campaign.options.replay in (None, NO_FAULT):  # The replay of one plan needs all families, since they take turns.
        account.demands += map(demand_family, campaign.generation.families)
        account.used.update(demand_family(trial.plan.family) for trial in trials)
    return account


def _list_unsettled(campaign: GeneratedCampaign) -> Iterator[Gap]:
    if unconfirmed := sum(not group.simplest.is_confirmed for group in campaign.groups.values()):
        yield Gap(GapKind.UNSETTLED, f"{format_count(unconfirmed, 'failure')} did not recur in {REPLAYS} replays")
    if suspected := sorted({name for trial in campaign.trials for name in trial.suspected}):
        yield Gap(GapKind.STOPPED, "it has failed only in tests that also violate another property", tuple(suspected))
    if unserved := sorted({path for trial in campaign.trials for path in trial.unserved}):
        reason = f"plans have failed in which the component asks for {', '.join(unserved)}, which the cluster does not serve"
        yield Gap(GapKind.UNREAD, reason)


def _list_unchecked(campaign: GeneratedCampaign) -> Iterator[Gap]:
    """Yield the gaps of single tests, but only one for the same properties."""
    gaps = {}
    for trial in campaign.trials:
        unread = [Gap(GapKind.UNREAD, reason, (name,)) for name, reason in trial.unchecked.items() if name in load_all_rules()]
        for gap in (*unread, *trial.gaps):
            what = ", ".join(gap.properties or ["something"])
            gaps[gap.properties] = gap._replace(reason=f"{what} was not checked in {trial.plan}: {gap.reason}")
    yield from gaps.values()


def _list_failed_work(campaign: GeneratedCampaign) -> Iterator[Gap]:
    options = campaign.options
    kinds = {fault.kind for trial in campaign.trials if trial.is_reached for fault in trial.plan.faults}
    if not any(trial.writes for trial in campaign.trials):
        program = campaign.subject.component.executable
        yield Gap(GapKind.FAILED_WORK, f"{program} has written nothing in any plan, so nothing is checked: generate more plans")
    elif options.only and not kinds:
        yield Gap(
            GapKind.FAILED_WORK,
            f"no fault that matches {options.only.pattern!r} was tried: generate more plans, or change --only",
        )
    elif not kinds and any(trial.plan.faults for trial in campaign.trials):
        yield Gap(GapKind.FAILED_WORK, "no test has reached its fault: generate more plans")
    elif campaign.missing_faults:
        tests = format_count(campaign.missing_faults, "test")
        yield Gap(
            GapKind.FAILED_WORK,
            f"{tests} reached no fault, and no other test could make up for that: lower --jobs, or raise --patience",
        )
