"""Remembers a deterministic function by what it asks, so that it runs once for all states that agree in its answers."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, Generic, TypeVar

Result = TypeVar("Result")
Ask = Callable[[Any], Any]
"""Answers a question. Questions and answers are hashable."""


class _Turn:
    """What follows after some answers: a question with the turn for each answer, or the result, or nothing that is known."""

    __slots__ = ("question", "result", "turns")

    def __init__(self) -> None:
        self.question: Hashable = None
        self.result: Any = None
        self.turns: dict[Hashable, _Turn] = {}

    def after(self, answer: Hashable) -> _Turn:
        turn = self.turns.get(answer)
        if turn is None:
            turn = self.turns[answer] = _Turn()
        return turn


class Dialogue(Generic[Result]):
    """A function that depends on nothing but the answers to its questions, and does not return None."""

    def __init__(self, function: Callable[[Ask], Result]) -> None:
        self._function = function
        self._first = _Turn()

    def __call__(self, ask: Ask) -> Result:
        """Ask each of the function's questions once, in their order, and return its result."""
        turn = self._first
        answers = []
        while turn.question is not None:
            answers.append(ask(turn.question))
            turn = turn.after(answers[-1])
        if turn.result is None:
            answers.reverse()

            def recorded(question: Hashable) -> Any:
                nonlocal turn
                if answers:
                    return answers.pop()
                answer = ask(question)
                turn.question = question
                turn = turn.after(answer)
                return answer

            result = self._function(recorded)
            turn.result = result
        return turn.result  # type: ignore[no-any-return]
