"""The phases of long runs as subjects of the claim. A run that ends at an excused failure has not checked what follows it."""

from kubeproof.conformance.nodes.long_runs.campaign import Plan, Tally
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind

STORM = "storm"
RECOVERY = "recovery"
FIX = "fix the accepted or known failure that ends the runs, or turn off the option that it needs with --set node.NAME=VALUE"


def add_phases(plan: Plan, tally: Tally, account: Account) -> None:
    """Register the storm, the recovery, each trial that a run has begun, and the recovery with each feature of an ended run."""
    shortage = (
        f"only {tally.whole_runs:,} of {tally.runs:,} long runs came to their end, since an excused failure ended the others"
    )
    for name in STORM, RECOVERY:
        phase = Demand(DemandKind.PHASE, name, f"the {name} was not checked: {shortage}", FIX)
        account.demands.append(phase)
        if tally.has_enough_whole_runs(plan):
            account.used.add(phase)
    begun = {f"trial `{trial}`": trial in tally.judged for trial in sorted(tally.judged | tally.interrupted)}
    if tally.has_enough_whole_runs(plan):  # The whole runs may all lack the option or the step that a failure needs.
        begun |= {f"recovery with {feature}": feature in tally.of_whole for feature in sorted(tally.of_ended)}
    for name, is_checked in begun.items():
        phase = Demand(DemandKind.PHASE, name, f"the {name} was not checked: an excused failure has ended it in each run", FIX)
        account.demands.append(phase)
        if is_checked:
            account.used.add(phase)
