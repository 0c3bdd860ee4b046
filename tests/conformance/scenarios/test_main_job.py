"""`kubeproof verify --shipped --quick`: what it selects, and what its table counts. test_reused_checks.py has its cache."""

import json
import re
from collections import defaultdict
from dataclasses import replace

import pytest
from msgspec import structs

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.catalogue import load_simulation
from kubeproof.conformance.cli.output import INTERNAL_ERROR, Report
from kubeproof.conformance.commands.verify import checks, guards, overview, proofs
from kubeproof.conformance.commands.verify.advice import FIND_MISTAKE, format_explore_command, present_shipped
from kubeproof.conformance.commands.verify.claims import SUBJECT, Row, get_subject, read_claims, report_properties
from kubeproof.conformance.commands.verify.cli import print_groups
from kubeproof.conformance.commands.verify.components import DESIGNS, list_specifications
from kubeproof.conformance.commands.verify.designs import load_design, prove_shipped
from kubeproof.conformance.commands.verify.guards import read_sought_guards
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.commands.verify.parts import PARTS, find_part_of_recording, select_parts
from kubeproof.conformance.commands.verify.selection import list_full_checks, read_selection
from kubeproof.conformance.commands.verify.shipped import Plan, make_plan, run_groups
from kubeproof.conformance.commands.verify.simulations import FAILOVERS, SIMULATED, check_pinned, list_pinned_seeds
from kubeproof.conformance.commands.verify.totals import Totals
from kubeproof.conformance.explore.compiled.compiling import is_large
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.proofs.chain import list_hypotheses, name_hypothesis
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.disk import unfinished
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, RefinementCounts, SearchBound
from kubeproof.conformance.run.results.details.proof import STOPS_WRITING, NamedHypothesis, ProofDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.scenario import GROUPS, list_shipped, load, load_in_default_release
from kubeproof.impl.store import transactions
from kubeproof.models.catalogue import NAMES
from kubeproof.models.catalogue import load as load_specification
from kubeproof.models.logic import hints
from kubeproof.models.logic.restatements import restates_guard
from kubeproof.models.logic.specification import Property
from kubeproof.models.typed_store.outline import Outline
from tests import commands
from tests.blocks import ROOT
from tests.conformance.scenarios.shipped_checks import run_checks, run_selected
from tests.internal_errors import PLANTED
from tests.sampling import sample

# ---- the selection


def test_each_specification_and_each_recording_has_one_part():
    assert sorted(spec for part in PARTS for spec in part.specifications) == sorted(NAMES)
    for path in checks.REAL.glob("*/*.gz"):
        assert find_part_of_recording(str(path.relative_to(unfinished.PACKAGE)))


@pytest.mark.parametrize("part", PARTS, ids=lambda part: part.id)
def test_each_part_has_its_failure_and_a_real_trace(part):
    selection = read_selection(parts=[part])
    assert checks.list_explorations([part.scenario]).keys() <= selection
    replayed = [name.replace("check", "traces/real", 1) for name in selection if name.startswith("check/")]
    assert {*map(find_part_of_recording, replayed)} == ({part} if part.recordings else set())
    assert {*load(part.scenario).refines} & {*part.specifications}
    assert {f"validate/{spec}" for spec in part.specifications} & selection


def test_the_reference_is_checked_against_each_specification():
    scenarios = [load(name.rpartition("/")[2]) for name in read_selection() if name.startswith("explore/")]
    assert {spec for scenario in scenarios for spec in scenario.refines} == {*NAMES}


def test_a_script_without_its_faults_is_not_counted_as_a_whole_check_or_as_another_one():
    faultless = [name for name in read_selection() if name.startswith(checks.FAULTLESS)]
    assert not read_selection() & {name.replace(checks.FAULTLESS, "explore/scripted") for name in faultless}
    whole = [name for name in checks.list_all() if not name.startswith(checks.FAULTLESS)]
    omitted = len({*whole} - read_selection())
    assert make_plan(is_quick=True).skipped[0].startswith(f"not run: {omitted} of the full job's {len(whole)} checks ")


def test_each_check_is_in_one_batch_and_the_first_compiles_the_search():
    first, *_ = batches = make_plan(is_quick=True).batches
    assert sorted(name for batch in batches for name in batch) == sorted(read_selection())
    assert all(is_large(checks.load_smallest(get_subject(name)).get_pinned_count()) for name in first)


def test_the_parts_together_are_the_main_job():
    together = frozenset().union(*[read_selection(parts=[part]) for part in PARTS])
    assert read_selection() <= together
    assert {name.replace(checks.FAULTLESS, "explore/scripted") for name in together - read_selection()} <= read_selection()
    assert {row.check for row in read_claims() if row.check} <= read_selection()


def test_the_main_job_has_each_cheap_family_whole():
    selection = read_selection()
    assert (checks.list_raft_simulations() | checks.list_interactions() | checks.list_replays()).keys() <= selection
    assert {name for name in checks.list_explorations() if "/monitored-etcd-" in name} <= selection
    scenarios = [load(get_subject(name)) for name in selection if "/scripted-" in name]
    assert {scenario.options["script"] for scenario in scenarios} >= {
        load(path.stem).options["script"] for path in list_shipped() if load(path.stem).system == "scripted"
    }


def test_the_parts_together_are_the_full_job():
    assert frozenset().union(*map(list_full_checks, PARTS)) == checks.list_all().keys() - checks.list_faultless_runs().keys()


def test_each_scenario_of_the_reference_has_a_part():
    names = [path.stem for group in GROUPS for path in list_shipped(group)]
    assert [name for name in names if not find_parts_of_scenario(name) and not load(name).node] == []


@pytest.mark.parametrize(
    ("scenario", "parts"),
    [
        ("scripted-updates", "apiserver"),
        ("scripted-cron-job", "jobs"),
        ("scripted-daemon-surge", "scheduler daemonsets nodes"),
        ("scripted-woken-endpoints", "endpoints"),
        ("scripted-woken-disks", "volumes cloud"),
        ("worlds-taints", "nodes"),
        ("watch-victims", "raft"),
    ],
)
def test_a_scenario_belongs_to_the_parts_whose_code_it_runs(scenario, parts):
    assert [part.id for part in find_parts_of_scenario(scenario)] == parts.split()


@pytest.mark.parametrize("part", sample(PARTS, quick=select_parts("scheduler")), ids=lambda part: part.id)
def test_the_full_job_of_a_part_has_its_quick_one(part):
    quick = {name.replace(checks.FAULTLESS, "explore/scripted") for name in read_selection(parts=[part])}
    assert quick < list_full_checks(part) < checks.list_all().keys()


@pytest.mark.slow
def test_a_part_proves_and_checks_only_its_own_properties():
    [part] = select_parts("cloud")
    results = [result for _, group in run_groups(make_plan([part], is_quick=True), Limits, jobs=1) for result in group]
    assert all(results)
    assert {result.details.spec for result in results if result.kind == "proof"} & {*NAMES} == {*part.specifications}
    assert results[-1].subject == SUBJECT
    assert {name.partition(".")[0] for name in results[-1].details.properties} == {*list_specifications(part)}


def test_the_part_of_the_api_server_includes_the_theorem_about_its_writes():
    assert [spec for part in select_parts("apiserver") for spec in part.specifications] == ["api", "admission", "end_to_end"]
    assert "explore/scripted/scripted-colliding-bindings" in read_selection(parts=select_parts("apiserver"))
    assert [part.id for part in select_parts("whole")] == ["whole"]


@pytest.mark.parametrize(
    ("group", "row", "ids"),
    [
        ("workloads", "workloads", "deployments statefulsets daemonsets jobs"),
        ("controllers", "other controllers", "volumes endpoints other-controllers"),
    ],
)
def test_a_group_is_several_parts_with_one_row(group, row, ids):
    first, *others = parts = select_parts(group)
    assert [part.id for part in parts] == ids.split()
    assert all(read_selection(parts=[part]) != read_selection(parts=parts) for part in parts)
    assert [cells[0] for cells in Totals([], parts, ROWS).tabulate().rows[1:]] == [row]
    *named, _ = make_plan([first], is_quick=True).skipped
    assert ", ".join(part.id for part in others) in " ".join(named)
    assert max(map(len, named)) <= 92


def test_missing_recordings_are_not_dropped(monkeypatch):
    replays = checks.list_replays()
    monkeypatch.setattr(checks, "list_replays", lambda: {name: replays[name] for name in replays if "/scheduler/" not in name})
    with pytest.raises(InvalidInput, match="the recordings of the part scheduler are missing"):
        read_selection()


@pytest.mark.parametrize(("part", "first"), [("raft", "traces of Raft"), ("cloud", "proofs")])
def test_the_traces_of_raft_are_in_the_full_job_of_its_part(part, first):
    assert next(run_groups(make_plan(select_parts(part)), Limits, jobs=1))[0] == first


def test_the_properties_of_an_omitted_part_are_unchecked_even_if_their_checks_have_run():
    result = report_properties(ROWS, RESULTS, select_parts("apiserver"))
    assert result.message == "the reference was checked for 2 of 6"
    assert result.details.not_judged["api.safe"] == "the part apiserver has not run"


def test_the_result_of_the_properties_is_a_cached_one_only_if_all_its_checks_are():
    cached = vary(explore("etcd-failover", 1), kept="2026-01-02T03:04:05Z")
    assert get_kept_time(report_properties(ROWS, [cached])) == "2026-01-02T03:04:05Z"
    assert not get_kept_time(report_properties(ROWS, [cached, explore("script", 1)]))


def test_a_part_says_what_it_has_not_run(capsys):
    parts = select_parts("scheduler")
    skipped = make_plan(parts, is_quick=True).skipped
    print_groups([("proofs", [prove("filters")])], Report(as_json=False), skipped=skipped, parts=parts)
    text = capsys.readouterr().out
    assert "not run: the parts raft, elections, apiserver, workloads, controllers, cloud, nodes" in text
    assert "API server" not in text
    assert "no specification" not in text


def test_the_screen_names_progress_and_the_components_without_a_specification(capsys):
    claimed = next(row.property for row in read_claims() if row.get_specification() == "job")
    results = [prove("job", name=claimed.partition(".")[2]), explore("scripted-cron-job", 5)]
    parts = [*select_parts("workloads"), *select_parts("volumes")]
    print_groups([("all", results)], Report(as_json=False), parts=parts)
    text = " ".join(capsys.readouterr().out.split())
    assert "and for progress" in text
    unspecified = text.partition("these components have no specification, and the corpus of real traces covers them: ")[2]
    assert unspecified.startswith("ephemeral volumes ")
    assert not any(name in unspecified for name in ("StatefulSets", "CronJobs", "Endpoints"))


def test_a_hazard_of_a_design_is_named_and_not_counted_as_proven():
    [part] = select_parts("jobs")
    totals = Totals(prove_shipped("job_expiry", Limits()), [part], ROWS)
    assert [*map(bool, totals.all.proofs)] == [True] * 4
    assert "the designs declare 1 hazard, which Z3 refutes only with a fault" in totals.list_conditions()


@pytest.mark.parametrize(
    ("options", "problem"), [(["--shipped", "--part", "schedule"], "scheduler"), (["--part", "scheduler"], "add --shipped")]
)
def test_a_part_must_be_one_of_what_ships(tmp_path, options, problem):
    done = commands.run(["verify", *options], tmp_path)
    assert done.returncode == 3
    assert problem in done.stderr + done.stdout


@pytest.mark.essential
@pytest.mark.parametrize("is_quick", [True, False])
def test_the_job_proves_each_promise_of_the_catalogue(monkeypatch, is_quick):
    assert proofs.NAMES == NAMES
    monkeypatch.setattr(proofs, "NAMES", ["backup"])  # The others take minutes, and `make verify-full` proves them in CI.
    plan = Plan(select_parts("raft"), is_quick, [], [])
    monkeypatch.setattr("kubeproof.conformance.commands.verify.groups.check_recorded_runs", lambda *_: RESULTS)
    results = next([*group] for title, group in run_groups(plan, Limits, jobs=1) if title == "proofs")
    spec = load_specification("backup")
    promised = {f"backup {name}" for name, claim in (spec.properties | spec.theorems).items() if claim.source}
    proven = {result.subject for result in results}
    assert all(results)
    assert promised
    assert promised <= proven
    assert bool(proven - promised) is not is_quick  # Only the full job has the controls.


def test_each_elected_component_fails_over(tmp_path):
    assert f"simulate/cluster/{FAILOVERS}" in read_selection()
    subject, options = SIMULATED[FAILOVERS]
    assert load_simulation(subject).simulate(subject, **options, out=str(tmp_path / "run"))
    holders = defaultdict(set)
    for line in (tmp_path / "run").read_text().splitlines():
        lease = json.loads(line).get("args", {}).get("responseObject") or {}
        if holder := lease.get("spec", {}).get("holderIdentity"):
            holders[lease["metadata"]["name"]].add(holder.partition("_")[0])
    moved = {name for name, nodes in holders.items() if len(nodes) > 1}
    assert moved == {"kube-controller-manager", "kube-scheduler", "cloud-controller-manager"}


@pytest.mark.parametrize(("mistake", "rule"), [("return", "capacity_is_kept"), ("pass", "pods_that_fit_are_bound")])
def test_a_pod_that_was_bound_elsewhere_must_move_in_the_cache_of_the_scheduler(mistake, rule):
    [name] = [name for name in read_selection() if name.endswith("/scripted-rival-bindings")]
    condition = Mutation.of("impl/scheduler/cache.py", "if self._places.get(pod.key, pod.node_name) !=", "")
    replaced = apply(Mutation.of(condition.path, "self._remove(pod.key)", mistake, condition.line))
    try:
        assert f"unexpected violation of {rule}" in checks.list_all()[name](Limits()).message
    finally:
        for function, code in replaced:
            function.__code__ = code


def test_each_sought_guard_exists_and_belongs_to_a_specification_of_its_scenario():
    measured = guards.list_measured_guards()
    sought = [(name, guard) for name, its_guards in read_sought_guards().items() for guard in its_guards]
    assert len({guard for _, guard in sought}) == len(sought) > 0
    for name, guard in sought:
        assert guard in measured
        assert guard.partition(".")[0] in load(name).refines


@pytest.mark.parametrize("name", sample(read_sought_guards(), quick=["cluster-successor"]))
def test_a_refinement_reaches_the_guards_that_it_looks_for(name):
    sought = read_sought_guards()
    [check] = checks.list_explorations([name], sought).values()
    assert guards.collect_reached_guards([check(Limits())]) == {*sought[name]}


def test_a_sought_guard_counts_only_if_the_run_reaches_it():
    name = "explore/scripted/scripted-stale-claim-fixed"
    sought = ["stateful_set.request_pod.is_missing", "stateful_set.start.no_late_write", "job.create.leads"]
    result = checks.list_explorations(guards={"scripted-stale-claim-fixed": sought})[name](Limits())
    assert guards.collect_reached_guards([result]) == {sought[0]}  # No request of a script is late, and this one has no Job.


def test_a_faultless_run_checks_the_rules_of_its_script():
    run = checks.list_faultless_runs()["explore/faultless/scripted-taints"]
    assert run(Limits()).details.distinct < checks.load_smallest("scripted-taints").get_pinned_count()
    replaced = apply(Mutation.of("impl/controllers/taint_eviction.py", "return min(times,", "return max(times,"))
    try:
        assert "unexpected violation of " in run(Limits()).message
    finally:
        for function, code in replaced:
            function.__code__ = code


def test_a_seed_must_give_its_pinned_run(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    first = list_pinned_seeds()["simulate/raft/1"]
    assert check_pinned("simulate/raft/1", first, Limits()).details.run is None
    assert not any(tmp_path.iterdir())
    other = check_pinned("simulate/raft/2", first, Limits())
    assert (other.verdict, other.property) == (Verdict.VIOLATED, "as_expected")
    assert [other.details.run] == [str(path) for path in tmp_path.glob("*/*")]
    text = format_plain_text([present_shipped(other)])
    assert "python -m tools.seeds --part raft" in text
    assert FIND_MISTAKE not in text


# ---- the table


def prove(spec, verdict=Verdict.HOLDS, source="a paper", name="safe", **fields):
    return Result(f"{spec} {name}", "proof", verdict, details=ProofDetails(spec=spec, source=source, **fields))


def explore(name, states, verdict=Verdict.HOLDS, **steps):
    refines = {spec: RefinementCounts(actions={"act": count}) for spec, count in steps.items()}
    details = ExplorationDetails(distinct=states, refines=refines, properties=dict.fromkeys(steps, Verdict.HOLDS))
    return Result(name, "exploration", verdict, details=details)


def check(*files, **fields):
    return Result("traces", "check", Verdict.HOLDS, details=CheckDetails(recorded_files=[*files], **fields))


ROWS = [
    Row("raft.safe", "explore/etcd/etcd-failover", "file", "old", "new", 2),
    Row("raft.unproven", "explore/etcd/etcd-failover", "file", "old", "new", 3),
    Row("mvcc.safe", "explore/x/fails", "file", "old", "new", 4),
    Row("api.safe", "explore/x/script", "file", "old", "new", 5),
    Row("job.safe", "", "", "no check: it needs too many pods", "", 6),
    Row("kubelets.safe", "", "", "no code: it is about a container runtime", "", 7),
]


def vary(result, **fields):
    return replace(result, details=result.details | ExplorationDetails(**fields))


RESULTS = [
    prove("raft"),
    prove("raft", name="is_live"),
    prove("mvcc", hypotheses=[NamedHypothesis("fencing", "", unmet=True)]),
    prove("raft", Verdict.UNKNOWN, name="unproven"),
    prove("raft", source="", name="every_action_can_happen"),
    prove("api", restates_guard=True),
    prove("job"),
    prove("kubelets"),
    explore("etcd-failover", 3_000_000, raft=1, mvcc=1, nodes=1),
    explore("another", 200, watch=1),
    explore("only-stutters", 30, raft=0, api=1),
    explore("fails", 4, Verdict.VIOLATED, raft=1),
    vary(explore("script", 17), depth=16),
    vary(explore("worlds", 41, job=1), depth=1, bounds={"worlds": SearchBound(40, 1, is_size=True)}),
    Result("raft, varied", "simulation", Verdict.HOLDS, details=SimulationDetails(seeds=7)),
    Result(FAILOVERS, "simulation", Verdict.HOLDS, details=SimulationDetails()),
    check("traces/real/etcd/a", "traces/real/raft/b", "traces/real/controllers/route-c"),
    check("traces/real/etcd/a", "traces/specifications/d", spec="api"),
]


def get_cells(name, results):
    [cells] = [cells for part, *cells in Totals(results, PARTS, ROWS).tabulate().rows if part == name]
    return cells


def test_a_row_counts_only_what_has_passed_and_is_about_its_part():
    assert get_cells("Raft and etcd", RESULTS) == ["3 of 4", "1 of 2", "2", "3,000,200", "7", "2"]
    assert get_cells("API server", RESULTS) == ["1 of 1", "1 of 1", "1", "30", "1", "1"]
    assert get_cells("workloads", RESULTS) == ["1 of 1", "0 of 1", "0", "0", "40", "0"]
    assert get_cells("cloud", RESULTS) == ["0 of 0", "0 of 0", "0", "0", "0", "1"]


def test_the_columns_add_up_to_the_headline():
    totals = Totals(RESULTS, PARTS, ROWS)
    _, *columns = zip(*totals.tabulate().rows[1:], strict=True)
    sums = [sum(int(cell.split()[0].replace(",", "")) for cell in column) for column in columns]
    assert sums == [6, 2, 3, 3_000_230, 49, 4]
    assert [*totals.list_headlines()] == [
        "Z3 has proven 6 properties of the specifications, for any size",
        "the reference was checked for 2 of the 5 safety properties among them, and for progress",
        "it has passed 3 exhaustive searches of small clusters, with 3,000,230 states",
        "it has passed 49 single runs of scripts, generated clusters and simulations",
        "the specifications or the reference agree with 4 real traces of etcd and Kubernetes",
    ]


def test_a_script_is_a_search_only_with_its_faults():
    name = "scripted-budget-of-replicas"
    rows = [Row("disruption.budget_is_kept", f"explore/scripted/{name}", "file", "old", "new", 2)]
    runs = checks.list_faultless_runs()[f"{checks.FAULTLESS}/{name}"], *checks.list_explorations([name]).values()
    totals = [Totals([run(Limits())], PARTS, rows).all for run in runs]
    assert [(total.runs, len(total.searches)) for total in totals] == [(1, 0), (0, 1)]


@pytest.mark.parametrize(("name", "size"), [("worlds-ranges", "worlds"), ("monitored-candidates", "seeds")])
def test_a_sample_of_seeds_is_no_search(name, size):
    rows = [Row("cloud.safe", f"explore/x/{name}", "file", "old", "new", 2)]
    [run] = checks.list_explorations([name]).values()
    total = Totals([run(Limits())], PARTS, rows).all
    assert (total.runs, total.searches) == (checks.load_smallest(name).size[size], [])


def test_a_search_that_has_ended_at_an_expected_violation_has_no_states():
    result = explore("demonstration", 50, raft=1)
    result.details.properties = {"election_safety": Verdict.VIOLATED}
    assert get_cells("Raft and etcd", [result])[2:4] == ["0", "0"]


def test_verbose_output_has_the_table(capsys):
    print_groups([("explorations", [explore("etcd-failover", 1000, raft=1)])], Report(as_json=False, verbose=True))
    assert "3 members change their leader" in capsys.readouterr().out


def test_verbose_output_counts_the_guards_of_passed_refinements_and_lists_the_others(capsys):
    passed = explore("passes", 1, job=1)
    passed.details.refines["job"].reached_guards = ["create.leads", "create.new_pod"]
    failed = explore("fails", 1, Verdict.VIOLATED, job=1)
    failed.details.refines["job"].reached_guards = ["untrack.has_ended"]
    assert guards.collect_reached_guards([passed, failed]) == {"job.create.leads", "job.create.new_pod"}
    print_groups([("explorations", [passed, passed])], Report(as_json=False))
    assert "job.untrack.has_ended" not in capsys.readouterr().out
    print_groups([("explorations", [passed])], Report(as_json=False, verbose=True))
    text = capsys.readouterr().out
    assert f"2 of {len(guards.list_measured_guards())} guards" in text
    assert "job.untrack.has_ended" in text
    assert "job.create.leads" not in text
    assert "job.start.no_late_write (the hypothesis fencing)" in text
    assert "job.start.new_process (not counted: it reads a history variable" in text


def test_the_screen_says_when_results_were_kept(capsys):
    results = [prove("raft", kept="2026-02-03T04:05:06Z"), prove("raft", kept="2026-01-02T03:04:05Z")]
    print_groups([("proofs", results)], Report(as_json=False))
    text = capsys.readouterr().out
    assert "passed (2 checks, cached result of 2026-01-02 03:04 UTC)" in text
    assert "2 of 2 checks were reused" in text
    print_groups([("proofs", [*results, prove("mvcc")])], Report(as_json=False))
    assert (
        "2 of 3 checks were reused, since no edit has reached them; the oldest ran at 2026-01-02 03:04 UTC"
        in capsys.readouterr().out
    )


def test_a_pass_fits_a_screen_and_names_the_unchecked_properties(capsys, monkeypatch):
    monkeypatch.setattr(overview, "read_claims", lambda: ROWS)
    results = [*filter(None, RESULTS)]
    print_groups([("all", results)], Report(as_json=False, verbose=True))
    assert "kubelets.safe: no code: it is about a container runtime" in capsys.readouterr().out
    print_groups([("all", results)], Report(as_json=False), skipped=make_plan(is_quick=True).skipped)
    text = capsys.readouterr().out
    assert text.startswith("HOLDS  Z3 has proven 6 properties ")
    for fact in ("for 2 properties: mvcc.safe, job.safe", "could break 1 safety property", "of 1 proof", "extent: ", "not run: "):
        assert fact in text
    for private in ("control ", "controls", "restate", "refinement"):
        assert private not in text.replace("whole control plane", "")
    unspecified = text[text.index("these components have no specification") : text.index("for 1 property, the proof")]
    assert unspecified.count("\n") <= 3
    assert len(text.replace(unspecified, "").splitlines()) <= 24
    assert max(map(len, text.splitlines())) <= 100


def list_passed_proofs():
    """Return what the job's proofs give if all succeed, without calling the solver."""
    releases = ProofOptions().releases
    results = []
    for spec in map(load_specification, NAMES):
        recorded = hints.load(spec.name)
        for target in select_targets(spec, None):
            hypotheses = [name_hypothesis(hypothesis, releases) for hypothesis in list_hypotheses(spec, target)]
            restates = isinstance(target, Property) and restates_guard(spec, target, recorded)
            results.append(prove(spec.name, name=target.name, hypotheses=hypotheses, restates_guard=restates))
    for design in map(load_design, DESIGNS):
        goals = [goal.name for goal in Outline.of(design).goals]
        names = [*(design.properties.keys() - design.hazards.keys()), *goals, *([STOPS_WRITING] if goals else [])]
        results += [prove(design.name, name=name) for name in names]
    return results


def test_the_readme_has_the_numbers_of_a_job_that_passes(capsys):
    claimed = [explore(get_subject(row.check), 2) for row in read_claims() if row.check]
    others = [result for result in RESULTS if result and result.kind != "proof"]
    results = [*list_passed_proofs(), *claimed, *others]
    print_groups([("all", results)], Report(as_json=False), skipped=["not run: the other checks of the full job"])
    screen = capsys.readouterr().out
    readme = (ROOT / "README.md").read_text()
    for printed, quoted in (
        (r"Z3 has proven (\d+) properties", "Z3 proves {} properties"),
        (r"real clusters can break the assumptions of (\d+) proofs", "assumptions of {} proofs"),
        (r"for (\d+) properties, the proof only repeats", "and {} proofs only restate"),
    ):
        assert quoted.format(re.search(printed, screen)[1]) in readme


# ---- failures


def print_failure(capsys, results, code=1):
    assert print_groups([("group", results)], Report(as_json=False)) == code
    return capsys.readouterr().out


def test_an_unexpected_violation_has_its_property_and_its_commands(capsys):
    condition = Mutation.of("impl/scheduler/cache.py", "if self._places.get(pod.key, pod.node_name) !=", "")
    replaced = apply(Mutation.of(condition.path, "self._remove(pod.key)", "return", condition.line))
    try:
        text = print_failure(capsys, run_checks("exploration", checks.list_explorations(["scripted-rival-bindings"])))
    finally:
        for function, code in replaced:
            function.__code__ = code
    assert "unexpected violation of capacity_is_kept" in text
    assert "replay: kubeproof replay " in text
    assert "`kubeproof explore scripted-rival-bindings`" in text


def test_a_missing_violation_is_named(capsys, monkeypatch):
    monkeypatch.setattr(checks, "load_in_default_release", lambda name: structs.replace(load(name), expected=Verdict.VIOLATED))
    assert "found none" in print_failure(capsys, run_checks("exploration", checks.list_explorations(["register"])))


def test_the_command_of_a_failure_repeats_its_search():
    for path in list_shipped()[::5]:
        _, *settings = format_explore_command(path.stem).split(" --set ")
        repeated = load(path.stem, settings)
        explored = load_in_default_release(path.stem).shrink_to_smallest()
        assert (repeated.size, repeated.find_release()) == (explored.size, explored.find_release())


def test_a_shipped_recording_is_not_blamed(capsys, monkeypatch):
    monkeypatch.setattr(transactions, "_holds", lambda *_: True)
    text = print_failure(capsys, run_selected("check/etcd/a04-txn.ndjson.gz"))
    assert FIND_MISTAKE in text
    assert "its makers" not in text


def test_an_exception_names_its_check_and_hides_no_other(capsys):
    def crash(_limits):
        raise KeyError(PLANTED)

    group = {"explore/broken": crash, "explore/right": lambda _: explore("right", 1)}
    text = print_failure(capsys, run_checks("exploration", group), INTERNAL_ERROR)
    assert text.startswith("UNKNOWN  ")
    assert "explore/broken" in text
    assert "KeyError" in text
    assert "1 of 2 checks passed" in text


def test_a_check_saves_no_run_of_a_hazard(monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    name = "failover-orphaning"
    assert checks.explore_smallest(name, Limits())
    assert not [*tmp_path.iterdir()]
    hazards = explore_scenario(name, checks.load_smallest(name), Limits()).details.observable
    assert any(hazard.run for hazard in hazards)


def test_both_searches_agree_on_a_script_without_faults():
    model = checks.load_faultless("scripted-job").model()
    assert model.is_whole
    whole, compiled = searches = WholeExploration(model, Limits()), Exploration(model, Limits())
    for search in searches:
        search.run()
    assert (whole.statistics, whole.witnessed) == (compiled.statistics, compiled.witnessed)
    assert {*whole.taken_steps()} == {*compiled.taken_steps()}
