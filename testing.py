"""`kubeproof.testing`: building blocks for users' property-based tests with Hypothesis.

The strategies generate simulated clusters, requests to etcd, and linearizable client histories. `store_machine` is a
differential test for authors of etcd replacements: it sends random requests to their store and to the reference, and Hypothesis
shrinks the first difference to a short sequence. `spec_machine` does the same for any implementation and its specification.
"""

from collections.abc import Callable, Hashable
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, rule

from kubeproof.conformance.histories import UNKNOWN, Operation
from kubeproof.conformance.histories.model import KeyValue
from kubeproof.conformance.library.spec_machine import spec_machine
from kubeproof.conformance.library.store_requests import KEY_VALUE_REQUEST, REQUEST
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.systems.raft.simulation.simulate import simulate
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.requests import Request, Response

__all__ = ["clusters", "histories", "spec_machine", "store_machine", "store_requests"]


def clusters(nodes_max: int = 5, events_max: int = 2_000) -> st.SearchStrategy[dict[str, Any]]:
    """Arguments for `kubeproof.simulate`: a number of members, a seed, and faults that this run injects."""
    faults = st.lists(st.sampled_from(sorted(ENVIRONMENT_FAULTS)), unique=True)
    sizes = {"nodes": st.integers(1, nodes_max), "events": st.integers(1, events_max)}
    return st.fixed_dictionaries({**sizes, "seed": st.integers(0, 2**32), "faults": faults}).map(_omit_idle_faults)


def _omit_idle_faults(cluster: dict[str, Any]) -> dict[str, Any]:
    """Return a cluster without the faults to which its run does not come, since these would make it `unknown`."""
    result = simulate("raft", **cluster)
    idle = {demand.name for demand in result.unmet}
    injected = result.get_details(SimulationDetails).environment or {}
    faults = [name for name in cluster["faults"] if injected[name] and name not in idle]
    # Each fault changes the run, and so the times of the others.
    return cluster if faults == cluster["faults"] else _omit_idle_faults(cluster | {"faults": faults})


def store_requests(*, with_leases: bool = False) -> st.SearchStrategy[Request]:
    """Requests to a store with etcd's API, over few keys, so that they meet."""
    return REQUEST if with_leases else KEY_VALUE_REQUEST


@st.composite
def histories(draw: st.DrawFn, clients_max: int = 4, operations_max: int = 12) -> list[Operation]:
    """Linearizable histories of a key-value store (`kubeproof.conformance.histories`): concurrent, some without an answer."""
    model = KeyValue()
    states = dict[Hashable, Any]()
    idle_from = [0.0] * draw(st.integers(1, clients_max))
    history = []
    # Each operation takes effect at `now`, between its call and its return, so the history is linearizable by construction.
    for now in range(1, draw(st.integers(0, operations_max)) + 1):
        client = draw(st.integers(0, len(idle_from) - 1))
        if idle_from[client] > now:
            continue
        key = draw(st.sampled_from("xy"))
        request = draw(st.sampled_from([("read", key), ("write", key, 1), ("write", key, 2), ("delete", key)]))
        response = states.get(key) if request[0] == "read" else None
        states[key] = model.step(states.get(key), request, response)
        call = draw(st.floats(idle_from[client], now))
        has_response = draw(st.integers(0, 9)) > 0
        idle_from[client] = draw(st.floats(now, now + 3)) if has_response else float("inf")
        history.append(Operation(client, request, response if has_response else UNKNOWN, call, idle_from[client]))
    return history


def store_machine(
    start: Callable[[], Callable[[Request], Response]], requests: st.SearchStrategy[Request] = KEY_VALUE_REQUEST
) -> type[RuleBasedStateMachine]:
    """A state machine that sends the same requests to a store of yours and to the reference, and compares the answers.

    `start` opens an empty store, and returns the function that sends it a request. Errors are those of
    `kubeproof.impl.store.errors`.
    """

    class StoreMachine(RuleBasedStateMachine):
        def __init__(self) -> None:
            super().__init__()
            self._send = start()
            self._reference = Server.alone()

        @rule(request=requests)
        def send(self, request: Request) -> None:
            expected = self._reference.answer(request, 0)
            try:
                seen: Response | StoreError = self._send(request)
            except StoreError as error:
                seen = error
            assert _make_comparable(seen) == _make_comparable(expected), f"expected {expected}, got {seen}"

    return StoreMachine


def _make_comparable(answer: Response | StoreError) -> object:
    """Return a response as it is, and of an error only its type."""
    return type(answer) if isinstance(answer, StoreError) else answer
