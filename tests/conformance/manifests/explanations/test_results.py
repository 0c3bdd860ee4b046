"""What users read: the result of each event, the incident report, and the files for other tools."""

import json
import re
from pathlib import Path
from typing import get_args
from xml.etree import ElementTree

import pytest

from kubeproof.conformance.manifests.explanations.narratives import narrate_step
from kubeproof.conformance.manifests.outcomes import Placement, Step, Verb, Write
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from tests import commands
from tests.conformance.manifests.explanations.shops import (
    STUCK_DRAIN,
    STUCK_ROLLOUT,
    UNPROTECTED,
    alone_on_node,
    budget,
    explored,
    kubeproof,
    results,
    saved,
    service,
    workload,
)

QUICK = "--jobs", "1", "--nodes", "3", "--no-suggestions"


def test_a_stuck_rollout_names_the_workload_the_steps_and_the_schedulers_message(tmp_path: Path) -> None:
    path = saved(tmp_path, STUCK_ROLLOUT)
    code, text = kubeproof("manifests", path, "--event", "rollout", "-v", *QUICK)
    assert code == 1
    parts = [
        "the rollout of Deployment web never finishes",
        f"{path}:{path.read_text().splitlines().index('        podAntiAffinity:') + 1} | podAntiAffinity:",
        "pod web-4 is Pending: 0/3 nodes are available: 3 node(s) didn't match pod anti-affinity rules",
        "1. the user ",
        "the ReplicaSet controller creates pod web-4",
        "assumed: 3 nodes",
    ]
    assert re.search(".*".join(map(re.escape, parts)), text, re.DOTALL), text
    assert text.count("1. the user ") == 1, "two properties that fail by the same steps are one incident"


def test_a_stuck_drain_names_the_budget(tmp_path: Path) -> None:
    [result] = explored(tmp_path, STUCK_DRAIN, "--event", "drain", "--no-suggestions")
    [violation] = result["violations"]
    assert re.fullmatch(r"node-\d is cordoned.*", violation["steps"][0]["sentence"])
    assert violation["ending"][0].endswith("so web-1 cannot be evicted")
    assert "PodDisruptionBudget web" in violation["ending"][0]


@pytest.mark.parametrize("verb", get_args(Verb))
def test_every_write_names_its_object_in_words(verb: Verb) -> None:
    write = Write(verb, Ref("Pod", "default", "web-1"), "node-1", "why", 1, 2)
    text = narrate_step(Step("drain", "drain", (write,), Placement((), ()), ""))
    assert "web-1" in text
    assert "_" not in text


def test_an_event_that_cannot_happen_never_holds(tmp_path: Path) -> None:
    objects = [*UNPROTECTED, budget(maxUnavailable=1)]
    [asked] = explored(tmp_path, objects, "--zones", 1, "--event", "zone_loss")
    assert (asked["verdict"], asked["properties"]) == ("unknown", {})
    defaults = explored(tmp_path, objects, "--zones", 1)
    assert [each["event"] for each in defaults] == ["install", "rollout", "drain", "upgrade", "node_loss"]
    assert all(any("zone_loss" in text for text in each["not_modelled"]) for each in defaults)


def test_an_accepted_violation_is_shown_does_not_hold_and_hides_no_other(tmp_path: Path) -> None:
    known = workload()
    known["metadata"]["annotations"] = {"kubeproof.io/accept": "available on upgrade: only a preview"}
    [result] = explored(tmp_path, [known, service()], "--event", "upgrade")
    assert (result["verdict"], result["accepted_violations"][0]["reason"]) == ("holds", "only a preview")
    assert "available" not in result["properties"]
    [result] = explored(tmp_path, [known, service()], "--event", "upgrade", "--require", "available")
    assert result["verdict"] == "unknown"
    [result] = explored(tmp_path, [known, service(), workload("cart"), service("cart")], "--event", "upgrade", "--no-suggestions")
    assert [each["object"] for each in result["violations"]] == ["Service cart"]


def test_many_workloads_are_summarized(tmp_path: Path) -> None:
    path = saved(tmp_path, [each(f"app{number}") for number in range(14) for each in (workload, service)])
    text = kubeproof("manifests", path, "--event", "upgrade", *QUICK)[1]
    assert text.count(" 1. ") == 1
    assert text.count("has no ready pod") == 1
    assert ": also Deployment app4\n" in text
    assert "the same happens to 13 other workloads" in text


def test_other_tools_get_each_cause_once_at_its_line(tmp_path: Path) -> None:
    path = saved(tmp_path, [service("cart"), service(), workload("cart"), workload()])
    options = "--event", "upgrade", "--sarif", "out.sarif", "--junit", "out.xml", *QUICK
    done = commands.run(["manifests", path.name, *options], tmp_path, {"GITHUB_ACTIONS": "true"})
    lines = [number for number, line in enumerate(path.read_text().splitlines()) if line == "kind: Deployment"]
    [run] = json.loads((tmp_path / "out.sarif").read_text())["runs"]
    places = [each["locations"][0]["physicalLocation"] for each in run["results"]]
    assert sorted((each["artifactLocation"]["uri"], each["region"]["startLine"]) for each in places) == [("shop.yaml", lines[0])]
    assert "Deployment web" in run["results"][0]["message"]["text"]
    assert done.stderr.count("::error ") == 1
    assert f"::error file=shop.yaml,line={lines[0]},title=violated%3A available::" in done.stderr
    [case] = ElementTree.parse(tmp_path / "out.xml").getroot()
    assert (case.get("name"), case.get("file")) == ("shop.yaml: upgrade", "shop.yaml")
    assert int(case.attrib["line"]) in lines
    assert "evicts pod cart-" in str(case[0].text)


def test_output_of_helm_is_annotated_at_its_template(tmp_path: Path) -> None:
    (tmp_path / "templates").mkdir()
    text = saved(tmp_path, STUCK_DRAIN, "templates/web.yaml").read_text()
    stdin = f"---\n{text}".replace("---\n", "---\n# Source: shop/templates/web.yaml\n")
    done = commands.run(["manifests", "-", "--event", "drain", *QUICK], tmp_path, {"GITHUB_ACTIONS": "true"}, stdin)
    assert "::error file=templates/web.yaml,line=1," in done.stderr
    line = len(stdin.splitlines())
    assert f"standard input:{line} (shop/templates/web.yaml): PodDisruptionBudget web\n      | minAvailable: 1\n" in done.stdout


@pytest.mark.parametrize(
    ("role", "replicas", "verdict"), [("control-plane", 3, "violated"), ("control-plane", 2, "holds"), ("worker", 3, "holds")]
)
def test_an_invented_control_plane_has_three_nodes(tmp_path, role, replicas, verdict):
    objects = [workload(replicas=replicas, affinity=alone_on_node(), nodeSelector={f"node-role.kubernetes.io/{role}": ""})]
    [result] = results("manifests", saved(tmp_path, objects), "--event", "rollout", "--no-suggestions")
    assert result["properties"]["rollout_ends"] == verdict
