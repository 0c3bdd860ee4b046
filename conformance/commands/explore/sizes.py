"""Says in words how far a search has gone, for all systems but `failover`, which has failover_bounds.py.

A size of 0 switches something off or lifts a limit, so it is no bound. The sizes of a user's model keep their names.
"""

from collections.abc import Iterator, Mapping

from msgspec import UNSET

from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredScenario
from kubeproof.conformance.run.text.english import join_with_and

_OF_CONSENSUS = {
    "members": "{n} member{s}",
    "learners": "{n} learner{s} among them",
    "terms": "{n} term{s}",
    "candidates": "{n} candidate{s}",
    "proposals": "{n} proposal{s}",
    "crashes": "{n} crash{es}",
    "heartbeats": "{n} round{s} of heartbeats",
    "messages": "{n} message{s} in flight",
    "drops": "{n} lost message{s}",
    "duplicates": "{n} duplicated message{s}",
    "reads": "{n} read{s}",
    "read_retries": "{n} repeated read{s}",
    "compactions": "{n} compaction{s}",
}
_OF_RAFT = _OF_CONSENSUS | {
    "spares": "{n} member{s} yet to join",
    "leaving": "{n} voter{s} only in the outgoing half of a joint membership",
    "fragile": "crashes only of {n} member{s}",
    "stops": "{n} permanent failure{s} of a leader",
    "partitions": "{n} partition{s}",
    "transfers": "{n} leadership transfer{s}",
    "changes": "{n} membership change{s}",
    "slow_writes": "{n} member{s} with asynchronous disk writes",
    "slow_answers": "{n} member{s} with late confirmations of disk writes",
    "slow_applies": "{n} member{s} with asynchronous applying",
    "window": "{n} unacknowledged append{s} for each follower",
    "page_bytes": "{n} byte{s} of entries in a message",
    "apply_bytes": "{n} byte{s} of entries applied at once",
}
_OF_STORE = _OF_CONSENSUS | {"clients": "{n} client{s}", "keys": "{n} key{s}"}
AMOUNTS: Mapping[str, Mapping[str, str]] = {
    "raft": _OF_RAFT,
    "raft-nodes": _OF_RAFT,
    "cluster": _OF_CONSENSUS
    | {
        "restarts": "{n} restart{s}",
        "capacity": "{n} message{s} in flight on a connection",
        "breaks": "{n} broken connection{s}",
        "command_bytes": "commands of {n} byte{s}",
        "batch_bytes": "appends of {n} byte{s}",
    },
    "etcd": _OF_CONSENSUS
    | {
        "defragments": "{n} defragmentation{s}",
        "reports": "{n} failed snapshot transfer{s}",
        "snapshot_count": "a snapshot after {n} applied request{s}",
        "stepwise": "crashes of {n} member{s} between any two writes to disk",
    },
    "store": _OF_STORE | {"batch": "{n} record{s} in a batch of a compaction"},
    "watch": _OF_STORE
    | {
        "watches": "{n} watch{es} for each client",
        "start": "watches that start at revision {n}",
        "breaks": "{n} broken stream{s}",
        "snapshots": "{n} snapshot transfer{s}",
        "progress": "{n} progress request{s}",
        "room": "{n} buffered response{s} in a stream",
        "batch": "{n} revision{s} in a response",
    },
    "backup": _OF_STORE
    | {
        "writes": "{n} write{s}",
        "disconnects": "{n} broken stream{s}",
        "saves": "{n} backup{s}",
        "restores": "{n} restore{s}",
        "bump": "a revision bump of {n}",
    },
    "lease": _OF_STORE
    | {
        "ttl": "a TTL of {n} tick{s}",
        "ticks": "{n} tick{s} of time",
        "clock_ratio": "clocks that advance by up to {n} in a tick",
        "keepalives": "{n} keepalive{s}",
        "revocations": "{n} revocation{s}",
    },
    "election": {
        "candidates": "{n} candidate{s}",
        "lease_duration": "a lease duration of {n} clock tick{s}",
        "renew_deadline": "a renew deadline of {n} tick{s}",
        "retry_period": "a retry period of {n} tick{s}",
        "request_timeout": "a request timeout of {n} tick{s}",
        "drain": "work that takes up to {n} tick{s} to stop",
        "slow_clocks": "clocks that lose up to 1 tick in {n}",
        "last_lease_duration": "a lease duration of {n} tick{s} for the last candidate",
        "last_renew_deadline": "a renew deadline of {n} tick{s} for the last candidate",
        "recovery_deadline": "a recovery deadline of {n} tick{s}",
        "wall_clock_offset": "wall clocks {n} tick{s} apart",
        "ticks": "{n} tick{s} of time",
        "writes": "{n} write{s} of the Lease",
        "crashes": "{n} crash{es}",
        "cancels": "{n} graceful shutdown{s}",
        "failures": "{n} failed request{s}",
        "pauses": "{n} pause{s} of a process",
    },
    "operator-lease": {"candidates": "{n} candidate{s}"},
    "coordinated-election": {"candidates": "{n} candidate{s}", "faults": "{n} fault{s}"},
    "control-plane": {
        "late": "{n} step{s} with delayed writes",
        "crashes": "{n} crash{es}",
        "breaks": "{n} broken watch{es}",
        "lost_answers": "{n} lost response{s}",
        "lag": "caches that lag by {n} event{s}",
        "time": "{n} advance{s} of the clock",
        "pauses": "{n} pause{s} of a process",
        "restores": "{n} restore{s} from a backup",
        "repeated": "{n} repeated watch event{s}",
    },
    "scripted": {"faults": "{n} fault{s} in a run"},
    "worlds": {"worlds": "{n} random world{s}", "first": "seeds from {n} on"},
    "monitored": {"seeds": "{n} random run{s}", "steps": "{n} step{s} in a run"},
    "slow-follower": {"appends": "{n} append{s}"},
    "register": {"servers": "{n} server{s}", "clients": "{n} client{s}"},
    "two-phase-commit": {"managers": "{n} resource manager{s}"},
}
"""What each size or bound of a system counts."""
FAULTS = ("crashes", "restarts", "drops", "duplicates", "partitions", "breaks", "disconnects", "failures", "pauses")
"""The sizes whose 0 means that a kind of fault was not tried."""
SCRIPTED_FAULTS = {
    "races": "a user's next action comes early",
    "delays": "a watch event is delayed",
    "lags": "a process observes its own write late",
    "breaks": "a watch breaks",
    "crashes": "a process crashes",
    "errors": "a request fails",
    "slow_calls": "a call to the cloud is slow",
    "late_calls": "the cloud applies a call after its timeout",
    "paused_calls": "a leader is paused before a write or a call to the cloud",
}
"""The options of a script that enable a kind of fault."""


def format_sizes(details: ExplorationDetails) -> Iterator[str]:
    """Yield the bounds of a search, and the kinds of fault that it has tried or not."""
    scenario = details.scenario
    if not scenario or details.sizes is UNSET:
        return
    sizes = _select_sizes(details, scenario)
    if sizes:
        amounts = _format_amounts(scenario.system, sizes)
        if scenario.origin == "model":
            amounts = f"your model's parameter{'s' if len(sizes) > 1 else ''} {amounts}"
        yield f"bounds (--set changes them): {amounts}"
    if fixed := {name: bound.value for name, bound in (details.bounds or {}).items() if not bound.is_size}:
        yield f"bounds written in the model: {_format_amounts(scenario.system, fixed)}"
    if scenario.system == "scripted":
        kinds = [f"{text} ({name})" for name, text in SCRIPTED_FAULTS.items() if scenario.options.get(name)]
        yield f"kinds of fault: {'; '.join(kinds) or 'none'}"
    elif untried := [*_list_untried(details, scenario)]:
        names = ", ".join(_name_fault(scenario.system, name) for name in untried)
        yield f"faults not tried: {names}; to add one, use for example --set {untried[0]}=1"


def _select_sizes(details: ExplorationDetails, scenario: ExploredScenario) -> dict[str, int]:
    """Return the sizes that limit the search."""
    sizes = {**(details.sizes or {}), **{name: bound.value for name, bound in (details.bounds or {}).items() if bound.is_size}}
    if scenario.system not in AMOUNTS:
        return sizes
    unused = {name for name, budget in (details.budgets or {}).items() if budget is None}
    if sizes.get("capacity"):  # Connections replace datagrams.
        unused |= {"messages", "drops", "duplicates"}
    return {name: size for name, size in sizes.items() if size and name not in unused}


def _list_untried(details: ExplorationDetails, scenario: ExploredScenario) -> Iterator[str]:
    """Yield the sizes of the faults that no run has. A cluster of `control-plane` has faults of its own."""
    sizes = details.sizes or {}
    if scenario.system not in AMOUNTS or scenario.system == "control-plane":
        return
    impossible: tuple[str, ...] = ()
    if "capacity" in sizes:
        impossible = ("drops", "duplicates") if sizes["capacity"] else ("breaks",)
    for name in FAULTS:
        if sizes.get(name) == 0 and name not in impossible:
            yield name


def _name_fault(system: str, name: str) -> str:
    words = AMOUNTS[system][name].format(n="", s="s", es="es").strip()
    return words if name in words else f"{words} ({name})"


def _format_amounts(system: str, amounts: Mapping[str, int]) -> str:
    """Return the amounts in words, each with its setting unless the words name it."""
    texts = []
    for name, amount in amounts.items():
        template = AMOUNTS.get(system, {}).get(name)
        if template is None:
            texts.append(f"{name}={amount}")
        elif name in _fill(template, 2):
            texts.append(_fill(template, amount))
        else:
            texts.append(f"{_fill(template, amount)} ({name})")
    return join_with_and(texts)


def _fill(template: str, amount: int) -> str:
    is_plural = amount != 1
    return template.format(n=f"{amount:,}", s="s" * is_plural, es="es" * is_plural)
