"""The processor time of a step in a long run, against that of a step of a plain random driver.

The plain driver uses the node protocol as it is without the option `long_run`: the adapter reports its whole state, each response
is converted, and the members are compared in pairs. Both times include the adapter's processes, except for the worker of
hashicorp-raft, which is no child of this one. The exit code is 1 if a long run takes more than half of the time for equal steps.
"""

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from random import Random

from kubeproof.conformance.nodes import properties, protocol, translation
from kubeproof.conformance.nodes.catalogue import find_command
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.long_runs.features import draw_features
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import draw_run
from kubeproof.conformance.nodes.member import Member, advance_member
from kubeproof.conformance.nodes.node import CAMPAIGN, RESTART, Answer, Event, Sent
from kubeproof.conformance.run.process.collector import throttle_collector

RATIO_MAX = 0.5
MEMBERS = 3
PLAIN_STEPS = 400
PAIRS = properties.election_safety, properties.log_matching, properties.state_machine_safety, properties.leader_completeness


def take_long_runs(node: str, steps_min: int) -> int:
    """Take long runs until they have this many steps, and return their steps."""
    steps = 0
    with open_library(node) as library, throttle_collector():
        for seed in range(steps_min):
            steps += len(draw_run(library, draw_features(seed, library.options, {})).cluster.history)
            if steps >= steps_min:
                break
    return steps


def take_plain_runs(node: str, steps_min: int) -> int:
    """Do the same with the plain driver."""
    with ExitStack() as processes:
        conversations = [Conversation(find_command(node) or node, MEMBERS, {}, 10.0) for _ in range(MEMBERS)]
        for conversation in conversations:
            processes.callback(conversation.end)
        for seed in range(steps_min // PLAIN_STEPS):
            _take_plain_run(conversations, Random(seed))
    return steps_min // PLAIN_STEPS * PLAIN_STEPS


def _take_plain_run(conversations: Sequence[Conversation], random: Random) -> None:
    wanted: dict[str, protocol.Option] = {"keeps_states": False, "failing_requests": True}
    options = {name: value for name, value in wanted.items() if name in conversations[0].greeting.options}
    situations = []
    for number, conversation in enumerate(conversations, 1):
        _, line = conversation.exchange([protocol.encode_canonically(protocol.Init(number, MEMBERS, options)), OBSERVE])
        situations.append(translation.decode_situation(line))
    observed = [*map(translation.convert_observation, situations)]
    members = [Member(number + 1, None) for number in range(MEMBERS)]
    flight: list[tuple[int, Sent]] = []
    for _ in range(PLAIN_STEPS):
        if flight and random.random() < 0.8:
            sender, sent = flight.pop(0)
            at, name = sent.to - 1, "receive"
            call = translation.encode_delivery_call(sender, sent)
        else:
            choices = [(at, event) for at, situation in enumerate(situations) for event in situation.events]
            [(at, event)] = random.choices(choices, [0.1 if event.name in (CAMPAIGN, RESTART) else 1 for _, event in choices])
            name = event.name
            call = translation.encode_event_call(Event(name, event.argument))
        response, line = conversations[at].exchange([call, OBSERVE])
        sends = tuple(map(translation.convert_sent, conversations[at].decode_step_response(response).sends))
        flight += [(at + 1, sent) for sent in sends]
        situations[at] = translation.decode_situation(line)
        before = observed[at]
        observed[at] = translation.convert_observation(situations[at])
        members[at] = advance_member(members[at], before, observed[at], Answer(None, sends), name)
        if observed[at][:4] != before[:4]:
            others = [*observed[:at], *observed[at + 1 :]]
            if not all(holds(observed[at], other) for other in others for holds in PAIRS):
                sys.exit("the plain driver has found a violation")


def time_step(take: Callable[[str, int], int], node: str, steps_min: int) -> float:
    """Return the microseconds of a step, in this process and its children."""
    started = sum(os.times()[:4])
    steps = take(node, steps_min)
    return (sum(os.times()[:4]) - started) / steps * 1e6


def main() -> int:
    """Print both times and their ratio for each node."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--node", action="append", help="default: etcd-raft")
    parser.add_argument("--steps", type=int, default=100_000)
    arguments = parser.parse_args()
    ratios = []
    for node in arguments.node or ["etcd-raft"]:
        long_us = time_step(take_long_runs, node, arguments.steps)
        plain_us = time_step(take_plain_runs, node, arguments.steps)
        ratios.append(long_us / plain_us)
        print(f"{node}: {long_us:.0f} µs for a step of a long run, {plain_us:.0f} µs for a plain one, ratio {ratios[-1]:.2f}")
    return int(max(ratios) > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
