"""`--only-new` fails only on what the deployed version lacks."""

import pytest

from kubeproof.conformance.manifests.outcomes import Exploration, Outcome
from kubeproof.conformance.manifests.planning import explorer
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import explored, saved
from tests.conformance.manifests.reading.test_changing import ports, service, web


@pytest.fixture
def change(tmp_path):
    return lambda old, new, *options: explored(
        tmp_path, new, "--from", saved(tmp_path, old, "old.yaml"), "--no-suggestions", *options
    )


def stuck(name, replicas=1, cpu=0):
    """A workload whose budget blocks a drain, unless it has two replicas."""
    return [b.workload(name, replicas, cpu=cpu), b.budget(name, minAvailable=1)]


def limit_deployed(monkeypatch):
    """Let no search of the deployed version finish."""

    def explore_briefly(problem, *arguments, **options):
        return explore(problem, *arguments, **options | ({} if problem.old else {"effort": 1}))

    monkeypatch.setattr(explorer, "explore", explore_briefly)


def stop_deployed(monkeypatch, gap):
    """Let no search of the deployed version start."""

    def explore_change(problem, events, *arguments, **options):
        if problem.old:
            return explore(problem, events, *arguments, **options)
        return Exploration(tuple(Outcome(event, ("pods_placed",), gaps=(gap,)) for event in events))

    monkeypatch.setattr(explorer, "explore", explore_change)


def objects(result):
    return [[each["object"] for each in result[name]] for name in ("violations", "accepted_violations")]


def test_only_new_violations_fail_and_the_others_are_listed(change):
    old, new = [*stuck("a"), *stuck("b", 2)], [*stuck("a", cpu=1), *stuck("b"), *stuck("c")]
    [result] = change(old, new, "--event", "drain", "--only-new")
    assert objects(result) == [["Deployment b", "Deployment c"], ["Deployment a"]]
    assert objects(change(old, new, "--event", "drain")[0]) == [["Deployment a", "Deployment b", "Deployment c"], []]


def test_an_unchanged_workload_is_not_searched_again(change, monkeypatch):
    limit_deployed(monkeypatch)
    [result] = change([*stuck("a"), *stuck("b", 2)], [*stuck("a"), *stuck("b", 2, cpu=1)], "--event", "drain", "--only-new")
    assert (result["verdict"], objects(result)) == ("holds", [[], ["Deployment a"]])
    assert "drain_ends" not in result["properties"]


def test_a_new_budget_changes_an_unchanged_workload(change):
    [result] = change(stuck("a")[:1], stuck("a"), "--event", "drain", "--only-new")
    assert objects(result) == [["Deployment a"], []]


def test_what_is_undecided_in_the_deployed_version_is_neither_new_nor_excused(change, monkeypatch):
    limit_deployed(monkeypatch)
    [result] = change(stuck("a"), stuck("a", cpu=1), "--event", "drain", "--only-new")
    assert (result["verdict"], result["properties"]["drain_ends"], objects(result)) == ("unknown", "unknown", [[], []])
    assert "may not be new" in result["message"]


def serve(replicas, **spec):
    return [b.workload("web", replicas, **spec), service()]


@pytest.mark.parametrize(("strategy", "verdict"), [({"type": "Recreate"}, "unknown"), (b.rolling(2, 0), "holds")])
def test_an_unfinished_search_of_the_deployed_version_excuses_no_outage(change, monkeypatch, strategy, verdict):
    stop_deployed(monkeypatch, Gap(GapKind.LIMIT, "it is too large", limit=Limit.SIZE))
    [result] = change(serve(1), serve(1, strategy=strategy), "--event", "next_rollout", "--only-new")
    assert result["verdict"] == verdict


@pytest.mark.parametrize(("old", "new"), [(serve(2), serve(1)), (stuck("a"), stuck("a", cpu=1))], ids=["outage", "violation"])
def test_a_lost_worker_of_the_deployed_version_is_named_and_not_offered_for_acceptance(change, monkeypatch, old, new):
    stop_deployed(monkeypatch, Gap(GapKind.FAILED_WORK, "worker 1 was killed"))
    [result] = change(old, new, "--event", "drain", "--only-new")
    assert (result["verdict"], "worker 1 was killed" in result["message"], "REASON" in str(result)) == ("unknown", True, False)


def test_the_first_pod_of_a_service_brings_no_new_outage(change):
    [result] = change(serve(0), serve(1), "--event", "drain", "--only-new")
    assert result["verdict"] == "holds"


def test_another_problem_of_the_deployed_version_excuses_no_outage(change):
    pod = {"containers": [{"name": "main", "image": "web", "ports": [{"containerPort": 80, "hostPort": 80}]}]}
    [result] = change(serve(3, pod=pod), serve(1, pod=pod), "--event", "node_loss", "--nodes", "2", "--only-new")
    assert [each["property"] for each in result["violations"]] == ["available"]


@pytest.mark.parametrize(("name", "verdict"), [("http", "holds"), ("web", "violated")])
def test_a_known_outage_does_not_excuse_a_broken_port(change, name, verdict):
    old, new = web("1", ports=ports("http")), web("2", ports=ports(name))
    for each in (old, new):
        each["spec"]["strategy"] = {"type": "Recreate"}
    [result] = change([old, service("http")], [new, service("http")], "--event", "rollout", "--only-new")
    assert result["verdict"] == verdict


@pytest.mark.parametrize(("before", "verdict"), [(2, "violated"), (1, "holds")])
def test_by_default_the_events_after_the_rollout_fail_on_what_is_new(change, before, verdict):
    found = {each["event"]: each["verdict"] for each in change(stuck("a", before), stuck("a"))}
    assert [*found] == ["rollout", "install", "drain", "upgrade", "node_loss", "zone_loss", "next_rollout"]
    assert (found["rollout"], found["drain"]) == ("holds", verdict)


def test_the_option_needs_a_deployed_version(tmp_path):
    [result] = explored(tmp_path, stuck("a"), "--only-new")
    assert (result["verdict"], "--from, or as `from` in kubeproof.toml" in result["message"]) == ("invalid", True)
