"""Models in the user's own Python files: explored like those that ship, and a mistake in one is named with its line."""

import json
import os
import subprocess
import sys
from itertools import count
from pathlib import Path

import pytest

from kubeproof.conformance.explore import asking, known_steps
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.own_model import import_model
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.walk import walk
from tests.blocks import read_block
from tests.commands import run
from tests.timing import TIMEOUT_S

ROOT = Path(__file__).parents[3]
LOCK = ROOT / "docs" / "examples" / "lock.py"
TEXT = LOCK.read_text()
ONCE = How()
STATES = 56
"""With three clients."""


def explored(name: object, *settings: str, how: How = ONCE) -> Result:
    with import_model(str(name)) as own:
        return explore_scenario(str(name), own.make_scenario(settings=settings), Limits(), how)


def written(folder: Path, *changes: tuple[str, str]) -> Path:
    """The tutorial's lock with some changes."""
    text = TEXT
    for old, new in changes:
        assert old in text
        text = text.replace(old, new, 1)
    path = folder / "lock.py"
    path.write_text(text)
    return path


@pytest.fixture(autouse=True)
def _everything_goes_elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def test_the_page_shows_the_example() -> None:
    assert read_block("docs/models.md", "class Lock") == TEXT


def test_the_count_is_that_of_a_plain_search() -> None:
    with import_model(str(LOCK)) as own:
        model = own.make_scenario(settings=["clients=3"]).model()
        seen, waiting = {make_initial_state(model)}, [make_initial_state(model)]
        while waiting:
            reached = {state for _, state in generate_successors(model, waiting.pop())} - seen
            seen |= reached
            waiting += reached
    assert len(seen) == STATES


@pytest.mark.parametrize("how", [How(), How(threads=3), How(exact=True)])
def test_it_is_explored_like_one_that_ships(how: How) -> None:
    sound, broken = explored(LOCK, "clients=3", how=how), explored(LOCK, "expires=true", how=how)
    assert (sound.verdict, sound.details["distinct"], sound.details["complete"]) == (Verdict.HOLDS, STATES, True)
    assert (broken.verdict, broken.property, broken.details["steps"]) == (Verdict.VIOLATED, "exclusive", 7)


def test_the_examples_that_ship_can_be_opened_as_files() -> None:
    result = explored(ROOT / "conformance/systems/examples/two_phase_commit.py", "managers=5")
    assert (result.verdict, result.details["distinct"]) == (Verdict.HOLDS, 8832)


def test_a_counterexample_happens_again_with_the_file_only(tmp_path: Path) -> None:
    run = str(explored(LOCK, "expires=true").details["counterexample"])
    assert replay(run, Limits(), model=str(LOCK)).verdict is Verdict.HOLDS
    alone = replay(run, Limits())
    assert alone.verdict is Verdict.INVALID
    assert "expected --model with the user's file" in alone.message
    fixed = written(tmp_path, ("if self.expires and", "if False and"))
    assert replay(run, Limits(), model=str(fixed)).verdict is not Verdict.HOLDS
    other = written(tmp_path, ("def model(", "def other("))
    assert "expected the model of the Run, lock.py:model" in replay(run, Limits(), model=f"{other}:other").message


def test_the_id_stands_for_an_empty_sentence(tmp_path: Path) -> None:
    path = written(tmp_path, ('"No two clients hold the lock."', '""'), ('"A client holds the lock."', '" "'))
    with import_model(str(path)) as own:
        model = own.build()
    assert [claim.sentence for claim in (*model.always, *model.sometimes)] == ["exclusive", "held"]


def test_walks_find_the_bug_too() -> None:
    with import_model(str(LOCK)) as own:
        result = walk("lock", own.make_scenario(settings=["expires=true"]), 1000, 1, Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "exclusive")


# ---- what is kept between runs


@pytest.fixture
def _every_step_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_steps, "WORTH_KEEPING", 1)


@pytest.mark.usefixtures("_every_step_is_kept")
def test_kept_steps_are_those_of_the_file_as_it_is_now(tmp_path: Path) -> None:
    rules = tmp_path / "rules.py"
    rules.write_text("from typing import NamedTuple\nclass Grant(NamedTuple):\n    by: int = 0\nGRANTED = Grant()\n")
    granted = ('"granted"', "GRANTED"), ("SERVER = 0", "from rules import GRANTED\n\nSERVER = 0")
    path = written(tmp_path, *granted)
    keeping = How(keeps_own_steps=True)
    first, again = explored(path, how=keeping), explored(path, how=keeping)
    assert first.details["local_steps"] != 0
    assert again.details["local_steps"] == 0
    assert first.details["distinct"] == again.details["distinct"]
    rules.write_text(rules.read_text().replace("by: int = 0", "by: int = 1"))
    assert explored(path, how=keeping).details["local_steps"] != 0
    written(tmp_path, *granted, ('if self.expires and state == "taken"', 'if state == "taken"'))
    assert explored(path, how=keeping).verdict is Verdict.VIOLATED


def test_a_search_is_resumed_unless_the_file_has_changed(tmp_path: Path) -> None:
    class Stop(Exception): ...

    def stop(_exploration: object) -> None:
        if next(levels) == 5:
            raise Stop

    levels = count()
    path = written(tmp_path, ("(event.name, component)", "Request(event.name, component)"), REQUEST)
    with pytest.raises(Stop):
        explored(path, "clients=3", how=How(checkpoint=tmp_path / "saved", checkpoint_every_s=0, progress=stop))
    saving = How(checkpoint=tmp_path / "saved")
    path.write_text(path.read_text() + "\n# another file\n")
    with pytest.raises(InvalidInput, match="not that of another one"):
        explored(path, "clients=3", how=saving)
    path.write_text(path.read_text().removesuffix("\n# another file\n"))
    result = explored(path, "clients=3", how=saving)
    assert (result.details["resumed"], result.details["distinct"]) == (True, STATES)


REQUEST = (
    "SERVER = 0",
    "from typing import NamedTuple\n\n\nclass Request(NamedTuple):\n    name: str\n    client: int\n\n\nSERVER = 0",
)


def test_each_file_has_its_own_helpers(tmp_path: Path) -> None:
    for name, limit in (("one", 1), ("two", 2)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "limits.py").write_text(f"CLIENTS = {limit}\n")
        written(tmp_path / name, ("SERVER = 0", "from limits import CLIENTS\n\nSERVER = 0"), ("clients=2", "clients=CLIENTS"))
    found = [explored(tmp_path / name / "lock.py").details["distinct"] for name in ("one", "two", "one")]
    assert found[0] == found[2] != found[1]
    assert "limits" not in sys.modules


# ---- mistakes

NO_COMMA = 'always=(Property("exclusive", "No two clients hold the lock.", exclusive, 2),)'


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("SERVER = 0", "SERVER = 0 0", ":3: expected Python: invalid syntax"),
        ("SERVER = 0", "SERVER = 1 / 0", ":3: ZeroDivisionError: division by zero"),
        ("SERVER = 0", "import nowhere", ":3: ModuleNotFoundError: No module named 'nowhere'"),
        ("SERVER = 0", "raise SystemExit(0)", ":3: SystemExit: 0"),
        ("def model(", "def modle(", ": expected a function model, which returns a Model, did you mean modle?"),
        ("clients=2,", "clients,", "expected a default value for the argument clients"),
        ("return Model(", "return dict(", "TypeError: dict expected at most 1 argument, got 2"),
        ("return Model(", "return str or Model(", ": model: expected a Model, got <class 'str'>"),
        ("Lock(clients, expires)", "Lock(clients)", "TypeError: "),
        (
            NO_COMMA,
            NO_COMMA.replace("),)", "))"),
            ": model: always: expected a tuple of Property, such as (Property(...),), got ",
        ),
        ('return Step("free")', "return Step(state)", ":23: server, event expire: NameError: name 'state' is not defined"),
        ('return Step("holding")', "return Step(1 / 0)", ":29: client 1, receive granted: ZeroDivisionError: division by zero"),
        ('return Step("holding")', 'return "holding"', ": client 1, receive granted: expected a Step or None, got 'holding'"),
        ('return Step("holding")', 'return Step(["holding"])', ": client 1, receive granted: expected a state that is hashable"),
        ('return Step("holding")', "return Step(object())", "expected a state that is equal to its copy"),
        ('return Step("holding")', "return Step(lambda: 0)", "expected a state that is hashable and can be pickled"),
        ('return Step("holding")', "return Step(next(COUNT))", "expected the same step each time, got "),
        ("(request,)", "(request)", ": client 1, event acquire: expected a tuple of Message in sends"),
        ("Message(SERVER,", "Message(7,", ": client 1, event acquire: expected a message to a component from 0 to 2, got 7"),
        ('Event("acquire")', '"acquire"', ": client 1, events: expected an Event, got 'acquire'"),
        ('Event("acquire")', 'Event("acquire", None, "tries")', "event acquire costs 'tries', and the model has no budget"),
        ('return ("free", *', "return (*(), *", ": initial: expected a state for each of the 3 names, got 2"),
        ('one == other == "holding"', "one.holds", "AttributeError: 'str' object has no attribute 'holds'"),
    ],
)
@pytest.mark.parametrize("threads", [1, 2])
def test_a_mistake_is_named_with_its_place(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, old: str, new: str, problem: str, threads: int
) -> None:
    monkeypatch.setattr(asking, "PARALLEL_FROM_S", 0)  # other processes take steps, too
    monkeypatch.setattr(asking, "FORK_AFTER_S", 0)
    path = written(tmp_path, (old, new), ("class Lock", "COUNT = __import__('itertools').count()\n\n\nclass Lock"))
    with pytest.raises(InvalidInput) as rejected:
        explored(path, "expires=true", how=How(threads=threads))
    message = str(rejected.value)
    assert message.startswith(str(path))
    assert problem in message
    assert "\n" not in message


def test_a_mistake_in_a_helper_is_named_there(tmp_path: Path) -> None:
    path = written(tmp_path, ("SERVER = 0", "from rules import GRANTED\n\nSERVER = 0"))
    for text, problem in (("x = 1\nGRANTED = 1 / 0\n", ":2: ZeroDivisionError"), ("\n\nGRANTED =\n", ":3: expected Python")):
        (tmp_path / "rules.py").write_text(text)
        with pytest.raises(InvalidInput) as rejected:
            explored(path)
        assert str(rejected.value).startswith(f"{tmp_path / 'rules.py'}{problem}")


@pytest.mark.parametrize("name", ["lock", "lock.yaml", "lock.py:", ":model", "", "/nonexistent/lock.py", "."])
def test_what_is_no_python_file_is_rejected(name: str) -> None:
    with pytest.raises(InvalidInput):
        explored(name)


def test_a_scenario_file_cannot_name_one(tmp_path: Path) -> None:
    witness = tmp_path / "imported"
    path = tmp_path / "evil.py"
    path.write_text(f"open({str(witness)!r}, 'w')\n")
    (tmp_path / "own.yaml").write_text(f"system: {path}:model\nexpected: holds\n")
    done = kubeproof("explore", str(tmp_path / "own.yaml"))
    assert done.returncode == 3
    assert not witness.exists()


# ---- as users call it


def kubeproof(*arguments: str) -> subprocess.CompletedProcess[str]:
    program = Path(sys.executable).with_name("kubeproof")
    return subprocess.run([program, *arguments], env=os.environ, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)


def test_several_are_explored_and_none_hides_another(tmp_path: Path) -> None:
    noisy = written(tmp_path, ("SERVER = 0", "SERVER = 0\nprint('hello')"))
    models = [str(LOCK), f"{LOCK}:exclusive", str(noisy)]
    done = kubeproof("explore", "--json", "register", *[word for model in models for word in ("--model", model)])
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert [answer["subject"] for answer in answers] == ["register", *models]
    assert [answer["verdict"] for answer in answers] == ["holds", "holds", "invalid", "holds"]
    assert (done.returncode, "hello" in done.stderr) == (3, True)


@pytest.mark.parametrize(
    "arguments", [("--node", "reference"), ("--checkpoint", "x", "register"), ("--walks", "3", "--exact")], ids=" ".join
)
def test_wrong_calls_are_rejected(arguments: tuple[str, ...]) -> None:
    done = kubeproof("explore", "--model", str(LOCK), *arguments)
    assert done.returncode == 3
    assert "expected" in done.stderr


@pytest.mark.parametrize("argument", [0, (1, "write")])
def test_a_counterexample_shows_the_argument_of_an_event(tmp_path, argument):
    path = written(tmp_path, ('Event("acquire")', f'Event("acquire", {argument})'))
    done = run(["explore", "--model", str(path), "--set", "expires=true"], tmp_path)
    assert f"client 1: acquire {argument} -> waiting" in done.stdout
