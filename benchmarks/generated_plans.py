"""How fast generated plans run, and when they find each bug: `generated_plans.py [COMPONENT [PLANS [SEED [FAMILY...]]]]`.

It tests the components of the PATH. Each group of failures and each known bug is printed when it first occurs, with the
processor time of the campaign so far. That includes replays, but nothing is shrunk.

README.md counts false alarms with `COMPONENT 500 301282`. Its bugs of 1.29.4 are found with the families `deployment`,
`stateful-set` and `daemon-set`.
"""

from __future__ import annotations

import shutil
import sys
from unittest.mock import patch

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS, Component
from kubeproof.conformance.conform.generated import shrinking
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits

REPORT_EVERY = 25


def measure_component(component: Component, generation: Generation) -> None:
    """Run a campaign, and print what it finds."""
    printed: set[str] = set()

    def report(_progress: str) -> None:
        trial = campaign.trials[-1]
        effects = [finding.excuse.effect for finding in trial.excused if finding.excuse]
        if suspicion := trial.suspicion:
            moves = " ".join(move.name for move in suspicion.run.plan.moves)
            effects.append(f"{'' if suspicion.is_confirmed else 'not confirmed: '}{suspicion.finding.message} ({moves})")
        if len(campaign.trials) % REPORT_EVERY == 0:
            effects.append(describe_rate(campaign))
        for effect in effects:
            if effect not in printed:
                print(f"{campaign.processor_s:.0f} s, {trial.plan}: {effect}", flush=True)
                printed.add(effect)

    subject = ComponentUnderTest(component, (component.executable,))
    campaign = GeneratedCampaign(subject, generation, Options(progress=report), Limits())
    with patch.object(shrinking, "RUNS_MAX", 0):
        campaign.run()
    print(f"{campaign.runner.describe_program()}: {campaign.processor_s:.0f} s, {describe_rate(campaign)}")


def describe_rate(campaign: GeneratedCampaign) -> str:
    """Return the number of tests, and the rate of the plans that needed no replay."""
    plans = [trial for trial in campaign.trials if not trial.plan.faults and trial.runs == 1]
    steps = sum(len(trial.plan.moves) for trial in plans)
    minutes = sum(trial.processor_s for trial in plans) / 60
    return f"{len(campaign.trials):,} tests; {steps / 10 / (minutes or 1):.0f} plans of ten steps in a processor-minute"


def main(name: str = "", plans: str = "150", seed: str = "1", *families: str) -> None:
    """Measure one component, or both."""
    for component in [COMPONENTS[name]] if name else COMPONENTS.values():
        if shutil.which(component.executable):
            measure_component(component, Generation(int(plans), int(seed), families=families))
        else:
            print(f"no {component.executable}: it is skipped")


if __name__ == "__main__":
    main(*sys.argv[1:])
