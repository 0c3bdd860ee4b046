"""Declares the actions that happen to a process, whether or not it agrees."""

from collections.abc import Callable

from kubeproof.models.logic import Action, LanguageError, Specification

Handler = Callable[..., None]
"""A function that declares an action. It has only the component's part, to which the environment adds its own."""


def declare_event(spec: Specification, handler: Handler) -> Action:
    """Declare an action that only a hypothesis can prevent."""
    action = spec.action(handler)
    for label in action.guards:
        if label not in action.assumes:
            raise LanguageError(f"{action.name}.{label}: expected the guard of a hypothesis, since no component prevents this")
    return action
