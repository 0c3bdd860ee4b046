"""Interns the local states and messages of a model as integer ids, and gives each a 64-bit hash value, its *word*.

The compiled search works on these ids alone. The fingerprint of a global state is computed from the sum of the words of its
parts, so a step can update it incrementally.

Under symmetry reduction, a value has one *image* for each permutation of the interchangeable components: the same value with
the components renamed. All images are interned together, so that the search can compute the sum for every permutation and use
the least.
"""

from collections.abc import Hashable, Mapping
from itertools import permutations, product
from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.hashing import hash_local, hash_message
from kubeproof.conformance.explore.growing import GrowingArray
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.plain import ANY_SENDER, UnderWay
from kubeproof.conformance.explore.system import Message, Model, Network

Permutation = tuple[int, ...]


class Numbering:
    """The values numbered so far: `locals` are components with local states, `states` the states alone, `messages` those sent.

    Each message has a `destination`, a flag `synchronous`, and a `link`. Words have a column for each renamed image, the
    identity first. Only what global states consist of has words: no synchronous message, and no local state that exists only
    within a chain of steps.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self._locals = Interned[tuple[int, Hashable]]()
        self.states: list[Hashable] = []
        self._messages = Interned[tuple[Message, int]]()
        self.messages: list[UnderWay] = []
        self._permutations = list_permutations(model)
        self._composed = [
            [self._permutations.index(compose(second, first)) for first in self._permutations] for second in self._permutations
        ]
        self.images = len(self._permutations)
        self.destination = GrowingArray()
        self.synchronous = GrowingArray()
        self.link = GrowingArray()
        self.local_words = GrowingArray(dtype=np.uint64, width=self.images)
        self.message_words = GrowingArray(dtype=np.uint64, width=self.images)

    @property
    def locals(self) -> list[tuple[int, Hashable]]:
        """Components with a local state, by number."""
        return self._locals.values

    def intern_local(self, component: int, state: Hashable) -> int:
        """Return the id of a component's local state."""
        number = self._locals.number((component, state))
        if number == len(self.states):
            self.states.append(state)
            self.local_words.reserve(number)
        return number

    def intern_message(self, sender: int, message: Message) -> int:
        """Return the id of a message that this component sends."""
        keeps_order = self._model.network is Network.FIFO and not message.synchronous
        sender = sender if keeps_order else ANY_SENDER
        known = self._messages.get((message, sender))
        if known is not None:
            return known
        return self._number_message(message, sender) if message.synchronous else self._add_messages(message, sender)

    def assign_words(self, local: int) -> None:
        """Number the renamed images of a local state, and set the words of all of them."""
        if self.local_words.array[local, 0]:
            return
        component, state = self.locals[local]
        images = [
            self.intern_local(permutation[component], self._rename(state, permutation)) for permutation in self._permutations
        ]
        self._set_words(self.local_words, images, hash_local)

    def _add_messages(self, message: Message, sender: int) -> int:
        images = []
        for permutation in self._permutations:
            to, body, synchronous = message
            renamed = Message(permutation[to], self._rename(body, permutation), synchronous)
            renamed_sender = sender if sender == ANY_SENDER else permutation[sender]
            images.append(self._number_message(renamed, renamed_sender))
        self._set_words(self.message_words, images, hash_message)
        return images[0]

    def _number_message(self, message: Message, sender: int) -> int:
        number = self._messages.number((message, sender))
        if number == len(self.messages):
            self._add_message(message, sender)
        return number

    def _add_message(self, message: Message, sender: int) -> None:
        self.messages.append(UnderWay(message, sender))
        self.message_words.reserve(len(self.messages) - 1)
        self.destination.append(message.to)
        self.synchronous.append(int(message.synchronous))
        self.link.append((sender + 1) * len(self._model.component_names) + message.to)

    def _rename(self, value: Hashable, permutation: Permutation) -> Hashable:
        if permutation is self._permutations[0]:
            return value
        assert self._model.symmetry is not None
        renamed: Hashable = self._model.symmetry.rename(value, permutation)
        return renamed

    def _set_words(self, words: GrowingArray, images: list[int], word_of: Any) -> None:
        """Set the row of words of each image. `images` are in the order of the permutations."""
        words.reserve(max(images))
        own_words = [word_of(np.int64(image)) for image in images]
        for index, image in enumerate(images):
            words.array[image] = [own_words[self._composed[after][index]] for after in range(len(images))]

    # ---- export and restore

    def export(self) -> dict[str, list[Any]]:
        """Return the interned values, for saving."""
        return {"locals": self.locals, "messages": self.messages}

    def restore(self, values: Mapping[str, list[Any]]) -> None:
        """Load exported values. The caller restores the arrays."""
        self._locals = Interned(values["locals"])
        self.states = [state for _, state in self.locals]
        self.messages = values["messages"]
        self._messages = Interned((message, sender) for message, sender in self.messages)


def list_permutations(model: Model) -> list[Permutation]:
    """Return all permutations of the interchangeable blocks, the identity first. Each has the new number of every component."""
    groups = () if model.symmetry is None else model.symmetry.groups
    found = []
    for orders in product(*map(permutations, groups)):
        renamed: dict[int, int] = {}
        for group, order in zip(groups, orders, strict=True):
            for block, replacement in zip(group, order, strict=True):
                renamed.update(zip(block, replacement, strict=True))
        found.append(tuple(renamed.get(component, component) for component in range(len(model.component_names))))
    return found


def compose(second: Permutation, first: Permutation) -> Permutation:
    """Return the permutation that applies `first` and then `second`."""
    return tuple(second[component] for component in first)
