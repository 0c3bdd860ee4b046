"""A saved path says what the page has said: the same hazards at the same steps, in the user's names."""

import json
import re

import pytest

import kubeproof
from kubeproof.conformance.commands.explore.inputs import UserInputs, load_input
from kubeproof.conformance.commands.explore.stepping import Origin
from kubeproof.conformance.interactive.page.site import Place, Site
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.scenarios.by_hand import PREVENTS_OUTAGE
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import PREVENTIONS
from tests.commands import ROOT, run
from tests.conformance.outages.clusters import write

BILLING = ROOT / "conformance/cli/examples/billing.yaml"


def save_after_running_on(position, folder):
    """Return the file of a path on which the hazard has healed, and the step at which the page tags each hazard."""
    end = position.find("more_pods").position.run_on()
    assert "more_pods" not in [goal.id for goal in end.reached]
    end.save(folder / "path.ndjson")
    tags = {}
    for number, step in enumerate(end.steps, 1):
        tags = dict.fromkeys(set(step.reached) & PREVENTIONS.keys(), number) | tags
    return tags


def open_site(file, *settings):
    inputs = UserInputs([str(file)])
    scenario = load_input("failover", settings, inputs)
    names, budgets = Origin(scenario, "failover", settings, inputs).read_own_names()
    stepper = Stepper(scenario, names=names)
    return Site(stepper, budgets=budgets), stepper.start


@pytest.fixture(scope="module")
def billing():
    site, start = open_site(BILLING)
    return site, Place(path=start.find("more_pods").position.address)


@pytest.mark.parametrize("is_paused", [False, True])
def test_each_hazard_is_reported_at_the_step_at_which_the_page_tags_it(tmp_path, is_paused):
    start = kubeproof.step("failover", workload="replicaset", fault="pause" if is_paused else "etcd-leader")
    tags = save_after_running_on(start.take("controller-manager-0 is paused") if is_paused else start, tmp_path)
    assert tags.get("two_leaders") == (1 if is_paused else None)
    replayed = json.loads(run(["replay", "path.ndjson", "--json"], tmp_path).stdout)
    checked = json.loads(run(["check", "path.ndjson", "--json"], tmp_path).stdout)
    assert (replayed["verdict"], checked["verdict"]) == ("holds", "violated")
    for found in ([replayed["reproduced"], *replayed.get("also_reproduced", ())], checked["violations"]):
        assert {each["property"]: int(each["message"].split()[-2]) for each in found} == tags
    assert {each["property"]: len(each["evidence"]) for each in checked["violations"]} == tags
    for command, heading in (("replay", "REPRODUCED"), ("check", "HAZARD")):
        text = run([command, "path.ndjson"], tmp_path).stdout
        assert text.count(f"{heading} ") == len(tags), text
    for hazard, steps in tags.items():
        block = text.partition(f"[{hazard}]")[2].partition("HAZARD ")[0]
        numbers = re.findall(r" (\d+)\. ", block) or ["1"]  # A single step has no number.
        assert numbers[-1] == str(steps), "the steps after a hazard are not its cause"


def test_verify_checks_a_saved_path(tmp_path):
    start = kubeproof.step("failover", workload="replicaset", fault="etcd-leader")
    save_after_running_on(start, tmp_path)
    start.run_on().save(tmp_path / "harmless.ndjson")
    done = run(["verify", "path.ndjson"], tmp_path)
    assert (done.returncode, "more_pods" in done.stdout) == (1, True)
    assert run(["verify", "harmless.ndjson"], tmp_path).returncode == 0
    (tmp_path / "billing.yaml").write_text(BILLING.read_text())
    done = run(["verify", "harmless.ndjson", "billing.yaml", "--jobs", "1"], tmp_path)
    assert (done.returncode, "billing" in done.stdout) == (1, True)  # Its budget blocks a drain.


def test_a_saved_path_keeps_the_names_of_the_user(billing, tmp_path):
    pytest.importorskip("jinja2")
    site, place = billing
    (tmp_path / "first.ndjson").write_bytes(site.write_run(place))
    kubeproof.step(tmp_path / "first.ndjson").save(tmp_path / "path.ndjson")
    texts = [run([*command.split(), "path.ndjson"], tmp_path).stdout for command in ("replay -v", "check -v --report r.html")]
    for text in (*texts, (tmp_path / "r.html").read_text()):
        assert "containers.billing.image: example.com/billing:1.0" in text
        assert "containers.c.image" not in text


def test_the_harm_has_the_numbers_of_the_picture(billing):
    site, place = billing
    [goal] = [goal for goal in site.show(place).screen.reached if goal.id == "more_pods"]
    assert goal.harm.startswith("the workload has 4 pods for 2 replicas, and one of its ReplicaSets has 2 where it should have")


def test_the_first_screen_says_whether_the_model_has_the_budget(billing, tmp_path):
    assert "The model omits PodDisruptionBudget billing" in billing[0].describe_start(Place()).given
    (tmp_path / "lax.yaml").write_text(BILLING.read_text().replace("minAvailable: 2", "minAvailable: 1"))
    site, _ = open_site(tmp_path / "lax.yaml", "workload=billing/eviction")
    assert site.describe_start(Place()).given.endswith(", and PodDisruptionBudget billing")


def test_the_caption_of_a_restore_says_that_the_outage_is_over():
    restored = kubeproof.step("failover", workload="replicaset", fault="restore").find("outage").position
    [goal] = [goal for goal in restored.make_screen().reached if goal.id == "outage"]
    assert goal.sentence.startswith("The control plane accepted no write until")


@pytest.mark.parametrize("prevention", [PREVENTS_OUTAGE, *PREVENTIONS.values()], ids=["by hand", *PREVENTIONS])
def test_a_prevention_can_follow_the_words_prevented_by(prevention):
    assert prevention.split()[0] not in ("with", "without", "if", "in", "by", "before", "after")


def test_the_loss_of_several_machines_takes_a_fault_for_each(tmp_path):
    file = write(tmp_path, etcd={"external": {"a": 5}})
    _, start = open_site(file, "fault=machine_loss", "faults=3", "delays=0", "replicas=1")
    assert start.find("outage", budgets={"faults": 2}).position is None
    assert "etcd-1, etcd-2 and etcd-3 are lost" in str(start.find("outage").position)
