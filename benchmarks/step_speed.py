"""Measures the processor time of a step by hand: taking it, and making its whole screen as JSON.

`python benchmarks/step_speed.py` walks at random through each workload of the failover and through other systems, at their
default sizes and from empty caches. Any choice can be taken, also beyond the budgets; four of five are neither faults nor
variants. `shallow` is five walks of 30 steps, and `deep` is the steps 151 to 200 of one walk. Arguments select cases by name.
"""

from __future__ import annotations

import random
import subprocess
import sys
import time
from statistics import median

import msgspec

import kubeproof
from kubeproof.conformance.systems.kubernetes.model.failover.maintenance import ADMINISTRATOR
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import WORKLOADS

OTHERS = ("raft-crash", "etcd-deposed-leader", "election-fencing", "two-phase-commit")
ONE_CASE = "--one"
LIMIT_MS = 100


def walk(position: kubeproof.Position, steps: int, chance: random.Random) -> list[float]:
    """Return the milliseconds of each step. From a state without steps, the walk goes back."""
    stepper = position.stepper
    times: list[float] = []
    while position.depth < steps and len(times) < 5 * steps:
        # The steps of maintenance are cheap, and so many that the walk would take few others.
        choices = [choice for choice in position.choices if choice.actor != ADMINISTRATOR]
        plain = [choice for choice in choices if not choice.is_fault and not choice.variant]
        address = position.back(5).address
        if choices:
            address = chance.choice(plain if plain and chance.random() < 0.8 else choices).address
        started = time.process_time()
        position = stepper.open(address)
        msgspec.json.encode(position.make_screen())
        times.append(1000 * (time.process_time() - started))
    return times


def summarize(times: list[float]) -> str:
    """Return the median, the 95th percentile, and how many screens are over the limit."""
    ordered = sorted(times)
    slow = sum(milliseconds >= LIMIT_MS for milliseconds in times)
    return f"median {median(times):5.1f} ms, 95 % {ordered[len(times) * 95 // 100]:4.0f} ms, {slow} of {len(times)} over"


def measure(name: str) -> str:
    """Return the figures of a workload or a scenario."""
    start = kubeproof.step("failover", workload=name) if name in WORKLOADS else kubeproof.step(name)
    chance = random.Random(1)
    shallow = [milliseconds for _ in range(5) for milliseconds in walk(start, 30, chance)]
    deep = walk(start, 200, chance)[-50:]
    return f"{name:20} shallow: {summarize(shallow)}; deep: {summarize(deep)}"


def main(arguments: list[str]) -> None:
    """Print a line for each case. Each has a process of its own, since models share their caches."""
    if arguments[:1] == [ONE_CASE]:
        print(measure(arguments[1]))
        return
    for name in arguments or [*WORKLOADS, *OTHERS]:
        subprocess.run([sys.executable, __file__, ONE_CASE, name], check=True)


if __name__ == "__main__":
    main(sys.argv[1:])
