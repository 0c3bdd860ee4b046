"""The state machine of a specification finds planted bugs of an implementation, and passes a right one."""

from pathlib import Path

import hypothesis
import pytest

from kubeproof.conformance.library.lockstep import Deviation
from kubeproof.conformance.library.spec_machine import run_machine, spec_machine
from kubeproof.conformance.run.results.result import InvalidInput

FENCING = Path(__file__).parents[3] / "docs/examples/fencing.py"


class Right:
    def __init__(self):
        self.issued = 0
        self.highest = 0

    def acquire(self, _client, _token):
        self.issued += 1

    def write(self, _client, token):
        if token < self.highest:
            return False
        self.highest = token
        return True

    def compact(self):
        pass


class Observed(Right):
    def read_state(self):
        return {"issued": self.issued, "highest": self.highest}


class Forgets(Right):
    def compact(self):
        self.highest = 0


class ForgetsVisibly(Forgets, Observed):
    pass


class WritesOnce(Right):
    def write(self, client, token):
        return token != self.highest and super().write(client, token)


class ChangesWhenRefusing(Observed):
    def write(self, client, token):
        is_accepted = super().write(client, token)
        self.highest = token
        return is_accepted


class Crashes(Right):
    def compact(self):
        return bool(1 / (2 - self.issued))


def drive(driver, examples=30, steps=50, **options):
    machine = spec_machine(FENCING, driver, **{"refuses": "not_stale"} | options)
    machine.TestCase.settings = hypothesis.settings(
        machine.TestCase.settings, max_examples=examples, stateful_step_count=steps, derandomize=True, database=None
    )
    run_machine(machine)
    return machine


def list_calls(text):
    return [line.strip().removeprefix("driver.").partition("(")[0] for line in text.splitlines() if "driver." in line]


def test_a_right_implementation_passes_and_meets_every_attempt():
    assert set(map(str, drive(Observed).tried)) == {"acquire", "write", "compact", "write.not_stale"}


@pytest.mark.parametrize(
    ("driver", "says", "calls"),
    [
        (Forgets, "takes a step that fencing forbids: guard not_stale", "acquire acquire write compact write"),
        (ForgetsVisibly, "state differs.*highest", "acquire write compact"),
        (WritesOnce, "refuses a step that fencing allows", "acquire write write"),
        (ChangesWhenRefusing, "state differs.*highest", "acquire acquire write write"),
    ],
)
def test_a_planted_bug_is_found_with_a_shortest_run(driver, says, calls):
    with pytest.raises(Deviation, match=says) as raised:
        drive(driver, examples=500, steps=15)  # The first failure ends the search, and a short run shrinks sooner.
    assert sorted(list_calls(str(raised.value))) == sorted(calls.split())


def test_an_exception_of_the_driver_gets_the_calls():
    with pytest.raises(ZeroDivisionError) as raised:
        drive(Crashes)
    assert list_calls(raised.value.__notes__[0]) == ["acquire", "acquire", "compact"]


def test_a_missing_check_shows_only_with_refuses():
    assert drive(Forgets, examples=10, refuses=()).tried.total() > 0


def test_a_driver_gets_its_instance_and_is_closed():
    events = []

    class Managed(Right):
        def __init__(self, client, issued):
            super().__init__()
            events.append((client, issued))

        def __enter__(self):
            return self

        def __exit__(self, *_):
            events.append("closed")

    drive(Managed, examples=5, settings={"client": ["a", "b"]}, refuses=())
    assert events == [(["a", "b"], 0), "closed"] * 5


def test_what_no_run_has_tried_is_named():
    with pytest.warns(UserWarning, match=r"has tried write\.not_stale"):
        drive(Right, examples=5, settings={"token": 2})


@pytest.mark.parametrize(
    ("driver", "options", "says"),
    [
        (Right, {"refuses": "not_stail"}, "not_stale"),
        (Right, {"omit": "compakt"}, "compact"),
        (Right, {"settings": {"clients": 2}}, "client"),
        (Right, {"omit": ["acquire", "compact"]}, "no step is enabled"),
        (Right, {"omit": ["acquire", "write", "compact"]}, "expected some action"),
        (object, {}, "expected a method acquire"),
        (type("Wordy", (Right,), {"compact": lambda _: "no"}), {}, "False for a refusal, got 'no'"),
        (type("Misspelt", (Right,), {"read_state": lambda _: {"isued": 0}}), {}, "read_state.*issued"),
    ],
)
def test_a_mistake_in_the_test_is_invalid_input(driver, options, says):
    with pytest.raises(InvalidInput, match=says):
        drive(driver, examples=5, **options)
