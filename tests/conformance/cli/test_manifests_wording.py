"""What `manifests`, `verify` and `schedule` print is clear without the manual."""

import re
import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from msgspec import structs

from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.commands.manifests.text import format_closing_notes, format_hazards, format_manifests_result
from kubeproof.conformance.commands.manifests.wording import CLAIMS
from kubeproof.conformance.commands.verify.summary import format_total
from kubeproof.conformance.manifests.checking import check_applications
from kubeproof.conformance.manifests.incidents.narratives import narrate_step
from kubeproof.conformance.manifests.outcomes import Placement, Step, Write
from kubeproof.conformance.manifests.properties import PROPERTIES
from kubeproof.conformance.manifests.settings import Settings, spell_option
from kubeproof.conformance.manifests.wiring import WIRING
from kubeproof.conformance.report.lines import drop_repetitions, select_brief
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.manifests import AcceptedViolation, BaseDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.systems.kubernetes.inputs.rendering import run_program
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import name_application
from tests.commands import run
from tests.conformance.cli.test_pull_requests import git
from tests.conformance.manifests.incidents import shops

DOCS = Path(__file__).parents[3] / "docs"
API = str(DOCS / "tutorial/api.yaml")
JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: migrate}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: IMAGE}]}}}
"""


def test_each_property_of_the_search_has_words():
    assert CLAIMS.keys() >= {*PROPERTIES, *WIRING}


def test_an_event_that_holds_says_what_that_means():
    text = run(["manifests", API, "--event", "install", "--jobs", "1"]).stdout
    assert text.splitlines()[1].strip() == "during the installation: no pod stays Pending; no controller is stuck in a loop"
    assert "next:" not in text


def test_a_pending_pod_has_only_the_reason_why_no_node_fits():
    text = run(["manifests", API, "--event", "rollout", "--nodes", "3", "--no-suggestions", "--jobs", "1"]).stdout
    assert "is Pending: 0/3 nodes are available: 3 node(s) didn't match pod anti-affinity rules\n" in text
    assert "next: to get a tested fix, run it again without --no-suggestions\n" in text


def test_an_immutable_template_is_not_quoted(tmp_path):
    for name in ("old", "new"):
        (tmp_path / f"{name}.yaml").write_text(JOB.replace("IMAGE", name))
    text = run(["manifests", "new.yaml", "--from", "old.yaml", "--jobs", "1"], tmp_path).stdout
    assert "spec.template: Invalid value: field is immutable. The versions differ in" in text


def test_verify_names_what_has_passed(tmp_path):
    (tmp_path / "api.yaml").write_text(Path(API).read_text())
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    text = run(["verify", "--jobs", "1"], tmp_path).stdout
    claims = "no pod stays Pending; no controller is stuck in a loop; drains finish"
    assert text.splitlines()[1].strip() == f"passed for this folder: install and drain ({claims})"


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
    assert spell_option(*setting, is_configured=True) == f"{key} under `manifests`"


@pytest.mark.parametrize("flags", [[], ["-v"]])
def test_verify_advises_no_option_that_it_lacks(tmp_path, flags):
    service = "{apiVersion: v1, kind: Service, metadata: {name: api}, spec: {selector: {app: api}, ports: [{port: 80}]}}"
    (tmp_path / "api.yaml").write_text(f"{Path(API).read_text().replace('replicas: 3', 'replicas: 1')}---\n{service}")
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["drain", "zone_loss"], zones = 1 }')
    text = run(["verify", "--jobs", "1", *flags], tmp_path).stdout
    assert "raise the number of zones (`zones` under `manifests`)" in text
    assert "`single_replicas = true` under `manifests` counts it" in text
    assert not re.findall("--(?:zones|single-replicas|forbid)", text)


@pytest.mark.parametrize(
    ("flags", "advice"),
    [([], "run `kubeproof init` first"), (["--shipped"], "--shipped uses none, so omit one of the two options")],
)
def test_a_release_needs_a_configuration(tmp_path, flags, advice):
    done = run(["verify", "--release", "1.34", *flags], tmp_path)
    assert (done.returncode, f"--release needs a configuration: {advice}" in done.stderr) == (3, True)


def test_the_comparison_with_the_base_is_no_passed_check():
    compared = decide(Account(["compared_with_base"])).make_summary("--base", "manifests", BaseDetails(1, 1, []))
    assert format_total([Result(".", "manifests", Verdict.INVALID), compared]) == "0 of 1 check passed, 1 invalid"


def test_schedule_names_the_pending_pod_and_no_devices():
    cluster = DOCS / "findings/kube-scheduler-nomination-kept.yaml"
    text = run(["schedule", "--cluster", str(cluster), "--pod", "web", "-v"]).stdout
    assert "pod default/web stays Pending: " in text
    assert "the scheduler says: 0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 " in text


def test_an_event_has_not_passed_if_only_its_rendering_has(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("api.yaml").write_text(Path(API).read_text())
    Path("kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    for command in (["init"], ["add", "."], ["commit", "-m", "Deploy"]):
        git(*command)
    Path("api.yaml").write_text(Path(API).read_text().replace("api:1.0", "api:1.1"))
    Path("cache.yaml").write_text("{apiVersion: example.com/v1, kind: Cache, metadata: {name: a}, spec: {replicas: 2}}")
    text = run(["verify", "--base", "HEAD", "--jobs", "1"]).stdout
    assert "passed for this folder: only that the manifests can be rendered\n" in text
    assert text.count("Cache a is not modelled") == 1
    assert "not checked: what happens to pods" in text.splitlines()[0]
    assert "\n2 of 2 checks passed (2 only for the manifests themselves, not for what happens to pods)\n" in text
    assert "\nCOMPARED  with the base  (1 of 1 " in run(["verify", "--base", "HEAD", "--jobs", "1", "-v"]).stdout


@pytest.fixture(scope="module")
def installed():
    """The result of installing a Deployment."""
    return check_applications(Settings(files=[API], events=["install"]), Limits(), (), ())[0]


def accept_available(result, reason, why_unchecked):
    accepted = [AcceptedViolation("available", "Service api", "Service api has no ready pod", reason)]
    details = structs.replace(result.details, accepted_violations=accepted, not_judged={"available": why_unchecked})
    return replace(result, details=details)


def test_an_accepted_violation_hides_no_other_reason_for_a_missing_verdict(installed):
    other = "it fails for Deployment db, which is only roughly modelled"
    assert f"  - that Services keep a ready pod (available): {other}" in format_closing_notes(
        [accept_available(installed, "known", other)]
    )
    assert "Not checked:" not in format_closing_notes([accept_available(installed, "known", "its violation is accepted: known")])


def test_an_accepted_violation_precedes_what_holds_and_has_its_reason_once(installed):
    result = accept_available(installed, "known", "its violation is accepted: known")
    assert [line.strip() for line in format_manifests_result(result, causes=[])[1:]] == [
        "this can happen, but is accepted: Service api has no ready pod",
        "apart from that, during the installation: no pod stays Pending; no controller is stuck in a loop",
    ]
    assert "  - available: Service api has no ready pod (known)" in format_closing_notes([result])
    assert format_manifests_result(result)[-1].strip() == "accepted: available: Service api has no ready pod (known)"


def test_a_passed_failover_names_its_fault_once(tmp_path):
    for name in ("cluster.yaml", "chart.yaml"):
        (tmp_path / name).write_text((EXAMPLES / name).read_text())
    (tmp_path / "kubeproof.toml").write_text('failover = ["cluster.yaml"]')
    assert "passed: cluster.yaml: lose worker-1: the cluster recovers within your limits\n" in run(["verify"], tmp_path).stdout


def test_passed_timers_are_named_in_words(tmp_path):
    (tmp_path / "kubeproof.toml").write_text('failover_time = [{lease = "30s"}]')
    assert "passed: lease duration 30 s, renew deadline 10 s, retry period 2 s: " in run(["verify"], tmp_path).stdout


def test_an_error_without_steps_has_a_fix(tmp_path):
    (tmp_path / "job.yaml").write_text(JOB)
    lines = run(["manifests", "job.yaml", "--event", "install", "--jobs", "1"], tmp_path).stdout.splitlines()
    assert "containers_created: Job migrate: " in lines[1]
    assert lines[3].strip().startswith("fix: write the image as [REGISTRY/]NAME[:TAG][@DIGEST]")
    assert "  - that no pod stays Pending (pods_placed): Job migrate must be fixed first" in lines


def test_the_example_of_the_readme_fits_a_screen():
    done = run(["manifests", str(EXAMPLES / "chart.yaml"), "--nodes", "3", "--event", "rollout", "--jobs", "1"])
    assert len(done.stdout.splitlines()) <= 24
    assert "-v also prints: 1 note, " in done.stdout
    assert done.stdout.endswith("\n      maxUnavailable: 1\n"), "users paste this into a manifest in block style"
    patch = yaml.safe_load(done.stdout.partition("\n---\n")[2])
    assert patch["spec"] == {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}


def test_only_assumptions_about_the_input_are_printed_by_default(installed):
    lines = format_closing_notes([installed])
    omitted = Counter()
    [assumption] = select_brief(lines, omitted)
    assert assumption.startswith("Assumption: the cluster has 6 nodes in 3 zones (each zone has a spare one)")
    assert omitted["more assumption"] == sum(line.startswith("  - ") for line in lines) - 1


def test_what_holds_has_more_than_two_assumptions_about_the_input(installed):
    own = [f"the cluster has Secret s{number}" for number in range(5)]
    result = replace(installed, details=structs.replace(installed.details, assumptions_made=own, assumptions_of_search=[]))
    assert [*select_brief(format_closing_notes([result]), Counter())] == ["Assumptions:", *[f"  - {text}" for text in own]]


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
    text = "\n".join(format_manifests_result(result))
    assert f"Secret db: it cannot be applied: {problem}" in text
    assert "918273" not in text


def test_what_decides_a_verdict_is_printed_by_default():
    results = check_applications(Settings(files=[str(EXAMPLES / "chart.yaml")], events=["zone_loss"]), Limits(), (), ())
    assert "all nodes count as equally loaded" in "\n".join(select_brief(format_closing_notes(results), Counter()))
    [result] = check_applications(Settings(files=[str(DOCS / "tutorial/wiki.yaml")], events=["install"]), Limits(), (), ())
    assert [text for text in result.details.assumptions_made if text.startswith("A claim ")]
    assert not [text for text in result.details.assumptions_of_search if text.startswith("A claim ")]


def test_what_holds_for_several_applications_is_said_once(installed):
    lines = [line for name in "ab" for line in format_manifests_result(replace(installed, subject=name), is_named=True)]
    assert [line.split()[0] for line in drop_repetitions(lines, set())] == ["HOLDS", "during", "HOLDS"]


def test_a_note_counts_most_of_the_workloads_that_share_it(tmp_path):
    chart = (EXAMPLES / "chart.yaml").read_text()
    (tmp_path / "all.yaml").write_text("\n---\n".join(chart.replace("shop", f"app{number}") for number in range(7)))
    [result] = check_applications(Settings(files=[str(tmp_path / "all.yaml")], events=["install"]), Limits(), (), ())
    assert result.details.notes[0].endswith("Deployment app4 and 2 others")


def test_a_summary_says_what_each_hazard_of_a_failover_is(installed):
    result = replace(installed, details=structs.replace(installed.details, hazards={"more_pods": ["Deployment api"]}))
    assert re.fullmatch(r"  - more_pods: There .+ \(Deployment api\)", format_hazards([result])[-1])


def test_a_rejected_eviction_says_why_the_budget_is_in_the_way():
    message = "The disruption budget web needs 1 healthy pods and has 1 currently"
    write = Write("reject_eviction", Ref("Pod", "default", "web-1"), detail=message)
    sentence = narrate_step(Step("drain", "drain", (write,), Placement((), ()), ""))
    assert sentence.endswith("rejected: the disruption budget web needs 1 healthy pod and has 1, so none may go")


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
    assert "the outage of a single pod is not counted" in text
    assert ("rejects the requests that need the webhook check.example.com" in text) == (policy == "Fail")


def test_an_invariant_of_the_command_line_is_quoted(tmp_path):
    words = ["manifests", API, "--nodes", "3", "--event", "install", "--no-suggestions", "--jobs", "1"]
    text = run([*words, "--always", 'none=objects("pods").size() == 0'], tmp_path).stdout
    assert 'invariant none: objects("pods").size() == 0 (given with --always)\n' in text


def test_a_concealed_complaint_says_why_it_is_cut():
    complaint = 'bad patch: {"kind": "Secret", "stringData": {"key": "CANARY"}}: no target'
    with pytest.raises(InvalidInput, match="confidential is hidden: run the command yourself") as caught:
        run_program([sys.executable, "-c", f"raise SystemExit({complaint!r})"], Limits(), {})
    assert "CANARY" not in str(caught.value)


def test_manifests_without_a_workload_get_advice(tmp_path):
    (tmp_path / "a.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")
    assert "; to check pods, add the manifests of your workloads\n" in run(["manifests", "a.yaml"], tmp_path).stdout
