"""A default rollout that exceeds its budget gets a warning, which hides no other cause."""

import pytest

from tests.conformance.manifests.explanations.shops import budget, explored, results, saved, workload

ONE = budget(maxUnavailable=1)
NAME = "rollout_over_budget"


def rolling(replicas: int | None, unavailable: int | str = "25%", surge: int | str = "25%", **pod) -> dict:
    strategy = {"rollingUpdate": {"maxUnavailable": unavailable, "maxSurge": surge}}
    value = workload(replicas=replicas, spec={"strategy": strategy}, **pod)
    if replicas is None:
        del value["spec"]["replicas"]
    return value


def autoscaler(least: int, most: int) -> dict:
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "minReplicas": least, "maxReplicas": most}
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec}


def bump(value: dict) -> dict:
    value["spec"]["template"]["spec"]["containers"][0]["image"] = "shop:2"
    return value


def roll(folder, objects, *options, old=None, event="rollout") -> dict:
    if old:
        options = ("--from", saved(folder, old, "old.yaml"), "--only-new", *options)
    [result] = explored(folder, objects, "--event", event, "--no-suggestions", *options)
    return result


def list_warnings(result: dict) -> list[str]:
    return [each["what"] for each in result["warnings"] if "limit rollouts" in each["what"] or "not needed" in each["what"]]


def classify(result: dict) -> str:
    return "warning" if result["verdict"] == "holds" and list_warnings(result) else result["verdict"]


CASES = {
    "within the budget": ([rolling(7), ONE], "holds"),
    "default": ([workload(replicas=8), ONE], "warning"),
    "searched, not counted": ([rolling(4), budget(minAvailable=4)], "warning"),
    "stricter than the default": ([rolling(20, 2), ONE], "warning"),
    "laxer": ([rolling(8, 3), ONE], "violated"),
    "one of two without a surge": ([rolling(2, "25%", 0), budget(minAvailable=2)], "violated"),
    "Recreate": ([workload(replicas=8, spec={"strategy": {"type": "Recreate"}}), ONE], "violated"),
    "StatefulSet": ([workload(replicas=4, kind="StatefulSet"), budget(minAvailable=4)], "violated"),
    "at the maximum": ([rolling(None), autoscaler(2, 8), ONE], "warning"),
    "laxer only between the limits": ([rolling(None, "30%"), autoscaler(2, 8), ONE], "violated"),
    "laxer after a size with a warning": ([rolling(None, "30%"), autoscaler(8, 12), ONE], "violated"),
}


@pytest.mark.parametrize("name", CASES)
def test_only_a_rollout_within_the_default_is_excused(name, tmp_path):
    objects, expected = CASES[name]
    assert classify(roll(tmp_path, objects)) == expected


@pytest.mark.parametrize(("replicas", "spare"), [(4, 0), (5, 0), (5, 1), (8, 1), (8, 2), (12, 2)])
def test_the_warning_stands_where_the_strict_search_finds_a_violation(replicas, spare, tmp_path):
    objects = [rolling(replicas), budget(minAvailable=replicas - spare)]
    result, strict = roll(tmp_path, objects), roll(tmp_path, objects, "--strict")
    assert (classify(result), strict["verdict"]) == (("warning", "violated") if replicas // 4 > spare else ("holds", "holds"))
    assert ("budget_kept" in result["properties"]) == (strict["verdict"] == "holds")


def test_the_warning_names_the_smallest_size_and_can_be_forbidden(tmp_path):
    objects = [rolling(None), autoscaler(2, 20), ONE]
    [warning] = list_warnings(roll(tmp_path, objects))
    assert "PodDisruptionBudget web can spare 1 of 8 pods, but a rollout takes down 2 at a time" in warning
    result = roll(tmp_path, objects, "--forbid", NAME)
    assert result["verdict"] == "unknown"
    assert f"you forbid `{NAME}`" in result["message"]


@pytest.mark.parametrize("line", [NAME, "budget_kept", "budget_kept on rollout"])
def test_an_acceptance_silences_the_warning_and_is_needed(line, tmp_path):
    accepting = budget(maxUnavailable=1)
    accepting["metadata"]["annotations"] = {"kubeproof.io/accept": f"{line}: known"}
    assert classify(roll(tmp_path, [rolling(8), accepting], "--forbid", NAME)) == "holds"
    assert roll(tmp_path, [rolling(8, 3), accepting])["verdict"] == ("violated" if line == NAME else "holds")


@pytest.mark.parametrize(
    ("most", "unavailable", "expected"), [(6, "25%", "warning"), (10, "25%", "holds"), (10, "50%", "violated")]
)
def test_a_change_answers_only_for_what_is_new(most, unavailable, expected, tmp_path):
    old = [rolling(None), autoscaler(2, most), ONE]
    new = [rolling(None, unavailable), autoscaler(2, 10), ONE]
    assert classify(roll(tmp_path, new, old=old, event="next_rollout")) == expected


def test_a_change_that_scales_below_the_budget_is_not_excused(tmp_path):
    seven = budget(minAvailable=7)
    assert roll(tmp_path, [bump(rolling(6)), seven], old=[rolling(8), seven])["verdict"] == "violated"
    assert classify(roll(tmp_path, [bump(rolling(8)), seven], old=[rolling(12), seven])) == "warning"


def test_a_reset_of_the_replicas_is_not_excused(tmp_path):
    others = [autoscaler(12, 14), budget(minAvailable=7)]
    result = roll(tmp_path, [bump(rolling(8)), *others], old=[rolling(None), *others])
    assert result["properties"]["budget_kept"] == "violated"


def test_a_rule_still_fails(tmp_path, monkeypatch):
    rule = '[invariants]\nseven = { resources = ["deployments"], always = "readyPods.size() >= 7" }'
    (tmp_path / "kubeproof.toml").write_text(rule)
    monkeypatch.chdir(tmp_path)
    assert roll(tmp_path, [rolling(8), ONE])["properties"]["seven"] == "violated"


def test_a_preemption_that_takes_no_more_than_the_rollout_still_fails(tmp_path):
    def make_pod(cpu: str) -> dict:
        return {"containers": [{"name": "main", "image": "shop:1", "resources": {"requests": {"cpu": cpu}}}]}

    high = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 100}
    web = [rolling(4, 1, 0, **make_pod("1")), budget(minAvailable=4), high]
    cluster = "--nodes", 1, "--zones", 1, "--node-size", "cpu=5,memory=8Gi"
    assert "budget_kept" not in roll(tmp_path, [*web, workload("api", 1, **make_pod("1"))], *cluster)["properties"]
    result = roll(tmp_path, [*web, workload("api", 1, priorityClassName="high", **make_pod("1"))], *cluster)
    [violation] = [each for each in result["violations"] if each["property"] == "budget_kept"]
    assert "preempt" in " ".join(step["sentence"] for step in violation["steps"])


def test_a_further_loss_during_the_rollout_still_fails_and_replays(tmp_path):
    objects = [rolling(4, 1, 0), budget(minAvailable=4)]
    result = roll(tmp_path, objects, "--nodes", 4, "--out", tmp_path / "runs", event="rollout+node_loss")
    assert result["properties"]["budget_kept"] == "violated"
    assert results("replay", result["counterexample"])[0]["verdict"] != "invalid"


def part(name: str, value: dict) -> dict:
    """One of several workloads that the budget of `web` selects."""
    value["metadata"]["name"] = name
    value["spec"]["selector"]["matchLabels"]["part"] = value["spec"]["template"]["metadata"]["labels"]["part"] = name
    return value


@pytest.mark.parametrize(("unavailable", "expected"), [("25%", "warning"), ("30%", "violated")])
def test_a_laxer_size_between_the_limits_fails_if_only_two_rollouts_exceed_the_budget(unavailable, expected, tmp_path):
    """30 % are more than the default of 10 and 11 replicas, and no more of 8 and 12."""
    objects = [part("web", rolling(None, unavailable)), autoscaler(8, 12), part("api", rolling(8)), budget(maxUnavailable=4)]
    assert classify(roll(tmp_path, objects)) == expected


def test_the_old_excess_of_a_shared_budget_blocks_no_change_of_an_image(tmp_path):
    others = [part("api", rolling(4)), budget(minAvailable=8)]
    old, new = part("web", rolling(4)), part("web", bump(rolling(4)))
    assert classify(roll(tmp_path, [new, *others], "--forbid", NAME, old=[old, *others])) == "holds"


def test_an_excess_is_new_if_the_budget_has_not_selected_the_pods(tmp_path):
    old = [rolling(8), budget(maxUnavailable=1, selector={"matchLabels": {"app": "wbe"}})]
    assert classify(roll(tmp_path, [rolling(8), ONE], old=old, event="next_rollout")) == "warning"


def test_an_excess_is_new_if_the_change_takes_other_pods_from_the_budget(tmp_path):
    others = [part("web", rolling(8)), budget(maxUnavailable="10%")]
    old, new = [*others, part("api", rolling(3))], [*others, part("api", rolling(2))]
    assert classify(roll(tmp_path, new, old=old, event="next_rollout")) == "warning"
