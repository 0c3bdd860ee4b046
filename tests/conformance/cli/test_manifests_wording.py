"""What `manifests`, `verify` and `schedule` print is clear without the manual."""

import re
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from msgspec import structs

from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.commands.manifests.presenter import ManifestsPresenter
from kubeproof.conformance.commands.manifests.wording import CLAIMS
from kubeproof.conformance.manifests.checking import check_applications
from kubeproof.conformance.manifests.explanations.narratives import narrate_step
from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.outcomes import Placement, Step, Write
from kubeproof.conformance.manifests.review.wiring import WIRING
from kubeproof.conformance.manifests.settings import Settings, spell_option
from kubeproof.conformance.report.together import diagnose_all, format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.manifests import AcceptedViolation, BaseDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import run_program
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from tests.commands import run
from tests.conformance.cli.test_pull_requests import git
from tests.conformance.manifests.explanations import shops

DOCS = Path(__file__).parents[3] / "docs"
API = str(DOCS / "examples/api.yaml")
INSTALLED = "no pod stays Pending and no controller is stuck in a loop"
JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: migrate}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: IMAGE}]}}}
"""


def diagnose(*results):
    return diagnose_all([*map(ManifestsPresenter, results)])


def test_each_property_of_the_search_has_words():
    assert CLAIMS.keys() >= {*PROPERTIES, *WIRING}


def test_an_event_that_holds_says_what_that_means():
    text = run(["manifests", API, "--event", "install", "--jobs", "1"]).stdout
    assert text.splitlines()[0] == f"HOLDS  Deployment api: install ({INSTALLED})"
    assert "fix:" not in text


def test_a_pending_pod_has_only_the_reason_why_no_node_fits():
    text = run(["manifests", API, "--event", "rollout", "--nodes", "3", "--no-suggestions", "--jobs", "1"]).stdout
    assert "is Pending: 0/3 nodes are available: 3 node(s) didn't match pod anti-affinity rules\n" in text
    assert "fix:  run it without --no-suggestions for a tested fix\n" in text


def test_an_immutable_template_is_not_quoted(tmp_path):
    for name in ("old", "new"):
        (tmp_path / f"{name}.yaml").write_text(JOB.replace("IMAGE", name))
    text = run(["manifests", "new.yaml", "--from", "old.yaml", "--jobs", "1"], tmp_path).stdout
    assert "spec.template: Invalid value: field is immutable. The versions differ in" in text


def test_verify_names_what_has_passed(tmp_path):
    (tmp_path / "api.yaml").write_text(Path(API).read_text())
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    text = run(["verify", "--jobs", "1"], tmp_path).stdout
    assert text.splitlines()[0] == f"HOLDS  Deployment api: install, drain (drains finish, {INSTALLED})"


@pytest.mark.parametrize(
    ("setting", "option", "key"),
    [
        (["strict"], "--strict", "`strict = true`"),
        (["single_replicas"], "--single-replicas", "`single_replicas = true`"),
        (["forbid", "a_b"], "--forbid a_b", '`forbid = ["a_b"]`'),
        (["no_suggestions"], "--no-suggestions", "`no_suggestions = true`"),
    ],
)
def test_a_setting_is_spelled_as_an_option_or_as_a_key(setting, option, key):
    assert spell_option(*setting, is_configured=False) == option
    assert spell_option(*setting, is_configured=True) == f"{key} under `manifests` in kubeproof.toml"


@pytest.mark.parametrize("flags", [[], ["-v"]])
def test_verify_advises_no_option_that_it_lacks(tmp_path, flags):
    service = "{apiVersion: v1, kind: Service, metadata: {name: api}, spec: {selector: {app: api}, ports: [{port: 80}]}}"
    (tmp_path / "api.yaml").write_text(f"{Path(API).read_text().replace('replicas: 3', 'replicas: 1')}---\n{service}")
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["drain", "zone_loss"], zones = 1 }')
    text = run(["verify", "--jobs", "1", *flags], tmp_path).stdout
    assert "raise the number of zones (`zones` under `manifests` in kubeproof.toml)" in text
    assert "tolerated: Service api can be down, with only one pod (drain)" in text
    assert ("`single_replicas = true` under `manifests` in kubeproof.toml requires it" in text) == bool(flags)
    assert not re.findall("--(?:zones|single-replicas|forbid)", text)


@pytest.mark.parametrize(
    ("flags", "advice"),
    [([], "run `kubeproof init`"), (["--shipped"], "--shipped uses none, so omit one of the two")],
)
def test_a_release_needs_a_configuration(tmp_path, flags, advice):
    done = run(["verify", "--release", "1.34", *flags], tmp_path)
    assert (done.returncode, advice in done.stderr) == (3, True)


def test_the_comparison_with_the_base_is_no_passed_check():
    compared = decide(Account(["compared_with_base"])).make_summary("--base", "manifests", BaseDetails(1, 1, []))
    diagnosis = diagnose(Result(".", "manifests", Verdict.INVALID), compared)
    assert (diagnosis.passed, diagnosis.scope[0]) == ((), "1 of 1 changed application checked")


def test_schedule_names_the_pending_pod_and_no_devices():
    cluster = DOCS.parent / "findings/kube-scheduler-nomination-kept.yaml"
    text = run(["schedule", "--cluster", str(cluster), "--pod", "web", "-v"]).stdout
    assert "pod default/web fits on no node, and stays Pending" in text
    assert "the pod's Event:\n  0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 " in text


def test_an_event_has_not_passed_if_only_its_rendering_has(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("api.yaml").write_text(Path(API).read_text())
    Path("kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    for command in (["init"], ["add", "."], ["commit", "-m", "Deploy"]):
        git(*command)
    Path("api.yaml").write_text(Path(API).read_text().replace("api:1.0", "api:1.1"))
    Path("cache.yaml").write_text("{apiVersion: example.com/v1, kind: Cache, metadata: {name: a}, spec: {replicas: 2}}")
    text = run(["verify", "--base", "HEAD", "--jobs", "1"]).stdout
    assert text.splitlines()[0].endswith("this folder: only that the manifests can be rendered, not what happens to pods")
    assert text.count("Cache a is not modelled") == 1
    assert "1 of 1 changed application checked" in text


@pytest.fixture(scope="module")
def installed():
    """The result of installing a Deployment."""
    return check_applications(Settings(files=[API], events=["install"]), Limits(), (), ())[0]


def test_an_accepted_violation_hides_no_other_reason_for_a_missing_verdict(installed):
    other = "it fails for Deployment db, which is only roughly modelled"
    accepted = [AcceptedViolation("available", "Service api", "Service api has no ready pod", "known")]
    details = structs.replace(installed.details, accepted_violations=accepted, not_judged={"available": other})
    assert (
        f"not checked: that Services keep a ready pod (available): {other}" in diagnose(replace(installed, details=details)).scope
    )


def test_an_accepted_violation_limits_what_holds_and_has_its_reason_once(tmp_path):
    workload = shops.workload()
    workload["metadata"]["annotations"] = {"kubeproof.io/accept": "available: a preview"}
    [result] = shops.explored(tmp_path, [workload, shops.service()], "--event", "upgrade")
    diagnosis = result["diagnosis"]
    assert diagnosis["passed"][0].startswith("Deployment web: upgrade, apart from the accepted violations")
    assert diagnosis["scope"][0] == "accepted: Service web has no ready pod [available]: a preview"
    assert str(diagnosis).count("a preview") == 1


def test_a_passed_failover_names_its_fault_once(tmp_path):
    for name in ("cluster.yaml", "chart.yaml"):
        (tmp_path / name).write_text((EXAMPLES / name).read_text())
    (tmp_path / "kubeproof.toml").write_text('failover = ["cluster.yaml"]')
    assert 'ok:     cluster.yaml: the cluster recovers from "lose worker-1" in time\n' in run(["verify"], tmp_path).stdout


def test_passed_timers_are_named_in_words(tmp_path):
    (tmp_path / "kubeproof.toml").write_text('failover_time = [{lease = "30s"}]')
    assert "HOLDS  lease duration 30 s, renew deadline 10 s, retry period 2 s: " in run(["verify"], tmp_path).stdout


def test_an_error_without_steps_has_a_fix(tmp_path):
    (tmp_path / "job.yaml").write_text(JOB)
    lines = run(["manifests", "job.yaml", "-v", "--event", "install", "--jobs", "1"], tmp_path).stdout.splitlines()
    assert lines[0] == "VIOLATED  a container of Job migrate cannot start [containers_created]"
    assert lines[3].startswith("  fix:  write the image as [REGISTRY/]NAME[:TAG][@DIGEST]")
    assert "  not checked: that no pod stays Pending (pods_placed): Job migrate must be fixed first" in lines


def test_the_example_of_the_readme_fits_a_screen():
    done = run(["manifests", str(EXAMPLES / "chart.yaml"), "--nodes", "3", "--event", "rollout", "--jobs", "1"])
    assert len(done.stdout.splitlines()) <= 24
    assert "\n      maxUnavailable: 1\n\n# FAILED: 1 problem " in done.stdout, "users paste this into a manifest in block style"
    patch = yaml.safe_load(done.stdout.partition("\n---\n")[2])
    assert patch["spec"] == {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}


def test_only_assumptions_about_the_input_are_printed_by_default(installed):
    diagnosis = diagnose(installed)
    assert diagnosis.scope == ("assumed: 6 nodes in 3 zones, each with ample capacity; api needs 3 nodes (--nodes)",)
    assert [*diagnosis.notes[-1].lines] == installed.details.assumptions_made


def test_what_holds_has_more_than_two_assumptions_about_the_input(installed):
    own = [f"the cluster has Secret s{number}" for number in range(5)]
    result = replace(installed, details=structs.replace(installed.details, main_assumptions=own))
    assert [*diagnose(result).scope] == [f"assumed: {text}" for text in own]


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"stringData": {"a": 918273}}, "a value under `stringData` is not a string"),
        ({"data": {"a": "918273!"}}, "a value under `data` is not a string in base64"),
        ({"data": {"a": 918273}}, "a value under `data` is not a string in base64"),
        ({"stringData": {"a=918273": ""}}, "one of its keys is invalid"),
        ({"data": {"a=918273": "YQ=="}}, "one of its keys is invalid"),
        ({"type": "kubernetes.io/tls", "stringData": {"tls.crt": "918273"}}, "it lacks tls.key, which the type"),
        ({"type": "kubernetes.io/dockercfg", "stringData": {".dockercfg": "918273"}}, "the API server rejects its `data`"),
        ({"stringData": "918273"}, "the API server rejects its `stringData`"),
        ({"a918273": "a"}, "it has an unknown field"),
    ],
)
def test_a_rejected_secret_has_its_own_problem_and_no_value(tmp_path, fields, problem):
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}} | fields
    file = shops.saved(tmp_path, [shops.workload(), secret])
    [result] = check_applications(Settings(files=[str(file)], events=["install"]), Limits(), (), ())
    text = format_plain_text([ManifestsPresenter(result)], is_verbose=True)
    assert f"Secret db: it cannot be applied: {problem}" in text
    assert "918273" not in text


def test_what_decides_a_verdict_is_printed_by_default():
    results = check_applications(Settings(files=[str(EXAMPLES / "chart.yaml")], events=["zone_loss"]), Limits(), (), ())
    assert "equally loaded nodes" in diagnose(*results).scope[0]
    [result] = check_applications(Settings(files=[str(DOCS / "examples/wiki.yaml")], events=["install"]), Limits(), (), ())
    assert [text for text in result.details.assumptions_made if text.startswith("A claim ")]
    assert not [text for text in result.details.assumptions_of_search if text.startswith("A claim ")]


def test_what_holds_for_several_applications_is_said_once(installed):
    diagnosis = diagnose(*[replace(installed, subject=name) for name in "ab"])
    assert diagnosis.passed == (f"Deployment api in a and b: install ({INSTALLED})",)


def test_a_note_counts_most_of_the_workloads_that_share_it(tmp_path):
    chart = (EXAMPLES / "chart.yaml").read_text()
    (tmp_path / "all.yaml").write_text("\n---\n".join(chart.replace("shop", f"app{number}") for number in range(7)))
    [result] = check_applications(Settings(files=[str(tmp_path / "all.yaml")], events=["install"]), Limits(), (), ())
    assert result.details.notes[0].endswith("Deployment app4 and 2 others")


def test_a_summary_says_what_each_hazard_of_a_failover_is(installed):
    result = replace(installed, details=structs.replace(installed.details, hazards={"more_pods": ["Deployment api"]}))
    assert re.fullmatch(r"more_pods: There .+ \(Deployment api\)", diagnose(result).problems[0].why[0])


def diagnose_objects(folder, objects, *events, **settings):
    files = [str(shops.saved(folder, objects))]
    return diagnose(*check_applications(Settings(files=files, events=[*events], nodes=3, **settings), Limits(), (), ()))


def test_a_stuck_drain_has_one_reason_and_names_what_other_events_omit(tmp_path):
    diagnosis = diagnose_objects(tmp_path, shops.STUCK_DRAIN, "drain", "upgrade", "node_loss")
    [problem] = diagnosis.problems
    assert len(problem.why) == 1
    assert "upgrade violates drain_ends" in str(problem.notes)
    assert diagnosis.scope[0] == "tolerated: PodDisruptionBudget web can be broken however the pods are placed (node_loss)"


def test_a_fix_is_offered_only_for_the_events_that_it_cures(tmp_path):
    objects = [shops.workload(replicas=1), shops.service()]
    single, series = diagnose_objects(tmp_path, objects, "drain", "upgrade", "node_loss", single_replicas=True).problems
    assert single.why == ("this happens during a drain and the loss of a node",)
    assert single.fixes[0].what == "run 2 replicas of Deployment web"
    assert "1. node-1 fails" in str(single.notes), "the steps of the second event"
    assert "add a PodDisruptionBudget" in series.fixes[0].what
    assert len(diagnose_objects(tmp_path, objects, "drain", "upgrade", single_replicas=True).problems) == 2


def test_a_rejected_eviction_says_why_the_budget_is_in_the_way():
    message = "The disruption budget web needs 1 healthy pods and has 1 currently"
    write = Write("reject_eviction", Ref("Pod", "default", "web-1"), detail=message)
    sentence = narrate_step(Step("drain", "drain", (write,), Placement((), ()), ""))
    assert sentence == "PodDisruptionBudget web needs 1 healthy pod and has 1, so web-1 cannot be evicted"


def test_an_owner_in_the_current_folder_is_named_without_it():
    assert name_application("HelmRelease web (.)") == "HelmRelease web"


@pytest.mark.parametrize("policy", ["Fail", "Ignore"])
def test_an_uncounted_outage_names_the_webhook_that_fails_closed(tmp_path, policy):
    webhook = {
        "name": "check.example.com",
        "failurePolicy": policy,
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": "default", "name": "web", "port": 80}},
        "rules": [
            {"apiGroups": ["networking.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["ingresses"]}
        ],
    }
    head = {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "check"},
    }
    file = shops.saved(tmp_path, [shops.workload(replicas=1), shops.service(), head | {"webhooks": [webhook]}])
    text = shops.kubeproof("manifests", file, "--event", "node_loss", "--jobs", 1)[1]
    assert "tolerated: Service web can be down, with only one pod" in text
    assert ("rejects the requests that need the webhook check.example.com" in text) == (policy == "Fail")


def test_an_invariant_of_the_command_line_is_quoted(tmp_path):
    words = ["manifests", API, "--nodes", "3", "--event", "install", "--no-suggestions", "--jobs", "1"]
    text = run([*words, "--always", 'none=objects("pods").size() == 0'], tmp_path).stdout
    assert '--always: invariant none: objects("pods").size() == 0\n' in text


def test_a_concealed_complaint_says_why_it_is_cut():
    complaint = 'bad patch: {"kind": "Secret", "stringData": {"key": "CANARY"}}: no target'
    with pytest.raises(InvalidInput, match="confidential is hidden: run the command yourself") as caught:
        run_program([sys.executable, "-c", f"raise SystemExit({complaint!r})"], Limits(), {})
    assert "CANARY" not in str(caught.value)


def test_manifests_without_a_workload_get_advice(tmp_path):
    (tmp_path / "a.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")
    assert "; to check pods, add the manifests of your workloads\n" in run(["manifests", "a.yaml"], tmp_path).stdout
