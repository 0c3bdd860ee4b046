"""What the tests of an operator cost, and whether their results are stable.

    python -m benchmarks.operator_speed PLAN [OPTIONS] -- COMMAND...

It times single tests. It can also compare the groups of failures of several campaigns, and count the alarms in runs without
a fault. `--busy` loads the processors meanwhile.
The exit code is 1 if groups differ, or if there is an alarm.
"""

import argparse
import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.operators.campaign import is_starved
from kubeproof.conformance.operators.harness.inputs import ORDERS, OperatorTest
from kubeproof.conformance.operators.learning import OperatorCampaign
from kubeproof.conformance.operators.ledger import NO_FAULT, TRIES
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.oracles import Oracles
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.result import check_operator
from kubeproof.conformance.operators.tester import Task, Tester
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.details.campaign import CampaignDetails
from kubeproof.conformance.workers.processes import Processes

SPIN = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: pass"
"""A busy loop that ends with the benchmark, even if that is killed."""


def processor_s() -> float:
    """The processor time of this process, and of the descendants that have ended."""
    return sum(os.times()[:4])


@contextmanager
def busy(processors: int) -> Iterator[None]:
    """Keep this many processors busy."""
    with ExitStack() as stack:
        for _ in range(processors):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", SPIN])).kill)
        yield


def campaigns_agree(file: str, command: Sequence[str], options: Options, count: int) -> bool:
    """Run some campaigns, print what each costs, and return whether all have the same verdict and groups."""
    results = Counter[tuple[str, ...]]()
    for _ in range(count):
        before = processor_s()
        result = check_operator(file, command, options, Limits())
        spent = processor_s() - before
        details = result.get_details(CampaignDetails)
        groups = ["+".join(each.id for each in (group, *(group.related or ()))) for group in details.groups]
        results[result.verdict, *groups] += 1
        print(
            f"{result.verdict}: {details.tests} tests in {details.runs} runs, {result.seconds:.0f} s; processor time:"
            f" {details.processor_seconds / details.runs:.2f} s a run, {spent / max(1, details.tests):.2f} s a test"
            f" with setup, learning and replays; groups: {', '.join(groups) or 'none'}",
            flush=True,
        )
    if count > 1:
        print(f"{max(results.values())} of {count} campaigns have the same verdict and groups", flush=True)
    return len(results) <= 1


def alarms(file: str, command: Sequence[str], options: Options, count: int) -> int:
    """Learn the expected states as a campaign does. Then compare further runs without a fault, and count those that differ.

    As in a campaign, a run in which a busy machine has cost the operator its Lease is repeated.
    """
    plan, limits = read_plan(file), Limits()
    campaign = OperatorCampaign(plan, command, options._replace(only=None, replay=NO_FAULT), limits)
    campaign.run()
    assert campaign.probe
    first = 1 + max(each.test.seed for each in campaign.samples)
    tests = [
        OperatorTest((), ORDERS[seed % len(ORDERS)], seed, campaign.patience_s, campaign.probe.startup)
        for seed in range(first, first + count)
    ]
    tester = Tester(campaign.operator, plan.invariants, plan.accepted, has_pairs=False)
    tester.prepare()
    oracles, found, done, repeated = Oracles(plan.steps, campaign.reference), 0, 0, 0
    for tries in range(1, TRIES + 1):
        tasks, tests = [Task(test, campaign.reference) for test in tests], []
        for outcome in Processes(campaign.jobs).map_unordered(tester, tasks, limits.check):
            if is_starved(outcome.record) and tries < TRIES:
                tests.append(outcome.record.test)
                repeated += 1
                continue
            findings, _ = oracles.check(outcome.record, outcome.broken)
            if findings or outcome.record.ending.reason != "completed":
                found += 1
                print(f"alarm: {findings[0].message if findings else outcome.record.ending.message}", flush=True)
            if (done := done + 1) % 100 == 0 or done == count:
                print(f"{found} alarms in {done} comparisons of runs without a fault; {repeated} were repeated", flush=True)
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("plan")
    parser.add_argument("command", nargs="+", help="starts the operator")
    parser.add_argument("--campaigns", type=int, default=1, metavar="N", help="run the plan's tests N times")
    parser.add_argument("--comparisons", type=int, default=0, metavar="N", help="compare N runs without a fault")
    parser.add_argument("--busy", action="store_true", help="keep all processors busy meanwhile")
    parser.add_argument("--only", type=re.compile, metavar="REGEX", help="run only the tests whose names match")
    parser.add_argument("--jobs", type=int, metavar="N", help="run N tests at a time")
    given = parser.parse_args()
    options = Options(only=given.only, jobs=given.jobs)
    with busy(available_processors() if given.busy else 0):
        agree = campaigns_agree(given.plan, given.command, options, given.campaigns)
        found = alarms(given.plan, given.command, options, given.comparisons) if given.comparisons else 0
    return int(bool(found) or not agree)


if __name__ == "__main__":
    run_and_exit(main)
