"""The generator of worlds: draws fields, label selectors, and sequences of changes and faults from a seed."""

from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Decide, Script, Send, together
from kubeproof.conformance.systems.kubernetes.scripted.walks import Move

Labels = Mapping[str, Sequence[str]]
"""The values that each label may have."""
POD_LABELS: Labels = {"app": ("web", "db"), "tier": ("a", "b")}


class Draw(Random):
    """The choices of one world. Each field has few values, so that the objects of a world often meet in them."""

    def chance(self, probability: float) -> bool:
        """Return True with this probability."""
        return self.random() < probability

    def one(self, *values: Any) -> Any:
        """Return one of the values. One that is given several times is drawn more often."""
        return self.choice(values)

    def fields(self, probability: float, /, **values: Sequence[Any]) -> Object:
        """Return each field with this probability, and with one of its values."""
        return {field: self.choice(possible) for field, possible in values.items() if self.chance(probability)}

    def some[T](self, make: Callable[[], T], least: int = 1, most: int = 2) -> list[T]:
        """Return a short list of values."""
        return [make() for _ in range(self.randint(least, most))]

    def requirement(self, labels: Labels, *, compares: bool = False) -> Object:
        """Return an item of `matchExpressions`. Only one for nodes `compares` numbers."""
        key = self.choice([*labels])
        counts = {"In": self.randint(1, 2), "NotIn": self.randint(1, 2), "Exists": 0, "DoesNotExist": 0}
        operator, count = self.choice([*counts.items(), *([("Gt", 1), ("Lt", 1)] if compares else [])])
        return {"key": key, "operator": operator} | ({"values": self.sample(labels[key], count)} if count else {})

    def selector(self, labels: Labels) -> Object:
        """Return a label selector, which may be empty."""
        exact = {"matchLabels": self.fields(0.5, **labels)}
        if self.chance(0.6):
            return exact
        return {"matchExpressions": self.some(lambda: self.requirement(labels))} | (exact if self.chance(0.3) else {})

    def action(self, change: Action | Move) -> Action:
        """Return a change as an action. A move chooses its request when its turn has come, with a seed of its own."""
        if isinstance(change, Action):
            return change
        seed = self.getrandbits(32)
        return Decide(lambda history: change(history, Random(seed)))

    def changes(self, least: int, most: int, *possible: Action | Move) -> list[Action]:
        """Return a sequence of these changes."""
        return self.some(lambda: self.action(self.choice(possible)), least, most)

    def hurry(self, actions: Sequence[Action], probability: float = 0.25) -> list[Action]:
        """Return the actions, of which some requests follow the one before so quickly that no component reacts in between."""
        merged: list[Action] = []
        for action in actions:
            if merged and isinstance(last := merged[-1], Send) and isinstance(action, Send) and self.chance(probability):
                merged[-1] = together(last, action)
            else:
                merged.append(action)
        return merged

    def disturb(self, actions: Sequence[Action], *faults: Action) -> list[Action]:
        """Return the actions. In every other world, one or two of these faults start among them, mostly early."""
        disturbed = [*actions]
        for fault in self.sample(faults, min(len(faults), self.one(0, 0, 0, 1, 1, 2))):
            disturbed.insert(min(self.randrange(len(actions)), self.randrange(len(actions))), fault)
        return disturbed


class Family(NamedTuple):
    """Similar worlds: a script without actions, and the function that draws them."""

    script: Script
    draw: Callable[[Draw], Sequence[Action]]
