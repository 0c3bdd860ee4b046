"""How fast generated plans run, and when they find each bug: `generated_plans.py [COMPONENT [PLANS [SEED [FAMILY...]]]]`.

It tests the components of the PATH, or those of each folder after `--programs`. Each group of failures and each known bug is
printed when it first occurs, with the processor time of the campaign so far. That includes replays, but nothing is shrunk.

README.md counts false alarms with `COMPONENT 500 301282`. For past bugs, FOLDER_1_25 and FOLDER_1_32 have
kube-controller-manager and kube-scheduler of those releases, which conda-forge's package `kubernetes-server` provides. You have
to match the failures to the bugs of kubernetes/kubernetes: #132040, #120731, #119317, #117073, #114814, #136833, #113270,
#113787, #122056 and #132560. A new score is not blind, because some rules were written with these bugs known.
"""

import argparse
import os
import shutil
from itertools import product
from unittest.mock import patch

from benchmarks.provenance import print_provenance
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.generated import shrinking
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation
from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits

REPORT_EVERY = 25


def measure_component(subject: ComponentUnderTest, generation: Generation) -> None:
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


def main() -> None:
    """Measure one component or both, in each folder."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.generated_plans", description=__doc__)
    parser.add_argument("component", nargs="?", choices=COMPONENTS)
    parser.add_argument("plans", nargs="?", type=int, default=150)
    parser.add_argument("seed", nargs="?", type=int, default=1)
    parser.add_argument("families", nargs="*")
    parser.add_argument("--programs", nargs="+", metavar="FOLDER", help="test the components of each folder, and not of the PATH")
    options = parser.parse_args()
    generation = Generation(options.plans, options.seed, families=tuple(options.families))
    components = [COMPONENTS[options.component]] if options.component else [*COMPONENTS.values()]
    subjects = []
    for folder, component in product(options.programs or [None], components):
        if program := shutil.which(component.executable, path=folder):
            subjects.append(ComponentUnderTest(component, (os.path.abspath(program),)))
        elif folder:
            parser.error(f"expected {component.executable} in {folder}")
        else:
            print(f"no {component.executable}: it is skipped")
    for subject in subjects:
        print_provenance(f"1.{read_minor(subject.command)}")
        measure_component(subject, generation)


if __name__ == "__main__":
    main()
