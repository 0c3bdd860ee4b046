"""The joint steps of a link (links.py): an action of the lower specification together with one of the upper."""

from collections.abc import Mapping, Sequence
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import TRUE, Element, Formula, LanguageError, Sort, Variable, can_be, check_sort, forall

PROPHECY = "prophecy"
"""The name of the guard that `predict` adds."""
SUCCESSOR = "successor"
"""The name of the guard that `take_successor` adds."""


class Joint(Action):
    """A step of the product. The parameters of its two actions get the values of its own parameters of the same names."""

    def __init__(self, name: str, parameters: tuple[Variable, ...], says: str) -> None:
        super().__init__(name, parameters, says)
        self.lower: Action | None = None
        self.source: Any = None
        self.upper: Action | None = None
        self.arguments: Mapping[str, Element] = {}
        self.proves: Sequence[str] = ()
        self.leaves: Sequence[str] = ()
        self.case = TRUE
        self.witnesses: tuple[Variable, ...] = ()
        self.predicted_at: Any = None
        self.predictions: Mapping[Any, Any] = {}
        self.successor: Any = None

    def below(self, action: Action, *, state_of: Element | None = None) -> None:
        """Take an action of the lower specification. If that has several instances, the first parameter selects one.

        With `state_of`, that instance first becomes a copy of another. It then has the other's run, so its invariants hold.
        """
        self.lower = action
        self.source = state_of

    def above(self, action: Action, *, proves: Sequence[str] = (), leaves: Sequence[str] = (), **arguments: Element) -> None:
        """Take an action of the upper specification. The guards `proves` become obligations.

        The guards `leaves` are assumed ones that another link proves. The upper layer checks the rest.
        """
        self.upper = action
        self.proves = proves
        self.leaves = leaves
        self.arguments = arguments

    def when(self, case: Formula, *witnesses: Any) -> None:
        """Take the step in this case only. It is proven that some step of the lower action applies, with some witnesses."""
        self.case = case
        self.witnesses = witnesses

    def predict(self, element: Element, values: Mapping[Any, Any]) -> None:
        """Require that rigid symbols of the upper specification have these values at an element.

        They are prophecy variables (Abadi and Lamport, "The existence of refinement mappings", 1991). That excludes no lower
        run if nothing else restricts them and no element is predicted twice, which the link checks.
        """
        self.predicted_at = element
        self.predictions = values

    def take_successor(self, successor: Any, of: Any) -> None:
        """Let a parameter be the next element of an ordered sort. It stands for a number, so there always is one."""
        self.successor = successor
        self.require((of < successor) & forall(successor.sort, lambda x: (of < x) >> (successor <= x)), SUCCESSOR)

    def bind(self, action: Action, given: Mapping[str, Element], sorts: Mapping[Sort, Sort]) -> dict[Variable, Element]:
        """Return the value of each parameter of an action."""
        if unknown := given.keys() - {parameter.name for parameter in action.parameters}:
            raise LanguageError(f"{action.name} has no parameters {', '.join(sorted(unknown))}")
        known = {**{parameter.name: parameter for parameter in self.parameters}, **given}
        for each in action.parameters:
            check_sort(f"{self.name}: {each.name} of {action.name}", known.get(each.name), sorts.get(each.sort, each.sort))
            if not can_be(each, known[each.name]):
                raise LanguageError(f"{self.name}: {each.name} of {action.name} is an integer; annotate it with Integer")
        return {each: known[each.name] for each in action.parameters}
