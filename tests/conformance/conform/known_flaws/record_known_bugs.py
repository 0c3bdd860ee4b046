"""Runs the plans of known_bugs.yaml on the components on the PATH, which should be of 1.34, since that has all these bugs.

`python -m tests.conformance.conform.known_flaws.record_known_bugs [NAME...]` replaces their recordings.
"""

import sys
from contextlib import closing
from pathlib import Path

import yaml

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.generated.grammar import load_families
from kubeproof.conformance.conform.generated.runner import Runner
from kubeproof.conformance.operators.harness.inputs import Fault, Point
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits
from tests.conformance.conform.generated.examples import build_plan
from tests.conformance.conform.known_flaws.recorder import Recorder

EXAMPLES = yaml.safe_load(Path(__file__).with_name("known_bugs.yaml").read_text())["bugs"]
FAULTS = {
    "deletion_of_orphan_is_awaited": (Fault("next-step", 2, Point(2, "delete", "pods", "*", 1)),),
    "stale_slice_causes_backoff": (Fault("hold", 2, resource="endpointslices.discovery.k8s.io", span=5),),
    "lost_binding_frees_capacity": (Fault("lose-response", 4, Point(4, "create", "pods/binding", "*", 1)),),
    "binding_of_another_is_unknown": (Fault("pause", 4, Point(4, "create", "pods/binding", "*", 1)),),
    "namesake_is_deleted": (Fault("pause", 2, Point(2, "delete", "pods", "*", 1)),),
    "failed_list_stalls_recreation": (Fault("fail-read", 2, Point(2, "list", "replicasets.apps", "*", 1)),),
    "own_claim_is_unobserved": (Fault("hold", 1, resource="persistentvolumeclaims", span=2),),
    "own_replica_set_is_unobserved": (Fault("hold", 1, resource="replicasets.apps", span=2),),
}


def make_plan(name):
    return build_plan(*EXAMPLES[name])._replace(faults=FAULTS.get(name, ()))


def find_component(plan):
    replaced = load_families()[plan.family].replaces[0]
    return next(component for component in COMPONENTS.values() if component.can_replace(replaced))


def record(plan):
    """Return the run of a plan on the real component, and its recording."""
    component = find_component(plan)
    with closing(Runner(ComponentUnderTest(component, (component.executable,)), Options())) as runner:
        runner.probe(load_families()[plan.family], Limits())
        with Recorder() as recorder:
            run = runner.run(plan, 3)
    return run, recorder.finish(run.operator, run.record)


if __name__ == "__main__":
    for example in sys.argv[1:] or EXAMPLES:
        live, recording = record(make_plan(example))
        recording.save(example)
        print(example, *(finding.property for finding in live.findings), flush=True)
