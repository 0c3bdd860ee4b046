"""What `kubeproof conform` costs with all plans that ship, on the components of the PATH: `conform_speed.py [PLAN...]`.

In the plans that are named, it also counts the tests in which the reference has the same verdict. The exit code is 1 if a plan
does not hold.
"""

from __future__ import annotations

import os
import shutil
import sys
from collections import Counter
from collections.abc import Collection

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS, Component
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.details.campaign import ComponentDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict


def measure_plan(component: Component, plan: str, *, is_survey: bool) -> Counter[str]:
    """Run the campaign of a plan, print its figures, and return them."""
    before = sum(os.times()[:4])
    result = check_component(
        plan, ComponentUnderTest(component, (component.executable,), is_survey=is_survey), Options(), Limits()
    )
    figures = Counter(seconds=round(sum(os.times()[:4]) - before), failures=int(result.verdict is not Verdict.HOLDS))
    details = result.get_details(ComponentDetails)
    for row in details.table:
        figures.update(tests=row.tests, compared=row.compared, agree=row.agree)
    print(f"{plan} on {details.version}: {result.verdict.value}, {describe(figures)}", flush=True)
    if figures["failures"]:
        print(f"  {result.message}", flush=True)
    return figures


def describe(figures: Counter[str]) -> str:
    """Return the figures of some plans in words."""
    agreement = f"the reference agrees in {figures['agree']:,} of {figures['compared']:,}"
    return f"{figures['tests']:,} tests in {figures['seconds']:,} s of processor time; {agreement}"


def main(chosen: Collection[str]) -> int:
    """Measure the chosen plans, or all."""
    total = Counter[str]()
    for component in COMPONENTS.values():
        if not shutil.which(component.executable):
            print(f"no {component.executable}: its plans are skipped")
            continue
        for plan in component.find_plans():
            if plan in chosen or not chosen:
                total += measure_plan(component, plan, is_survey=not chosen)
    print(f"all: {describe(total)}")
    return 1 if total["failures"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
