"""Model-checks an operator that a user has written as a Python `reconcile` function.

`operator_model` runs several replicas of that function against the reference API server. The explorer tries every way in which
a leader can be paused, be replaced, resume or crash between two requests, and checks the user's rules on the stored objects.
One call of the function is a *pass*.

`replica` makes a component of the function, `turns` interleaves the replicas, `rules` converts the user's rules to properties,
and `requests` validates the input. Operators that run as real processes are tested by `conformance/operators/` instead.
"""

from collections.abc import Sequence
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Api
from kubeproof.conformance.systems.kubernetes.model.model import CHAIN_MAX, describe
from kubeproof.conformance.systems.kubernetes.model.narration import narrate
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT
from kubeproof.conformance.systems.kubernetes.model.operator.replica import IDLE, RECONCILE, Operator, Reconcile, Request
from kubeproof.conformance.systems.kubernetes.model.operator.requests import (
    USER,
    Change,
    Changes,
    format_request,
    parse_changes,
    require_effects,
)
from kubeproof.conformance.systems.kubernetes.model.operator.rules import Kinds, Rule, convert_rules
from kubeproof.conformance.systems.kubernetes.model.operator.turns import Turns, is_leading
from kubeproof.conformance.systems.kubernetes.model.programs import API, LATE, Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects import sentences

__all__ = ["IDLE", "Change", "Operator", "Reconcile", "Request", "Rule", "operator_model"]


def operator_model(
    reconcile: Reconcile,
    *,
    always: Sequence[Rule] = (),
    recoverable: Sequence[Rule] = (),
    setup: Sequence[Change] = (),
    changes: Sequence[Change] = (),
    replicas: int = 2,
    pauses: int = 1,
    lagging: int = 0,
) -> Model:
    """Build a model of an operator with the API server. Raises InvalidInput.

    Its `replicas` are leader in turns, in any order. `pauses` times a leader is paused between two requests: others take over,
    and it resumes or crashes. The last `lagging` replicas have an API server that is behind, as requests with resourceVersion=0
    show. After the requests of the `setup`, a user makes the `changes` in their order, between any two requests of the operator.

    What is `always` true is checked after every request. What is `recoverable` must be reachable from every state, without
    another pause, and still be true when the leader's pass has ended.
    """
    for name, value, least in (("replicas", replicas, 1), ("pauses", pauses, 0), ("lagging", lagging, 0)):
        if not isinstance(value, int) or value < least:
            raise InvalidInput(name, None, f"expected a whole number of at least {least}, got {value!r}")
    if not callable(reconcile):
        raise InvalidInput("reconcile", None, f"expected a function, got {type(reconcile).__name__}")
    # Each of the last `lagging` replicas gets its own stale API server. The others share server 0.
    servers = [max(0, number - (replicas - lagging)) for number in range(1, replicas + 1)]
    operators = {f"replica {number}": Operator(reconcile, server_index) for number, server_index in enumerate(servers, 1)}
    server = Api([ACCOUNT, *parse_changes("setup", setup)], lagging=lagging)
    changed = parse_changes("changes", changes)
    user: dict[str, Program] = {USER: Changes(changed)} if changed else {}
    system = Turns({API: server, **operators, **user}, has_late_writes=pauses > 0)
    operator = Operator(reconcile, 0)
    invariants, goals = convert_rules(Kinds(server, operator, changed), always, recoverable)
    return Model(
        system,
        system.names,
        messages_max=0,
        chain_max=CHAIN_MAX + replicas,
        budgets={LATE: pauses},
        set_by={LATE: "pauses"},
        faults=(LATE,),
        joint_events=tuple(system.generate_joint_events()),
        always=invariants,
        recoverable=goals,
        describe=partial(_describe, operator),
        narrate=partial(narrate, system, busy=partial(_describe_stop, operator)),
        validate=partial(require_effects, server, system.names),
    )


def _describe_stop(operator: Operator, suspended: Suspended) -> str:
    """Describe a component that has stopped between two requests."""
    sent = operator.request_in(suspended) if suspended.event == RECONCILE else None
    write = sent and sentences.describe_write_request(sent.to_request())
    if write:
        what = f"{write.verb} {write.object}"
    elif sent:
        what = f"read {sent.url}"
    else:
        what = "make a change"
    return f"is about to {what}" if is_leading(suspended) else f"is paused before it can {what}"


def _describe(operator: Operator, value: Any) -> str:
    if not isinstance(value, Suspended):
        return describe(value)
    if value.event != RECONCILE:
        return "paused before a change"
    request = operator.request_in(value)
    return f"{'about to' if is_leading(value) else 'paused before'} {format_request(request)}"
