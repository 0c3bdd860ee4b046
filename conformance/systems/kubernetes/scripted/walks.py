"""Generates random walks for scripts: long seeded sequences of user actions that reach unforeseen combinations.

A `Move` picks a request that fits the current state, such as "some running pod fails". `walk` strings random moves together
into rounds, each with an optional fault and a final convergence. The seeds are fixed, so a walk is as reproducible as any other
script. The moves here stand in for kubelets and users; scripts add their own.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from random import Random

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, has, has_ended, is_deleted, name, namespace, node_of
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import DEFAULT
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER
from kubeproof.conformance.systems.kubernetes.scripted.objects import remove
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Converge, Decide, Send, delete, patch, together
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.client.times import timestamp

Move = Callable[[History, Random], Send]
RECOVERY_S = 20
"""Controllers have tried again within this time after a round with a fault."""


def walk(rounds: int, moves: Sequence[Move], faults: Sequence[Action | None] = (None,), pause_s: float = 1) -> Iterator[Action]:
    """Yield rounds that end with convergence. A round has one of the faults, and two steps of one or two moves."""

    def step(seed: int, history: History) -> Send:
        random = Random(seed)
        return together(*[move(history, random) for move in random.sample(moves, random.choice((1, 1, 2)))])

    for number in range(rounds):
        fault = faults[number % len(faults)]
        if fault:
            yield fault
        yield Decide(partial(step, 2 * number))
        yield Decide(partial(step, 2 * number + 1))
        yield Converge(RECOVERY_S if fault else pause_s)


def one_of(*sends: Send) -> Move:
    """Return the move that sends one of these requests."""
    return lambda _history, random: random.choice(sends)


def list_walk_pods(history: History) -> list[Object]:
    """Return the pods that moves act on."""
    pods = [pod for pod in history.objects.all("pods") if namespace(pod) == DEFAULT]
    return [pod for pod in pods if not BYSTANDER["annotations"].keys() & pod["metadata"].get("annotations", ())]


def act_on_some_pod(act: Callable[[Object, History, Random], Send]) -> Move:
    """Return the move that does something to a pod which has not ended."""

    def move(history: History, random: Random) -> Send:
        pods = [pod for pod in list_walk_pods(history) if not has_ended(pod)]
        return act(random.choice(pods), history, random) if pods else together()

    return move


def report_pod_status(pod: Object, history: History, ready: str, phase: str = "Running", **more: object) -> Send:
    """Return a kubelet's report about a pod, with the time of the change."""
    conditions = [{"type": "Ready", "status": ready, "lastTransitionTime": timestamp(history.now)}]
    return patch(PODS, name(pod), status={"phase": phase, "conditions": conditions} | more)


def kubelets_catch_up(history: History, _random: Random) -> Send:
    """Let all terminating pods go, and all others on nodes become ready."""
    pods = list_walk_pods(history)
    starting = [pod for pod in pods if node_of(pod) and not (is_deleted(pod) or has_ended(pod) or has(pod, "Ready"))]
    return together(
        *[remove(name(pod)) for pod in pods if is_deleted(pod)], *[report_pod_status(pod, history, "True") for pod in starting]
    )


BECOMES_READY = act_on_some_pod(
    lambda pod, history, _: together() if has(pod, "Ready") else report_pod_status(pod, history, "True")
)
BECOMES_UNREADY = act_on_some_pod(lambda pod, history, _: report_pod_status(pod, history, "False"))
FAILS = act_on_some_pod(lambda pod, history, _: report_pod_status(pod, history, "False", "Failed"))
IS_DELETED = act_on_some_pod(lambda pod, *_: delete(PODS, name(pod)))
IS_REMOVED = act_on_some_pod(lambda pod, *_: remove(name(pod)))
POD_MOVES = BECOMES_READY, BECOMES_UNREADY, FAILS, IS_DELETED, IS_REMOVED
