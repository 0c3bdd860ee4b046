"""The subjects of the claim of `kubeproof conform cluster`: its plans, and the components that they are about."""

from collections.abc import Collection, Mapping, Sequence

from kubeproof.conformance.conform.cluster.campaign import Agenda
from kubeproof.conformance.conform.cluster.keys import name_plan
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.features import Feature, Support
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, is_declared_absent, note_tested, read_property


def account_for_plans(agenda: Agenda, played: Sequence[Played], skipped: Mapping[str, str]) -> Account:
    """Return the account of the plans. What the cluster lacks excuses only one that has not begun, and that is not named."""
    account = Account()
    named = () if agenda.is_default else {case.name for case in agenda.cases}
    for name in dict.fromkeys([*(case.name for case in (*agenda.cases, *(run.case for run in played))), *skipped]):
        runs = [run for run in played if run.case.name == name]
        if name in skipped:
            problem = f"the plan {name} has not run to its end, since it needs {skipped[name]}"
            subject = Demand(DemandKind.CASE, name, problem, "provide that, or omit the plan")
        else:
            problem = f"the plan {name} has ended at an accepted difference, so its further steps were not checked"
            subject = Demand(DemandKind.CASE, name, problem, "correct that difference, or name the other plans")
        account.demands.append(subject)
        if any(run.differences.keys() - get_accepted_keys() for run in runs):
            account.used.add(subject)
        elif runs and all(run.is_complete for run in runs):
            (account.excused if any(run.account.findings for run in runs) else account.used).add(subject)
        elif name in skipped and not runs and name not in named:
            account.excused.add(subject)
    note_tested(lambda key: any(_would_show(run, key) for run in played))
    return account


def _would_show(run: Played, key: str) -> bool:
    """Whether a run has checked the property of a key in its whole plan, and has left nothing to chance."""
    if not key.endswith(name_plan(run.case.name)) or not run.is_complete or run.skipped or run.strays:
        return False
    if run.case.generated or run.outage or not all(step.rests for step in run.case.plan.steps):
        return False
    return read_property(key) in run.account.checked and read_property(key) not in run.account.outside


def account_for_components(
    features: Sequence[Feature], silent: Collection[str], cases: Sequence[Case], skipped: Mapping[str, str]
) -> Account:
    """Return the account of the rows in the table of features, so that no table with an unknown one belongs to a pass.

    A cluster declares a component as absent by not serving its kinds. One that is only `silent` may as well be broken, so the
    user must declare it, in the file of accepted differences.
    """
    account = Account()
    for feature in features:
        name = feature.name
        if name in silent:
            problem = f"{name} did not react to the test"
            fix = (
                "look at its logs or raise --patience; if it is not meant to run, list it with --accepted FILE --update-accepted"
            )
        else:
            plans = sorted({case.name for case in cases if name in case.features and case.name in skipped})
            reason = f"the plan {plans[0]} needs {skipped[plans[0]]}" if plans else feature.detail
            problem = f"{name} was not tested completely: {reason}"
            fix = "give the cluster what it lacks, or name only the plans that it can run"
        subject = Demand(DemandKind.PROCESS, name, problem, fix)
        account.demands.append(subject)
        if feature.support in (Support.CONFORMS, Support.DIFFERS):
            account.used.add(subject)
        elif feature.support is Support.ABSENT and (name not in silent or is_declared_absent(name)):
            account.excused.add(subject)
    return account
