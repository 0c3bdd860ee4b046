"""The HTML page in a browser: it opens, steps and filters, without errors, and text stays text."""

import json
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from io import BytesIO
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.failover.outages import SUBJECTS
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.proofs.chain import list_links
from kubeproof.conformance.report import write_report
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails, Guarantee, LaneStep, ShrunkViolation
from kubeproof.conformance.run.results.details.store import StoreDetails, StoreNeed
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Event, Header, write_run
from kubeproof.conformance.schedule.placement import place
from kubeproof.conformance.systems.election.trace.events import Event as ElectorEvent
from kubeproof.conformance.systems.election.trace.events import Options, Trace
from kubeproof.conformance.systems.election.trace.lanes import draw_lanes
from kubeproof.models import catalogue
from kubeproof.models.end_to_end import EXCEPTIONS
from tests.conformance.check.screens import format_result
from tests.conformance.conform.elector.simulated import TIMERS, run_planted
from tests.conformance.manifests.explanations import shops
from tests.conformance.systems.kubernetes.logs.test_components import klog, saved, wins
from tests.conformance.systems.kubernetes.logs.test_state import repeat, three
from tests.sampling import sample_first

ROOT = Path(__file__).parents[3]
EXAMPLES = ROOT / "conformance/cli/examples"
HOSTILE = "</script><script>window.hostile = 1</script><img src=x onerror='window.hostile = 1'>"
SCHEMES = [("light", 380), ("light", 1280), ("dark", 800)]


def write(path: Path, *results: Result) -> Path:
    with path.open("wb") as file:
        write_report(file, [*map(present, results)])
    return path


@pytest.fixture
def open_page(tab):
    """A function that loads a file. It returns the tab, and a list of its errors and of its requests to any server."""
    errors = []

    def note_request(request):
        if not request.url.startswith("file:"):
            errors.append(request.url)

    def load(path, scheme="light", width=1280):
        tab.emulate_media(color_scheme=scheme)
        tab.set_viewport_size({"width": width, "height": 800})
        tab.goto(path.as_uri())
        return tab, errors

    listeners = {
        "pageerror": lambda error: errors.append(str(error)),
        "console": lambda message: errors.append(message.text),
        "request": note_request,
    }
    for event, listener in listeners.items():
        tab.on(event, listener)
    yield load
    tab.goto("about:blank")
    for event, listener in listeners.items():
        tab.remove_listener(event, listener)


@pytest.mark.long
@pytest.mark.parametrize(("scheme", "width"), sample_first(SCHEMES[::-1]))
def test_a_violated_run(open_page: Callable, tmp_path: Path, scheme: str, width: int) -> None:
    result = check_file(str(ROOT / "traces/bad-vote-not-stored.ndjson"), None, Limits())
    page, errors = open_page(write(tmp_path / "page.html", result), scheme, width)
    assert "event 76 of 76" in page.inner_text(".bar")
    assert re.search(r"becomes follower in term \d+ line 77", page.inner_text(".what"))
    page.click(".evidence button >> nth=0")
    assert "line 61" in page.inner_text(".what")
    page.keyboard.press("ArrowRight")
    assert "line 62" in page.inner_text(".what")
    page.fill("input", "become_leader")
    page.press("input", "Enter")
    page.keyboard.press("v")
    assert page.locator(".event.faded").count() > 0
    assert page.locator(".leader").count() == 1
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert errors == []


def recorded(path: Path, *events: Event) -> Path:
    with path.open("wb") as file:
        write_run(file, Header(system="raft"), events)
    return path


@pytest.mark.long
def test_text_stays_text(open_page: Callable, tmp_path: Path) -> None:
    event = Event(action=HOSTILE, actor=HOSTILE, args={HOSTILE: HOSTILE}, state={"role": HOSTILE})
    details = {
        "run": str(recorded(tmp_path / "run", event)),
        "evidence": [{"file": HOSTILE, "line": 2, "what": HOSTILE}],
        "properties": {HOSTILE: "holds"},
    }
    checked = Result(HOSTILE, "simulation", Verdict.VIOLATED, HOSTILE, HOSTILE, details=details)
    proof = Result(HOSTILE, "proof", Verdict.VIOLATED, HOSTILE, HOSTILE, details={"spec": HOSTILE, "picture": [HOSTILE]})
    page, errors = open_page(write(tmp_path / "page.html", checked, proof))
    assert HOSTILE in page.inner_text("h2 >> nth=0")
    assert page.evaluate("window.hostile") is None
    assert errors == []


@pytest.mark.long
@pytest.mark.parametrize(("scheme", "width"), sample_first(SCHEMES))
def test_long_names_make_no_page_wider(open_page: Callable, tmp_path: Path, scheme: str, width: int) -> None:
    name = "cp-1_" + 9 * "8a271228"
    bands = [{"begin": at, "end": at + 1, "kind": "leader", "what": name, "file": name, "line": 1} for at in range(5)]
    incident = {"lanes": [{"name": name, "bands": bands, "marks": []}], "sentences": []}
    core = [{"process": name, "operation": name, "call": time, "end": time + 1, "line": 1} for time in range(9)]
    results = [
        Result(name, "check", Verdict.VIOLATED, "one_leader", name, details=each)
        for each in ({"incident": incident}, {"core": core})
    ]
    page, errors = open_page(write(tmp_path / "page.html", *results), scheme, width)
    assert page.locator(".operations span, .band").count() == 14
    assert page.locator("nav a").first.bounding_box()["height"] < 100
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert errors == []


@pytest.mark.long
def test_the_operation_that_fits_nowhere_is_in_sight(open_page: Callable, tmp_path: Path) -> None:
    core = [{"process": str(time), "operation": f"write({time})", "call": time, "end": time, "line": time} for time in range(40)]
    result = Result("history", "check", Verdict.VIOLATED, "linearizable", details={"core": core, "line": 39})
    page, errors = open_page(write(tmp_path / "page.html", result), width=380)
    wrong = page.locator(".operations .wrong").bounding_box()
    assert 0 <= wrong["x"] < 380 - wrong["width"]
    assert errors == []


STEPS = """() => {
  const begin = performance.now();
  for (let i = 0; i < 20; i++) document.querySelector(".bar button").click();
  return performance.now() - begin;
}"""


@pytest.mark.long
def test_ten_thousand_events_stay_usable(open_page: Callable, tmp_path: Path) -> None:
    events = [Event(action="apply", actor=str(number % 7), state={"term": number}) for number in range(10_000)]
    result = Result(str(recorded(tmp_path / "run", *events)), "check", Verdict.HOLDS, details={"format": "run"})
    page, errors = open_page(write(tmp_path / "page.html", result))
    page.focus(".run")
    page.keyboard.press("End")
    assert "event 10000 of 10000" in page.inner_text(".bar")
    assert page.locator(".event").count() < 300
    assert page.evaluate(STEPS) < 20 * 500
    assert errors == []


def test_violations_come_first_and_mutants_are_expected_to_have_them(tmp_path: Path) -> None:
    mutant = Result("raft m", "mutant", Verdict.VIOLATED, details={"spec": "raft", "mutant": "m", "expected": "violated"})
    results = Result("good", "check", Verdict.HOLDS), Result("bad", "check", Verdict.VIOLATED), mutant
    text = write(tmp_path / "page.html", *results).read_text()
    assert text.index("bad</h2>") < text.index("good</h2>")
    assert "FAILED: 1 problem (2 of 3 checks passed)" in text


def test_nodes_and_differences_are_shown(tmp_path: Path) -> None:
    tutorial = ROOT / "docs/examples"
    placed = place([str(tutorial / "cluster.yaml")], str(tutorial / "web.yaml"), None, Limits(), None)
    changed = Result("campaign.txt", "interaction", Verdict.VIOLATED, details={"diff": "-term 1\n+term 2"})
    page = write(tmp_path / "page.html", placed, changed).read_text()
    assert "NodeAffinity: node(s) didn&#39;t match Pod&#39;s node affinity/selector" in page
    assert "-term 1\n+term 2" in page


@pytest.mark.parametrize(
    ("arguments", "texts"),
    [
        (["bugs", "controller-stale-leader"], ["a second pod is created", 'data-step="0">1. ', "states <b>"]),
        (["failover", "--lease", "15s"], ["<td>the API server is slow</td><td>0 to 11.8 s</td>", "is down for less than 8 s"]),
    ],
)
def test_the_page_has_what_the_terminal_prints(tmp_path: Path, arguments: list[str], texts: list[str]) -> None:
    CliRunner().invoke(cli, [*arguments, "--report", str(tmp_path / "page.html")])
    page = (tmp_path / "page.html").read_text()
    assert [text for text in texts if text not in page] == []


def test_a_failed_proof_comes_before_the_others(tmp_path: Path) -> None:
    proofs = [Result(f"raft {each.value}", "proof", each, details={"spec": "raft"}) for each in (Verdict.HOLDS, Verdict.UNKNOWN)]
    page = write(tmp_path / "page.html", *proofs).read_text()
    assert page.index('class="problem is-unknown"') < page.index('class="labelled ok"') < page.index("raft holds")


def test_a_missing_extra_is_reported_before_the_work(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubeproof.conformance.report.find_spec", lambda _name: None)
    done = CliRunner().invoke(cli, ["check", "absent", "--report", "page.html"])
    assert isinstance(done.exception, InvalidInput)
    assert "absent" not in done.output


def test_a_page_without_a_browser() -> None:
    file = BytesIO()
    explored = Result("two", "exploration", Verdict.HOLDS, details={"distinct": 3, "levels": [1, 2]})
    write_report(file, [present(explored), present(Result("x \ud800", "check", Verdict.UNKNOWN))])
    page = file.getvalue().decode()
    assert 'title="1: 2"' in page
    assert "states <b>3</b>" in page
    assert "http" not in page.replace("http://www.w3.org/2000/svg", "")


@pytest.mark.long
@pytest.mark.parametrize(("scheme", "width"), sample_first(SCHEMES[::2]))
def test_an_incident_is_drawn_step_by_step(open_page: Callable, tmp_path: Path, scheme: str, width: int) -> None:
    path = tmp_path / "page.html"
    [result] = shops.explored(tmp_path, shops.UNPROTECTED, "--event", "upgrade", "--out", tmp_path, "--report", path)
    page, errors = open_page(path, scheme, width)
    assert [page.locator(each).count() for each in (".zone", ".node", ".pod.ready")] == [3, 3, 0]
    assert "kind: PodDisruptionBudget" in page.inner_text(".patch pre")
    page.click(".steps button >> nth=0")
    assert [page.locator(each).count() for each in (".pod.ready", ".node.draining")] == [2, 0]
    page.keyboard.press("ArrowRight")
    assert page.locator(".node.draining.changed").count() == 1
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    assert not errors
    assert shops.kubeproof("check", result["counterexample"], "--report", path)[0] == 1
    assert open_page(path)[0].locator(".node").count() == 3


@pytest.mark.long
def test_the_texts_of_an_incident_stay_text(open_page: Callable, tmp_path: Path) -> None:
    pod = {"workload": HOSTILE, "node": HOSTILE, "phase": "ready", "revision": 0, "message": HOSTILE}
    step = {"sentence": HOSTILE, "nodes": {HOSTILE: {"zone": HOSTILE, "phase": "ready"}}, "pods": {HOSTILE: pod}}
    suggestion = dict.fromkeys(("what", "drawback", "patch"), HOSTILE) | {"explored_with": [HOSTILE]}
    origin = dict.fromkeys(("what", "file", "source"), HOSTILE) | {"line": 1}
    incident = dict.fromkeys(("property", "message", "object", "file", "counterexample"), HOSTILE) | {"line": 1, "evidence": []}
    incident |= {"places": [origin], "start": step, "steps": [step], "ending": [HOSTILE], "suggestions": [suggestion]}
    details = {"event": HOSTILE, "violations": [incident], "notes": [HOSTILE]}
    page, errors = open_page(write(tmp_path / "page.html", Result("a", "manifests", Verdict.VIOLATED, details=details)))
    assert page.inner_text(".pod").startswith(HOSTILE)
    assert page.evaluate("window.hostile") is None
    assert not errors


@pytest.mark.long
@pytest.mark.parametrize(("scheme", "width"), sample_first(SCHEMES[:2]))
def test_an_incident_on_a_time_axis(open_page: Callable, tmp_path: Path, scheme: str, width: int) -> None:
    (logs := tmp_path / "logs").mkdir()
    line = "I0101 00:00:{}.000000 1 leaderelection.go:1] {} lease kube-system/kcm: " + HOSTILE + "\n"
    (logs / "<b>a.log").write_text(line.format("00", "successfully acquired") + line.format(40, "failed to renew"))
    (logs / "b.log").write_text(line.format(30, "successfully acquired"))
    done = CliRunner().invoke(cli, ["check", "-v", str(logs), "--report", str(tmp_path / "page.html")])
    assert "00:00:40  <b>a does not give up Lease kcm until 10.0 s after b has acquired it" in done.output
    page, errors = open_page(tmp_path / "page.html", scheme, width)
    leader, former = (page.locator(f".band.is-{kind}").first.bounding_box()["width"] for kind in ("leader", "former"))
    assert leader / former == pytest.approx(3, rel=0.05)
    page.click(".band.is-former")
    assert "a.log:2" in page.inner_text(".opened")
    assert HOSTILE in page.inner_text(".opened pre")
    page.click("text=Zoom in")
    assert page.locator(".band.is-former").bounding_box()["width"] > former
    assert (errors, page.evaluate("window.hostile")) == ([], None)


@pytest.mark.long
def test_a_page_with_a_hazard_is_not_green(open_page: Callable, tmp_path: Path) -> None:
    run = recorded(tmp_path / "run", Event(action="step", actor="a", args={"sentence": "a is paused", "sends": []}))
    reached = {"id": "two_leaders", "sentence": "", "steps": ["a is paused"], "prevention": "", "replay": "", "run": str(run)}
    details = {"observable": [reached, {"id": "more_pods", "sentence": "", "steps": None}]}
    page, errors = open_page(write(tmp_path / "page.html", Result("a", "exploration", Verdict.HOLDS, details=details)))
    assert page.inner_text("header p") == "passed with 1 hazard"
    assert page.locator(".problem h2 > code").all_inner_texts() == ["two_leaders"]
    assert page.locator("header .holds, h2 .holds").count() == 0
    assert "sends" not in page.inner_text(".what")
    page.click(".what summary")
    assert "sends" in page.inner_text(".what")
    assert errors == []


@pytest.mark.long
@pytest.mark.parametrize("wrapped", [str, lambda line: json.dumps({"log": f"{line}\n", "stream": "stdout"})])
def test_facts_have_a_diagram(open_page: Callable, tmp_path: Path, wrapped: Callable[[str], str]) -> None:
    lines = [*(EXAMPLES / "raft.log").read_text().splitlines(), '{"node":"1","fact":"commit"}']
    (tmp_path / "log").write_text("".join(f"{wrapped(line)}\n" for line in lines[: None if wrapped is str else -1]))
    result = check_file(str(tmp_path / "log"), None, Limits())
    page, errors = open_page(write(tmp_path / "page.html", result))
    counts = [page.locator(f".lanes {each}").count() for each in (".name", ".event", ".label", ".cause", ".wrong", ".leader")]
    assert counts == [3, 10, 10, 1, 1, 1]
    assert "node 2 restarts in term 1 without a vote, and its last log index is 1" in page.inner_text(".what")
    page.click(".evidence button >> nth=0")
    assert "line 6" in page.inner_text(".what")
    assert errors == []


@pytest.mark.long
def test_an_incident_reads_in_the_order_of_time(open_page: Callable, tmp_path: Path) -> None:
    CliRunner().invoke(cli, ["check", str(EXAMPLES / "failover"), "--report", str(tmp_path / "page.html")])
    page, errors = open_page(tmp_path / "page.html")
    times = [quote.split()[0] for quote in page.locator(".where pre").all_inner_texts()]
    assert times == ["03:05:41", "03:04:34", "03:05:27"]  # The wrong line comes before its causes.
    assert page.locator(".band.is-former").last.inner_text() == "stale"
    assert page.locator(".band:not(.is-gap)").evaluate_all("all => all.every((each) => each.scrollWidth <= each.clientWidth)")
    page.click(".mark.is-hint >> nth=0")  # it has the time of another mark, which must not cover it
    assert "sends a heartbeat late" in page.inner_text(".opened")
    assert errors == []


@pytest.mark.long
def test_the_picture_follows_the_first_problem_and_has_the_only_timeline(open_page: Callable, tmp_path: Path) -> None:
    elections = [line for term in range(3, 30) for line in wins(60 * term, "a", term)]
    result = saved(tmp_path, three(a=[*elections, *repeat("a became pre-candidate at term 29", 1900, 1930)]), klog)
    assert "--report" in format_result(result)
    page, errors = open_page(write(tmp_path / "page.html", result))
    assert page.locator(".problem:first-child + .time-axis").count() == page.locator(".time-axis").count() == 1
    assert page.inner_text("body").count("becomes leader of term 29") == 1
    assert page.inner_text(".sentences .hint:last-child").endswith("more, which the picture shows")
    assert "--report" not in page.text_content("main")
    assert errors == []


def test_the_legend_has_only_what_is_drawn(tmp_path: Path) -> None:
    band = {"begin": 0, "end": 1, "kind": "leader", "what": "term 1", "file": "log", "line": 1}
    incident = {"lanes": [{"name": "a", "bands": [band], "marks": []}], "sentences": []}
    page = write(tmp_path / "page.html", Result("logs", "check", Verdict.HOLDS, details={"incident": incident})).read_text()
    assert ">Orange bands are leaders. Each opens its line.<" in page


@pytest.mark.long
def test_the_table_of_tests_makes_no_page_wider(open_page: Callable, tmp_path: Path) -> None:
    details = {name: [] for name in ("groups", "gaps", "denied", "accepted", "not_reached", "masks", "notes", "hazards")}
    row = dict.fromkeys(("tests", "hold", "hazards", "failed", "compared", "agree"), 1) | {"fault": "stale-restart"}
    result = Result("plan", "conform", Verdict.HOLDS, details={**details, "component": "scheduler", "table": [row]})
    page, errors = open_page(write(tmp_path / "page.html", result), width=380)
    assert "stale-restart" in page.text_content(".diagnosis .table")
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert errors == []


def test_the_notes_of_an_operator_appear_once(tmp_path: Path) -> None:
    details = {name: [] for name in ("groups", "gaps", "denied", "accepted", "not_reached", "masks")}
    result = Result("plan", "operator", Verdict.HOLDS, details={**details, "covered": "", "notes": ["a note"]})
    assert write(tmp_path / "page.html", result).read_text().count("a note") == 1


def open_command(open_page: Callable, folder: Path, *arguments: object, width: int = 1280) -> tuple[object, list[str], str]:
    done = CliRunner().invoke(cli, [*map(str, arguments), "--report", str(folder / "page.html")], catch_exceptions=False)
    return *open_page(folder / "page.html", width=width), done.stdout


@pytest.mark.long
def test_a_failover_opens_with_its_sentences_and_has_a_state_for_each_step(open_page: Callable, tmp_path: Path) -> None:
    page, errors, printed = open_command(open_page, tmp_path, "explore", "failover-deleted-claim", "--jobs", 1, width=380)
    assert page.inner_text("header p").removesuffix(")") in printed
    assert printed.startswith(f"HAZARD  {page.inner_text('.sentence')} [deleted_claim]")
    assert page.locator("h2 + .drawn .sequence").count() == 1
    assert page.inner_text(".fix p") in printed.replace("`", "")
    assert not re.search("resumed|final states|transitions", page.inner_text("body"))
    assert "data-web-1 being deleted" in " ".join(page.inner_text(".state [data-change=changed]").split())
    assert "deleted_claim" in page.inner_text(".reached >> nth=0")
    page.click(".evidence button >> nth=1")
    assert page.locator(".cache .differs").all_inner_texts() == ["replicas 1", "replicas 2"]
    assert "data-web-1" not in page.inner_text(".view")
    page.click(".sequence >> text=creates pod web-1")
    assert page.inner_text(".pod-box[data-change=added] .row").split() == ["web-1", "Pending"]
    page.keyboard.press("ArrowRight")
    assert page.inner_text(".pod-box[data-change=removed] b") == "web-1"
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert errors == []


@pytest.mark.long
def test_a_counterexample_of_raft_has_a_dot_for_each_step_and_the_logs(open_page: Callable, tmp_path: Path) -> None:
    page, errors, printed = open_command(open_page, tmp_path, "explore", "raft-vote-for-shorter-log", "--jobs", 1, "--json")
    assert [page.locator(f".lanes {name}").count() for name in (".event", ".label", ".step")] == [13] * 3
    assert sorted(page.locator(".entry i").all_inner_texts()) == ["t1", "t1", "t2"]
    page.click(".evidence button >> nth=3")
    assert page.inner_text(".what b") in page.inner_text(".evidence .now")
    assert errors == []

    page, errors, _ = open_command(open_page, tmp_path, "check", json.loads(printed)["counterexample"])
    assert page.locator(".raft-log .committed i").all_inner_texts() == ["t1", "t1"]
    assert "log empty" in page.inner_text(".now-shown")
    assert str(2**64 - 1) not in page.content()
    assert page.locator(".stepped li").count() == 13
    assert "Violated: leader_completeness" in page.inner_text(".stepped aside")
    page.click(".stepped button >> nth=0")
    assert sorted(page.locator(".stepped .process span").all_inner_texts()) == ["candidate", "follower", "follower"]
    assert errors == []


@pytest.mark.long
@pytest.mark.parametrize(("terms", "got"), [([], "an empty log"), ([1], "a log that ends at entry 1")])
def test_facts_show_the_log_that_lacks_an_entry(open_page: Callable, tmp_path: Path, terms: list[int], got: str) -> None:
    facts = [("abc", {"fact": "start", "voters": [*"abc"]})]
    facts += [("abc", {"fact": "vote", "term": 1, "vote": "a"}), ("a", {"fact": "role", "role": "leader"})]
    facts += [("ab", {"fact": "append", "index": 1, "entries": [{"term": 1}] * 2}), ("a", {"fact": "commit", "index": 2})]
    facts += [("c", {"fact": "append", "index": 1, "entries": [{"term": term}]}) for term in terms]
    facts += [("cb", {"fact": "vote", "term": 2, "vote": "c"}), ("c", {"fact": "role", "role": "leader"})]
    (tmp_path / "log").write_text("".join(json.dumps({"node": node, **fact}) + "\n" for nodes, fact in facts for node in nodes))
    page, errors, _ = open_command(open_page, tmp_path, "check", tmp_path / "log")
    assert f"expected entry 2 of term 1, got {got}" in page.inner_text(".problem")
    assert [log.locator("i").count() for log in page.locator(".raft-log").all()] == [2, 2, len(terms)]
    assert errors == []


@pytest.mark.long
def test_the_bars_of_outages_agree_with_the_table(open_page: Callable, tmp_path: Path) -> None:
    gaps = [{"start": 0, "end": 10}, {"start": 20, "end": 36}]
    times = {"typical": 16, "worst": 32, "cause": "", "possible": [{"start": 0, "end": 32}], "simulated": gaps}
    details = {name: [] for name in ("notes", "hazards", "assumptions_made", "not_modelled")}
    details |= {"failure": "upgrade!", "release": "1.36", "times": dict.fromkeys(SUBJECTS, times)}
    details["excesses"] = [{"property": "api-writes", "verdict": "unknown", "measures": ["api-writes"], "cause": "slow"}]
    page, errors = open_page(write(tmp_path / "page.html", Result("a", "failover", Verdict.UNKNOWN, details=details)))
    assert page.locator(".diagnosis td").all_inner_texts() == ["upgrade!", "16 s/unknown", *["16/32 s"] * 3]
    typical, bound = (page.locator(f".outages .{name}").first.bounding_box() for name in ("simulated", "possible"))
    assert (typical["x"], 2 * typical["width"]) == pytest.approx((bound["x"], bound["width"]), abs=2)
    assert "scheduler\n16/32 s" in page.inner_text(".outages >> nth=0")
    assert "2 pauses, 26 s in all" in page.inner_text(".outages >> nth=1")
    assert errors == []


@pytest.mark.long
@pytest.mark.parametrize("width", sample_first([390, 1280]))
def test_all_charts_of_outages_have_one_scale(open_page: Callable, tmp_path: Path, width: int) -> None:
    def make_result(seconds):
        gaps = [{"start": 50, "end": 50 + seconds}]
        times = {"typical": seconds, "worst": seconds, "cause": "", "possible": gaps, "simulated": gaps}
        details = {name: [] for name in ("notes", "hazards", "assumptions_made", "not_modelled", "excesses")}
        details |= {"failure": f"{seconds}", "release": "1.36", "times": dict.fromkeys(SUBJECTS, times)}
        return Result("a", "failover", Verdict.HOLDS, details=details)

    page, errors = open_page(write(tmp_path / "page.html", make_result(95), make_result(444)), width=width)
    lengths = [chart.locator("i").first.bounding_box()["width"] for chart in page.locator(".outages").all()]
    assert lengths == pytest.approx([lengths[-1] * seconds / 444 for seconds in (95, 95, 444, 444)], abs=1)
    assert page.evaluate("[...document.querySelectorAll('.outages p span')].every((tick) => tick.offsetHeight < 25)")
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert errors == []


@pytest.mark.parametrize("verdict", [Verdict.HOLDS, Verdict.UNKNOWN])
def test_the_theorem_needs_its_links_and_its_exceptions_are_not_green(tmp_path: Path, verdict: Verdict) -> None:
    theorem = catalogue.load(catalogue.THEOREM)
    results = [Result(f"{link.name} link", "proof", verdict, details={"spec": link.name}) for link in list_links(theorem)]
    for name in EXCEPTIONS:
        details = {"spec": theorem.name, "sentence": "", "graph": ["raft"], "properties": {name: "holds"}}
        results.append(Result(f"{theorem.name} {name}", "proof", Verdict.HOLDS, details=details))
    page = write(tmp_path / "page.html", *results).read_text()
    assert (theorem.sentence.removesuffix(".") in page) == (verdict is Verdict.HOLDS)
    assert re.findall(
        r"<tr><td>end_to_end (\w+)", page.partition("exceptions, which can happen")[2].partition("</table>")[0]
    ) == [*EXCEPTIONS]


def test_a_comparison_has_its_differences(tmp_path: Path) -> None:
    first = {"member": 1, "state": {}, "event": {"type": "MsgVote"}, "ours": {"term": 1}, "theirs": {"term": 2}}
    details = {"node": "n", "differences": [{"count": 1, "others": [], "fields": ["term"], "first": first}]}
    page = write(tmp_path / "page.html", Result("a", "comparison", Verdict.VIOLATED, details=details)).read_text()
    assert "term: the library has 2, but the reference has 1" in page.partition('class="problem')[2].partition("</main>")[0]


def run_elector(traits: str, only: str, out: Path) -> Result:
    """The campaign needs an event loop, and the browser has that of this thread."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(run_planted, traits, only, out=out).result()


@pytest.mark.long
def test_an_elector_has_a_timeline(open_page: Callable, tmp_path: Path) -> None:
    result = run_elector("no-timeout", "^partition-silent$", tmp_path)
    [finding] = result.details.violations
    finding.message = finding.fix = finding.lanes[0].marks[0].what = HOSTILE
    page, errors = open_page(write(tmp_path / "page.html", result))
    assert page.locator(".finding .chart .name").all_inner_texts() == ["driver-1", "rival", "Lease", "faults", "two leaders"]
    assert page.locator(".band.is-held").all_inner_texts() == ["held by driver-1", "held by rival"]
    assert page.inner_text(".band.is-overlap") == f"for {finding.two_leaders_s:.1f} s"
    stale, overlap = (page.locator(f".band.is-{kind}").bounding_box() for kind in ("former", "overlap"))
    assert (stale["x"], stale["width"]) == pytest.approx((overlap["x"], overlap["width"]), abs=3)
    page.click(".band.is-outage")
    assert page.inner_text(".opened") == "2.2 s: outage for all requests of driver-1"
    assert (errors, page.evaluate("window.hostile")) == ([], None)
    assert page.locator("pre").count() == page.locator("p:has(.place) + pre").count(), "only quotes are preformatted"
    assert '"kind":"overlap"' in write(tmp_path / "run.html", check_file(finding.run, None, Limits())).read_text()


@pytest.mark.long
def test_an_elector_without_a_finding_has_a_timeline(open_page: Callable, tmp_path: Path) -> None:
    result = run_elector("", "^(crash|renew)$", tmp_path)
    page, errors = open_page(write(tmp_path / "page.html", result), "dark", 380)
    assert page.inner_text(".ok p").startswith("the elector keeps each checked guarantee")
    assert page.locator(".chart .name").all_inner_texts() == ["driver-1", "driver-2", "Lease", "faults"]
    changes = [text.partition(" s: ")[2] for text in page.locator(".sentences li").all_inner_texts()]
    assert changes == ["driver-1 becomes leader", "driver-1 is killed", "driver-2 becomes leader"]
    page.click("summary:text-is('guarantees')")
    meanings = page.locator(".note[open] td:last-child").all_inner_texts()
    assert {meaning[:1].isupper() for meaning in meanings} == {True}
    assert page.eval_on_selector(".table", "table => table.scrollWidth <= table.clientWidth")
    assert errors == []


def test_an_outage_ends_when_its_own_candidate_heals() -> None:
    moments = [(1, "outage", "a"), (2, "outage", "b"), (3, "heal", "b"), (5, "heal", "a"), (6, "outage", "b"), (9, "end", "a")]
    events = [ElectorEvent(action=action, actor=actor, time_ms=1000 * second) for second, action, actor in moments]
    [faults] = draw_lanes(Trace(Options("outages", TIMERS, "Lease"), events))
    assert [(band.what[-1], band.begin, band.end) for band in faults.bands] == [("a", 1, 5), ("b", 2, 3), ("b", 6, 9)]


@pytest.mark.long
def test_the_bounds_of_a_search_are_in_words_until_their_note_is_opened(open_page: Callable, tmp_path: Path) -> None:
    details = {"settings": "fault=pause masters=3 faults=1 lag=4"}
    page, errors = open_page(write(tmp_path / "page.html", Result("a", "exploration", Verdict.HOLDS, details=details)))
    assert "3 control-plane nodes; each run has at most 1 fault" in page.inner_text(".scope")
    assert not re.search(r"\w=\d", page.inner_text("body"))
    page.click("summary:text-is('bounds')")
    assert re.findall(r"\w+=\d", page.inner_text("body")) == ["masters=3", "faults=1", "lag=4"]
    assert errors == []


@pytest.mark.long
def test_a_page_opens_with_the_verdict_and_tells_a_problem_once(open_page: Callable, tmp_path: Path) -> None:
    results = [Result("a", "exploration", Verdict.VIOLATED, "kept", "web-1 stays pending")] * 3
    page, errors = open_page(write(tmp_path / "page.html", *results))
    assert page.inner_text("header p").startswith("FAILED: 1 problem")
    assert page.inner_text(".problem h2") == "violated web-1 stays pending kept"
    assert page.inner_text("body").count("stays pending") == 1
    assert errors == []


@pytest.mark.long
def test_a_model_without_a_view_has_a_table_of_what_has_changed(open_page: Callable, tmp_path: Path) -> None:
    page, errors, _ = open_command(open_page, tmp_path, "explore", "election-no-fencing", "--jobs", 1)
    assert page.locator(".tree[data-change] h5").all_inner_texts() == ["resource"]
    assert page.locator(".tree tr[data-change] > *").all_inner_texts() == ["disordered", "false → true"]
    assert "highest_token" in page.inner_text(".tree[data-change]")
    assert page.locator(".tree tr:visible").count() == 2
    page.click(".tree summary >> nth=0")
    assert page.locator(".tree tr:visible").count() > 10
    assert errors == []


def test_a_paused_leader_does_not_act(tmp_path: Path) -> None:
    [hazard] = run_elector("", "^pause$", tmp_path).details.hazards
    lanes = {lane.name: lane.bands for lane in hazard.lanes}
    assert [band.what for band in lanes["driver-1"]] == ["leader", "paused, and believes that it is leader"]
    assert [band.what for band in lanes["Lease"]] == ["held by driver-1", "expired", "held by rival"]
    assert lanes["rival"][0].begin < lanes["driver-1"][-1].end
    assert "two leaders" not in lanes


@pytest.mark.long
def test_servers_and_stores_have_a_table_and_a_block_for_each_finding(open_page: Callable, tmp_path: Path) -> None:
    steps = [LaneStep(0, "request", "c", "s", HOSTILE, 2), LaneStep(1, "fault", "", "s", "paused", 3)]
    steps.append(LaneStep(2, "response", "c", "s", "200", 4, HOSTILE))
    example = ShrunkViolation("kept", "kept", HOSTILE, None, ["pods"], steps, HOSTILE)
    guarantees = [Guarantee("a", "holds", "", 1, HOSTILE), Guarantee("kept", "violated", HOSTILE, 1, HOSTILE)]
    servers = ApiServerDetails(None, None, 1, 2, 0, 0, 0, ["pods"], [], [], guarantees, [example], [], [], [])
    needs = [StoreNeed(verdict, verdict, HOSTILE, verdict != "ignored", HOSTILE, HOSTILE) for verdict in ("violated", "ignored")]
    details = servers, StoreDetails(None, "/", [], needs)
    results = [Result("a", "conform", Verdict.VIOLATED, "kept", f"`{HOSTILE}`", details=each) for each in details]
    page, errors = open_page(write(tmp_path / "page.html", *results), width=380)
    assert page.inner_text("header p") == "FAILED: 2 problems (0 of 2 checks passed)"
    assert page.locator("td:first-child").all_text_contents().count("violated") == 2
    parts = ".problem", ".request.to-right", ".request.to-left", "pre:visible"
    assert [page.locator(each).count() for each in parts] == [2, 1, 1, 0]
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert (errors, page.evaluate("window.hostile")) == ([], None)
