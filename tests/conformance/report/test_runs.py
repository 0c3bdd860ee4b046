"""`check` and `replay` take every kind of Run that kubeproof writes, and both draw it."""

import json
import re
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.catalogue import MODELS
from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.report.history import read_history
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from tests import commands
from tests.conformance.proofs.test_custom import COUNTER, HEAD, QUEUE
from tests.conformance.scenarios.test_replay import ARRIVES, WHEEL
from tests.recorded import TESTDATA

pytest.importorskip("jinja2")

ROOT = Path(__file__).parents[3]
PICTURE = re.compile(r'<(?:div|figure) class="(run|sequence|states|story)"')
CLAIM = ["failover", "--forbid", "deleted_claim", "--set", "workload=statefulset-claims", "fault=pause"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def invoke(command, *arguments):
    done = CliRunner().invoke(cli, [command, "--json", *map(str, arguments)], catch_exceptions=False)
    assert done.exit_code != 4, done.output
    return [json.loads(line) for line in done.stdout.splitlines()]


def find(*arguments):
    return next(result for result in invoke(*arguments, "--jobs", 1) if result.get("counterexample"))


def draw(command, *arguments):
    """Return the verdict, the property and the kinds of picture."""
    [result] = invoke(command, *arguments, "--report", "page.html")
    return result["verdict"], result["property"], *PICTURE.findall(Path("page.html").read_text())


def require_reproduction(found, picture, *options):
    assert draw("replay", found["counterexample"], *options) == ("holds", None, picture)
    assert re.search(rf"occurs again.{{,80}}{found['property']}", Path("page.html").read_text(), re.DOTALL)
    assert draw("check", found["counterexample"], *options) == ("violated", found["property"], picture)


def edit(path, change):
    lines = [json.loads(line) for line in Path(path).read_text().splitlines()]
    change(lines)
    Path("edited").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return "edited"


@pytest.mark.parametrize("name", ["register-two-servers", "etcd-answered-before-sync", "watch-starved"])
def test_a_counterexample(name):
    require_reproduction(find("explore", name), "run")


def test_a_violation_of_liveness_does_not_pass_as_a_trace_of_raft():
    found = find("explore", "raft-lost-append-not-repeated")
    assert check_file(found["counterexample"], None, Limits()).verdict == "holds"
    require_reproduction(found, "run")


@pytest.mark.slow
def test_a_counterexample_of_each_system():
    scenarios = {path.stem: load(path.stem) for path in list_shipped(BUGS)}
    for system in MODELS:
        names = [name for name, scenario in scenarios.items() if scenario.system == system and not find_skip_reason(scenario)]
        for name in names[:1]:
            run = find("explore", name)["counterexample"]
            assert draw("replay", run)[::2] in (("holds", "run"), ("holds", "sequence")), name
            assert draw("check", run)[::2] in (("violated", "run"), ("violated", "sequence")), name


def test_a_failover_is_drawn_as_the_model_has_it():
    found = find("explore", *CLAIM)
    assert "scalings=2 lag=3" in found["settings"]
    require_reproduction(found, "sequence")
    damaged = edit(found["counterexample"], lambda lines: lines[1]["args"].update(requests=[7], stored=None))
    assert draw("check", damaged) == ("violated", "deleted_claim", "sequence")
    different = edit(found["counterexample"], lambda lines: lines[2].update(action="nap", args={"sends": 7}))
    assert draw("check", different) == ("invalid", None, "run")


def test_a_custom_model_runs_only_if_it_is_named():
    Path("wheel.py").write_text(WHEEL.format(following={0: 1, 1: 2, 2: 1}, wanted=ARRIVES.format(goal=3)))
    found = find("explore", "--model", "wheel.py")
    require_reproduction(found, "run", "--model", "wheel.py")
    # The announcement of the loop is no step of its own.
    assert re.findall(r'data-step="(\d)">(\d)', Path("page.html").read_text()) == [("0", "1"), ("1", "2"), ("2", "3")]
    assert draw("check", found["counterexample"]) == ("unknown", None, "run")


def test_a_custom_node_is_not_started():
    run = find("explore", "register-two-servers")["counterexample"]
    assert draw("check", edit(run, lambda lines: lines[0]["options"].update(node="./mine"))) == ("unknown", None, "run")


def test_a_departure_from_a_custom_mapping_is_not_confirmed():
    shutil.copy(ROOT / "docs/examples/failover_model.py", ".")
    text = (ROOT / "docs/examples/failover.py").read_text()
    Path("failover.py").write_text(text.replace("do.require(chosen(d)", "do.require(~chosen(d)"))
    found = find("explore", "--model", "failover_model.py", "--refines", "failover_model.py")
    for command in ("replay", "check"):
        assert draw(command, found["counterexample"], "--model", "failover_model.py") == ("unknown", None, "run")


@pytest.mark.parametrize(
    ("text", "changes"),
    [
        (
            COUNTER.replace("20", "2"),
            [("return count() < 2", "return count() < 3"), ('2, "below"', '1, "below"'), ("+ 1", "+ 2"), ("== 0", "== 1")],
        ),
        (QUEUE.replace("    do.remove(a, n)\n", ""), [("~exists(Node, a)", "~exists(Node, b)")]),
    ],
    ids=["run", "lasso"],
)
def test_a_specification_is_replayed_as_it_is_now(text, changes):
    Path("mine.py").write_text(HEAD + text)
    found = find("prove", "mine.py")
    require_reproduction(found, "states", "--model", "mine.py")
    assert draw("check", found["counterexample"]) == ("unknown", None, "states")
    for old, new in changes:
        Path("mine.py").write_text(HEAD + text.replace(old, new))
        assert draw("replay", found["counterexample"], "--model", "mine.py") == ("violated", "replay", "states"), new


def test_manifests():
    require_reproduction(
        find("manifests", ROOT / "conformance/cli/examples/chart.yaml", "--event", "upgrade", "--out", "."), "story"
    )


@pytest.mark.parametrize(
    "arguments",
    ["raft --events 200", *[pytest.param(text, marks=pytest.mark.slow) for text in ("etcd", "cluster --nodes 2")]],
)
def test_a_simulation(arguments):
    invoke("simulate", *arguments.split(), "--out", "run")
    assert draw("replay", "run") == draw("check", "run") == ("holds", None, "run")


def test_the_leaders_of_an_election_have_their_bands():
    history = read_history(find("explore", "election-no-fencing")["counterexample"])
    assert {phase.actor for phase in history.phases if phase.kind == "leader"} == {"a", "b"}


@pytest.mark.long
@pytest.mark.skipif(shutil.which("etcd") is None, reason="no etcd is installed")
def test_a_recording_of_etcd_is_checked():
    assert CliRunner().invoke(cli, ["record", "etcd", "--operations", "20", "--out", "run"]).exit_code == 0
    # The watches of an old release have real bugs.
    Path("run").write_text("".join(line for line in Path("run").read_text().splitlines(True) if '"watch_re' not in line))
    assert draw("replay", "run") == draw("check", "run") == ("holds", None, "run")
    Path("run").write_text(Path("run").read_text().replace('"revision":2}', '"revision":99}'))
    assert draw("replay", "run")[0] == draw("check", "run")[0] == "violated"


@pytest.mark.long
@pytest.mark.skipif(shutil.which("kubectl") is None, reason="no kubectl is installed")
def test_a_served_cluster(tmp_path):
    done = commands.run(["serve", "--out", "run", "--", "kubectl", "create", "configmap", "a"], tmp_path)
    assert done.returncode == 0, done.stderr
    assert draw("replay", "run") == draw("check", "run") == ("holds", None, "run")


def test_a_history_of_conform_apiserver_is_checked():
    run = TESTDATA / "stored/c38782bc/apiserver-pages.ndjson"
    assert draw("replay", run) == draw("check", run) == ("violated", "list_consistent", "run")
