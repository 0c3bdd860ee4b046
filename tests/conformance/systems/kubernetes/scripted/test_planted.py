"""Each rule of the scripts finds a mistake that is planted in impl/, and so does each specification of scripts."""

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.commands.verify.checks import load_faultless
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore, explore_scenario
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import Scenario, load
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM
from kubeproof.conformance.systems.kubernetes.scripted.model import BROKEN_BY_ERRORS
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from tests.sampling import sample

ON_REFERENCE = {rule.id for rule in load_all_rules().values() if CONFORM not in rule.needs}
"""The mistakes of the other rules are in rules/test_devices.py and conform/generated/test_planted_mistakes.py."""
ROWS = [line.split("\t") for line in (Path(__file__).parent / "planted.tsv").read_text().splitlines()[1:]]
"""A rule, a script, and a file of impl/ with a text and its wrong replacement."""
Plant = Callable[[str, str, str], None]


@pytest.fixture
def plant(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Plant]:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    replaced = []
    yield lambda path, old, new: replaced.extend(apply(Mutation.of(f"impl/{path}", old, new)))
    for function, code in replaced:
        function.__code__ = code


def row_of(rule: str) -> list[str]:
    return next(row for row in ROWS if row[0] == rule)


def load_with_more_faults(name: str) -> Iterator[Scenario]:
    """Yield a script without its faults, and then with them. Most mistakes need none, and each fault is a further execution."""
    if name.startswith("scripted-"):
        yield load_faultless(name)
    yield load(name)


def is_rejected(name: str, specification: str, reason: str) -> bool:
    results = (explore_scenario(name, each, Limits()) for each in load_with_more_faults(name))
    return any(reason in result.details["refines"][specification]["refused_by"] for result in results)


def keep_only_rules(ids: Sequence[str], script: str, monkeypatch: pytest.MonkeyPatch) -> None:
    whole = SCRIPTS[script]()
    if whole.fixed and any(hazard.id in ids for hazard in whole.hazards):
        whole = whole.fixed
    rules = {**load_all_rules(), **{rule.id: rule for rule in whole.rules}}  # A script may leave its caches less lag.
    monkeypatch.setitem(SCRIPTS, script, lambda: whole._replace(rules=[rules[id_] for id_ in ids], hazards=()))


def explore_rules(scenario: Scenario) -> Result:
    scenario.refines, scenario.distinct = [], []
    return explore_scenario("planted", scenario, Limits())


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row[0])
def test_the_rule_finds_its_mistake(row: list[str], plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    rule, script, *mistake = row
    plant(*mistake)
    keep_only_rules([rule], script, monkeypatch)
    results = map(explore_rules, load_with_more_faults(f"scripted-{script}"))
    assert (Verdict.VIOLATED, rule) in ((result.verdict, result.property) for result in results)


@pytest.mark.parametrize("script", sample([name for name, make in SCRIPTS.items() if make().hazards], quick=["recounted-quota"]))
def test_the_hazards_of_a_script_occur_as_released_and_not_with_the_fixes(
    script: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    released = explore(f"scripted-{script}", ["release=1.34"], Limits())  # Later releases have some of the fixes.
    hazards = {rule.id for rule in SCRIPTS[script]().hazards}
    assert {each["id"] for each in released.details["observable"] if each["steps"]} - {*BROKEN_BY_ERRORS} == hazards
    assert hazards.isdisjoint(released.details["properties"])
    if SCRIPTS[script]().fixed:
        scenario = load(f"scripted-{script}", ["fixed=true", "release=1.34"])
        scenario.distinct = []
        fixed = explore_scenario(script, scenario, Limits())
        assert fixed.verdict is Verdict.HOLDS
        assert hazards <= {*fixed.details["properties"]}


def test_each_rule_has_a_mistake() -> None:
    listed = {rule.id for script in SCRIPTS.values() for rule in (*script().rules, *script().hazards)}
    assert listed | ON_REFERENCE <= {rule for rule, *_ in ROWS}


def test_each_rule_has_a_reason() -> None:
    assert [rule.id for rule in load_all_rules().values() if not rule.sentence or not rule.reason] == []


def test_a_rule_that_no_script_lists_holds_in_the_script_of_its_mistake(monkeypatch: pytest.MonkeyPatch) -> None:
    listed = {rule.id for script in SCRIPTS.values() for rule in (*script().rules, *script().hazards)}
    unlisted = {"scheduled-replicas": ["only_own_pods_are_bound"]}
    for rule in sorted(ON_REFERENCE - listed):
        unlisted.setdefault(row_of(rule)[1], []).append(rule)
    for script, ids in unlisted.items():
        keep_only_rules(ids, script, monkeypatch)
        result = explore_rules(load(f"scripted-{script}"))
        assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(
    ("rule", "specification", "reason"),
    [
        ("surge_is_kept", "surge", "grow.all_sizes_are_counted"),
        ("completions_not_exceeded", "job", "create.successes_are_counted"),
        ("budgets_are_kept", "disruption", "allowance"),
        ("volumes_keep_their_claim", "volume_binding", "reserve.is_free"),
        ("ports_are_exclusive", "filters", "assume.node_ports"),
    ],
)
def test_the_specification_rejects_the_mistake(rule: str, specification: str, reason: str, plant: Plant) -> None:
    _, script, *mistake = row_of(rule)
    plant(*mistake)
    assert is_rejected(f"scripted-{script}", specification, reason)


@pytest.mark.parametrize(
    ("scenario", "mistake", "specification", "reason"),
    [
        (
            "scripted-scheduled-replicas",
            ("controllers/replica_set.py", "min(-surplus,", "min(1 - surplus,"),
            "control_plane",
            "create.too_few_pods",
        ),
        (
            "scripted-scheduled-replicas",
            ("scheduler/plugins/node_resources_fit.py", "amount > free.get(name, 0)", "free.get(name, 0) <= 0"),
            "conditional_binding",
            "request.fits",
        ),
        (
            "scripted-rolling-update",
            ("controllers/replica_set.py", "min(-surplus,", "min(1 - surplus,"),
            "surge",
            "create_pod.too_few_pods",
        ),
        ("scripted-recreation", row_of("recreated_after_the_end")[2:], "rolling_update", "grow.pod_is_gone"),
        (
            "scripted-late-heartbeats-fixed",
            ("controllers/node_lifecycle.py", "self._now if ready or renewal else created", "created"),
            "nodes",
            "evict.grace_period",
        ),
        (
            "scripted-balancers",
            ("cloud/balancers.py", "if not (_has_finalizer(service) or", "if not (True or"),
            "cloud",
            "request_balancer.has_finalizer",
        ),
        ("scripted-routes", row_of("routes_stay")[2:], "routes", "delete_route.is_for_pods"),
        ("scripted-routes", row_of("available_networks_have_routes")[2:], "routes", "mark_available.has_routes"),
        (
            "scripted-unready-endpoints",
            ("controllers/endpoint_slice.py", "(serving and not terminating)", "serving"),
            "endpoints",
            "listed_ready",
        ),
        ("raft-clocks", ("raft/roles.py", "raft.election_elapsed = 0", "pass"), "lease_reads", "grant_vote.not_protected"),
        (
            "raft-read-lease",
            ("raft/reads.py", "elif has_committed_in_term(raft) or", "elif True or"),
            "reads",
            "read_by_lease.committed_in_own_term",
        ),
    ],
)
def test_a_guard_rejects_the_mistake(
    scenario: str, mistake: Sequence[str], specification: str, reason: str, plant: Plant
) -> None:
    plant(*mistake)
    assert is_rejected(scenario, specification, reason)


@pytest.mark.parametrize(
    ("script", "mistake", "goal"),
    [
        (
            "default-account",
            ("controllers/service_account.py", "if is_active(", "if not is_active("),
            "accounts.default_account_exists",
        ),
        (
            "default-account",
            ("controllers/tokens.py", 'if latest is None or latest["metadata"]["res', 'if latest or latest["metadata"]["res'),
            "accounts.tokens_converge",
        ),
        ("routes", row_of("routes_lead_to_their_nodes")[2:], "routes.routes_converge"),
        ("unready-endpoints", ("controllers/slices.py", "in pick(changed, len(changed))", "in ()"), "endpoints.slices_converge"),
    ],
)
def test_a_controller_that_does_too_little_misses_its_goal(
    script: str, mistake: Sequence[str], goal: str, plant: Plant, monkeypatch: pytest.MonkeyPatch
) -> None:
    without_rules = SCRIPTS[script]()._replace(rules=[])
    monkeypatch.setitem(SCRIPTS, script, lambda: without_rules)
    scenario = load(f"scripted-{script}")
    scenario.distinct = []
    plant(*mistake)
    result = explore_scenario(script, scenario, Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, goal)


def test_only_the_release_of_a_leader_that_still_works_is_rejected() -> None:
    refined = explore("election-release-first", (), Limits()).details["refines"]["election"]
    assert [*refined["refused_by"]] == ["elector_release.context_has_ended"]
    assert refined["actions"]["elector_lose"] > 0


def test_a_leader_that_keeps_leading_without_a_quorum_is_found(plant: Plant) -> None:
    plant("raft/roles.py", "progress.recent_active = False", "pass")
    assert explore("raft-clocks", (), Limits()).property == "steps_down_in_time"


def test_a_counterexample_says_who_did_what_and_replays(plant: Plant) -> None:
    plant(*row_of("owned_objects_stay")[2:])
    result = explore("scripted-two-owners", (), Limits())
    assert "generic-garbage-collector deletes ConfigMap shared" in result.details["evidence"][-1]["what"]
    assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS


def test_a_follower_that_commits_beyond_the_append_is_found(plant: Plant) -> None:
    plant("raft/log.py", "min(committed, last_new)", "min(committed, self.last_index())")
    assert explore("follower", (), Limits()).property == "committed_entries_match"


def test_a_follower_that_acknowledges_too_much_is_found(plant: Plant) -> None:
    plant("raft/log.py", "return last_new", "return self.last_index()")
    assert explore("follower", (), Limits()).property == "acknowledged_entries_match"


def test_the_released_stateful_set_that_stays_a_pod_short_leaves_its_queue_with_work():
    stale = load_model_factory("scripted")(script="stale-claim")
    exploration = Exploration(stale, Limits())
    exploration.run()
    found = refine(find_refinement_map("stateful_set", stale), stale, exploration.taken_steps())
    assert {each.why.reason for each in found.refused} == {"finish.nothing_to_do"}
