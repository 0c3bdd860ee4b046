"""Work decides the results of manifests. The clock, a lack of memory and a lost worker can only make them `unknown`."""

from functools import partial
from math import inf
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.manifests.explanations import suggestions
from kubeproof.conformance.manifests.planning import tasks
from kubeproof.conformance.manifests.planning.effort import GRACE, Effort
from kubeproof.conformance.manifests.planning.rounds import GROWTH, THOROUGH
from kubeproof.conformance.manifests.repairs.workspace import Workspace
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT, examine
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.workers.executor import WorkerLost
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import write
from tests.conformance.manifests import builders as b
from tests.conformance.outages.test_result import ANTI_AFFINITY, make_workload, make_zones
from tests.timing import expire_after

LONGER = THOROUGH * GROWTH
ACCEPT = 'accept = [{ property = "left_out", object = "deployment/a", reason = "it is large" }]\n'


class Runner:
    """A machine on which small workloads stand in for large ones. Its clock shows a minute for each default budget."""

    def __init__(self):
        self.needs = {}
        """The effort that the search of some workloads needs, by their names and the event."""
        self.faults = {}
        """The exception of the rounds with some effort."""
        self.rounds = []
        self.now = 0.0

    def examine(self, scope, units, limits, reductions, *services):
        name = "+".join(workload.ref.name for workload in scope.group.workloads)
        needed = self.needs.get((name, scope.event), 0)
        if needed:
            self.rounds.append((name, units))
            self.now += 60 * min(units, needed) / THOROUGH
        if units in self.faults:
            raise self.faults[units]
        limits.check()
        if units < needed:
            return examine(scope, 1, limits, reductions._replace(bounds=False, merging=False, sharing=False), *services)
        return examine(scope, units, limits, reductions, *services)


@pytest.fixture
def runner(monkeypatch):
    machine = Runner()
    monkeypatch.setenv("KUBEPROOF_NO_CACHE", "1")
    monkeypatch.setattr(tasks, "examine", machine.examine)
    monkeypatch.setattr("kubeproof.conformance.commands.verify.job.Limits", partial(Limits, clock=lambda: machine.now))
    return machine


def propose(applications, *, blocked="", settings=""):
    """Scale up some workloads, each named by a letter. The budgets of the `blocked` ones then allow no eviction."""

    def render(names, replicas, blocked):
        budgets = [b.budget(name, maxUnavailable=0 if name in blocked else 1) for name in names]
        return yaml.safe_dump_all([*[b.workload(name, replicas) for name in names], *budgets])

    entries = "".join(f'[[manifests]]\nfiles = "{names}.yaml"\nevents = ["rollout", "drain"]\n' for names in applications)
    commit({"kubeproof.toml": settings + entries} | {f"{names}.yaml": render(names, 1, "") for names in applications})
    write({f"{names}.yaml": render(names, 2, blocked) for names in applications})


def verify(options=""):
    code, results = invoke(f"verify --base HEAD {options}")
    return code, [result | {"seconds": 0} for result in results]


def list_verdicts(results):
    return [result["verdict"] for result in results if result.get("event")]


def test_all_entries_get_each_round_before_any_gets_more_and_none_is_repeated(runner):
    propose(["a", "b"])
    runner.needs = {("a", "rollout"): LONGER + 1, ("b", "rollout"): LONGER}
    assert verify("--time-limit 1h")[0] == 0
    assert runner.rounds == [
        *[(name, units) for units in (FIRST_EFFORT, THOROUGH, LONGER) for name in "ab"],
        ("a", LONGER * GROWTH),
    ]
    assert verify()[0] == 2


def test_a_limit_that_just_suffices_changes_nothing(runner):
    propose(["a", "b"])
    runner.needs = {("a", "rollout"): THOROUGH}
    code, results = verify()
    assert (code, verify(f"--time-limit {runner.now + 1}")) == (0, (0, results))


@pytest.mark.parametrize("limit", ["30", "10m"])
def test_an_endless_search_leaves_others_their_verdicts_and_fixes(runner, limit):
    propose(["a", "b"], blocked="b")
    runner.needs = {("a", "rollout"): inf}
    code, results = verify(f"--time-limit {limit}")
    assert (code, list_verdicts(results)) == (1, ["unknown", "holds", "holds", "violated"])
    assert "time limit" in results[0]["message"]
    assert results[3]["violations"][0]["suggestions"]


def test_a_longer_search_that_decides_nothing_gives_one_result_however_far_it_comes(runner):
    propose(["a"])
    runner.needs = {("a", "rollout"): inf}
    short, long = (str(verify(f"--time-limit {limit}")).replace(f"of {limit} s", "") for limit in (100, 10000))
    assert short == long


def test_a_longer_search_finds_a_new_violation_and_its_fix_is_tested(runner):
    propose(["a"], blocked="a")
    runner.needs = {("a", "drain"): LONGER}
    code, results = verify("--time-limit 10h --diff fix.diff")
    assert (code, results[-1]["repairs"]["is_enough"]) == (1, True)


def test_the_diff_and_other_checks_come_before_a_longer_search(runner):
    propose(["a", "b"], blocked="b", settings='failover = [{ files = "cluster.yaml", seeds = 0 }]\n')
    write({"cluster.yaml": yaml.safe_dump({"zones": make_zones(3), "failures": ["worker"]})})
    runner.needs = {("a", "rollout"): inf}
    _, results = verify("--time-limit 10m --diff fix.diff")
    assert (results[-1]["kind"], results[-1]["verdict"]) == ("failover", "holds")
    assert "+  maxUnavailable: 1" in Path("fix.diff").read_text()


def test_an_accepted_workload_gets_only_its_budget_while_its_neighbour_gets_more(runner):
    propose(["ab"], settings=ACCEPT)
    runner.needs = {("a", "rollout"): inf, ("b", "rollout"): LONGER}
    assert verify("--time-limit 1h")[0] == 0
    assert dict(runner.rounds) == {"a": THOROUGH, "b": LONGER}


@pytest.mark.parametrize("settings", ["", ACCEPT], ids=["plain", "accepted"])
@pytest.mark.parametrize(
    ("fault", "reason"),
    [(None, "time limit of 30 s"), (MemoryError(), "no memory left"), (WorkerLost("was killed"), "was killed")],
)
def test_no_acceptance_covers_the_runner_or_is_suggested_for_it(runner, settings, fault, reason):
    propose(["a"], blocked="a", settings=settings)
    runner.needs = {("a", "drain"): THOROUGH}
    runner.faults = {THOROUGH: fault} if fault else {}
    code, [_, drain, _] = verify("" if fault else "--time-limit 30")
    assert (code, reason in drain["message"], "left_out" in str(drain)) == (2, True, False)


def test_no_acceptance_covers_a_joint_search_that_the_clock_has_stopped(runner):
    entry = '[[manifests]]\nfiles = "ab.yaml"\nevents = "install"\nnodes = 2\nnode_size = "cpu=3"\n'
    commit({"kubeproof.toml": ACCEPT + entry})
    write({"ab.yaml": yaml.safe_dump_all([b.workload("a", 1, cpu=3), b.workload("b", 2, cpu=1)])})
    runner.needs = {("a+b", "install"): inf}
    assert verify()[0] == 0
    code, [install, _] = verify("--time-limit 30")
    assert (code, "time limit" in install["message"]) == (2, True)


def test_an_interrupted_search_of_a_fix_is_not_called_complete(runner, monkeypatch):
    propose(["a"], blocked="a")
    monkeypatch.setattr(suggestions, "EFFORT", FIRST_EFFORT - 1)
    runner.faults = {suggestions.EFFORT: MemoryError()}
    code, [_, drain, _] = verify()
    [violation] = drain["violations"]
    assert (code, violation["suggestions_complete"], "no memory left" in violation["why_no_suggestion"]) == (1, False, True)


def test_a_found_violation_gets_the_same_work_after_a_limit_on_every_machine():
    effort = Effort(expire_after(checks=0))
    effort.lift()
    for _ in range(10):
        effort.spend(GRACE // 10)
    with pytest.raises(LimitReached, match="time limit of 0 s"):
        effort.spend(GRACE)


@pytest.mark.parametrize(("options", "code"), [("", 2), ("--time-limit 10m", 1), ("--time-limit 30", 2)])
def test_a_time_limit_lets_failover_search_placements_for_longer(runner, options, code):
    write(
        {
            "kubeproof.toml": 'failover = [{ files = ["cluster.yaml", "web.yaml"], seeds = 0 }]\n',
            "cluster.yaml": yaml.safe_dump({"zones": make_zones(3), "failures": ["worker"]}),
            "web.yaml": yaml.safe_dump(make_workload(affinity=ANTI_AFFINITY)),
        }
    )
    runner.needs = {("web", "node_loss"): THOROUGH}
    assert invoke(f"verify {options}")[0] == code
    assert [units for _, units in runner.rounds[:2]] == [FIRST_EFFORT, 500_000]


def test_the_longer_search_of_a_table_starves_no_later_entry(runner):
    entries = "".join(f'[[failover]]\nfiles = ["cluster.yaml", "{name}.yaml"]\nseeds = 0\n' for name in ("web", "shop"))
    web = yaml.safe_dump(make_workload(affinity=ANTI_AFFINITY))
    cluster = yaml.safe_dump({"zones": make_zones(3), "failures": ["worker", "machine"]})
    write({"kubeproof.toml": entries, "cluster.yaml": cluster, "web.yaml": web, "shop.yaml": web.replace("web", "shop")})
    runner.needs = {("web", "node_loss"): inf}
    default, limited = (
        {(result["subject"], result["failure"]): result["verdict"] for result in invoke(command)[1]}
        for command in ("verify", "verify --time-limit 5m")
    )
    assert (limited, {*limited.values()}) == (default, {"holds", "violated", "unknown"})
    assert ("web", THOROUGH) in runner.rounds


def test_an_interrupted_search_of_the_diff_says_so(runner, monkeypatch):
    def check_late(workspace, edits):
        runner.now += 100
        return check_with(workspace, edits)

    check_with = Workspace.check_with
    monkeypatch.setattr(Workspace, "check_with", check_late)
    propose(["a"], blocked="a")
    code, results = verify("--time-limit 30 --diff fix.diff")
    assert (code, results[-1]["repairs"]) == (1, {"parts": [], "is_enough": False, "stop": "time limit of 30 s reached"})
