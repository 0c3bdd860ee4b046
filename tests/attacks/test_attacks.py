"""No disturbance of a command makes a violated input hold. README.md of the tests says how to run more examples."""

import os
import shlex
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pytest
from hypothesis import Phase, event, given, note, seed, settings
from hypothesis import strategies as st

from kubeproof.conformance.cli import output
from kubeproof.conformance.cli.main import GROUPS
from kubeproof.conformance.run.results.verdict import Verdict
from tests.attacks import sabotage
from tests.attacks.inputs import INPUTS, Addition, Input
from tests.commands import run
from tests.sampling import sample

EXAMPLES = int(os.environ.get("KUBEPROOF_ATTACKS", "3"))
SEED = int(os.environ.get("KUBEPROOF_ATTACK_SEED", "1"))
HOLDS = 0
VIOLATED = 1
INTERNAL_ERROR = 4
ERRORS = KeyError, IndexError, TypeError, AttributeError, AssertionError, ZeroDivisionError
LIMITS = Addition("--memory-limit NUMBER00"), Addition("--time-limit 0.NUMBER")
WITHOUT_VERDICT = {"adapters", "doctor", "envtest", "export", "help", "init", "record", "recorder", "show", "spec"}
"""`serve` has none of its own either: it runs `check`."""


class Target(NamedTuple):
    input: Input
    census: sabotage.Census


def execute(input_, attack=None):
    """Run a command in a new folder. Return what it has done, and whether the attack has taken place."""
    with TemporaryDirectory() as folder:
        for name, text in input_.files.items():
            Path(folder, name).write_text(text)
        mark = Path(folder, ".attacked")
        patches = [sabotage.forget_earlier_work, *input_.patches]
        if attack:
            patches.append(partial(attack, mark=mark))
        arguments = shlex.split(input_.command)
        if input_.component:
            arguments += ["--", *input_.component]
        return run(arguments, Path(folder), {**os.environ, "TMPDIR": folder}, patches=patches), mark.exists()


def draw_exception(target, random):
    function = random.choice(target.census.functions)
    first = random.choice([0, 0, 0, 1, random.randrange(20)])
    calls = range(first, first + random.choice([1, 10**9]))
    return target.input, partial(sabotage.raise_in, function, random.choice(ERRORS), calls)


def draw_killed_worker(target, random):
    return target.input, partial(sabotage.kill_worker_in, random.choice(target.census.in_workers))


def draw_expiry(target, random):
    return target.input, partial(sabotage.expire_limit, random.randrange(target.census.limit_checks))


def draw_addition(target, random):
    text, file = random.choice([*target.input.additions, *LIMITS])
    # A name that starts like that of the wrong object would pass a careless comparison.
    name = random.choice(["api-", "web-", "a-1", "other-"]) + str(random.randrange(100))
    text = text.replace("NAME", name).replace("NUMBER", str(random.randrange(2, 900)))
    note(f"added to {file or 'the options'}: {text}")
    return target.input.add(text, file), None


def list_attacks(target):
    """Return the functions that draw an attack. Exceptions have by far the most cases, so they get the most draws."""
    attacks = [draw_exception] * 3
    if target.census.in_workers:
        attacks.append(draw_killed_worker)
    if target.census.limit_checks:
        attacks.append(draw_expiry)
    attacks.append(draw_addition)
    return attacks


@pytest.fixture(scope="module", params=sample(INPUTS, INPUTS.keys() - {"conform_apiserver", "conform_scheduler"}))
def target(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp(request.param)
    with ExitStack() as servers:
        input_ = INPUTS[request.param](folder, servers)
        input_ = input_.add("--time-limit 3600")
        done, _ = execute(input_._replace(patches=(*input_.patches, partial(sabotage.take_census, folder / "census"))))
        assert done.returncode == VIOLATED, done.stdout + done.stderr
        yield Target(input_, sabotage.read_census(folder / "census"))


@seed(SEED)
@settings(max_examples=EXAMPLES, database=None, phases=[Phase.generate])
@given(number=st.integers(0, 2**64))
def test_no_attack_makes_a_violated_input_hold(target, request, number):
    random = Random(f"{request.node.callspec.id} {number}")  # Hypothesis' own draws would favour the first functions.
    draw = random.choice(list_attacks(target))
    input_, attack = draw(target, random)
    note(attack)
    done, has_happened = execute(input_, attack)
    event(draw.__name__, f"exit code {done.returncode}" if has_happened or not attack else "has not happened")
    if draw is draw_exception and has_happened and done.returncode != INTERNAL_ERROR:
        event(f"exit code {done.returncode} after {attack.args[1].__name__}", ".".join(attack.args[0]))
    assert done.returncode != HOLDS, done.stdout


def test_each_command_with_a_verdict_is_attacked():
    for command in set().union(*GROUPS.values()) - WITHOUT_VERDICT - {"serve"}:
        assert any(name.startswith(command) for name in INPUTS), command


def ignore_gaps():
    """Plant the mistake that the attacks look for."""
    run_job = output.Job.run

    def run_carelessly(job, limits):
        result = run_job(job, limits)
        return replace(result, verdict=Verdict.HOLDS, gaps=()) if result.verdict is Verdict.UNKNOWN else result

    output.Job.run = run_carelessly


@pytest.mark.parametrize(
    "attack",
    [
        partial(sabotage.raise_in, sabotage.Function("kubeproof.conformance.check.check", "check_file"), KeyError, [0]),
        partial(sabotage.expire_limit, 0),
    ],
    ids=["exception", "limit"],
)
def test_an_attack_reveals_an_ignored_gap(attack):
    careless = INPUTS["check_raft"]().add("--time-limit 3600")._replace(patches=(ignore_gaps,))
    assert execute(careless)[0].returncode == VIOLATED
    assert execute(careless, attack)[0].returncode == HOLDS
