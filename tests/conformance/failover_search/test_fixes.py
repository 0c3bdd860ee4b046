"""Each fix that a search prints works if a user applies it to the files, and what is advised is modelled."""

import json
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.failover_search.fixes import advice, trials, workloads
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.workload_reduction.deadlines import choose_deadline, measure_slack
from kubeproof.conformance.systems.kubernetes.workload_reduction.quotas import Headroom, measure_headroom
from tests.conformance.failover_search.files import ZONE, keep_apart, make_workload, write_objects

THREE = {"zones": {zone: {"control-plane": 1, "workers": 1} for zone in "abc"}}
WEB = make_workload("Deployment", "web", 1)
APART = make_workload("Deployment", "web", 2, keep_apart("web"))
CRON = make_workload("CronJob", "report", concurrencyPolicy="Forbid")
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
DB = make_workload(
    "StatefulSet", "db", 1, volumeClaimTemplates=[CLAIM], persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}
)


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def slow(*values):
    return pytest.param(*values, marks=pytest.mark.slow)


def forbid(hazard, objects, settings, *flags, cluster=THREE):
    """Return the verdict of a search, and the record of its violation."""
    Path("cluster.yaml").write_text(yaml.safe_dump(cluster))
    files = ["cluster.yaml", write_objects(Path("app.yaml"), *objects)]
    arguments = ["failover", *files, "--search", "--json", "--jobs", "1", "--forbid", hazard, *flags, "--set", *settings.split()]
    done = CliRunner().invoke(cli, arguments, catch_exceptions=False)
    result = json.loads(done.stdout)
    return result["verdict"], result.get("violation")


def merge(value, patch):
    """Apply a patch as a reader would. Each list has one element here."""
    if isinstance(patch, list) and value:
        return [merge(value[0], patch[0])]
    if not isinstance(patch, dict):
        return patch
    merged = (value or {}) | {key: merge((value or {}).get(key), part) for key, part in patch.items()}
    return {key: part for key, part in merged.items() if part is not None}


def make_quota(hard, **spec):
    metadata = {"name": "limit", "namespace": "prod"}
    return {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": {"hard": hard, **spec}}


@pytest.mark.parametrize(
    ("hazard", "workload", "settings"),
    [
        ("broken_anti_affinity", APART, "fault=pause workload=creation delays=1"),
        slow("broken_anti_affinity", APART, "fault=pause workload=creation"),
        slow("concurrent_jobs", CRON, "fault=crash delays=0"),
        ("two_leaders", WEB, "fault=partition delays=0"),
        ("stranded_pod", make_workload("StatefulSet", "web", 1), "fault=node delays=0"),
        slow("concurrent_jobs", CRON, "fault=crash,pause,apiserver,restore delays=1"),
        slow("unexpected_job", CRON, "fault=crash"),
        slow("miscounted_job", make_workload("Job", "work"), "fault=pause"),
        slow("deleted_claim", DB, "fault=pause"),
        slow("missing_pod", DB, "fault=crash"),
    ],
)
def test_a_forbidden_hazard_is_gone_after_its_fix(hazard, workload, settings):
    verdict, violation = forbid(hazard, [workload], settings)
    [fix] = violation["fixes"]
    assert (verdict, fix["outcome"]) == ("violated", "removed")
    assert "hunter2" not in json.dumps(fix)
    files = {"app.yaml": workload, "cluster.yaml": THREE}
    changed = fix["place"]["file"]
    files[changed] = merge(files[changed], yaml.safe_load("\n".join(fix["patch"])))
    assert forbid(hazard, [files["app.yaml"]], settings, "--no-suggestions", cluster=files["cluster.yaml"]) == ("holds", None)


def test_a_fix_is_not_called_tested_if_the_check_would_fail_with_a_second_delay():
    _, violation = forbid("concurrent_jobs", [CRON], "fault=restore workload=run")
    assert [fix["outcome"] for fix in violation["fixes"]] == ["remains"]
    assert "(it helps, but the run of CronJob prod/report with a second delay still reaches the hazard)" in violation["remains"]
    limited = merge(CRON, {"spec": {"jobTemplate": {"spec": {"activeDeadlineSeconds": 300}}}})
    verdict, violation = forbid("concurrent_jobs", [limited], "fault=restore workload=run", "--no-suggestions")
    assert (verdict, violation["summary"]["faults"]) == ("violated", ["restore"])


@pytest.mark.parametrize(("reached", "outcome"), [([], "removed"), (["deleted_replacement"], "remains")])
def test_a_fix_of_any_hazard_is_repeated_with_the_second_delay_that_has_reached_it(monkeypatch, reached, outcome):
    def search(_self, each, _most):
        return trials.Trial(Verdict.UNKNOWN, 1, reached) if each.is_optional else trials.Trial(Verdict.HOLDS, 1)

    monkeypatch.setitem(advice.OF_MANIFESTS, "deleted_replacement", workloads.retain_claims)
    monkeypatch.setattr(trials.Trials, "_recall_or_search", search)
    app = write_objects(Path("app.yaml"), DB)
    arguments = ["failover", app, "--search", "--json", "--jobs", "1", "--set", "fault=partition", "workload=rollout"]
    hazards = json.loads(CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout)["observable"]
    [[fix]] = [hazard["fixes"] for hazard in hazards if hazard["id"] == "deleted_replacement"]
    assert (fix["outcome"], "with a second delay still reaches" in fix["caveat"]) == (outcome, bool(reached))


def test_a_fix_is_not_called_tested_if_its_second_delay_is_too_large(monkeypatch):
    search = trials.Trials._search
    monkeypatch.setattr(
        trials.Trials,
        "_search",
        lambda self, each, most: trials.Trial() if each.purpose == "forbidden" else search(self, each, most),
    )
    _, violation = forbid("missing_pod", [DB], "fault=crash")
    assert [fix["outcome"] for fix in violation["fixes"]] == ["unknown"]
    assert "with a second delay was too large to test" in violation["remains"]


def test_an_outage_gets_the_machines_that_it_lacks_and_remains_after_a_restore():
    two = {"zones": {"a": {"control-plane": 2, "workers": 2}}}
    _, violation = forbid("outage", [WEB], "fault=machine,restore delays=0", cluster=two)
    assert violation["remains"] == (
        "run 3 control-plane nodes (tested, but it does not help against a restore); "
        "the drawback is that you then pay for more machines"
    )
    three = merge(two, {"zones": {"a": {"control-plane": 3}}})
    assert forbid("outage", [WEB], "fault=machine delays=0", "--no-suggestions", cluster=three) == ("holds", None)


@pytest.mark.parametrize(
    ("hazard", "workload", "settings"),
    [
        ("more_pods", WEB, "fault=pause"),
        slow("more_pods", CRON, "fault=pause"),
        slow("more_pods", make_workload("DaemonSet", "agent"), "fault=pause"),
        ("broken_anti_affinity", make_workload("Deployment", "web", 2, keep_apart("web", ZONE)), "fault=pause workload=creation"),
    ],
)
def test_a_workload_that_cannot_have_the_fix_is_told_what_remains(hazard, workload, settings):
    _, violation = forbid(hazard, [workload], settings)
    assert (violation["fixes"], violation["remains"]) == ([], f"no tested change prevents this, so {advice.REMAINS[hazard]}")


def test_a_useless_change_is_refuted(monkeypatch):
    monkeypatch.setitem(advice.OF_MANIFESTS, "more_pods", workloads.add_host_port)
    _, violation = forbid("more_pods", [APART], "fault=pause workload=creation")
    assert [fix["outcome"] for fix in violation["fixes"]] == ["remains"]
    assert "hostPort" not in violation["remains"]


def test_a_host_port_that_blocks_the_rollout_is_not_advised():
    rules = keep_apart("web")
    [term] = rules["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    term["matchLabelKeys"] = ["pod-template-hash"]
    _, violation = forbid(
        "broken_anti_affinity", [make_workload("Deployment", "web", 3, rules)], "fault=pause replicas=2 delays=1"
    )
    [fix] = violation["fixes"]
    assert fix["outcome"] == "remains"
    assert "violates no_lost_pod" in fix["caveat"]


@pytest.mark.parametrize("flags", [(), ("--no-suggestions",)])
def test_a_fix_without_enough_states_is_called_untested(monkeypatch, flags):
    if not flags:
        monkeypatch.setattr(advice, "STATES_MIN", 0)
    _, violation = forbid("broken_anti_affinity", [APART], "fault=pause workload=creation", *flags)
    assert violation["remains"] == (
        "give the pods `hostPort: 20000` (not tested); "
        "the drawback is that the Pod Security level `baseline` forbids a `hostPort`"
    )


def test_a_fix_that_adds_a_lasting_hazard_is_not_tested(monkeypatch):
    monkeypatch.setattr(trials.Trials, "_recall_or_search", lambda *_: trials.Trial(Verdict.HOLDS, 1, ["stranded_pod"]))
    app = write_objects(Path("app.yaml"), APART)
    arguments = ["failover", app, "--search", "--json", "--jobs", "1", "--set", "fault=pause", "workload=creation", "delays=1"]
    hazards = json.loads(CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout)["observable"]
    [[fix]] = [hazard["fixes"] for hazard in hazards if hazard["id"] == "broken_anti_affinity"]
    assert (fix["outcome"], fix["adds"]) == ("remains", ["stranded_pod"])


@pytest.mark.parametrize(("limit", "outcome"), [("30s", "remains"), ("60s", "removed")])
def test_a_longer_lease_is_no_fix_if_the_table_then_exceeds_a_limit(limit, outcome):
    cluster = THREE | {"failures": ["crash"], "require": {"leader": limit}}
    _, violation = forbid("two_leaders", [WEB], "fault=partition delays=0", cluster=cluster)
    [fix] = violation["fixes"]
    assert fix["outcome"] == outcome
    assert ("kube-scheduler may then exceed your limit of 30 s" in fix["caveat"]) == (outcome == "remains")


def test_a_full_quota_admits_a_surplus_pod_only_after_a_stale_recount():
    objects = [make_workload("ReplicaSet", "web", 1), make_quota({"pods": "1"})]
    assert forbid("more_pods", objects, "fault=partition delays=1", "--no-suggestions") == ("holds", None)
    _, violation = forbid("more_pods", objects, "fault=partition", "--no-suggestions")
    assert any("quota controller" in step and "stale cache" in step for step in violation["steps"])


@pytest.mark.parametrize(
    ("quota", "headroom"),
    [
        (make_quota({"pods": "9", "requests.cpu": "2200m"}), Headroom(1, "limit")),
        (make_quota({"pods": "3"}, scopes=["BestEffort"]), Headroom()),
        (make_quota({"services": "1"}), Headroom()),
        (make_quota({"pods": "2"}), Headroom(is_complete=False)),
        (make_quota({"count/pods": "9"}), Headroom(is_complete=False)),
    ],
)
def test_the_tightest_limit_that_counts_a_pod_is_its_headroom(quota, headroom):
    pod = {"metadata": {}, "spec": {"containers": [{"name": "main", "resources": {"requests": {"cpu": "500m"}}}]}}
    assert measure_headroom(pod, [quota], [(pod, 3)], has_claims=False) == headroom


@pytest.mark.parametrize(
    ("schedule", "slack", "deadline"),
    [
        ("0 3 * * *", 85_770, 43_200),
        ("0 3,4 * * 1", 2970, 1800),
        ("*/15 * * * *", 270, 450),
        ("*/12 * * * *", None, 360),
        ("*/5 * * * *", None, None),
    ],
)
def test_a_deadline_counts_only_if_it_leaves_time_in_the_shortest_interval(schedule, slack, deadline):
    cron = merge(CRON, {"spec": {"schedule": schedule, "jobTemplate": {"spec": {"activeDeadlineSeconds": 600}}}})
    assert (measure_slack(cron, ()), choose_deadline(cron, ())) == (slack, deadline)


def test_the_text_says_which_workload_a_fix_is_for():
    app = write_objects(Path("app.yaml"), APART, make_workload("Deployment", "zoned", 2, keep_apart("zoned", ZONE)))
    arguments = ["failover", app, "--search", "--jobs", "1", "--set", "fault=pause", "workload=creation", "delays=1"]
    text = CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout
    assert "for Deployment prod/web, give the pods `hostPort: 20000` (tested); the drawback is that the Pod Security" in text
    assert "for Deployment prod/zoned, no tested change prevents this" in text


@pytest.mark.parametrize("operators", [{}, {"agent": {"replicas": 2}}])
def test_a_pinned_client_is_moved_to_the_shared_address(operators):
    pinned = THREE | {"clients": {"agent": "cp-2"}, "operators": operators}
    _, violation = forbid("outage", [WEB], "fault=machine delays=0", cluster=pinned)
    [fix] = violation["fixes"]
    assert (fix["change"], fix["outcome"]) == ("point agent to the address that the kubelets use", "removed")


@pytest.mark.parametrize(("fault", "outcomes"), [("partition", ["removed"]), ("pause,etcd-leader", [])])
def test_the_assumed_control_plane_gets_a_longer_lease_if_that_helps(fault, outcomes):
    _, violation = forbid("two_leaders", [WEB], f"fault={fault} delays=0", cluster=make_quota({"services": "1"}))
    assert [fix["outcome"] for fix in violation["fixes"]] == outcomes


def test_a_fix_names_a_smaller_size():
    _, violation = forbid("two_leaders", [make_workload("Deployment", "web", 3)], "fault=partition delays=0")
    assert "searched with 1 of 3 replicas" in violation["fixes"][0]["caveat"]


def test_no_deadline_helps_if_a_takeover_outlasts_the_interval():
    cron = merge(CRON, {"spec": {"schedule": "*/30 * * * *", "jobTemplate": {"spec": {"activeDeadlineSeconds": 60}}}})
    cluster = THREE | {"flags": {"kube-controller-manager": {"leader-elect-lease-duration": "1h"}}}
    verdict, violation = forbid("concurrent_jobs", [cron], "fault=crash,pause delays=0", cluster=cluster)
    assert (verdict, violation["fixes"]) == ("violated", [])


def test_pinned_kubelets_are_moved_to_the_address_of_users():
    _, violation = forbid("outage", [WEB], "fault=machine delays=0", cluster=THREE | {"clients": {"kubelet": "cp-2"}})
    [fix] = violation["fixes"]
    assert (fix["change"], fix["outcome"]) == ("point the kubelets to the `endpoint` of your users", "removed")
