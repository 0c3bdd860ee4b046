"""The recipes of findings/electors.md. Each makes one fault on the real API server, and then watches the candidates."""

import signal
import time
from collections.abc import Callable
from functools import partial

from benchmarks.electors.election import DEFAULT_TIMING, RIVAL, Candidate, Election, Timing, describe_rival

FAULT = "fault"
"""The actor of a recipe's own steps. Times count from its first line."""
SETTLE_S = 5
WATCH_S = 75
"""Five lease durations, and more than the minute after which the API server ends a request."""
PINGS_S = 150
"""The pings of HTTP/2 end a dead connection within two minutes in the official Java client, and sooner in client-go."""


def partition(election: Election) -> None:
    """The leader's packets are dropped."""
    leader = _start_two(election)
    election.note(FAULT, "a is partitioned")
    leader.relay.partition()
    time.sleep(PINGS_S)


def partition_then_start(election: Election) -> None:
    """The leader's packets are dropped, and a replacement starts half a minute later."""
    leader = _start_one(election)
    election.note(FAULT, "a is partitioned")
    leader.relay.partition()
    time.sleep(2 * DEFAULT_TIMING.lease)
    election.start("b")
    time.sleep(WATCH_S)


def refuse(election: Election) -> None:
    """The leader's connections are refused."""
    leader = _start_two(election)
    election.note(FAULT, "a is refused")
    leader.relay.close()
    time.sleep(WATCH_S)


def drop_connection(election: Election) -> None:
    """A follower's connection dies without an error, and so does the leader. A new connection would work."""
    follower = _start_behind_rival(election)
    election.note(FAULT, "a's connections are dropped, and the rival exits")
    follower.relay.forget_connections()
    time.sleep(PINGS_S)


def lengthen_lease(election: Election) -> None:
    """The leader has a longer lease than the follower, as during a rollout that changes the timing."""
    election.elect("a", Timing(lease=60, renew=45, retry=20))
    election.start("b")
    election.note(FAULT, "b starts")
    time.sleep(WATCH_S)


def add_client_go(election: Election) -> None:
    """The follower uses client-go. There is no fault."""
    _start_one(election)
    election.start("b", variant="client-go")
    election.note(FAULT, "b starts")
    time.sleep(2 * DEFAULT_TIMING.lease)


def set_clock_back(election: Election) -> None:
    """The leader's clock is a minute behind."""
    election.create_lease(describe_rival(-60))
    election.start("a")
    election.note(FAULT, "a starts")
    election.renew_as_rival(WATCH_S, -60)


def set_clock_ahead(election: Election) -> None:
    """A leader has crashed whose clock was an hour ahead."""
    election.create_lease(describe_rival(3600))
    election.start("a")
    election.note(FAULT, "a starts")
    time.sleep(WATCH_S)


def create_empty_lease(election: Election) -> None:
    """The Lease was created in advance, without a spec."""
    election.create_lease({})
    election.start("a")
    election.note(FAULT, "a starts")
    time.sleep(WATCH_S)


def delete_lease(election: Election) -> None:
    """An administrator deletes the Lease, and the leader crashes half a minute later."""
    leader = _start_two(election)
    election.note(FAULT, "the Lease is deleted")
    election.delete_lease()
    time.sleep(2 * DEFAULT_TIMING.lease)
    election.send_signal(leader, signal.SIGKILL)
    time.sleep(WATCH_S)


def crash(election: Election) -> None:
    """The leader crashes after half a minute."""
    leader = _start_two(election)
    time.sleep(2 * DEFAULT_TIMING.lease)
    election.note(FAULT, "a crashes")
    leader.process.kill()
    time.sleep(WATCH_S)


def lose_race(election: Election) -> None:
    """A candidate reads an expired Lease, and the rival acquires it before the response arrives."""
    follower = _start_behind_rival(election)
    follower.relay.partition()
    time.sleep(DEFAULT_TIMING.lease + 1)
    follower.relay.requests.set()
    time.sleep(1)
    election.note(FAULT, "the rival acquires the Lease, and a gets its response")
    election.patch_lease(describe_rival())
    follower.relay.heal()
    election.renew_as_rival(WATCH_S)


def race_to_create(election: Election) -> None:
    """The Lease of a crashed leader is deleted, and two followers, whose responses take a second, both find none."""
    election.create_lease(describe_rival())
    followers = [election.start("a"), election.start("b")]
    election.renew_as_rival(SETTLE_S)
    for follower in followers:
        follower.relay.delay_s = 1
    election.note(FAULT, "the Lease is deleted")
    election.delete_lease()
    time.sleep(2 * DEFAULT_TIMING.lease)


def terminate(election: Election) -> None:
    """The leader gets SIGTERM while its responses are delayed by four seconds."""
    leader = _start_two(election)
    election.note(FAULT, "a is terminated")
    leader.relay.delay_s = 4
    election.send_signal(leader, signal.SIGTERM)
    time.sleep(WATCH_S)


def delay_release_request(election: Election) -> None:
    """The leader gets SIGTERM, and its next request arrives when the rival has taken over."""
    leader = _start_one(election)
    leader.relay.requests.clear()
    election.send_signal(leader, signal.SIGTERM)
    _take_over(election, leader.relay.heal)


def delay_release_response(election: Election) -> None:
    """The leader gets SIGTERM, and its next response arrives when the rival has taken over."""
    leader = _start_one(election)
    leader.relay.responses.clear()
    election.send_signal(leader, signal.SIGTERM)
    _take_over(election, leader.relay.heal)


def terminate_paused(election: Election) -> None:
    """The leader is paused until the rival has taken over, and gets SIGTERM meanwhile."""
    leader = _start_one(election)
    election.send_signal(leader, signal.SIGSTOP)
    election.send_signal(leader, signal.SIGTERM)
    _take_over(election, partial(election.send_signal, leader, signal.SIGCONT))


def reject_writes(election: Election) -> None:
    """The API server rejects the leader's writes, and serves its reads."""
    _start_two(election)
    election.note(FAULT, "a's writes are rejected")
    election.reject_holder("a")
    time.sleep(WATCH_S)


def restart_with_own_name(election: Election) -> None:
    """A restarted candidate finds its own name in an expired Lease, and the API server rejects its writes."""
    election.create_lease(describe_rival(-60) | {"holderIdentity": "a"})
    election.reject_holder("a")
    time.sleep(SETTLE_S)
    election.start("a")
    election.note(FAULT, "a starts")
    time.sleep(WATCH_S)


def omit_times(election: Election) -> None:
    """The Lease names a holder and a duration, but no times."""
    election.create_lease({"holderIdentity": RIVAL, "leaseDurationSeconds": DEFAULT_TIMING.lease})
    election.start("a")
    election.note(FAULT, "a starts")
    time.sleep(WATCH_S)


def pause(election: Election) -> None:
    """The leader is paused for three lease durations."""
    leader = _start_two(election)
    election.note(FAULT, "a is paused")
    election.send_signal(leader, signal.SIGSTOP)
    time.sleep(3 * DEFAULT_TIMING.lease)
    election.send_signal(leader, signal.SIGCONT)
    time.sleep(WATCH_S)


def _take_over(election: Election, resume: Callable[[], None]) -> None:
    """Let the rival acquire the Lease when it has expired, and then let the former leader resume."""
    time.sleep(DEFAULT_TIMING.lease + 1)
    election.note(FAULT, "the rival acquires the Lease")
    election.patch_lease(describe_rival())
    resume()
    election.renew_as_rival(DEFAULT_TIMING.lease)


def _start_one(election: Election) -> Candidate:
    """Start the leader a."""
    leader = election.elect("a")
    time.sleep(SETTLE_S)
    return leader


def _start_two(election: Election) -> Candidate:
    """Start the leader a and the follower b, and return the leader."""
    leader = election.elect("a")
    election.start("b")
    time.sleep(SETTLE_S)
    return leader


def _start_behind_rival(election: Election) -> Candidate:
    """Start the follower a, while the rival is leader."""
    election.create_lease(describe_rival())
    follower = election.start("a")
    election.renew_as_rival(SETTLE_S)
    return follower


RECIPES: dict[str, Callable[[Election], None]] = {
    "partition": partition,
    "replacement": partition_then_start,
    "refused": refuse,
    "dead-connection": drop_connection,
    "longer-lease": lengthen_lease,
    "mixed": add_client_go,
    "clock-behind": set_clock_back,
    "clock-ahead": set_clock_ahead,
    "empty-lease": create_empty_lease,
    "deleted-lease": delete_lease,
    "crash": crash,
    "race": lose_race,
    "creation-race": race_to_create,
    "terminate": terminate,
    "late-release": delay_release_request,
    "slow-release": delay_release_response,
    "paused-release": terminate_paused,
    "rejected-writes": reject_writes,
    "own-name": restart_with_own_name,
    "no-times": omit_times,
    "pause": pause,
}
