"""A generated plan, and its form as the YAML document that `kubeproof conform` takes."""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.conform.generated.grammar import load_families
from kubeproof.conformance.conform.generated.moves import Move, make_step
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.plan import format_step
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE, Object

NODE_LABELS = ({ZONE: "a", "disk": "ssd"}, {ZONE: "b", "disk": "hdd"}, {ZONE: "a", "disk": "hdd"})


class GeneratedPlan(NamedTuple):
    """A plan with the fault of one test, if any. It has no `moves` before its first run, which draws them from the `seed`."""

    number: int
    seed: int
    family: str
    nodes: int
    moves: tuple[Move, ...] = ()
    faults: tuple[Fault, ...] = ()

    def __str__(self) -> str:
        return ": ".join((f"plan {self.number} ({self.family})", *map(str, self.faults)))

    def write_document(self) -> Object:
        """Return the content of its file."""
        family = load_families()[self.family]
        setup = [
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"node-{number}", "labels": labels}}
            for number, labels in enumerate(NODE_LABELS[: self.nodes], 1)
        ]
        if family.setup:
            setup += [make_step(Move(family.setup, 0, value), family).value for value in family.parts[family.setup]]
        return {
            "replaces": [*family.replaces],
            "nodes": self.nodes,
            "setup": setup,
            "steps": [format_step(make_step(move, family)) for move in self.moves] or [{"wait": 1}],
        }

    def cut_after(self, step: int) -> GeneratedPlan:
        """Return the plan without the steps that follow both a step and its fault."""
        last = max([1, step, *(fault.step + fault.span - 1 for fault in self.faults)])
        return self._replace(moves=self.moves[:last])

    def keep_steps(self, steps: Sequence[int]) -> GeneratedPlan | None:
        """Return the plan with only some steps, which count from 1, or None if its fault needs another."""
        faults = []
        for fault in self.faults:
            if not {*range(fault.step, fault.step + fault.span)} <= {0, *steps}:
                return None
            step = sum(kept <= fault.step for kept in steps)
            faults.append(fault._replace(step=step, point=fault.point and fault.point._replace(step=step)))
        return self._replace(moves=tuple(self.moves[step - 1] for step in steps), faults=tuple(faults))


def demand_family(name: str) -> Demand:
    """Return the demand of `--family`, that a plan of it runs."""
    fix = "generate more plans, or omit the family if the component or the cluster lacks what it is about"
    return Demand(DemandKind.VALUE, f"--family {name}", f"no plan of --family {name} has run", fix)
