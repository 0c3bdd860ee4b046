"""No view of a failover excludes what another shows: the bounds, the simulation, the timers of `--lease`, the search, and
`manifests`.
"""

from dataclasses import replace
from fractions import Fraction
from itertools import combinations
from math import inf
from random import Random

import pytest

from kubeproof.conformance.commands.failover.remarks import WORST_PLACEMENT
from kubeproof.conformance.failover_search import control_plane
from kubeproof.conformance.failover_search.result import Expectations, read_plan
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.results import caveats
from kubeproof.conformance.outages.bounds import bounds as of_bounds
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.inputs.description import GivenStep
from kubeproof.conformance.outages.inputs.failures import read_scripted
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.scenario import list_stated, load
from kubeproof.conformance.systems.election import takeover
from kubeproof.conformance.systems.election.failover_time import analyze_component
from kubeproof.conformance.systems.kubernetes.failover_model.checks import properties
from tests.conformance.failover_search.files import HOST, ZONE, keep_apart
from tests.conformance.outages.clusters import check_spec, diagnose, make_workload, make_zones, read
from tests.conformance.outages.descriptions import draw_description, draw_story, draw_workload
from tests.sampling import sample

NEVER_S = 200
"""With the drawn timers, writes that do not resume within this time never do."""


@pytest.fixture(autouse=True)
def _keep_runs_in_the_folder(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def search(folder, hazard, *settings):
    """Return the workloads and operators that have a hazard in the cluster that was last read, at their largest size."""
    settings = [*settings, "delays=0", "deletions=0"]
    scenario = load("failover", settings, files=[str(folder / "cluster.json")])
    _, plan = read_plan("failover", scenario, list_stated("failover", settings), Expectations(), Limits())
    found = set()
    for each in plan.searches:
        result = explore_scenario("failover", each.scenarios[-1], Limits())
        assert result.verdict == "holds", result.message
        found |= {each.workload for reached in result.details.observable if reached.id == hazard and reached.steps}
    return found


def compare_outages(folder, keys, faults=1):
    """The search has an outage if the bounds have one that never ends, and otherwise only if they are in doubt."""
    spec = read(folder, failures=["machine", "silent-machine"], **keys)
    machines = [host.name for host in spec.plane.machines if host.name not in spec.plane.workers]
    lost = [read_scripted(spec.plane, "lost", [GivenStep(lose=[*hosts])]) for hosts in combinations(machines, faults)]
    has_outage = bool(search(folder, "outage", "fault=machine", f"faults={faults}"))
    yield from compare_endless(spec, [*spec.list_failures(1), *lost], has_outage, ())


def compare_zones(folder, keys):
    spec = read(folder, failures=["machine", "zone"], **keys)
    if len(spec.plane.zones) > 1:
        has_outage = bool(search(folder, "outage", "fault=machine,node", "nodes=1"))
        # The search does not place an operator's pods. It only claims that a standby which reaches the API takes over.
        yield from compare_endless(spec, spec.list_failures(1), has_outage, spec.plane.operators)


def compare_endless(spec, failures, has_outage, unclaimed):
    bounds = [bound for failure in failures for bound in bound_failure(spec, failure).values()]
    endless = [bound for bound in bounds if bound.worst.end == inf]
    if not has_outage:
        yield from (("the search excludes", bound.name, bound.worst.cause) for bound in endless if bound.name not in unclaimed)
    elif not endless and not any(bound.doubt or bound.delay for bound in bounds):
        yield "the bounds exclude", "outage"


def compare_leaders(folder, keys):
    """The search has two leaders in a partition just if the timers have, and no takeover of theirs exceeds the bounds."""
    spec = read(folder, **keys)
    plane = spec.plane
    expected = set()
    for component in (*ELECTED, *plane.operators):
        leader, *standbys = plane.list_running(component)
        timed = {failure.name: failure for failure in analyze_component(leader.timers.election, Fraction(1))}
        if takeover.find_overlap(leader.timers.election) != timed["partition"].together:
            yield "the overlaps differ", component
        if timed["partition"].together is not None and (standbys or component in plane.operators):
            expected.add("replicaset" if component in ELECTED else component)
        for verb, name in (("lose", "crash"), ("isolate", "partition")):
            story = read_scripted(plane, name, [GivenStep(**{verb: [f"{component} on {leader.host}"]})])
            bound = bound_failure(spec, story)[component]
            if bound.worst.length < timed[name].alone.last:
                yield "the bounds exclude", component, name
            if standbys and bound.overlap.length != float(timed[name].together or 0):
                yield "the overlaps differ", component, name
    found = search(folder, "two_leaders", "fault=partition")
    yield from (("the search excludes", name) for name in expected - found)
    yield from (("the timers exclude", name) for name in found - expected)


def compare_overlaps(folder, keys):
    """If the bounds have two leaders after the loss of a machine or of an API server, so has the search."""
    spec = read(folder, failures=["machine", "silent-machine"], **keys)
    crash = read_scripted(spec.plane, "crash", [GivenStep(lose=["kube-apiserver on cp-1"])])
    for kind, failures in (("machine", spec.list_failures(1)), ("apiserver", [crash])):
        bounds = [bound for failure in failures for bound in bound_failure(spec, failure).values()]
        # An overlap is an upper bound, which is void if no successor comes.
        names = {bound.name for bound in bounds if bound.overlap.length and bound.worst.end < inf}
        if expected := {"replicaset" if name in ELECTED else name for name in names}:
            yield from (("the search excludes", name, kind) for name in expected - search(folder, "two_leaders", f"fault={kind}"))


def compare_simulations(folder, keys, seed=0):
    """No simulated outage exceeds its bound, and one of a lost machine ends unless the search has an outage."""
    story = draw_story(seed, read(folder, **keys).plane)
    spec = read(folder, failures=["machine", "silent-machine"], stories={"drawn": story}, **keys)
    *losses, drawn = spec.list_failures(1)
    loss = Random(seed).choice(losses)
    for failure in (loss, drawn):
        bounds = bound_failure(spec, failure)
        for name, periods in Checker(spec, 1, Limits()).observe(failure, failure.schedule, seed).items():
            bound = bounds[name]
            if find_longest(periods).length > bound.worst.length and not (bound.doubt or bound.delay):
                yield "the bounds exclude", name, failure.schedule, periods, bound.worst
    observed = simulate(spec.plane, loss.schedule, Goal(("api-writes",), (), NEVER_S), seed, Limits())
    if find_longest(observed.outages["api-writes"]).end == inf and not search(folder, "outage", "fault=machine"):
        yield "the search excludes", loss.name


def compare_workloads(folder, workload, keys):
    """The search has a stranded pod just if the bounds say that the workload never recovers from a lost worker."""
    spec = read(folder, [workload], failures=["worker"], **keys)
    [failure] = spec.list_failures(1)
    [bound] = [bound for bound in bound_failure(spec, failure).values() if bound.profile]
    is_stranded = bool(search(folder, "stranded_pod", "fault=node", "workload=rollout"))
    if bound.worst.end == inf and not is_stranded:
        yield "the search excludes", bound.worst.cause
    if is_stranded and bound.worst.end < inf and not bound.doubt:
        yield "the bounds exclude", "stranded_pod"


def draw_placement(seed):
    """Return the objects of a workload with some rule for its placement, the zones of its cluster, and what is lost."""
    random = Random(seed)
    key = random.choice([HOST, ZONE])
    selector = {"matchLabels": {"app": "web"}}
    spread = {"maxSkew": random.choice([1, 1, 2]), "topologyKey": key, "labelSelector": selector}
    spread["whenUnsatisfiable"] = random.choice(["DoNotSchedule", "ScheduleAnyway"])
    pod = random.choice([{}, keep_apart("web", key), {"topologySpreadConstraints": [spread]}])
    workload = make_workload("web", random.choice(["Deployment", "StatefulSet"]), random.choice([2, 3]), **pod)
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}}
    service["spec"] = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    return [workload, service], make_zones(1, 1, 1, workers=random.choice([1, 2])), random.choice(["node_loss", "zone_loss"])


def compare_placements(folder, objects, zones, failure):
    """A pass of `manifests` says so if the table or another placement loses all pods, and the table excludes no such loss."""
    spec = read(folder, objects, zones=zones, failures=[failure])
    rows = check_spec(spec)
    lost = [times.pods for row in rows for times in row.details.times.values() if times.pods]
    loses_all = any(pods.most == pods.replicas for pods in lost)
    usual, strict = (
        Explorer().explore(replace(spec.workloads.problem, scores=scores), [failure], Limits()) for scores in ("even", "any")
    )
    passes, passes_strictly = (
        not any(each.violation.property == "available" for each in run.outcomes[0].counterexamples) for run in (usual, strict)
    )
    names_setting = any("--scores any" in guess for guess in usual.guesses)
    if passes and not usual.outcomes[0].counterexamples and not names_setting and (loses_all or not passes_strictly):
        yield "manifests excludes", failure
    if not passes_strictly and not loses_all:
        yield "the bounds exclude", failure
    if passes and loses_all and WORST_PLACEMENT not in diagnose(rows).scope:
        yield "the table hides its placement", failure


@pytest.mark.parametrize("seed", sample(range(60), range(3)))
def test_manifests_and_the_table_agree_on_placement(tmp_path, seed):
    assert [*compare_placements(tmp_path, *draw_placement(seed))] == []


def test_a_pass_that_hides_the_preference_of_the_scheduler_is_found(tmp_path, monkeypatch):
    (_, service), *_ = draw_placement(0)
    inputs = [make_workload("web", **keep_apart("web")), service], make_zones(1, 1, 1), "zone_loss"
    assert [*compare_placements(tmp_path, *inputs)] == []
    monkeypatch.setattr(caveats, "state_preference", lambda *_: ())
    assert [*compare_placements(tmp_path, *inputs)] == [("manifests excludes", "zone_loss")]


@pytest.mark.parametrize(
    ("replicas", "key", "event"), [(2, ZONE, "zone_loss"), (2, HOST, "node_loss"), (2, None, "rollout"), (1, None, "zone_loss")]
)
def test_the_preference_is_not_named_where_no_placement_matters(tmp_path, replicas, key, event):
    spec = read(tmp_path, [make_workload("web", replicas=replicas, **(keep_apart("web", key) if key else {}))])
    assert not any("--scores" in guess for guess in Explorer().explore(spec.workloads.problem, [event], Limits()).guesses)


@pytest.mark.parametrize("seed", sample(range(200), range(4)))
def test_the_views_agree_on_outages_and_leaders(tmp_path, seed):
    keys = draw_description(seed)
    assert [*compare_outages(tmp_path, keys, faults=1 + seed % 2), *compare_leaders(tmp_path, keys)] == []
    assert [*compare_overlaps(tmp_path, keys)] == []


@pytest.mark.parametrize("seed", sample(range(60), range(1)))
def test_the_views_agree_on_zones(tmp_path, seed):
    assert [*compare_zones(tmp_path, draw_description(seed))] == []


@pytest.mark.parametrize("seed", sample(range(60), range(1)))
def test_no_view_excludes_a_simulation(tmp_path, seed):
    assert [*compare_simulations(tmp_path, draw_description(seed), seed)] == []


@pytest.mark.parametrize("seed", sample(range(24), range(1, 2)))
def test_the_views_agree_on_a_node_that_never_returns(tmp_path, seed):
    assert [*compare_workloads(tmp_path, *draw_workload(seed))] == []


@pytest.mark.parametrize("workers", sample(range(1, 3), range(1, 2)))
def test_the_views_agree_on_fencing_in_a_zone_that_a_pod_needs(tmp_path, workers):
    workload = make_workload("web", "StatefulSet", 2, **keep_apart("web", ZONE))
    assert [*compare_workloads(tmp_path, workload, {"zones": make_zones(2, 1, workers=workers), "fencing": 60})] == []


SINGLE = {"endpoint": {"kind": "balancer", "zone": "a"}}
PLANTED = {
    "no balancer is lost": (control_plane, "list_machine_losses", (), compare_outages, SINGLE),
    "no zone is lost": (control_plane, "find_zone_loss", None, compare_zones, {"zones": make_zones(2, 1)}),
    "a leader always exits in time": (control_plane, "list_leases", (), compare_leaders, {}),
    "no lost server cuts a leader off": (control_plane, "list_leases", (), compare_overlaps, {}),
    "a node always returns": (properties, "is_stranded", False, compare_workloads, make_workload("db", "StatefulSet", 1), {}),
    "a balancer never fails": (of_bounds, "bound_misrouting", (), compare_outages, SINGLE),
    "a takeover takes no time": (of_bounds.Bounds, "_bound_takeovers", (), compare_leaders, {}),
    "no client waits": (of_bounds, "bound_misrouting", (), compare_simulations, {"endpoint": "balancer"}),
}
"""Each mistake is a function of one view with a constant result. After it are a comparison and its input."""


@pytest.mark.parametrize("mistake", sample(PLANTED, PLANTED.keys() - {"no client waits"}))
def test_a_planted_disagreement_is_found(tmp_path, monkeypatch, mistake):
    owner, function, result, compare, *inputs = PLANTED[mistake]
    assert not [*compare(tmp_path, *inputs)]
    monkeypatch.setattr(owner, function, lambda *_, **__: result)
    wrong = "the search excludes" if owner in (control_plane, properties) else "the bounds exclude"
    assert {found[0] for found in compare(tmp_path, *inputs)} == {wrong}
