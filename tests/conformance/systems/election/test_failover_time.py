"""Times without a leader, compared with the elector of impl/election and with times that were measured."""

import json
import subprocess
import sys
from fractions import Fraction
from pathlib import Path

import click
import pytest

from benchmarks import real_failover
from kubeproof.conformance.cli.durations import Duration
from kubeproof.conformance.commands.failover.cli import failover
from kubeproof.conformance.commands.timers import RELEASES_LEASE
from kubeproof.conformance.systems.election.failover_time import (
    Timing,
    analyze_component,
    analyze_failures,
    compute_fencing_margin,
    compute_step_down_time,
    compute_survivable_outage,
    compute_takeover_time,
)
from kubeproof.impl.election.options import Options
from kubeproof.models import election
from kubeproof.models.logic import Script, exists, forall
from kubeproof.models.logic.satisfiable import run as find_run
from tests.conformance.systems.election import elector_times

TICK = Fraction(1, 5)
"""With retry periods of whole seconds, the longest sleep of a candidate is a whole number of such ticks."""
TIMINGS = [(15, 10, 2), (5, 3, 1), (3, 2, 1), (11, 10, 3), (8, 7, 3)]


def in_ticks(lease: int, renew: int, retry: int, releases: bool = False) -> Options:
    return Options(lease_duration=5 * lease, renew_deadline=5 * renew, retry_period=5 * retry, release_on_cancel=releases)


@pytest.mark.parametrize("seconds", TIMINGS)
@pytest.mark.parametrize("releases", [False, True])
def test_the_elector_takes_these_times(seconds: tuple[int, int, int], releases: bool) -> None:
    """The longest sleeps start just after a write and just before the expiry, which for the elector is a tick."""
    timing, options = Timing(*map(Fraction, seconds), releases), in_ticks(*seconds, releases)
    found = {each.name: each for each in analyze_failures(timing)}
    first, last = elector_times.takeover(options)
    assert compute_takeover_time(timing) == (first * TICK, (last + 1) * TICK)
    assert found["release"].alone == tuple(each * TICK for each in elector_times.takeover(options, holder=""))
    assert found["pause"].together == elector_times.resumed(options)[1] * TICK


@pytest.mark.parametrize("seconds", TIMINGS)
@pytest.mark.parametrize("releases", [False, True])
def test_the_elector_steps_down_in_this_time(seconds: tuple[int, int, int], releases: bool) -> None:
    """With ticks of half a second, the timeout of a request is whole."""
    lease, renew, retry = seconds
    options = Options(
        lease_duration=2 * lease,
        renew_deadline=2 * renew,
        retry_period=2 * retry,
        request_timeout=renew,
        release_on_cancel=releases,
    )
    timing = Timing(*map(Fraction, seconds), releases)
    assert compute_step_down_time(timing) == tuple(Fraction(ticks, 2) for ticks in elector_times.cut_off(options))


@pytest.mark.parametrize("seconds", TIMINGS)
def test_the_elector_survives_every_shorter_outage_and_no_other(seconds: tuple[int, int, int]) -> None:
    options = in_ticks(*seconds)
    taken = elector_times.takeover(options)[0]

    def survives(ticks: int) -> bool:
        starts = range(1, options.retry_period + 1)
        renewals = [elector_times.renewed_after(options, range(start, start + ticks + 1)) for start in starts]
        return all(each is not None and each < taken for each in renewals)

    longest = int(compute_survivable_outage(Timing(*map(Fraction, seconds))) / TICK)
    assert (survives(longest - 1), survives(longest)) == (True, False)


@pytest.mark.parametrize("ratio", [Fraction(1), Fraction(3, 2), Fraction(2)])
@pytest.mark.parametrize("timing", [(2, 1), (3, 1), (3, 2), (5, 1), (10, 2)])
@pytest.mark.parametrize("releases", [False, True])
def test_a_partition_permits_two_leaders_exactly_if_the_timing_is_not_safe(
    timing: tuple[int, int], ratio: Fraction, releases: bool
) -> None:
    renew, retry = timing
    options = Options(
        lease_duration=80, renew_deadline=2 * renew, retry_period=2 * retry, request_timeout=renew, release_on_cancel=releases
    )
    longest = ratio * Fraction(elector_times.cut_off(options)[1], 2)
    for lease in (int(longest), int(longest) + 1):
        found = {each.name: each for each in analyze_failures(Timing(*map(Fraction, (lease, renew, retry)), releases), ratio)}
        assert (found["partition"].together is None) is (lease > longest)


def test_default_timing() -> None:
    """With a slow API server a leader was seen to work 17 seconds after its last renewal, with a lease of 15."""
    command = [sys.executable, "-m", "kubeproof", "failover", "--lease", "15s", "--json"]
    result = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
    assert {name: tuple(each.values()) for name, each in result["failures"].items()} == {
        "crash": (13, 23.8, None),
        "release": (0, 4.4, None),
        "pause": (13, 23.8, 10),
        "partition": (3, 11.8, None),
        "slow API server": (0, 11.8, 2),
        "dead connections": (40.6, 68.8, None),
    }
    assert [failures["SIGTERM"]["last"] for failures in result["components"].values()] == [23.8, 4.4]
    assert (result["subject"], result["outage_survived"]) == ("15/10/2 s", 8)


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--lease 18", 1),
        ("--lease 18 --component kube-controller-manager", 0),
        ("--lease 18 --component kube-controller-manager --step-down", 1),
        ("--lease 27", 1),
        ("--lease 28", 0),
        ("--lease 3 --renew 1.3 --retry 1 --component kube-controller-manager", 1),
    ],
)
def test_each_component_needs_a_safe_timing(options: str, code: int) -> None:
    assert failover.main(options.split(), standalone_mode=False) == code


@pytest.mark.parametrize(
    ("story", "component", "failure"),
    [
        ("manager-crashes", "kube-controller-manager", "crash"),
        ("scheduler-crashes", "kube-scheduler", "crash"),
        *[("leaders-terminate", component, "SIGTERM") for component in RELEASES_LEASE],
        *[("silent-balancer", component, "dead connections") for component in RELEASES_LEASE],
    ],
)
def test_real_components_took_these_times(story: str, component: str, failure: str) -> None:
    runs = map(json.loads, Path(real_failover.__file__).with_name("times.ndjson").read_text().splitlines())
    times = [run["times"][component] for run in runs if run["story"] == story]
    failures = analyze_component(Timing(release_on_cancel=RELEASES_LEASE[component]), Fraction(1))
    first, last = next(found.alone for found in failures if found.name == failure)
    assert first <= min(times) <= max(times) <= last


def test_a_lease_has_whole_seconds() -> None:
    assert compute_takeover_time(Timing(Fraction("12.9"))) == compute_takeover_time(Timing(Fraction(12)))
    assert compute_takeover_time(Timing(Fraction(3), Fraction(2), Fraction("0.25"))).first == Fraction("2.25")
    with pytest.raises(ValueError, match="at least 1s"):
        Timing(Fraction("0.9"), Fraction("0.5"), Fraction("0.1"))


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("15", "15"), ("2.5", "2.5"), ("15s", "15"), ("500ms", "0.5"), ("1m", "60"), ("1m30s", "90"), (".5h1us", "1800.000001")],
)
def test_durations(text: str, seconds: str) -> None:
    assert Duration().convert(text, None, None) == Fraction(seconds)


@pytest.mark.parametrize("text", ["", "0", "0s", "-1s", "s", "1m30", "1d", "1 s", "1e3", "nan", "9" * 5000])
def test_what_is_no_duration(text: str) -> None:
    with pytest.raises(click.BadParameter, match="expected a positive duration"):
        Duration().convert(text, None, None)


@pytest.mark.parametrize(("lease", "renew", "retry", "releases"), [(15, 10, 2, False), (15, 10, 2, True), (6, 4, 1, True)])
def test_the_specification_reaches_the_fencing_margin_and_does_not_exceed_it(lease, renew, retry, releases):
    late = -compute_fencing_margin(Timing(*map(Fraction, (lease, renew, retry)), releases), Fraction(1))

    def has_timers(n):
        given = (
            (election.lease_duration(n) == lease) & (election.renew_deadline(n) == renew) & (election.retry_period(n) == retry)
        )
        return given & (election.release_time(n) == (renew if releases else 0))

    given = forall(election.Candidate, has_timers) & (election.response_delay == renew // 2) & (election.rounding == 0)
    script = Script(election.last_write, election.pair | {"passage": 5}, given & election.equal_clocks)

    def can_write(is_late):
        goal = exists(election.Candidate, lambda n: election.sent_as_leader(n) & is_late(election.since_takeover(n)))
        return find_run(election.election.under(()), script, goal, 60) is not None

    assert can_write(lambda seconds: seconds == int(late))
    assert not can_write(lambda seconds: seconds > int(late))
