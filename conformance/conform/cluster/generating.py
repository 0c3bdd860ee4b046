"""Draws the generated plans of `conform` on the reference, so that a seed gives the same steps however the cluster behaves."""

from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import cycle
from random import Random

from kubeproof.conformance.conform.cluster.isolation import find_obstacle
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.generated.grammar import Family, load_families
from kubeproof.conformance.conform.generated.moves import MoveChooser
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster, Snapshot
from kubeproof.conformance.operators.harness.control_plane.steps import list_requests
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import parse_plan
from kubeproof.conformance.serve.manifests import apply
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.release import Release

STEPS = 8
UNFIT = ("attachments", "autoscaler", "cron-job")
"""The first two need CSI drivers and metrics, and frequent CronJobs never let a cluster converge."""
ALWAYS_NEEDED = ("serviceaccount-controller", "node-lifecycle-controller")


@cache
def list_families() -> dict[str, Family]:
    """Return the families that need only a client."""
    return {name: family for name, family in load_families().items() if name not in UNFIT and not family.feature}


def choose_plans(families: Sequence[Family], count: int, seed: int) -> Iterator[GeneratedPlan]:
    """Yield plans without moves. Each family has its turn before the heavier ones have a second."""
    heaviest = max((family.weight for family in families), default=0)
    turns = [family for turn in range(heaviest) for family in families if family.weight > turn]
    for number, family in zip(range(1, count + 1), cycle(turns)):
        random = Random(f"{seed} {number}")
        yield GeneratedPlan(number, random.getrandbits(32), family.name, random.choice(family.nodes))


def make_case(generated: GeneratedPlan) -> Case:
    """Return the plan for some moves. Its setup omits what no step in a sandbox can refer to."""
    name = f"{generated.family}-{generated.number}"
    document = generated.write_document()
    document["setup"] = [value for value in document["setup"] if not find_obstacle(Step("patch", value))]
    return Case(name, parse_plan(document, name), generated)


def draw_case(empty: GeneratedPlan, release: Release, is_supported: Callable[[Step], bool]) -> Case:
    """Draw the moves of a plan."""
    family = load_families()[empty.family]
    case = make_case(empty)
    plan = case.plan

    def is_allowed(step: Step) -> bool:
        return not find_obstacle(step) and (step.verb != "lose-node" or case.may_lose_nodes) and is_supported(step)

    needs = (*family.replaces, *family.needs, *ALWAYS_NEEDED)
    operator = plan.make_operator(())._replace(replaces=(), needs=needs, named_release=release)
    cluster = Cluster(operator, Snapshot(), DEFAULT.root_ca)
    cluster.converge()
    for manifest in plan.setup:
        apply(manifest, cluster.read)
    chooser = MoveChooser(family, empty.seed, STEPS, is_allowed)
    while step := chooser.choose_step(cluster):
        if step.verb != "wait":
            for request in list_requests(step, cluster):
                cluster.read(request)
        _advance(cluster)
    return make_case(empty._replace(moves=tuple(chooser.moves)))


def _advance(cluster: Cluster) -> None:
    """Let about as much time pass as a real cluster gets for a step."""
    for _ in range(3):
        cluster.components.converge()
        cluster.now += 1
    cluster.note_settled()
