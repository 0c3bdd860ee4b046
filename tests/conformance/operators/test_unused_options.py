"""What tests/demands has no place for: a stub that nothing dials, further refusals, and a selection among tests."""

import json
import sys

import pytest

from kubeproof.conformance.operators.demands import account_for_images
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import parse_plan
from kubeproof.conformance.run.limits import LimitReached
from tests.attacks.inputs import run_once_without_faults
from tests.commands import run
from tests.conformance.operators.harness import widgets
from tests.conformance.operators.harness.sandbox.test_pod import needs_namespaces
from tests.conformance.operators.test_campaign import KILL, Run, command, scripted  # noqa: F401 (a fixture)

QUICK = ["operator", "plan.yaml", "--replay", "no fault", "--patience", "0.3", "--jobs", "1"]


@pytest.fixture
def folder(tmp_path):
    plan = {"nodes": 1, "setup": [widgets.DEFINITION], "steps": [{"create": widgets.CREATE.value}]}
    (tmp_path / "plan.yaml").write_text(json.dumps(plan))
    return tmp_path


@needs_namespaces
def test_a_stub_that_nothing_dials_is_named_without_its_command(folder):
    stub = f"db:5432={sys.executable} --password=hunter2"
    done = run([*QUICK, "--stub", stub, "--", *widgets.COMMAND], folder, patches=(run_once_without_faults,))
    assert done.returncode == 2
    assert "the operator has never connected to --stub db:5432" in done.stdout
    assert "hunter2" not in done.stdout


@pytest.mark.parametrize(
    ("pattern", "replay", "is_unmet"),
    [("web", None, False), ("migrate", None, True), ("migrate", "no fault", False), ("wbe", "no fault", True)],
)
def test_a_selection_of_tests_need_not_use_each_image(pattern, replay, is_unmet):
    plan = parse_plan({"images": [f"{pattern}=fails"], "steps": [{"wait": 1}]}, "plan")
    account = account_for_images(plan, ["shop/web:1"], Options(replay=replay))
    assert bool({*account.demands} - account.used) == is_unmet


@pytest.mark.parametrize(
    ("line", "refusal"),
    [
        ("operator plan.yaml --service-account= -- true", "--service-account: expected a name, got an empty one"),
        ("operator plan.yaml --replay= -- true", "--replay: expected a name, got an empty one"),
        ("conform scheduler binding --custom-controller job-controller -- true", "--custom-controller: "),
        ("conform apiserver --store=", "--store: expected a value, got an empty one"),
    ],
)
def test_a_value_that_would_select_nothing_is_refused(folder, line, refusal):
    done = run(line.split(), folder)
    assert done.returncode == 3
    assert refusal in done.stdout + done.stderr


@pytest.mark.parametrize(("images", "is_repeated"), [("images: [repair=fails]\n", True), ("", False)])
def test_a_resumed_campaign_repeats_a_test_that_alone_has_used_a_pattern(scripted, images, is_repeated):  # noqa: F811
    def script(name, *_):
        if runs[KILL] and not is_resumed:
            raise LimitReached("time limit of 9 s reached")
        return Run(more={"images": frozenset({"repair:1"})}) if name == KILL else None

    runs = scripted(script, images)
    is_resumed = False
    assert command("operator", "plan.yaml", "--", "manager")[0] == 2
    is_resumed = True
    before = runs[KILL]
    assert command("operator", "plan.yaml", "--resume", "--", "manager")[0] == 0
    assert (runs[KILL] > before) == is_repeated


def test_a_resumed_selection_still_knows_the_image_that_a_pattern_misspells(scripted):  # noqa: F811
    def script(name, *_):
        if runs[KILL] and not is_resumed:
            raise LimitReached("time limit of 9 s reached")
        return Run(more={"images": frozenset({"repair:1"})}) if name == KILL else None

    runs = scripted(script, "images: [repiar=fails]\n")
    is_resumed = False
    assert command("operator", "plan.yaml", "--only", "kill", "--", "manager")[0] == 2
    is_resumed = True
    code, output = command("operator", "plan.yaml", "--only", "kill", "--resume", "--", "manager")
    assert code == 2
    assert "has the pattern repiar" in output


def test_the_command_line_may_select_among_the_tests_of_an_entry(folder):
    entry = f'[[operators]]\nplan = "plan.yaml"\ncommand = {json.dumps(widgets.COMMAND)}\npairs = true\n'
    (folder / "kubeproof.toml").write_text(entry)
    assert run(QUICK, folder, patches=(run_once_without_faults,)).returncode == 0


def test_a_stored_entry_with_two_faults_asks_for_pairs(folder):
    entry = f'[[operators]]\nplan = "plan.yaml"\ncommand = {json.dumps(widgets.COMMAND)}\nreplay = "no fault"\nfaults = 2\n'
    (folder / "kubeproof.toml").write_text(entry)
    done = run(["operator", "plan.yaml", "--patience", "0.3", "--jobs", "1"], folder, patches=(run_once_without_faults,))
    assert done.returncode == 2
    assert "--pairs asks for two faults" in done.stdout
