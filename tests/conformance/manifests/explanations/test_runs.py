"""The Run of a counterexample happens again without the manifests and without a search, unless somebody has edited it."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.conformance.manifests.explanations.shops import (
    STUCK_ROLLOUT,
    UNPROTECTED,
    Json,
    explored,
    kubeproof,
    results,
    saved,
    workload,
)


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> str:
    folder = tmp_path_factory.mktemp("recorded")
    [result] = explored(folder, UNPROTECTED, "--event", "upgrade", "--out", folder, "--no-suggestions")
    (folder / "shop.yaml").unlink()
    return Path(result["counterexample"]).read_text()


def edited(recorded: str, folder: Path, edit: Callable[[list[Json]], object]) -> Path:
    lines = [*map(json.loads, recorded.splitlines())]
    edit(lines)
    (folder / "run.ndjson").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return folder / "run.ndjson"


def deployment(lines: list[Json]) -> Json:
    return next(line["args"]["object"] for line in lines[1:] if line["args"].get("object", {}).get("kind") == "Deployment")


def test_it_replays_whatever_its_wording(recorded: str, tmp_path: Path) -> None:
    run = edited(recorded, tmp_path, lambda lines: [line["args"].update(sentence="other words") for line in lines[1:]])
    [replayed], [checked] = results("replay", run), results("check", run)
    assert (replayed["verdict"], replayed["events"]) == ("holds", len(recorded.splitlines()) - 1)
    assert (checked["verdict"], checked["property"]) == ("violated", "available")
    assert "other words" not in json.dumps([replayed, checked])


def test_it_replays_with_keys_that_lack_the_revisions_of_new_pods(recorded: str, tmp_path: Path) -> None:
    assert " of revision 0" in recorded
    [replayed] = results("replay", edited(recorded.replace(" of revision 0", ""), tmp_path, lambda _: None))
    assert replayed["verdict"] == "holds"


@pytest.mark.essential
def test_a_replay_tells_the_start_apart_from_the_steps(recorded: str, tmp_path: Path) -> None:
    [replayed] = results("replay", edited(recorded, tmp_path, lambda _: None))
    [violation] = replayed["violations"]
    [problem] = replayed["diagnosis"]["problems"]
    assert problem["all_steps"] == [step["sentence"] for step in violation["steps"]]
    assert violation["start"]["sentence"] in json.dumps(replayed["diagnosis"]["notes"])


def test_show_prints_the_sentences(recorded: str, tmp_path: Path) -> None:
    text = kubeproof("show", edited(recorded, tmp_path, lambda _: None))[1]
    assert "kubectl drain evicts pod web-" in text
    assert text.splitlines()[-1].split()[1:3] == ["violation", "available:"]


EDITS: dict[str, tuple[Callable[[list[Json]], object], str]] = {
    "no last step": (lambda lines: lines.pop(-2), "violated"),
    "no step in the middle": (lambda lines: lines.pop(-5), "violated"),
    "no end": (lambda lines: lines.pop(), "violated"),
    "an event after the end": (lambda lines: lines.append(lines[-1]), "violated"),
    "another actor": (lambda lines: lines[-2].update(actor="scheduler"), "violated"),
    "an impossible step": (lambda lines: lines[-2]["args"].update(key="no"), "violated"),
    "another write": (lambda lines: lines[-2]["args"]["writes"][0].update(verb="delete"), "violated"),
    "another state": (lambda lines: lines[-2]["state"].update(pods={}), "violated"),
    "more replicas": (lambda lines: deployment(lines)["spec"].update(replicas=3), "violated"),
    "another property": (lambda lines: lines[0]["options"].update(property="drain_ends"), "violated"),
    "an unknown event": (lambda lines: lines[0]["options"].update(event="flood"), "invalid"),
    "an unknown option": (lambda lines: lines[0]["options"].update(more=1), "invalid"),
    "an unknown group": (lambda lines: lines[0]["options"].update(group=[["Deployment", "default", "none"]]), "invalid"),
    "an object without a name": (lambda lines: deployment(lines).pop("metadata"), "invalid"),
    "a workload without a template": (lambda lines: deployment(lines)["spec"].pop("template"), "invalid"),
    "replicas that are a text": (lambda lines: deployment(lines)["spec"].update(replicas="2"), "invalid"),
    "a step without a key": (lambda lines: lines[-2]["args"].pop("key"), "invalid"),
    "only a header": (lambda lines: lines.__delitem__(slice(1, None)), "invalid"),
}


@pytest.mark.parametrize("name", EDITS)
def test_an_edited_run_is_rejected(name: str, recorded: str, tmp_path: Path) -> None:
    edit, verdict = EDITS[name]
    run = edited(recorded, tmp_path, edit)
    assert [each["verdict"] for each in (*results("replay", run), *results("check", run))] == [verdict, "invalid"]


def test_each_violation_has_a_run(tmp_path: Path) -> None:
    [result] = explored(tmp_path, STUCK_ROLLOUT, "--event", "rollout", "--out", tmp_path, "--no-suggestions")
    runs = {each["counterexample"]: each["property"] for each in result["violations"]}
    assert sorted(runs.values()) == ["pods_placed", "rollout_ends"]
    assert [each["property"] for each in results("check", *runs)] == [*runs.values()]


def test_a_run_has_its_invariant_and_the_deployed_version(tmp_path: Path) -> None:
    old = saved(tmp_path, [workload(replicas=1)], "old.yaml")
    options = (
        "--from",
        old,
        "--event",
        "rollout",
        "--always",
        'few=objects("pods").size() < 3',
        "--out",
        tmp_path,
        "--no-suggestions",
    )
    [result] = explored(tmp_path, [workload(replicas=3)], *options)
    [checked] = results("check", result["counterexample"])
    assert (checked["verdict"], checked["property"]) == ("violated", "few")
