"""Evaluates a CEL condition on the tree of a state, for models other than the failover's.

`state` maps the name of each component to its local state, and `messages` lists those in flight with `to` and `body`. For Raft,
`members` has the members as the view shows them.
"""

import json
from collections.abc import Callable
from typing import Any

import msgspec

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.interactive.views.raft import is_raft, list_members
from kubeproof.conformance.interactive.views.tree import Trees
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.invariants.invariant import explain_failure
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import Budget, compile_
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.values import EvaluationError, type_of

CONDITION = "condition"


def compile_tree_condition(expression: str, model: Model, trees: Trees) -> Callable[[GlobalState], bool]:
    """Return whether an expression is true in a state. Raises InvalidInput, and so does the returned function."""
    names = model.component_names
    readers: dict[str, Callable[[GlobalState], Any]] = {
        "state": lambda state: dict(zip(names, map(trees.convert, state.locals), strict=True)),
        "messages": lambda state: [
            {"to": names[message.to], "body": trees.convert(message.body)} for message, _ in state.messages
        ],
    }
    if is_raft(model):
        readers["members"] = lambda state: msgspec.to_builtins(list_members(model, state))
    try:
        program = compile_(LIBRARIES, expression, dict.fromkeys(readers, types.DYN))
    except CompileError as error:
        raise _make_error(f"{error}; a condition reads {', '.join(readers)}") from None

    def holds(state: GlobalState) -> bool:
        variables = {name: read(state) for name, read in readers.items() if name in program.variables}
        try:
            value = program.evaluate(variables, Budget())
        except EvaluationError as error:
            raise _make_error(explain_failure(error)) from None
        if not isinstance(value, bool):
            raise _make_error(f"expected true or false, got a value of type {type_of(value)}")
        return value

    return holds


def make_example(model: Model, trees: Trees) -> str:
    """Return a condition on this model's states: that a value of its first component has changed."""
    if is_raft(model):
        return 'members.exists(m, m.role == "leader" && m.term == 2)'
    component = f"state[{json.dumps(model.component_names[0])}]"
    value = trees.convert(plain.make_initial_state(model).locals[0])
    if not isinstance(value, dict):
        return f"{component} != {json.dumps(value)}"
    scalars = [name for name in value if name != "type" and name.isidentifier() and not isinstance(value[name], dict | list)]
    if not scalars:
        return "size(messages) > 0"
    return f"has({component}.{scalars[0]}) && {component}.{scalars[0]} != {json.dumps(value[scalars[0]])}"


def _make_error(problem: str) -> InvalidInput:
    return InvalidInput(CONDITION, None, shortened(" ".join(problem.split())))
