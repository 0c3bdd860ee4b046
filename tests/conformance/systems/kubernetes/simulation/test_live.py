"""Clusters with clients outside their world: a Run has all that they depend on."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.systems.kubernetes.simulation.live import ELECTED_MS, LiveCluster, LiveOptions
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import create

MAPS = "/api/v1/namespaces/default/configmaps"
Lines = list[str]


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Run of a cluster with faults, and with a client that creates objects at one master after the other."""
    path = tmp_path_factory.mktemp("live") / "run"
    responses: list[Response] = []
    with path.open("wb") as file:
        cluster = LiveCluster(make_cluster_plan(3, 1, 93, ("pause", "crash")), LiveOptions(1.8e9), file)
        cluster.world.run(ELECTED_MS)
        watch = cluster.send(0, Request.to("GET", f"{MAPS}?watch=1"), responses.append)
        for address in ("/version", "/healthz", "/api"):
            cluster.send(0, Request.to("GET", address), responses.append)
        for number in range(12):
            cluster.send(number % 3, create(MAPS, {"metadata": {"name": f"m{number}"}}), responses.append)
            cluster.world.run(cluster.world.now_ms + 500)
        cluster.close(0, watch)
        cluster.stop()
    assert {200, 201} <= {each.code for each in responses}
    assert '"action":"fault"' in path.read_text()
    return path


def test_a_run_is_made_again(run: Path) -> None:
    assert replay(str(run), Limits()).verdict is Verdict.HOLDS


def test_a_run_is_judged_as_logs_of_kubernetes(run: Path) -> None:
    assert check_file(str(run), None, Limits()).verdict is Verdict.HOLDS


def without_end(lines: Lines) -> Lines:
    return lines[:-1]


def without_a_call(lines: Lines) -> Lines:
    (call, *_) = [each for each in lines if f'"path":"{MAPS}"' in each and '"action":"call"' in each]
    return [each for each in lines if each != call]


def with_another_answer(lines: Lines) -> Lines:
    return [each.replace('"code":201', '"code":200') for each in lines]


def with_a_malformed_call(lines: Lines) -> Lines:
    return [each.replace('"method":"POST"', '"method":7') for each in lines]


def with_an_unknown_master(lines: Lines) -> Lines:
    return [each.replace('"master":2', '"master":3') for each in lines]


@pytest.mark.parametrize(
    ("damage", "verdict", "message"),
    [
        (without_end, Verdict.INVALID, "the server was killed"),
        (without_a_call, Verdict.VIOLATED, "expected"),
        (with_another_answer, Verdict.VIOLATED, "code: expected 200, got 201"),
        (with_a_malformed_call, Verdict.INVALID, "Expected `str`, got `int` - at `$.method`"),
        (with_an_unknown_master, Verdict.INVALID, "master: expected 0 to 2, got 3"),
    ],
)
def test_a_damaged_run_is_not_made_again(
    damage: Callable[[Lines], Lines], verdict: Verdict, message: str, run: Path, tmp_path: Path
) -> None:
    path = tmp_path / "damaged"
    path.write_text("\n".join(damage(run.read_text().splitlines())) + "\n")
    result = replay(str(path), Limits())
    assert (result.verdict, message in result.message) == (verdict, True), result.message


def test_the_header_is_that_of_the_cluster(run: Path) -> None:
    options = json.loads(run.read_text().splitlines()[0])["options"]
    assert (options["masters"], options["seed"], options["faults"], options["begin_s"]) == (3, 93, ["crash", "pause"], 1.8e9)
