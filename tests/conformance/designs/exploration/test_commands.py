"""`kubeproof explore DESIGN.py`, the replay of its Runs, and the entry that proves, explores and checks one design."""

import json
import shlex

import pytest

import kubeproof
from kubeproof import Verdict
from kubeproof.conformance.designs.exploration.model import LEAST_BOUNDS
from tests.commands import run
from tests.conformance.designs.exploration.expiry import DESIGN, FILES, HAZARD, LATE_LOG, SMALL

BOUNDS = {"steps": 3, "waits": 0}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def command(folder, line, exit_code):
    done = run(shlex.split(line), folder)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout + done.stderr


def explore(folder, options, exit_code):
    return command(folder, f"explore expiry.py --jobs 1 --out out --set {SMALL} {options}", exit_code)


def test_a_hazard_passes_until_it_is_forbidden(folder):
    text = explore(folder, "--report page.html", 0)
    assert text.startswith('HAZARD  "A Job without a TTL stays" is false after a fault [ttl_is_kept]')
    assert "fix:  Remove it early." in text
    assert "A running Job stays [running_job_stays]" in text
    assert "a user sets ttl=None in Job report" in (folder / "page.html").read_text()
    assert "this is forbidden, and fails the check" in explore(folder, "--forbid ttl_is_kept", 1)


def test_each_violation_says_whether_it_needs_a_fault_and_is_replayed_without_the_samples(folder):
    (folder / "expiry.py").write_text(DESIGN.replace(HAZARD, "").replace("return job.complete", "return ~job.complete"))
    result = json.loads(explore(folder, "--json --release 1.34", 1))
    violations = result["design"]["violations"]
    assert [(each["property"], each["needs_fault"]) for each in violations] == [
        ("running_job_stays", False),
        ("ttl_is_kept", True),
    ]

    (folder / "expiry.yaml").unlink()
    for each in violations:  # The second path violates both properties.
        text = command(folder, each["replay"].removeprefix("kubeproof "), 0)
        assert f"its violation occurs again [{each['property']}]" in text
    assert json.loads((folder / violations[0]["run"]).read_text().splitlines()[0])["options"]["release"] == "1.34"


def test_a_declared_hazard_fails_if_it_needs_no_fault(folder):
    """All else is wrong too, so the search stops early, and the paths come from a further one without faults."""
    (folder / "expiry.py").write_text(
        DESIGN.replace("return job.", "return ~job.").replace("True, complete=True", "True, complete=False")
    )
    text = explore(folder, "", 1)
    assert 'VIOLATED  "A Job without a TTL stays" is false without any fault' in text
    assert "VIOLATED  the design does not allow a write that the controller sends without any fault" in text


def test_a_path_with_the_fault_of_a_hazard_hides_none_with_another_fault(folder):
    """The held write may arrive after a new leader has started, which is excused here, or without one."""
    (folder / "expiry.py").write_text(DESIGN.replace("hazard(cause", 'hazard(when=["restart"], cause'))
    (violation,) = json.loads(explore(folder, "--json", 1))["design"]["violations"]
    assert (violation["needs_fault"], violation["is_hazard"], '"restart"' in violation["cause"]) == (True, False, True)
    assert not [step for step in violation["sentences"] if "new leader" in step]
    assert "its violation occurs again" in command(folder, violation["replay"].removeprefix("kubeproof "), 0)


def test_bounds_that_miss_a_counterexample_of_the_prover_are_no_pass(folder):
    (folder / "expiry.py").write_text(DESIGN.replace(HAZARD, ""))
    outcome = kubeproof.explore("expiry.py", steps=2, waits=0)
    assert outcome.verdict is Verdict.UNKNOWN
    assert outcome.properties["running_job_stays"] is Verdict.HOLDS
    assert "Z3 refutes ttl_is_kept" in outcome.message


def test_bounds_that_miss_a_counterexample_to_a_goal_are_no_pass(folder):
    goal = "\n@design.goal\ndef finished_job_goes(job: Job):\n    return job.complete >> job.deleting\n"
    (folder / "expiry.py").write_text(DESIGN + goal)
    assert "Z3 refutes finished_job_goes" in command(folder, "explore expiry.py --jobs 1 --set steps=1 waits=0 faults=0", 2)
    assert "is false without any fault [finished_job_goes]" in explore(folder, "", 1)


def test_a_missing_sample_is_named_with_its_file(folder):
    (folder / "expiry.yaml").unlink()
    text = explore(folder, "", 2)
    assert "no user could create Job sample" in text
    assert "fix:  add a Job to expiry.yaml" in text
    assert "the controller watches jobs, of which there is no sample" in text


def test_a_required_goal_that_is_not_to_be_proven_is_called_so(folder):
    goal = "\n@design.goal(proven=False)\ndef goes(job: Job):\n    return (job.complete & job.ttl.is_set) >> job.deleting\n"
    (folder / "expiry.py").write_text(DESIGN + goal)
    assert "its design declares it with proven=False" in command(folder, "prove expiry.py --jobs 1 --require goes", 2)


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ("--samples expiry.py", "expiry.py:"),
        ("--samples none.yaml", "none.yaml"),
        ("--forbid running_job_stays", "--forbid"),
        ("--set stepz=3", "did you mean steps"),
        ("--walks 3", "expected no --walks with a design"),
        ("--checkpoint saved", "expected no --checkpoint with a design"),
    ],
)
def test_bad_input(folder, options, says):
    assert says in explore(folder, options, 3)


def test_a_file_with_a_model_stays_a_model_even_if_it_has_a_design(folder):
    model = "\nfrom kubeproof.conformance.systems.examples.register import model\n"
    (folder / "both.py").write_text(DESIGN + model)
    assert "follows_specification" not in kubeproof.explore("both.py", servers=1).properties
    assert "both.py is a model" in command(folder, "explore both.py --samples expiry.yaml", 3)


def test_the_page_shows_the_stored_objects():
    with kubeproof.step_model("expiry.py") as start:
        screen = start.stepper.open("0").make_screen()
    [cluster] = screen.view.components
    objects = next(branch for branch in cluster.children if branch.name == "objects")
    assert "jobs: [Job report]" in objects.value


def test_any_path_of_the_default_search_can_be_taken_by_hand(folder):
    bounds = json.loads(command(folder, "explore expiry.py --jobs 1 --out out --json", 0))["sizes"]
    assert bounds["steps"] > LEAST_BOUNDS.steps
    with kubeproof.step_model("expiry.py") as start:
        assert all(start.stepper.scenario.size[name] >= bound for name, bound in bounds.items())


def test_one_call_proves_explores_and_checks():
    outcomes = kubeproof.verify_design("expiry.py", LATE_LOG, **BOUNDS).require("running_job_stays")
    subjects = [outcome.subject for outcome in outcomes]
    assert subjects[-2:] == ["expiry.py", str(LATE_LOG)]
    assert any("running_job_stays" in subject for subject in subjects[:-2])


def test_a_forbidden_hazard_fails_each_check_of_an_entry(folder):
    entry = f'release = "1.34"\n[[designs]]\nfiles = "expiry.py"\nlogs = "{LATE_LOG}"\nforbid = "ttl_is_kept"\n'
    (folder / "kubeproof.toml").write_text(entry + "set = {steps = 3, waits = 0}\n")
    results = [*map(json.loads, command(folder, "verify --jobs 1 --json", 1).splitlines())]
    violated = {each["kind"]: each for each in results if each["verdict"] == "violated"}
    assert [*violated] == ["proof", "exploration", "check"]
    assert violated["exploration"]["release"] == "1.34"
