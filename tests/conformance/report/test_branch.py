"""The drawing of a branch of a sweep names the writer, the write and the fault at every width, and can be downloaded."""

import json
import re
from functools import cache, partial
from itertools import combinations
from pathlib import Path
from xml.etree import ElementTree

import pytest

from kubeproof.conformance.report.branch import lay_out_branch
from kubeproof.conformance.report.history import History
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Event, Header, write_run
from kubeproof.conformance.scenarios import sweeping
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.sweep import faults
from kubeproof.conformance.sweep.branch import Branch
from kubeproof.conformance.sweep.plan import make_plan
from kubeproof.conformance.sweep.story import STEPS, tell_branch
from kubeproof.conformance.workers.forking import call_in_fork
from tests.conformance.report.test_page import HOSTILE, open_page, recorded, write
from tests.sampling import sample

__all__ = ["open_page"]

WIDTHS = [1280, 390]
LEADER = "kube-controller-manager-2"
SUCCESSOR = "kube-controller-manager-3"
LONG_NAME = "payments-reconciliation-settlement-worker-europe-west-6b5bd68754-gpbbr"
MEASURE = """(picture) => {
  const measure = (each) => ({ ...each.getBoundingClientRect().toJSON(), kind: each.classList.value, text: each.textContent });
  const list = (selector) => [...picture.querySelectorAll(selector)].map(measure);
  return { frame: measure(picture), texts: list("text"), bands: list(".band"), marks: list(".mark") };
}"""


def make_events(*steps):
    return [Event(action=action, actor="cp-1", time_ms=ms, args={"sentence": action, **args}) for action, ms, args in steps]


def lay_out(*steps):
    return lay_out_branch(History(Header(system="sweep"), make_events(*steps)))


def step(time_ms, process, what, **more):
    return what.split()[0], time_ms, {"process": process, "sent_ms": time_ms, "write": what, **more}


def list_captions(drawn):
    return sorted(mark.end for lane in drawn.lanes for mark in lane.marks if mark.has_caption)


def test_faults_and_requests_last_from_their_start_to_their_end_or_to_that_of_the_story():
    drawn = lay_out(
        ("start", 1000, {}),
        ("pause", 1500, {"target": "api-1", "until_ms": 3000}),
        ("crash", 2000, {"target": "cp-1"}),
        ("stall", 2500, {"target": "etcd-1", "until_ms": 62_500}),
        ("failure", 3020, {"process": "kcm-1", "sent_ms": 3000}),
        ("create", 4000, {"process": "kcm-1", "sent_ms": 1250}),
        ("finding", 4000, {}),
    )
    assert {lane.name: [(each.begin, each.end, each.text) for each in lane.bands + lane.marks] for lane in drawn.lanes} == {
        "api-1": [(1500, 3000, "1.500 s: pause (for 1.5 s)")],
        "cp-1": [(2000, 4000, "2.000 s: crash")],
        "etcd-1": [(2500, 4000, "2.500 s: stall (for 60.0 s)")],
        "kcm-1": [(3000, 3020, "3.020 s: failure"), (1250, 4000, "4.000 s: create")],
    }
    assert len(drawn.steps) == 7


@pytest.mark.parametrize(("second", "captions"), [("create pod", [0, 2, 4, 6]), ("delete pod", [0, 1, 2, 3, 6])])
def test_the_successor_has_a_caption_for_its_similar_write_or_else_for_its_first(second, captions):
    earlier = step(0, "user", "create ReplicaSet"), step(1, "old", "create pod")
    successor = step(2, "new", "election"), step(3, "new", "update pod"), step(4, "new", second), step(5, "new", "update pod")
    harmful = step(6, "old", "create pod", is_cited=True)
    assert list_captions(lay_out(*earlier, *successor, harmful, step(7, "other", "bind pod"))) == captions


def test_a_finding_without_a_write_is_explained_by_more_than_routine_updates():
    writes = "update StatefulSet", "create pod", "delete pod", "update Node", "update Node"
    steps = [step(number, "manager", what) for number, what in enumerate(writes)]
    assert list_captions(lay_out(*steps)) == [0, 2, 4]
    assert list_captions(lay_out(*steps, ("recovery", 5, {}))) == [0, 5]


@pytest.mark.parametrize("fault", [None, [0, "pause", LEADER]])
def test_a_branch_without_a_fault_says_so(fault):
    drawn = lay_out_branch(History(Header(system="sweep", options={"fault": fault}), make_events(step(1, "user", "create pod"))))
    assert ("It has no fault." in drawn.introduction) == (fault is None)


def test_an_older_run_names_its_fault_and_an_edited_one_gets_another_picture():
    assert list_captions(lay_out(("create", 0, {}), ("pause", 1, {}), ("create", 9, {}))) == [0, 1, 9]
    assert lay_out(("pause", 0, {}), ("create", 9, {"sent_ms": "soon"})) is None
    assert lay_out(("pause", 0, {}), ("create", None, {})) is None


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    pytest.importorskip("jinja2")
    return tmp_path_factory.mktemp("branches")


@pytest.fixture(scope="module")
def tell():
    """A function that runs one branch for a kind of fault, in a fork of the settled cluster.

    It returns the steps, the times at which LEADER's events were held, and what the checks say about writes of former leaders.
    """
    _, found = Branch(make_plan(moments="writes")).survey(Limits())
    branch = Branch(make_plan(moments="writes"))
    [leader] = [each for each in branch.cluster.components if each.name == LEADER]

    def run(kind):
        own = (each for each in found if each.kind == kind)
        fault = max(own, key=lambda each: each.target in (LEADER, f"{LEADER}/pods", "cp-2"))
        held = []
        branch.before_event = lambda: leader.connection and leader.connection.is_holding and held.append(branch.world.next_ms)
        with pause_collector():  # A collection would copy each page.
            steps = tell_branch(branch, fault, Limits()).steps
        return steps, held, [write.sentence for write in branch.checked._leaders._former]

    return cache(lambda kind: call_in_fork(partial(run, kind), lambda: None))


@pytest.fixture(scope="module")
def paused(folder):
    """A sweep that pauses the controller manager before and after it has created its pod. That has three hazards."""
    survey = Branch.survey

    def survey_some(branch, limits):
        ending, faults = survey(branch, limits)
        own = [fault for fault in faults if fault.target == LEADER]
        return ending, [own[0], own[2]]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Branch, "survey", survey_some)
        patch.setattr("tempfile.tempdir", str(folder))
        return explore("sweep", ["fault=pause", "moments=writes"], Limits())


@pytest.fixture(scope="module")
def hazards_page(folder, paused):
    return write(folder / "hazards.html", paused)


@pytest.fixture(scope="module")
def faults_page(folder, tell):
    """A page with a branch for each kind of fault, and a last one with all verbs of a story and names that fit no line."""
    runs = {kind: map(sweeping._make_event, tell(kind)[0]) for kind in faults.KINDS}
    story = [
        (verb, 900 * number, {"target": f"etcd-{number % 3}", "until_ms": 1000 * number, "sentence": words.format("etcd", 1)})
        for number, (verb, (words, _)) in enumerate(STEPS.items())
    ]
    sentence = f"{HOSTILE}\x1b {LONG_NAME} {'y' * 99}"
    runs["story"] = make_events(*story, step(12_000, "x" * 99 + "\x00", "create pod", sentence=sentence, is_cited=True))
    for name, events in runs.items():
        with (folder / name).open("wb") as file:
            write_run(file, Header(system="sweep"), events)
    results = [Result(name, "simulation", Verdict.VIOLATED, name, name, details={"run": str(folder / name)}) for name in runs]
    return write(folder / "faults.html", *results)


def overlap(one, other):
    """Whether two boxes share more than the pixel by which that of a text is higher than its letters."""
    across = min(one["right"], other["right"]) - max(one["left"], other["left"])
    return across > 1 and min(one["bottom"], other["bottom"]) - max(one["top"], other["top"]) > 1


def contains(outer, inner):
    return all(
        outer[low] - 1 <= inner[low] and inner[high] <= outer[high] + 1 for low, high in (("left", "right"), ("top", "bottom"))
    )


def read_legible(picture):
    """Return the boxes of a drawing, after checking that all of its text can be read."""
    drawn = picture.evaluate(MEASURE)
    texts = drawn["texts"]
    assert [(one["text"], other["text"]) for one, other in combinations(texts, 2) if overlap(one, other)] == []
    assert [text["text"] for text in texts if any(overlap(text, mark) for mark in drawn["marks"])] == []
    assert [each["text"] for each in (*texts, *drawn["bands"], *drawn["marks"]) if not contains(drawn["frame"], each)] == []
    for band in drawn["bands"]:
        assert [text["text"] for text in texts if overlap(text, band) and not contains(band, text)] == []
        band["text"] = find_text(band, texts)
    return drawn


def find_text(band, texts):
    """Return the text in a band, or directly below it."""
    area = band | {"left": band["left"] - 12, "right": band["right"] + 12, "bottom": band["bottom"] + 12}
    [text] = [text["text"] for text in texts if overlap(text, area) and (contains(band, text) or text["kind"] == "caption")][:1]
    return text


def list_texts(drawn, kind):
    return [text["text"] for text in drawn["texts"] if text["kind"] == kind]


FAULTS = {
    "crash": f"{LEADER} crashes (for 500 ms)",
    "pause": "is paused (",
    "partition": "the network cuts",
    "machine_loss": "cp-2 loses power (",
    "cold_start": "all machines of the control plane lose power (for 500 ms)",
    "lost_message": "is lost",
    "late_message": "is delayed by 100 ms",
    "late_list": f"{LEADER} crashes (for 500 ms); the list of pods will reach the next leader 1.5 s late",
    "late_watch": "their connection breaks; the next watch of pods will begin 1.5 s late",
}


@pytest.mark.long
@pytest.mark.parametrize("width", sample(WIDTHS, [390]))
def test_each_kind_of_fault_has_a_band_with_its_text_and_nothing_covers_a_text(open_page, faults_page, width):
    page, errors = open_page(faults_page, width=width)
    *single, story = map(read_legible, page.locator(".branch svg").all())
    bands = {kind: drawn["bands"] for kind, drawn in zip(faults.KINDS, single, strict=True)}
    for kind, own in bands.items():
        [text] = [band["text"] for band in own if band["kind"] == "band is-fault"]
        assert FAULTS[kind] in text
    delays = {kind: [band for band in own if band["kind"] == "band is-delay"] for kind, own in bands.items()}
    assert {kind for kind, own in delays.items() if own} == {"late_list", "late_watch"}
    assert re.search(r"kube-controller-manager-\d waits for the list of pods \(for 1.5 s", delays["late_list"][0]["text"])
    [delay] = delays["late_watch"]
    assert f"{LEADER} waits for the events of pods" in delay["text"]
    assert (delay["left"], delay["width"] > width / 10) == (bands["late_watch"][0]["left"], True)
    assert len({band["text"] for band in story["bands"]}) == len(STEPS)
    assert HOSTILE in list_texts(story, "caption")[-1]
    lines = page.locator(".branch .caption").last.locator("tspan").all_text_contents()
    assert [word for word in LONG_NAME.split("-") if not any(word in line for line in lines)] == []
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth && !window.hostile")
    assert errors == []


def test_the_delay_of_a_watch_ends_when_its_events_are_delivered(tell):
    """The oracle is the connection, which holds the events until then."""
    steps, held, _ = tell("late_watch")
    [[delay]] = [each.delays for each in steps if each.delays]
    assert delay.time_ms < held[0] < held[-1] == pytest.approx(delay.until_ms, abs=1)


def find_card(page, hazard):
    return page.locator(".problem", has=page.locator(f"h2 > code:text-is('{hazard}')"))


@pytest.mark.long
@pytest.mark.parametrize("width", sample(WIDTHS, [1280]))
def test_captions_name_the_harmful_write_and_that_of_the_successor(open_page, hazards_page, width):
    page, errors = open_page(hazards_page, width=width)
    ids = "more_pods", "former_leader_writes", "two_leaders"
    surplus, former, _ = (read_legible(find_card(page, id_).locator(".branch svg")) for id_ in ids)
    for drawn, what in (surplus, "creates pod web-"), (former, "updates the status of ReplicaSet web"):
        captions = "\n".join(list_texts(drawn, "caption"))
        for words in f"{SUCCESSOR} acquires the Lease", f"{SUCCESSOR} {what}", f"{LEADER} resumes", f"{LEADER} {what}":
            assert words in captions
        [pause], [election] = drawn["bands"], [mark for mark in drawn["marks"] if "is-leader" in mark["kind"]]
        [harmful] = [mark for mark in drawn["marks"] if "is-cited" in mark["kind"]]
        assert f"{LEADER} {what}" in harmful["text"]
        assert pause["left"] < election["left"] < pause["right"] < harmful["right"]
    assert f"while {SUCCESSOR} holds Lease" in list_texts(former, "finding-text")[0]
    assert not re.search(r"cp-\d_[0-9a-f]{8}", page.text_content("main"))  # A Lease's holder has the name of its lane.
    assert errors == []


@pytest.mark.long
@pytest.mark.parametrize("width", sample(WIDTHS, [390]))
def test_each_card_links_to_its_drawing_and_the_first_comes_early(open_page, hazards_page, paused, width):
    page, _ = open_page(hazards_page, width=width)
    assert page.text_content("body").count("2 branches, 2 moments") == 1
    assert page.locator(".branch").count() == len(paused.details.observable)
    assert page.locator(".branch").first.bounding_box()["y"] < page.locator(".problem").nth(1).bounding_box()["y"]
    for hazard in paused.details.observable:
        card = find_card(page, hazard.id)
        card.locator("h2 a").click()
        assert 0 <= card.locator(":target .branch").bounding_box()["y"] < 50


@pytest.mark.long
def test_a_download_needs_nothing_of_the_page(open_page, hazards_page, tmp_path):
    page, errors = open_page(hazards_page, "dark", 390)
    card = find_card(page, "more_pods")
    captions = list_texts(read_legible(card.locator(".branch svg")), "caption")
    for button in card.locator(".branch button").all():
        with page.expect_download() as started:
            button.click()
        started.value.save_as(tmp_path / started.value.suggested_filename)
    assert not re.search(r"var\(|url\(|href|<style|<script", (tmp_path / "sweep-more_pods.svg").read_text())
    page, _ = open_page(tmp_path / "sweep-more_pods.svg")
    drawn = read_legible(page.locator("svg"))
    assert list_texts(drawn, "caption") == captions
    assert f"{LEADER} is paused" in drawn["bands"][0]["text"]
    assert page.locator("rect").first.get_attribute("fill") == "rgb(255, 255, 255)"
    page, _ = open_page(tmp_path / "sweep-more_pods.png")
    assert page.evaluate("document.images[0].naturalWidth") == 2 * drawn["frame"]["width"]
    assert errors == []


@pytest.mark.long
def test_a_download_opens_whatever_its_names_contain(open_page, faults_page, tmp_path):
    page, errors = open_page(faults_page)
    with page.expect_download() as started:
        page.get_by_text("Download SVG").last.click()
    started.value.save_as(tmp_path / "story.svg")
    assert f"{HOSTILE}\\x1b {LONG_NAME}" in "".join(ElementTree.parse(tmp_path / "story.svg").getroot().itertext())
    assert errors == []


def test_a_write_has_the_time_that_the_run_and_its_findings_have(tell):
    """A finding that blames a former leader quotes the time of its write."""
    steps, _, former = tell("pause")
    drawn = lay_out_branch(History(Header(system="sweep"), [*map(sweeping._make_event, steps)]))
    pod, time = re.search(r"creates Pod (\S+) at (\S+ s)", former[0]).groups()
    assert f"{time}: {LEADER} creates pod {pod}" in drawn.steps


def test_the_write_of_a_finding_is_told_although_it_changes_nothing_unless_the_run_is_older(paused, tmp_path):
    [hazard] = [each for each in paused.details.observable if each.id == "former_leader_writes"]
    assert hazard.sentences[-2] == f"{LEADER} updates the status of ReplicaSet web, which changes nothing"
    header, *events, _, finding = map(json.loads, Path(hazard.run).read_text().splitlines())
    del header["options"]["includes_cited"]
    older = tmp_path / "older.ndjson"
    older.write_text("".join(f"{json.dumps(each)}\n" for each in (header, *events, finding | {"time_ms": events[-1]["time_ms"]})))
    assert replay(str(older), Limits()).details.reproduced.property == hazard.id


@pytest.mark.parametrize("state", [None, {"role": "leader"}])
def test_only_a_run_with_states_offers_them(tmp_path, state):
    pytest.importorskip("jinja2")
    details = {"run": str(recorded(tmp_path / "run", Event(action="tick", actor="1", state=state)))}
    page = write(tmp_path / "page.html", Result("run", "simulation", Verdict.VIOLATED, "a", "b", details=details)).read_text()
    assert ("Click a dot for the state" in page, "Click a dot to read" in page) == (bool(state), not state)
