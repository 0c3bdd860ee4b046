"""The interactive page in Chromium, used as a person would use it."""

import json
import socket
import threading
from contextlib import suppress
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.explore.inputs import UserInputs, load_input
from kubeproof.conformance.interactive.documented import list_hazards
from kubeproof.conformance.interactive.page.server import PageServer
from kubeproof.conformance.interactive.page.site import Site
from kubeproof.conformance.interactive.runs import open_run
from kubeproof.conformance.interactive.screen import Progress
from kubeproof.conformance.scenarios.own_model import import_model
from kubeproof.conformance.scenarios.scenario import load
from tests.conformance.interactive.page.serving import serve
from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.long

expect = pytest.importorskip("playwright.sync_api").expect
LOCK = Path(__file__).parents[4] / "docs/examples/lock.py"
EXAMPLES = Path(__file__).parents[4] / "conformance/cli/examples"
HOSTILE = "</script><img src=x onerror=window.hostile=1>"


@pytest.fixture(scope="module")
def failover():
    with serve(load("failover")) as server:
        yield server.url


@pytest.fixture
def page(tab):
    """The tab, in which no script may fail, and which may request nothing but its own server."""
    problems = []

    def note_request(request):
        if not request.url.startswith(("http://127.0.0.1:", "blob:http://127.0.0.1:", "file:")):
            problems.append(request.url)

    listeners = {"pageerror": lambda error: problems.append(error), "request": note_request}
    for event, listener in listeners.items():
        tab.on(event, listener)
    yield tab
    tab.goto("about:blank")
    tab.set_viewport_size({"width": 1280, "height": 800})
    for event, listener in listeners.items():
        tab.remove_listener(event, listener)
    assert problems == []


def expect_step(page, number):
    """Wait for a step, but fail at once if the page shows its alert instead."""
    alert = page.locator("#error:visible")
    step = page.locator(".last-step b:visible").get_by_text(
        f"After step {number}:" if number else "The initial state.", exact=True
    )
    expect(step.or_(alert).first).to_be_visible()
    assert alert.all_inner_texts() == []


def take(page, words, actor=""):
    number = page.locator("#path li:not(.is-ahead)").count()
    page.locator(".actor", has=page.locator("h3", has_text=actor)).locator(".choice:visible", has_text=words).first.click()
    expect_step(page, number)


def list_reached(page):
    return page.locator(".reached b").all_inner_texts()


def test_a_reached_hazard_offers_its_other_causes(page, failover):
    page.goto(f"{failover}#set=fault=pause,etcd-leader&set=deletions=0&path=")
    page.locator("#goal").select_option("more_pods")
    page.locator("#find").click()
    page.locator(".reached", has_text="more_pods").get_by_text("All causes and fixes").click()
    expect(page.get_by_text("When: etcd elects a new leader (etcd_leader_change), or a leader is paused")).to_be_visible()


def test_a_hazard_is_reached_by_clicks_found_again_reloaded_saved_and_replayed(page, failover, tmp_path):
    page.goto(failover)
    page.check("#settings [value=pause]")
    page.uncheck("#settings [value=crash]")
    page.click("text=Start stepping")
    expect_step(page, 0)
    page.locator("#ordinary .step", has_text="creates pod").locator("button").click()
    take(page, "is delayed before it writes")
    assert "create a pod" in page.inner_text(".write[data-change=added]")
    take(page, "controller-manager-1 is paused")
    assert page.locator(".process[data-change] b").all_inner_texts() == ["controller-manager-1", "controller-manager-2"]
    take(page, "creates pod", actor="controller-manager-2")
    take(page, "binds pod")
    take(page, "resumes", actor="controller-manager-1")
    assert list_reached(page) == ["Hazard: more_pods", "Hazard: two_leaders"]
    assert page.locator(".pod-box b").all_inner_texts() == ["web-1", "web-2"]
    by_hand = page.url

    page.click("#path a >> nth=2")
    expect_step(page, 2)
    assert list_reached(page) == ["Hazard: two_leaders"]
    assert page.locator("#path .is-ahead").count() == 3
    page.select_option("#goal", "more_pods")
    page.click("#find")
    expect_step(page, 4)
    assert page.inner_text("#outcome").startswith("reached in 2 steps")
    assert "Hazard: more_pods" in list_reached(page)

    before = page.inner_text("#state")
    page.reload()
    expect_step(page, 4)
    assert page.inner_text("#state") == before

    with page.expect_download() as download:
        page.click("#save")
    run = tmp_path / download.value.suggested_filename
    download.value.save_as(run)
    replayed = json.loads(CliRunner().invoke(cli, ["replay", str(run), "--json"]).stdout)
    assert (replayed["verdict"], replayed["reproduced"]["property"]) == ("holds", "more_pods")
    assert page.url.endswith(f"path={open_run(str(run)).address}")

    page.go_back()
    expect_step(page, 2)
    page.go_back()
    expect_step(page, 5)
    assert page.url == by_hand


def test_a_documented_hazard_is_one_click_away_and_its_report_has_the_same_pictures(page, failover, tmp_path):
    page.goto(failover)
    expect(page.locator("#hazards a")).to_have_count(len(list_hazards()))
    page.click("#hazards a:has-text('deleted_claim')")
    expect_step(page, 5)
    assert list_reached(page)[0] == "Hazard: deleted_claim"
    with page.expect_download() as download:
        page.click("#save")
    pictures = []
    for number in range(5, 0, -1):
        expect_step(page, number)
        pictures.append(page.inner_html(".view"))
        page.click("#back")
    assert len(set(pictures)) == 5

    CliRunner().invoke(cli, ["check", str(download.value.path()), "--report", str(tmp_path / "page.html")])
    page.goto((tmp_path / "page.html").as_uri())
    for picture in pictures:
        assert page.inner_html(".view") == picture
        page.press(".failover", "ArrowLeft")


def test_the_keyboard_is_enough(page, failover):
    page.goto(failover)
    expect(page.locator("#start")).to_be_visible()
    for key in "Tab", "Tab", "Enter":
        page.keyboard.press(key)
    expect_step(page, 0)
    page.keyboard.type("/scheduler-1 paused")
    for key in "ArrowDown", "Enter":
        page.keyboard.press(key)
    expect(page.locator(".last-step")).to_contain_text("scheduler-1 is paused")
    assert page.locator(".choice:focus").count() == 1

    page.keyboard.press("r")
    expect(page.locator("#run-on")).to_be_disabled()
    assert page.locator(".pod-box .row span").all_inner_texts() == ["Running"]
    end = page.locator("#path li").count() - 1
    for key, number in ("ArrowLeft", end - 1), ("End", end), ("Home", 0), ("ArrowRight", 1):
        page.keyboard.press(key)
        expect_step(page, number)

    for key in "f", "End", "Tab":
        page.keyboard.press(key)
    page.keyboard.type('size(objects("pods")) == 1\n')
    expect_step(page, 2)
    assert page.locator(".is-ahead").count() == 0
    with page.expect_download():
        page.press("#find", "s")


def test_a_search_says_why_it_finds_nothing_and_takes_other_bounds(page, failover):
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    page.select_option("#goal", "")
    page.fill("#condition", "1 ==")
    page.click("#find")
    expect(page.locator("#outcome.is-bad")).to_contain_text("condition")
    page.select_option("#goal", "two_leaders")
    page.click("#find")
    expect(page.locator("#outcome")).to_contain_text("not reachable from here within the bounds fault=crash")
    page.fill("#budgets [name=deletions]", "0")
    page.check("#search [value=pause]")
    expect(page.locator("#bounds summary")).to_contain_text("deletions=0 scalings=0 outages=0. Kinds of fault: crash, pause.")
    page.click("#find")
    expect_step(page, 1)
    assert list_reached(page) == ["Hazard: two_leaders"]
    assert "controller-manager-1 has no pending work" in page.inner_text("#ordinary .advice")
    assert "the latest backup lacks that" in page.inner_text("#faults .advice")


@pytest.fixture
def endless_search(monkeypatch):
    """Makes each search run until its connection is closed, and returns the event of that."""
    ended = threading.Event()

    def search_forever(*_):
        try:
            while not ended.wait(0.01):
                yield Progress(1234, 5)
        finally:
            ended.set()

    monkeypatch.setattr(Site, "search", search_forever)
    return ended


def test_a_search_shows_its_progress_until_it_is_cancelled(page, failover, endless_search):
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    page.click("#find")
    expect(page.locator("#outcome")).to_have_text("Searching: 1,234 states, none within 5 steps")
    page.click("#cancel")
    expect(page.locator("#outcome")).to_have_text("The search was cancelled.")
    assert endless_search.wait(TIMEOUT_S)


def test_searching_and_saving_say_that_the_server_has_stopped(page, endless_search, monkeypatch):
    connections = []
    monkeypatch.setattr(PageServer, "verify_request", lambda _, connection, __: connections.append(connection) or True)
    with serve(load("failover")) as server:
        page.goto(f"{server.url}#path=")
        expect_step(page, 0)
        page.click("#find")
        expect(page.locator("#outcome")).to_contain_text("Searching: 1,234 states")
    for connection in connections:  # The exit of the process would close them.
        with suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)
    expect(page.locator("#outcome.is-bad")).to_contain_text("kubeproof does not respond")
    assert not page.is_visible("#cancel")
    page.click("#save")
    expect(page.locator("#error")).to_contain_text("The path was not saved. kubeproof does not respond")
    assert endless_search.wait(TIMEOUT_S)


def test_a_double_click_takes_one_step_but_moves_twice_along_the_path(page, failover):
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    take(page, "creates pod")
    after_one_click = page.url
    page.locator(".choice").first.hover()
    page.mouse.down(click_count=2)
    page.mouse.up(click_count=2)
    assert page.evaluate("location.href") == after_one_click
    take(page, "binds pod")
    page.click("#back")
    expect_step(page, 1)
    page.mouse.down(click_count=2)
    page.mouse.up(click_count=2)
    expect_step(page, 0)


def test_entered_limits_stay_after_a_step_until_the_user_starts_again(page, failover):
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    page.click("#bounds summary")
    page.fill("#budgets [name=delays]", "2")
    take(page, "scheduler-1 crashes")
    assert "faults=0 delays=2" in page.inner_text("#bounds summary")
    page.select_option("#goal", "more_pods")
    page.fill("#budgets [name=deletions]", "0")
    page.click("#find")
    expect(page.locator("#outcome")).to_contain_text("faults=0 delays=2")
    page.click("#home")
    page.click("text=Start stepping")
    expect_step(page, 0)
    assert "faults=1 delays=1" in page.inner_text("#bounds summary")


def test_wrong_settings_are_explained_in_their_form_and_going_back_keeps_the_workload(page, failover):
    page.goto(failover)
    page.check("#settings [value=job]")
    page.click("text=Sizes and options")
    for nodes, replicas, problem in ("0", "1", "size.nodes: expected 1 to"), ("1", "2", "at most the number of nodes"):
        page.fill("#settings [name=nodes]", nodes)
        page.fill("#settings [name=replicas]", replicas)
        page.click("text=Start stepping")
        expect(page.locator("#settings-error")).to_contain_text(problem)
        expect(page.locator("#settings-error")).to_be_in_viewport()
    page.fill("#settings [name=nodes]", "2")
    page.click("text=Start stepping")
    expect_step(page, 0)
    assert "workload job" in page.inner_text("#title")
    page.go_back()
    expect(page.locator("#start")).to_be_visible()
    assert page.is_checked("#settings [value=job]")
    assert not page.is_visible("#settings-error")


def test_the_keys_work_after_a_search_and_its_outcome_ends_with_its_goal(page, failover):
    page.goto(f"{failover}#set=fault=pause&path=")
    expect_step(page, 0)
    for key in "f", "ArrowDown", "Enter":
        page.keyboard.press(key)
    expect_step(page, 1)
    assert page.inner_text("#outcome").startswith("reached in 1 step")
    expect(page.locator("#find")).to_be_focused()
    for key in "f", "ArrowUp":
        page.keyboard.press(key)
    assert (page.input_value("#goal"), page.inner_text("#outcome")) == ("more_pods", "")
    for key in "Escape", "ArrowLeft":
        page.keyboard.press(key)
    expect_step(page, 0)


def test_another_goal_cancels_the_search_for_the_former_one(page, failover, endless_search):
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    page.click("#find")
    expect(page.locator("#outcome")).to_contain_text("Searching: 1,234 states")
    page.select_option("#goal", "two_leaders")
    assert endless_search.wait(TIMEOUT_S)
    assert page.inner_text("#outcome") == ""


def test_the_start_button_is_in_the_window_and_covers_no_setting(page, failover):
    page.goto(failover)
    button = page.locator("text=Start stepping")
    expect(button).to_be_in_viewport(ratio=1)
    fields = page.locator("#fields").bounding_box()
    assert fields["y"] + fields["height"] <= button.bounding_box()["y"]


def test_on_a_phone_the_result_of_a_step_is_in_the_window(page, failover):
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(f"{failover}#path=")
    expect_step(page, 0)
    for words in "creates pod", "scheduler-1 is paused":
        take(page, words)
        expect(page.locator(".last-step")).to_be_in_viewport(ratio=1)
        expect(page.locator("#choices")).to_be_in_viewport()
    expect(page.locator(".reached b")).to_be_in_viewport(ratio=1)


def test_a_bad_address_is_explained(page, failover):
    for place, message in [
        ("path=0.999", "path: step 2: expected the number of a possible step, got 999"),
        ("path=0-0000", "expected a path of this scenario and this version"),
        ("set=nodes=many&path=", "nodes"),
        (f"hazard={HOSTILE}&path=", "<img src=x"),
    ]:
        page.goto(f"{failover}#{place}")
        expect(page.locator("#error")).to_contain_text(message)
        assert not page.is_visible("#stepping")
    with pytest.raises(AssertionError, match="This address cannot be shown"):
        expect_step(page, 0)
    page.click("#error a")
    expect(page.locator("#hazards")).to_be_visible()


def test_raft_has_its_terms_votes_logs_and_messages(page):
    with serve(load("raft-crash")) as server:
        page.goto(f"{server.url}#path=")
        expect_step(page, 0)
        expect(page.locator("#bounds summary")).to_contain_text("terms=2 messages=3.")
        take(page, "member 1 times out")
        assert page.locator(".member .process span").all_inner_texts() == ["candidate", "follower", "follower"]
        assert page.locator(".write b").all_inner_texts() == ["member 1", "member 2", "member 1", "member 3"]
        take(page, "member 2 votes")
        assert page.locator(".member[data-change] dd").all_inner_texts()[:2] == ["1", "member 1"]
        page.click("#run-on")
        expect(page.locator(".entry .is-committed")).to_have_text(["t1"] * 3)


def test_a_workload_from_files_is_named_and_drawn(page):
    with serve(load_input("failover", (), UserInputs([str(EXAMPLES / "chart.yaml")]))) as server:
        page.goto(server.url)
        expect(page.locator("#given")).to_contain_text("Deployment shop with 3 replicas")
        assert page.locator("[name=workload]").count() == 0
        page.uncheck("#settings [value=crash]")
        page.click("text=Start stepping")
        expect_step(page, 0)
        expect(page.locator(".pod-box b")).to_have_text(["shop-1", "shop-2", "shop-3"])


def test_names_in_a_custom_model_stay_text(page, tmp_path):
    source = LOCK.read_text()
    for name in '"server"', '"waiting"', '"acquire"', '"exclusive"', '"No two clients hold the lock."':
        source = source.replace(name, f'{name[:-1]}{HOSTILE}"')
    (tmp_path / "lock.py").write_text(source)
    with import_model(str(tmp_path / "lock.py")) as own, serve(own.make_scenario(settings=["expires=true"])) as server:
        page.goto(f"{server.url}#path=")
        expect_step(page, 0)
        take(page, "acquire")
        assert page.inner_text(".tree[data-change] p") == f"waiting{HOSTILE}"
        for part in "#path", "#choices", "#goal-sentence", ".last-step", ".write":
            assert HOSTILE in page.inner_text(part)
        page.click("#find")
        expect(page.locator(".reached")).to_contain_text(f"exclusive{HOSTILE}")
        assert page.locator("img").count() == 0


@pytest.mark.parametrize(("scheme", "width", "background"), [("light", 380, "255, 255, 255"), ("dark", 1000, "13, 17, 23")])
def test_the_page_follows_the_scheme_and_fits_the_window(page, failover, scheme, width, background):
    page.emulate_media(color_scheme=scheme)
    page.set_viewport_size({"width": width, "height": 800})
    page.goto(failover)
    for link in "#hazards a:has-text('overcommitted_node')", "#home":
        page.locator(link).wait_for()
        expect(page.locator("body:not([aria-busy])")).to_have_css("background-color", f"rgb({background})")
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        page.click(link)
        if link != "#home":
            expect_step(page, 9)
            expect(page.locator(".view")).to_be_visible()


def test_a_member_is_replaced_by_hand_between_faults(page, failover, tmp_path):
    page.goto(failover)
    page.click("text=Start stepping")
    expect_step(page, 0)
    for words in ("starts maintenance", "removes the member etcd-1", "scheduler-1 crashes", "creates the machine cp-4"):
        take(page, words)
    take(page, "adds etcd-4 as a learner")
    assert list_reached(page) == []
    take(page, "cp-2 is lost")
    assert list_reached(page) == ["Hazard: outage"]
    assert [" ".join(text.split()) for text in page.locator(".machine").all_inner_texts()] == [
        "cp-1 API server without etcd etcd-1 is no member",
        "cp-2 lost etcd-2 lost",
        "cp-3 API server etcd-3",
        "cp-4 stopped etcd-4 stopped learner",
    ]
    with page.expect_download() as download:
        page.keyboard.press("s")
    download.value.save_as(tmp_path / "path.ndjson")
    assert "etcd has 1 of 2 voters, which is no majority" in open_run(str(tmp_path / "path.ndjson")).steps[-1].sentence
    take(page, "is restored")
    assert page.locator(".machine").count() == 3


def test_an_older_candidate_deposes_the_leader_of_a_coordinated_election(page):
    with serve(load_input("failover", ["feature_gates=CoordinatedLeaderElection=true"], UserInputs())) as server:
        page.goto(server.url)
        page.click("text=Start stepping")
        expect_step(page, 0)
        for words in ("starts with version 1.33", "pings controller-manager-1", "as preferredHolder"):
            take(page, words)
        assert list_reached(page) == ["Hazard: deposed_leader"]
