"""Checks during a search that the symmetry which a model declares is real.

With symmetry reduction, states that differ only by a permutation of interchangeable components, such as two equal nodes, count
as one. If the components do not in fact behave alike, the search could miss a violation without notice.

An *image* of a state is that state with its components renamed. The reduction is sound if every image of a visited state has
the renamed steps, and the same results of all properties. So `tested` wraps a model, and computes each step and property for
the images, too. The initial state is tested like any other. It need not be its own image, since all its images have equivalent
futures.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any

from kubeproof.conformance.explore.interning import Interned, Memoized
from kubeproof.conformance.explore.numbering import Permutation, compose, list_permutations
from kubeproof.conformance.explore.plain import is_same_value, list_joint_parts
from kubeproof.conformance.explore.predicates import evaluate_predicate
from kubeproof.conformance.explore.system import (
    Event,
    JointEvent,
    Local,
    Message,
    Model,
    Network,
    Property,
    Step,
    list_budget_names,
)
from kubeproof.conformance.explore.walks import MemoizedSystem


def tested(model: Model) -> Model:
    """Return the model with steps and properties that raise ValueError where they contradict its symmetry."""
    if model.symmetry is None:
        return model
    system = _SymmetryCheckedSystem(model)
    return replace(
        model,
        system=system,
        always=tuple(map(system.wrap_property, model.always)),
        sometimes=tuple(map(system.wrap_property, model.sometimes)),
        observable=tuple(map(system.wrap_property, model.observable)),
        may_end=None if model.may_end is None else system.wrap_predicate("may_end", model.may_end),
        recoverable=tuple(
            replace(
                recovery,
                goal=system.wrap_predicate(recovery.id, recovery.goal),
                when=system.wrap_predicate(recovery.id, recovery.when),
            )
            for recovery in model.recoverable
        ),
    )


def _list_swaps(model: Model) -> list[Permutation]:
    """Return the permutations that exchange two neighbouring blocks. All others are composed of these."""
    assert model.symmetry is not None
    pairs = [pair for group in model.symmetry.groups for pair in pairwise(group)]
    moves = [dict(zip((*one, *other), (*other, *one), strict=True)) for one, other in pairs]
    return [tuple([move.get(component, component) for component in range(len(model.component_names))]) for move in moves]


class _SymmetryCheckedSystem:
    """A wrapper of a system that compares each of its steps with those of all images.

    Images are listed in the order of the permutations. An `index` selects one of them, and 0 is the identity.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self._names = model.component_names
        self._system = MemoizedSystem(model.system)
        self.initial = self._system.initial
        self.step = self._system.step
        self._permutations = list_permutations(model)
        self._places = {permutation: index for index, permutation in enumerate(self._permutations)}
        self._swaps = _list_swaps(model)
        self._sources = [sorted(range(len(permutation)), key=permutation.__getitem__) for permutation in self._permutations]
        self._images = Memoized(self._compute_images)
        self._values = Interned[Hashable]()
        self._joints = [
            [self._find_counterpart(joint, permutation) for joint in model.joint_events] for permutation in self._permutations
        ]

    def events(self, component: int, state: Local) -> Iterable[Event]:
        """Return the events of a state. Those of its images may have other names and arguments, but must have the same
        effects.
        """
        for index, image in [*enumerate(self._images(state))][1:]:
            other = self._permutations[index][component]
            ours = self._collect_event_effects(component, state, index)
            theirs = self._collect_event_effects(other, image, 0)
            for owner, missing in ((component, ours.keys() - theirs.keys()), (other, theirs.keys() - ours.keys())):
                if missing:
                    name = min((ours | theirs)[effect] for effect in missing)
                    raise self._make_asymmetry_error(f"event {name} of {self._names[owner]}", component, state, index)
            for joint, counterpart in zip(self._model.joint_events, self._joints[index], strict=True):
                part = joint.parts[component]
                its_image = counterpart.parts[other]
                if part is not None and its_image is not None:
                    step = self.step(component, state, part)
                    its_step = self.step(other, image, its_image)
                    if self._compute_effect(step, index) != self._compute_effect(its_step, 0):
                        raise self._make_asymmetry_error(f"joint event {joint.name}", component, state, index)
        return self._system.events(component, state)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Return the step for a message. Each image of the state must take the same step for the image of the message."""
        step = self._system.receive(component, state, message)
        for index, image in [*enumerate(self._images(state))][1:]:
            renamed = self._rename_message(message, index)
            if self._compute_effect(step, index) != self._compute_effect(self._system.receive(renamed.to, image, renamed), 0):
                raise self._make_asymmetry_error(f"receive {message.body}", component, state, index)
        return step

    def wrap_property(self, wanted: Property) -> Property:
        """Return a property that is evaluated for all images, and must have the same result in each."""
        if wanted.ascending and wanted.components not in (None, 1):
            raise ValueError(f"symmetry: {wanted.id}: expected no `ascending`, as renaming changes the order of components")
        return replace(wanted, holds=self.wrap_predicate(wanted.id, wanted.holds, of_all=wanted.components is None))

    def wrap_predicate(self, id_: str, function: Callable[..., bool], *, of_all: bool = True) -> Callable[..., bool]:
        """Wrap a function of local states likewise. If it is one `of_all` components, its arguments are permuted, too."""

        def holds(*states: Local) -> bool:
            images: list[Sequence[Local]] = [*zip(*map(self._images, states), strict=True)]
            if of_all:
                images = [[image[old] for old in sources] for image, sources in zip(images, self._sources, strict=True)]
            found = evaluate_predicate(id_, function, images)
            opposite = not found[0]
            if opposite in found:
                problem = f"{found[0]} for {states}, and {opposite} for {(*images[found.index(opposite)],)}"
                raise ValueError(f"symmetry: {id_}: expected the same result for renamed states, got {problem}")
            return found[0]

        return holds

    def _collect_event_effects(self, component: int, state: Local, index: int) -> dict[Hashable, str]:
        """Map the costs and the renamed effect of each enabled event to its name."""
        steps = ((event, self.step(component, state, event)) for event in self._system.events(component, state))
        return {
            (*sorted(list_budget_names(event.costs)), self._compute_effect(step, index)): event.name
            for event, step in steps
            if step
        }

    def _compute_effect(self, step: Step | None, index: int) -> Hashable:
        """Return what an image of a step changes. The order of messages to different components does not matter."""
        if step is None or step.beyond is not None:
            return step and step.beyond
        sends = Counter[Hashable]()
        in_order = Counter[int]()
        for message in step.sends:
            renamed = self._rename_message(message, index)
            position = 0
            if message.synchronous or self._model.network is Network.FIFO:
                in_order[message.to] += 1
                position = in_order[message.to]
            sends[self._values.number(renamed), position] += 1
        cuts = frozenset(self._permutations[index][peer] for peer in step.cuts)
        return self._values.number(self._images(step.state)[index]), frozenset(sends.items()), cuts

    def _rename_message(self, message: Message, index: int) -> Message:
        return Message(self._permutations[index][message.to], self._images(message.body)[index], message.synchronous)

    def _find_counterpart(self, joint: JointEvent, permutation: Permutation) -> JointEvent:
        """Find the joint event in which the renamed components have the same parts: equal ones, or else ones of the same name."""
        same_cost = [
            other
            for other in self._model.joint_events
            if sorted(list_budget_names(other.costs)) == sorted(list_budget_names(joint.costs))
        ]
        moved = {permutation[component]: event for component, event in list_joint_parts(joint)}
        names = {component: event.name for component, event in moved.items()}
        found = [other for other in same_cost if dict(list_joint_parts(other)) == moved]
        found += [
            other for other in same_cost if {component: event.name for component, event in list_joint_parts(other)} == names
        ]
        if not found:
            who = ", ".join(self._names[component] for component in sorted(moved))
            raise ValueError(f"symmetry: expected a joint event like {joint.name} for {who}, there is none")
        return found[0]

    def _compute_images(self, value: Hashable) -> Sequence[Hashable]:
        """Return the images of a local state or a message's body. Renaming twice must equal renaming once by both
        permutations.
        """
        images = [value, *[self._rename(value, permutation) for permutation in self._permutations[1:]]]
        for first, image in zip(self._permutations, images, strict=True):
            for second in self._swaps:
                both = compose(second, first)
                if not is_same_value(self._rename(image, second), images[self._places[both]]):
                    problem = f"expected that renaming by {first} and then by {second} equals renaming by {both}"
                    raise ValueError(f"symmetry: rename: {problem}, which it does not for {value!r}")
        return images

    def _rename(self, value: Hashable, permutation: Permutation) -> Any:
        assert self._model.symmetry is not None
        try:
            return self._model.symmetry.rename(value, permutation)
        except Exception as error:  # only a ValueError of the explorer is explained if it comes from another process
            raise ValueError(f"symmetry: rename: {error!r} for {value!r}") from error

    def _make_asymmetry_error(self, what: str, component: int, state: Local, index: int) -> ValueError:
        one = self._names[component]
        other = self._names[self._permutations[index][component]]
        states = f"{one} in state {state!r} and {other} in state {self._images(state)[index]!r}"
        return ValueError(f"symmetry: {what}: expected equivalent steps of {states}; correct or remove the symmetry")
