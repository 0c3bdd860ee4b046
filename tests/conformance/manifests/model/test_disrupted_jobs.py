"""The containers of a Job's evicted pod exit independently, and a rule that this violates is reported with a fix."""

from itertools import product
from random import Random

import pytest
import yaml

from kubeproof.conformance.manifests.model.world.exit_codes import find_untried_code, list_other_exits
from kubeproof.impl.controllers.job_pods import consequence
from tests.commands import run
from tests.conformance.manifests.test_alarms import DISRUPTED, make_job, on_exit
from tests.conformance.manifests.test_simplifications import JOB, MAIN, decide, make_problem

NEVER_FAILS = f'!{JOB}.status.conditions.exists(c, c.type == "Failed")'
OTHER = MAIN | {"name": "other"}
SIDECAR = OTHER | {"restartPolicy": "Always"}


@pytest.mark.long
@pytest.mark.parametrize(
    ("pod", "ignored", "fatal", "verdict"),
    [
        ({"initContainers": [SIDECAR]}, "other", "main", "violated"),
        ({"initContainers": [SIDECAR]}, "main", "other", "holds"),  # A sidecar alone fails no pod.
        ({"containers": [MAIN, OTHER]}, "main", "other", "violated"),
        ({"initContainers": [OTHER]}, "main", "other", "violated"),
    ],
)
def test_each_container_has_its_own_exit_code(pod, ignored, fatal, verdict):
    rules = [
        {"action": "Ignore", **on_exit(137, 143, containerName=ignored)},
        {"action": "FailJob", **on_exit(143, containerName=fatal)},
        {"action": "Ignore", **DISRUPTED},
    ]
    problem = make_problem([make_job(pod, podFailurePolicy={"rules": rules})], NEVER_FAILS)
    assert decide(problem, "drain").properties["rule0"] == verdict


def apply_policy(job, codes):
    statuses = [{"name": name, "state": {"terminated": {"exitCode": code}}} for name, code in codes]
    return consequence(job, {"metadata": {"namespace": "", "name": ""}, "status": {"containerStatuses": statuses}})


def test_the_chosen_exit_codes_have_the_consequences_of_all_combinations():
    random = Random(0)
    spec = {"containers": [MAIN | {"name": name} for name in "ab"], "initContainers": [SIDECAR | {"name": name} for name in "cd"]}
    failures = [[*zip("abcd", codes, strict=True)] for codes in product((0, 137, 143), repeat=4) if any(codes[:2])]
    choices = product((42, 137, 143), ("In", "NotIn"), (*"abcd", None))
    rules = [{"action": "FailJob", **on_exit(code, operator=operator, containerName=name)} for code, operator, name in choices]
    for _ in range(50):
        job = make_job(spec, podFailurePolicy={"rules": random.sample(rules, 3)})
        chosen = [[(name, 137) for name in "abcd"], *list_other_exits([job], spec, is_initialized=True)]
        assert sorted(apply_policy(job, codes) for codes in chosen) == sorted({apply_policy(job, codes) for codes in failures})


@pytest.mark.long
@pytest.mark.parametrize(
    ("event", "restarts", "has_fix"), [("drain", "Never", True), ("drain", "OnFailure", False), ("node_loss", "OnFailure", False)]
)
def test_a_violated_rule_about_a_job_is_reported(event, restarts, has_fix, tmp_path):
    (tmp_path / "job.yaml").write_text(yaml.safe_dump(make_job({"restartPolicy": restarts}, backoffLimit=0)))
    rule = f"no_failure={JOB}.status.?failed.orValue(0) == 0"
    result = run(["manifests", "job.yaml", "--event", event, "--always", rule, "--jobs", "1"], tmp_path)
    assert result.returncode == 1
    assert ("ignores DisruptionTarget" in result.stdout) == has_fix


@pytest.mark.parametrize(
    ("rules", "code"),
    [
        ([("FailJob", on_exit(42)), ("Ignore", DISRUPTED)], 42),
        ([("Ignore", DISRUPTED), ("FailJob", on_exit(42))], None),
        ([("FailJob", on_exit(1, 137, 143, operator="NotIn"))], 2),
        ([("Ignore", on_exit(137, 143))], 1),
        ([("FailJob", on_exit(1, 143))], None),
    ],
)
def test_an_untried_exit_code_matters_only_if_it_leads_to_another_action(rules, code):
    job = make_job(podFailurePolicy={"rules": [{"action": action, **cause} for action, cause in rules]})
    assert find_untried_code(job) == code


@pytest.mark.long
def test_a_pass_names_the_exit_code_that_would_fail_the_job(tmp_path):
    job = make_job(podFailurePolicy={"rules": [{"action": "FailJob", **on_exit(1)}]})
    (tmp_path / "job.yaml").write_text(yaml.safe_dump(job))
    result = run(["manifests", "job.yaml", "--event", "drain", "--always", f"safe={NEVER_FAILS}", "--jobs", "1"], tmp_path)
    assert result.returncode == 0
    assert "would treat another code, such as 1, differently" in result.stdout
