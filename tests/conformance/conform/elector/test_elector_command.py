"""`kubeproof conform elector` with real processes, over TLS and in real time. The commands mostly wait, so they overlap."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

import pytest

import kubeproof
from tests.commands import run
from tests.recorded import EXTERNAL, skip_without
from tests.sampling import sample

PLANTED = (sys.executable, str(Path(__file__).with_name("planted.py")))
TRIALS = EXTERNAL / "trials/electors"
QUICK = ("--lease", "3", "--renew", "2", "--retry", "1")
OWN = {
    "": ("partition-silent|pause-sigterm|renew-.*-errors|takeover-.*-late-request", []),
    "config-map": ("partition-refused|lock-empty", []),
    "no-timeout": ("partition-silent", ["no_deadline"]),
    "remote-clock": ("rival-clock-behind", ["renew_time_trusted"]),
    "own-duration": ("rival-longer-lease", ["own_duration"]),
    "no-version": ("takeover-patch-late-request", ["write_without_version"]),
    "needs-fields": ("lock-empty", ["fields_required"]),
    "stale-release": ("pause-sigterm", ["stale_release"]),
}
"""For the traits of planted.py, which the recorded trials have too: the tests to run, and the causes to find."""
FOREIGN = ["none", "no-timeout", "remote-clock", "own-duration", "no-version", "needs-fields", "stale-release"]
OWN_IN_CI = ["", "no-timeout", "stale-release"]
"""These need real connections and signals. test_campaigns.py has all traits, in virtual time."""
FOREIGN_IN_CI = ["remote-clock"]


def conform(*arguments):
    done = run(["conform", "elector", "--json", *arguments])
    return json.loads(done.stdout), done


@pytest.fixture(scope="module")
def start():
    """Return a function that starts a command once, and returns its future. Those of CI are already running."""
    commands = {("own", traits): (only, *PLANTED, traits) for traits, (only, _) in OWN.items()}
    if TRIALS.exists():
        for bug in FOREIGN:
            commands["foreign", bug] = OWN[bug.replace("none", "")][0], sys.executable, str(TRIALS / "planted.py"), bug
    with ThreadPoolExecutor(len(commands)) as pool:

        @cache
        def start(origin, traits):
            only, *command = commands[origin, traits]
            return pool.submit(conform, "--only", only, "--", *command)

        for origin, traits in commands:
            if traits in (OWN_IN_CI if origin == "own" else FOREIGN_IN_CI):
                start(origin, traits)
        yield start


def assert_causes(outcome, causes):
    result, done = outcome.result()
    if result["verdict"] == "unknown" and "too busy" in result["message"]:
        pytest.skip(result["message"])
    assert sorted(finding["id"] for finding in result["violations"]) == causes
    assert done.returncode == (1 if causes else 0), result["message"]
    assert not done.stderr


@pytest.mark.long
@pytest.mark.parametrize("traits", sample(OWN, OWN_IN_CI))
def test_a_planted_elector(start, traits):
    assert_causes(start("own", traits), OWN[traits][1])


@pytest.mark.long
@pytest.mark.parametrize("bug", sample(FOREIGN, FOREIGN_IN_CI))
@skip_without("trials/electors")
def test_a_planted_elector_of_the_trials(start, bug):
    assert_causes(start("foreign", bug), OWN[bug.replace("none", "")][1])


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((), "COMMAND: expected the command of a driver"),
        (("--lease", "1.5", "--", "true"), "expected whole seconds, got 1.5s"),
        (("--lease", "6", "--", "true"), "--lease 6s, --renew 6s and --retry 2s: expected lease > renew > 1.2 * retry"),
        (("--lease", "2h", "--", "true"), "--lease: expected at most 3600 seconds"),
        (("--leading", "(", "--", "true"), "--leading: expected a regular expression"),
        (("--stopped", ".*", "--", "true"), "--stopped: expected a pattern that does not match every line"),
        (("--forbid", "paused", "--", "true"), "paused_leader"),
    ],
)
@pytest.mark.essential
def test_wrong_options_are_rejected(arguments, message):
    done = run(["conform", "elector", *arguments])
    assert done.returncode == 3
    assert message in done.stderr


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--", "./no-such-driver"), "cannot run the command: No such file or directory"),
        (("--", sys.executable, "-c", "import nothing"), "before it exits with code 1: ModuleNotFoundError"),
        ((*QUICK, "--leading", "^elected", "--", *PLANTED), "expected a line that matches ^elected once it holds the lock"),
    ],
    ids=["missing", "crashing", "silent"],
)
def test_a_command_that_is_no_driver_is_invalid(arguments, message):
    result, done = conform(*arguments)
    assert done.returncode == 3
    assert message in result["message"]


def test_the_function_saves_runs_that_check_and_replay_read(tmp_path):
    tested = kubeproof.conform_elector([*PLANTED, "impatient"], only="^takeover$", out=tmp_path / "runs")
    path = str(tmp_path / "runs/takeover.ndjson")
    assert [finding["id"] for finding in tested.violations] == ["valid_lock_taken"]
    for arguments in (["check", path], ["check", path, "--spec", "election"], ["replay", path]):
        done = run(arguments)
        assert done.returncode == 1
        assert "driver-1 takes the Lease of rival" in done.stdout
