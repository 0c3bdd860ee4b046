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
JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: migrate}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: IMAGE}]}}}
"""


def diagnose(*results):
    return diagnose_all([*map(ManifestsPresenter, results)])


def tell(exit_code, arguments, folder=None):
    done = run([*arguments, "--jobs", "1"], folder)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout


def test_each_property_of_the_search_has_words():
    assert CLAIMS.keys() >= {*PROPERTIES, *WIRING}


def test_an_event_that_holds_says_what_that_means(screen):
    text = tell(0, ["manifests", API, "--event", "install"])
    assert "fix:" not in text
    screen(text.splitlines()[0])


def test_a_pending_pod_has_only_the_reason_why_no_node_fits(screen):
    text = tell(1, ["manifests", API, "--event", "rollout", "--nodes", "3", "--no-suggestions"])
    assert "3 node(s) didn't match pod anti-affinity rules\n" in text
    screen(text, match="Pending")
    screen(text, match="fix: .*--no-suggestions")


def test_an_immutable_template_is_not_quoted(screen, tmp_path):
    for name in ("old", "new"):
        (tmp_path / f"{name}.yaml").write_text(JOB.replace("IMAGE", name))
    text = tell(3, ["manifests", "new.yaml", "--from", "old.yaml"], tmp_path)
    assert "spec.template: Invalid value: field is immutable." in text
    screen(text, match="immutable")


def test_verify_names_what_has_passed(screen, tmp_path):
    (tmp_path / "api.yaml").write_text(Path(API).read_text())
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    text = tell(0, ["verify"], tmp_path)
    assert text.startswith("HOLDS  Deployment api: install, drain (")
    screen(text.splitlines()[0])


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


@pytest.mark.parametrize("flags", [[], ["-v"]], ids=["default", "verbose"])
def test_verify_advises_no_option_that_it_lacks(screen, tmp_path, flags):
    service = "{apiVersion: v1, kind: Service, metadata: {name: api}, spec: {selector: {app: api}, ports: [{port: 80}]}}"
    (tmp_path / "api.yaml").write_text(f"{Path(API).read_text().replace('replicas: 3', 'replicas: 1')}---\n{service}")
    (tmp_path / "kubeproof.toml").write_text('manifests = { files = ".", events = ["drain", "zone_loss"], zones = 1 }')
    text = tell(2, ["verify", *flags], tmp_path)
    assert ("`single_replicas = true`" in text) == bool(flags)
    assert not re.findall("--(?:zones|single-replicas|forbid)", text)
    assert all(fact in text for fact in ("`zones`", "tolerated: Service api"))
    screen(text, match="`zones`|tolerated:|`single_replicas")


@pytest.mark.parametrize(
    ("flags", "advice"),
    [([], "run `kubeproof init`"), (["--shipped"], "--shipped uses none, so omit one of the two")],
)
def test_a_release_needs_a_configuration(tmp_path, flags, advice):
    done = run(["verify", "--release", "1.34", *flags], tmp_path)
    assert (done.returncode, advice in done.stderr) == (3, True)


def test_the_comparison_with_the_base_is_no_passed_check(screen):
    compared = decide(Account(["compared_with_base"])).make_summary("--base", "manifests", BaseDetails(1, 1, []))
    diagnosis = diagnose(Result(".", "manifests", Verdict.INVALID), compared)
    assert diagnosis.passed == ()
    assert diagnosis.scope[0].startswith("1 of 1 ")
    screen(diagnosis.scope[0])


def test_schedule_names_the_pending_pod_and_no_devices(screen):
    cluster = DOCS.parent / "findings/kube-scheduler-nomination-kept.yaml"
    text = run(["schedule", "--cluster", str(cluster), "--pod", "web", "-v"]).stdout
    assert "pod default/web " in text
    screen(text, match="stays Pending")
    assert "the pod's Event:\n  0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 " in text


def test_an_event_has_not_passed_if_only_its_rendering_has(screen, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("api.yaml").write_text(Path(API).read_text())
    Path("kubeproof.toml").write_text('manifests = { files = ".", events = ["install", "drain"] }')
    for command in (["init"], ["add", "."], ["commit", "-m", "Deploy"]):
        git(*command)
    Path("api.yaml").write_text(Path(API).read_text().replace("api:1.0", "api:1.1"))
    Path("cache.yaml").write_text("{apiVersion: example.com/v1, kind: Cache, metadata: {name: a}, spec: {replicas: 2}}")
    text = run(["verify", "--base", "HEAD", "--jobs", "1"]).stdout
    assert text.count("Cache a is not modelled") == 1
    screen(text.splitlines()[0], match="only .* rendered")
    screen(text, match="1 of 1 changed")


@pytest.fixture(scope="module")
def installed():
    """The result of installing a Deployment."""
    return check_applications(Settings(files=[API], events=["install"]), Limits(), (), ())[0]


def test_an_accepted_violation_hides_no_other_reason_for_a_missing_verdict(screen, installed):
    other = "it fails for Deployment db, which is only roughly modelled"
    accepted = [AcceptedViolation("available", "Service api", "Service api has no ready pod", "known")]
    details = structs.replace(installed.details, accepted_violations=accepted, not_judged={"available": other})
    screen(*diagnose(replace(installed, details=details)).scope, match=rf"^not checked: .*\(available\): {other}$")


def test_an_accepted_violation_limits_what_holds_and_has_its_reason_once(screen, tmp_path):
    workload = shops.workload()
    workload["metadata"]["annotations"] = {"kubeproof.io/accept": "available: a preview"}
    [result] = shops.explored(tmp_path, [workload, shops.service()], "--event", "upgrade")
    diagnosis = result["diagnosis"]
    assert "accepted" in diagnosis["passed"][0]
    assert diagnosis["scope"][0].endswith("[available]: a preview")
    assert str(diagnosis).count("a preview") == 1
    screen(diagnosis["passed"][0], diagnosis["scope"][0])


def test_a_passed_failover_names_its_fault_once(screen, tmp_path):
    for name in ("cluster.yaml", "chart.yaml"):
        (tmp_path / name).write_text((EXAMPLES / name).read_text())
    (tmp_path / "kubeproof.toml").write_text('failover = ["cluster.yaml"]')
    screen(run(["verify"], tmp_path).stdout, match='^ok: .*"lose worker-1"')


def test_passed_timers_are_named_in_words(screen, tmp_path):
    (tmp_path / "kubeproof.toml").write_text('failover_time = [{lease = "30s"}]')
    screen(tell(0, ["verify"], tmp_path), match="^HOLDS .* 30 s.* 10 s.* 2 s")


def test_an_error_without_steps_has_a_fix(screen, tmp_path):
    (tmp_path / "job.yaml").write_text(JOB)
    text = tell(1, ["manifests", "job.yaml", "-v", "--event", "install"], tmp_path)
    assert text.splitlines()[0].endswith("[containers_created]")
    assert text.splitlines()[3].startswith("  fix:")
    screen(text, match="^VIOLATED .*Job migrate")
    screen(text, match="fix:")
    screen(text, match="not checked: .*pods_placed")


def test_the_example_of_the_readme_fits_a_screen():
    done = run(["manifests", str(EXAMPLES / "chart.yaml"), "--nodes", "3", "--event", "rollout", "--jobs", "1"])
    assert len(done.stdout.splitlines()) <= 24
    assert "\n      maxUnavailable: 1\n\n# FAILED: 1 problem " in done.stdout, "users paste this into a manifest in block style"
    patch = yaml.safe_load(done.stdout.partition("\n---\n")[2])
    assert patch["spec"] == {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}


def test_only_assumptions_about_the_input_are_printed_by_default(screen, installed):
    diagnosis = diagnose(installed)
    [assumption] = diagnosis.scope
    assert re.findall(r"\d+ \w+", assumption) == ["6 nodes", "3 zones", "3 nodes"]
    assert [*diagnosis.notes[-1].lines] == installed.details.assumptions_made
    screen(assumption)


def test_what_holds_has_more_than_two_assumptions_about_the_input(installed):
    own = [f"the cluster has Secret s{number}" for number in range(5)]
    result = replace(installed, details=structs.replace(installed.details, main_assumptions=own))
    assert [*diagnose(result).scope] == [f"assumed: {text}" for text in own]


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"stringData": {"a": 918273}}, "under `stringData`"),
        ({"data": {"a": "918273!"}}, "base64"),
        ({"data": {"a": 918273}}, "base64"),
        ({"stringData": {"a=918273": ""}}, "keys"),
        ({"data": {"a=918273": "YQ=="}}, "keys"),
        ({"type": "kubernetes.io/tls", "stringData": {"tls.crt": "918273"}}, "tls.key"),
        ({"type": "kubernetes.io/dockercfg", "stringData": {".dockercfg": "918273"}}, "its `data`"),
        ({"stringData": "918273"}, "its `stringData`"),
        ({"a918273": "a"}, "unknown field"),
    ],
)
def test_a_rejected_secret_has_its_own_problem_and_no_value(screen, tmp_path, fields, problem):
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}} | fields
    file = shops.saved(tmp_path, [shops.workload(), secret])
    [result] = check_applications(Settings(files=[str(file)], events=["install"]), Limits(), (), ())
    text = format_plain_text([ManifestsPresenter(result)], is_verbose=True)
    assert result.verdict is Verdict.VIOLATED
    assert "918273" not in text
    screen(text, match=f"Secret db: .*{problem}")


def test_what_decides_a_verdict_is_printed_by_default():
    results = check_applications(Settings(files=[str(EXAMPLES / "chart.yaml")], events=["zone_loss"]), Limits(), (), ())
    assert "equally loaded nodes" in diagnose(*results).scope[0]
    [result] = check_applications(Settings(files=[str(DOCS / "examples/wiki.yaml")], events=["install"]), Limits(), (), ())
    assert [text for text in result.details.assumptions_made if text.startswith("A claim ")]
    assert not [text for text in result.details.assumptions_of_search if text.startswith("A claim ")]


def test_what_holds_for_several_applications_is_said_once(screen, installed):
    [passed] = diagnose(*[replace(installed, subject=name) for name in "ab"]).passed
    assert " a and b: " in passed
    screen(passed)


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


def test_a_stuck_drain_has_one_reason_and_names_what_other_events_omit(screen, tmp_path):
    diagnosis = diagnose_objects(tmp_path, shops.STUCK_DRAIN, "drain", "upgrade", "node_loss")
    [problem] = diagnosis.problems
    assert len(problem.why) == 1
    assert "upgrade violates drain_ends" in str(problem.notes)
    screen(diagnosis.scope[0], match=r"^tolerated: PodDisruptionBudget web .*\(node_loss\)$")


def test_a_fix_is_offered_only_for_the_events_that_it_cures(tmp_path):
    objects = [shops.workload(replicas=1), shops.service()]
    single, series = diagnose_objects(tmp_path, objects, "drain", "upgrade", "node_loss", single_replicas=True).problems
    assert single.why == ("this happens during a drain and the loss of a node",)
    assert single.fixes[0].what == "run 2 replicas of Deployment web"
    assert "1. node-1 fails" in str(single.notes), "the steps of the second event"
    assert "add a PodDisruptionBudget" in series.fixes[0].what
    assert len(diagnose_objects(tmp_path, objects, "drain", "upgrade", single_replicas=True).problems) == 2


def test_a_rejected_eviction_says_why_the_budget_is_in_the_way(screen):
    message = "The disruption budget web needs 1 healthy pods and has 1 currently"
    write = Write("reject_eviction", Ref("Pod", "default", "web-1"), detail=message)
    screen(narrate_step(Step("drain", "drain", (write,), Placement((), ()), "")), match="web .* 1 .* 1, .*web-1")


def test_an_owner_in_the_current_folder_is_named_without_it():
    assert name_application("HelmRelease web (.)") == "HelmRelease web"


@pytest.mark.parametrize("policy", ["Fail", "Ignore"])
def test_an_uncounted_outage_names_the_webhook_that_fails_closed(screen, tmp_path, policy):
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
    assert ("webhook check.example.com" in text) == (policy == "Fail")
    assert "tolerated: Service web" in text
    screen(text, match="tolerated: Service web|webhook check")


def test_an_invariant_of_the_command_line_is_quoted(tmp_path):
    words = ["manifests", API, "--nodes", "3", "--event", "install", "--no-suggestions", "--jobs", "1"]
    text = run([*words, "--always", 'none=objects("pods").size() == 0'], tmp_path).stdout
    assert '--always: invariant none: objects("pods").size() == 0\n' in text


def test_a_concealed_complaint_says_why_it_is_cut():
    complaint = 'bad patch: {"kind": "Secret", "stringData": {"key": "CANARY"}}: no target'
    with pytest.raises(InvalidInput, match="confidential is hidden: run the command yourself") as caught:
        run_program([sys.executable, "-c", f"raise SystemExit({complaint!r})"], Limits(), {})
    assert "CANARY" not in str(caught.value)


def test_manifests_without_a_workload_get_advice(screen, tmp_path):
    (tmp_path / "a.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")
    text = tell(3, ["manifests", "a.yaml"], tmp_path)
    assert "workloads" in text
    screen(text)
