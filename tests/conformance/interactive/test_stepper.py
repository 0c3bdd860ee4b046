"""Stepping through any model by hand: moving, addresses, searches and saved paths."""

import json
import random
from pathlib import Path

import msgspec
import pytest

import kubeproof
from kubeproof.conformance.explore import plain
from kubeproof.conformance.interactive.screen import Progress, Screen
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import QUICK, list_shipped, load
from tests.commands import run

COSTLY = ("monitored", "scripted", "raft-as", "cluster", "failover", "etcd")
COUNTER = """
from typing import NamedTuple
from kubeproof import Event, Message, Model, Property, Recoverable, Step
from kubeproof.conformance.explore.system import Narrated

class Sender(NamedTuple):
    sent: int = 0
    is_broken: bool = False

class Counter:
    def __init__(self, most):
        self.most = most

    def initial(self):
        return Sender(), frozenset()

    def events(self, component, state):
        if component == 0 and not state.is_broken:
            yield Event("send", costs="sends")
            yield Event("break", costs="breaks")

    def step(self, component, state, event):
        if event.name == "break":
            return Step(state._replace(is_broken=True))
        if state.sent >= self.most:
            return Step(state, beyond="most")
        return Step(state._replace(sent=state.sent + 1), (Message(1, state.sent + 1),))

    def receive(self, component, state, message):
        return Step(state | {message.body})

def model(most=3, sends=3, breaks=0):
    in_order = lambda sender, got: got == frozenset(range(1, len(got) + 1))
    return Model(
        Counter(most), ("sender", "receiver"), messages_max=2, budgets={"sends": sends, "breaks": breaks}, bounds={"most": most},
        observable=(Property("reordered", "A message overtakes another.", in_order, None),),
        always=(Property("few", "At most four arrive.", lambda sender, got: len(got) < 5, None),),
        recoverable=(Recoverable("arrives", "A message can arrive.", lambda sender, got: bool(got)),),
        may_end=lambda sender, got: not sender.is_broken,
        faults=("break",),
    )

def fixed():
    return Model(Counter(1), ("sender", "receiver"), budgets={"sends": None, "breaks": 0}, bounds={"most": 1},
        narrate=lambda path: [Narrated("one", f"step {number}: {action.name}") for number, (_, action) in enumerate(path, 1)])
"""


@pytest.fixture
def model_file(tmp_path):
    (tmp_path / "counter.py").write_text(COUNTER)
    return str(tmp_path / "counter.py")


@pytest.fixture
def start(model_file):
    with kubeproof.step_model(model_file) as position:
        yield position


def take_all(position, *words):
    for text in words:
        position = position.take(text)
    return position


def list_sentences(position):
    return [choice.sentence for choice in position.choices]


def list_reached(position):
    return [goal.id for goal in position.reached]


def test_one_can_go_back_and_branch(start):
    sent = take_all(start, "send", "send")
    assert list_sentences(sent) == ["sender: send", "sender: break", "receiver receives 1", "receiver receives 2"]
    assert list_reached(sent.take("receives 2")) == ["reordered"]
    assert list_reached(sent.take("receives 2").back().take("receives 1")) == []
    assert sent.back(5) is start
    assert sent.take(3) is sent.take(sent.choices[3]) is start.open(sent.choices[3].address)


@pytest.mark.parametrize("choice", [7, -1, "receives", "nothing of the kind"])
def test_a_choice_must_name_one_step(start, choice):
    with pytest.raises(InvalidInput, match="choice: expected"):
        take_all(start, "send", "send").take(choice)


def test_faults_are_apart(start):
    screen = start.make_screen()
    assert [(actor.name, [step.headline for step in actor.steps]) for actor in screen.actors] == [("sender", ["sender: send"])]
    assert [step.headline for actor in screen.faults for step in actor.steps] == ["sender: break"]
    assert msgspec.json.decode(msgspec.json.encode(screen), type=Screen) == screen


def test_no_bound_hides_a_step(start):
    position = take_all(start, *["send"] * 5)
    screen = position.make_screen()
    assert (len(screen.view.messages), screen.hidden, screen.budgets) == (5, [], {"sends": 0, "breaks": 0})
    assert position.choices[0].beyond == ["sends", "messages_max"]
    assert start.choices[0].beyond == []


def test_a_bound_that_is_no_size_is_named(model_file):
    with kubeproof.step_model(f"{model_file}:fixed") as start:
        assert start.make_screen().hidden == []
        assert start.take("send").make_screen().hidden == ["most"]
        assert list_sentences(start.take("send")) == ["step 2: break", "step 2: receive"]


def test_the_tree_marks_what_has_changed(start):
    view = take_all(start, "send", "send", "receives 1").view
    sender, receiver = view.components
    assert (sender.change, receiver.change) == ("", "changed")
    assert [(message.summary, message.change) for message in view.messages] == [("2", ""), ("1", "removed")]
    fields = start.take("send").view.components[0].children
    assert [(field.name, field.before, field.value, field.change) for field in fields] == [
        ("sent", "0", "1", "changed"),
        ("is_broken", "", "false", ""),
    ]


def test_running_on_delivers_and_takes_no_fault(start):
    sent = take_all(start, "send", "send")
    rest = sent.run_on()
    assert [step.headline for step in rest.steps[2:]] == ["receiver receives 1", "receiver receives 2"]
    assert (sent.make_screen().is_converged, rest.make_screen().is_converged) == (False, True)


def test_an_address_is_validated(start):
    position = take_all(start, "send", "send", "receives 2")
    text, checksum = position.address.split("-")
    assert text == "0.0.3"
    assert start.open(text) is position
    for wrong in (
        f"0.0.1-{checksum}",
        "0.0.4",
        "0..1",
        "01",
        "-",
        "0.x",
        "\N{FULLWIDTH DIGIT ONE}",
        "9" * 5000,
        "0." * 1000 + "0",
    ):
        with pytest.raises(InvalidInput, match=r"^path: .{10,250}$"):
            start.open(wrong)


def test_a_search_starts_here(start):
    assert start.find("reordered").steps == 3
    found = take_all(start, "send", "send").find("reordered")
    assert (found.outcome, found.steps, found.position.steps[-1].headline) == ("found", 1, "receiver receives 2")
    assert found.position.find("reordered").steps == 0


def test_a_search_has_what_is_left_of_the_budgets(start):
    position = take_all(start, "send", "receives 1", "send", "receives 2")
    found = position.find("reordered")
    assert (found.outcome, found.position, found.states) == ("unreachable", None, 3)
    assert "most=3 messages_max=2 sends=1 breaks=0" in found.message
    assert start.find("deadlock").outcome == "unreachable"
    assert start.find("deadlock", budgets={"breaks": 1}).steps == 1


def test_each_bound_that_has_dropped_a_step_is_named(model_file):
    with kubeproof.step_model(model_file, most=0) as start:
        found = start.find("reordered")
    assert found.outcome == "unreachable"
    assert "most=0" in found.message


def test_a_search_goes_on_from_beyond_the_bounds(start):
    found = take_all(start, *["send"] * 5).find("few")
    assert (found.steps, found.bounds["messages_max"]) == (5, 5)


def test_a_state_that_cannot_recover_is_found(start):
    assert start.find("arrives").outcome == "unreachable"
    assert [step.headline for step in start.find("arrives", budgets={"breaks": 1}).position.steps] == ["sender: break"]


def test_a_condition_reads_the_tree(start):
    assert start.find(condition='state.sender.sent == 3 && 3 in state["receiver"]').steps == 5
    assert start.find(condition='messages.exists(m, m.to == "receiver" && m.body == 2)').steps == 2
    assert start.find(condition=start.stepper.condition_example).steps == 1
    assert start.find(condition="state.sender.sent == 4").outcome == "unreachable"


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ({"condition": "state.sender.sent"}, "expected true or false"),
        ({"condition": "state.nobody.sent == 1"}, "no such key"),
        ({"condition": "pods == 1"}, "a condition reads state, messages"),
        ({"condition": "1 +"}, "condition: "),
        ({"goal": "reordred"}, "reordered"),
        ({}, "expected either"),
        ({"goal": "few", "budgets": {"faults": 1}}, "budgets: faults"),
        ({"goal": "few", "budgets": {"sends": -1}}, "expected a number from 0"),
    ],
)
def test_a_wrong_search_gets_one_line(start, arguments, problem):
    with pytest.raises(InvalidInput, match=problem) as raised:
        start.find(**arguments)
    assert "\n" not in str(raised.value)


def test_a_search_that_is_stopped_decides_nothing():
    start = kubeproof.step("two-phase-commit")
    reports = []
    cancelled = start.find(condition="false", progress=reports.append, is_cancelled=lambda: len(reports) == 3)
    assert (cancelled.outcome, cancelled.states) == ("cancelled", reports[-1].states)
    assert reports[0] == Progress(1, 0)
    limited = start.find(condition="false", states_max=50)
    assert limited.outcome == "limit"
    assert "not reachable" not in limited.message + cancelled.message


@pytest.mark.parametrize(
    "name", ["two-phase-commit", "register-two-servers", pytest.param("backup-compaction", marks=pytest.mark.slow)]
)
def test_a_search_sees_the_states_of_the_plain_semantics(name):
    scenario = load(name).shrink_to_smallest()
    model = scenario.model()
    states = [plain.make_initial_state(model)]
    seen = {*states}
    for state in states:
        new = [after for _, after in plain.generate_successors(model, state) if after not in seen]
        states += dict.fromkeys(new)
        seen.update(new)
    found = Stepper(scenario).start.find(condition="false")
    assert (found.outcome, found.states) == ("unreachable", len(seen))


def test_a_saved_path_recurs_with_and_without_a_hazard(start, model_file, tmp_path):
    harmless = take_all(start, *["send"] * 4)
    harmless.save(tmp_path / "harmless.ndjson")
    harmless.take("receives 4").save(tmp_path / "hazard.ndjson")
    replayed = run(["replay", "harmless.ndjson", "hazard.ndjson", "--model", model_file, "--json"], tmp_path)
    first, second = map(json.loads, replayed.stdout.splitlines())
    assert (first["verdict"], first["steps"], first.get("reproduced")) == ("holds", 4, None)
    assert (second["verdict"], second["reproduced"]["property"]) == ("holds", "reordered")
    with kubeproof.step_model(model_file, tmp_path / "harmless.ndjson") as opened:
        assert opened.address == harmless.address


def test_a_saved_hazard_must_recur(start, model_file, tmp_path):
    take_all(start, "send", "send", "receives 2").save(tmp_path / "hazard.ndjson")
    (tmp_path / "counter.py").write_text(COUNTER.replace("got == frozenset(range(1, len(got) + 1))", "True"))
    replayed = run(["replay", str(tmp_path / "hazard.ndjson"), "--model", model_file])
    assert replayed.returncode == 1
    assert "the saved violation no longer occurs" in replayed.stdout


def test_an_exception_of_the_block_is_not_the_models(model_file):
    with pytest.raises(ZeroDivisionError), kubeproof.step_model(model_file):
        _ = 1 / 0


def test_raft_shows_terms_votes_logs_and_messages():
    candidate = kubeproof.step("raft-crash").take("member 1 times out")
    view = candidate.take("member 2 votes").view
    assert [(member.role, member.term, member.vote, member.change) for member in view.members] == [
        ("candidate", 1, "member 1", ""),
        ("follower", 1, "member 1", "changed"),
        ("follower", 0, "", ""),
    ]
    assert {(message.sender, message.receiver, message.summary, message.change) for message in view.messages} == {
        ("member 1", "member 2", "a vote request for term 1", "removed"),
        ("member 1", "member 3", "a vote request for term 1", ""),
        ("member 2", "member 1", "a vote for term 1", "added"),
    }
    members = candidate.run_on().view.members
    assert [(member.leader, member.commit) for member in members] == [("member 1", 1)] * 3
    assert [(entry.index, entry.term, entry.is_committed) for entry in members[2].log] == [(1, 1, True)]


def test_raft_says_that_an_entry_is_appended_and_overwritten():
    elected = kubeproof.step("raft-crash").take("member 1 times out").run_on()
    proposed = elected.take("member 1 is cut off").take("member 1 receives a proposal")
    assert proposed.steps[-1].headline.endswith("appends it as entry 2")
    assert proposed.run_on().address == proposed.address  # The partition does not heal by itself.
    replaced = proposed.take("member 2 times out").run_on().take("member 1 reconnects").take("member 2 sends heartbeats").run_on()
    assert sum("overwrites its log from entry 2" in step.headline for step in replaced.steps) == 1


def test_raft_has_no_last_term_and_loses_messages():
    position = take_all(kubeproof.step("raft-crash"), *["member 1 times out"] * 4)
    assert position.view.members[0].term == 4
    dropped = position.take("the network drops a vote request for term 4 from member 1 to member 2")
    assert dropped.steps[-1].is_fault
    assert [message.change for message in dropped.view.messages].count("removed") == 1


def test_etcd_has_sentences():
    position = kubeproof.step("etcd-crash-three").take("member 1 receives a put").run_on()
    headlines = [step.headline for step in position.steps]
    assert headlines[0] == "member 1 receives a put from a client"
    assert sum(headline.endswith("acknowledges a put at revision 2") for headline in headlines) == 1
    assert [member.notes for member in position.view.members] == [["store at revision 2"]] * 3


@pytest.mark.parametrize(("name", "violated"), [("failover", "more_pods"), ("raft", None)])
def test_a_path_that_an_earlier_version_has_saved_happens_again(name, violated):
    """Its numbers depend on the order of moves, which therefore must not change."""
    path = Path(__file__).parent / "saved" / f"{name}.ndjson"
    assert kubeproof.replay(path).verdict is Verdict.HOLDS
    assert violated is None or violated in list_reached(kubeproof.step(path))


def select_one_scenario_per_system():
    paths = {}
    for path in list_shipped(QUICK):
        lines = path.read_text().splitlines()
        paths.setdefault(next(line for line in lines if line.startswith("system:")), path.stem)
    del paths["system: sweep"]  # It runs as a whole.
    return [pytest.param(name, marks=pytest.mark.slow if name.startswith(COSTLY) else ()) for name in paths.values()]


@pytest.mark.parametrize("name", select_one_scenario_per_system())
def test_each_system_can_be_stepped_saved_and_replayed(name, tmp_path):
    position = kubeproof.step(name)
    chance = random.Random(1)
    while position.depth < 8 and position.choices:
        assert len({*list_sentences(position)}) == len(position.choices)
        assert not any("\n" in sentence for sentence in list_sentences(position))
        position = position.take(chance.choice(position.choices))
    assert len(position.list_frames()) == position.depth + 1
    assert position.find(condition=position.stepper.condition_example, states_max=1).outcome
    position.save(tmp_path / "path.ndjson")
    assert kubeproof.replay(tmp_path / "path.ndjson").verdict is Verdict.HOLDS


@pytest.mark.parametrize("name", ["raft-crash", "lease-checkpoint", "election-drain"])
def test_each_path_of_the_search_can_be_taken_by_hand(name):
    start = kubeproof.step(name)
    model = load(name).model()
    chance = random.Random(2)
    states = [plain.make_initial_state(model)]
    while len(states) < 12 and (successors := [*plain.generate_successors(model, states[-1])]):
        states.append(chance.choice(successors)[1])
    position = start.follow(model, states)
    assert position.depth == len(states) - 1
    assert "s" not in position.address
