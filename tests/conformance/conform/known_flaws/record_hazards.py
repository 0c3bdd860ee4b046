"""Records a test of a plan that ships on the component of the PATH, for test_hazards.py. A race may take several runs.

`python -m tests.conformance.conform.known_flaws.record_hazards PLAN.NAME` replaces a recording by one with the same faults.
"""

import sys

from kubeproof.conformance.conform.campaign import ComponentUnderTest, make_operator
from kubeproof.conformance.conform.components import COMPONENTS, get_batching_s
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.harness.runner import Harness
from tests.conformance.conform.known_flaws.hazard_runs import load_plan
from tests.conformance.conform.known_flaws.recorder import Recorder
from tests.conformance.conform.known_flaws.recording import Recording


def record(name, *faults):
    plan, _ = load_plan(name.partition(".")[0])
    [component] = [component for component in COMPONENTS.values() if component.can_replace(plan.replaces[0])]
    operator = make_operator(plan, ComponentUnderTest(component, (component.executable,)))
    with Harness(operator) as harness, Recorder() as recorder:
        result = harness.run(OperatorTest(faults, timer_s=get_batching_s(plan.replaces)))
    recorder.finish(operator, result).save(name)


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        record(argument, *(fault for fault, _ in Recording.load(argument).faults))
