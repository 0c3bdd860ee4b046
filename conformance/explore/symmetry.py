"""Tests a declared symmetry while its model is explored.

The search visits one state of each orbit. That misses nothing if every renamed image of a visited state has the renamed steps,
and the same results of all properties. So each step and property that the search computes is computed for the images, too. The
initial state is tested like any other. It need not be its own image, since all its images have equivalent futures.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any

from kubeproof.conformance.explore.interning import Interned, Remembered
from kubeproof.conformance.explore.numbering import Permutation, compose, renamings
from kubeproof.conformance.explore.plain import parts, same
from kubeproof.conformance.explore.predicates import results
from kubeproof.conformance.explore.system import Event, JointEvent, Local, Message, Model, Network, Property, Step, budgets_of
from kubeproof.conformance.explore.walks import Remembering


def tested(model: Model) -> Model:
    """The same model, whose steps and properties raise ValueError where they contradict its symmetry."""
    if model.symmetry is None:
        return model
    system = _Tested(model)
    return replace(
        model,
        system=system,
        always=tuple(map(system.property, model.always)),
        sometimes=tuple(map(system.property, model.sometimes)),
        observable=tuple(map(system.property, model.observable)),
        may_end=None if model.may_end is None else system.predicate("may_end", model.may_end),
        recoverable=tuple(
            replace(each, goal=system.predicate(each.id, each.goal), when=system.predicate(each.id, each.when))
            for each in model.recoverable
        ),
    )


def _swaps(model: Model) -> list[Permutation]:
    """The permutations that exchange two neighbouring blocks. All others are composed of these."""
    assert model.symmetry is not None
    pairs = [pair for group in model.symmetry.groups for pair in pairwise(group)]
    moves = [dict(zip((*one, *other), (*other, *one), strict=True)) for one, other in pairs]
    return [tuple([each.get(component, component) for component in range(len(model.component_names))]) for each in moves]


class _Tested:
    """The system of a model with a symmetry. Images are listed in the order of the permutations, the identity first."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._names = model.component_names
        self._system = Remembering(model.system)
        self.initial, self.step = self._system.initial, self._system.step
        self._permutations = renamings(model)
        self._places = {each: at for at, each in enumerate(self._permutations)}
        self._swaps = _swaps(model)
        self._sources = [sorted(range(len(each)), key=each.__getitem__) for each in self._permutations]
        self._images = Remembered(self._renamed)
        self._values = Interned[Hashable]()
        self._joints = [[self._counterpart(joint, each) for joint in model.joint_events] for each in self._permutations]

    def events(self, component: int, state: Local) -> Iterable[Event]:
        """The events of a state. Those of its images may have other names and arguments, but have the same effects."""
        for at, image in [*enumerate(self._images(state))][1:]:
            other = self._permutations[at][component]
            ours = self._own_steps(component, state, at)
            theirs = self._own_steps(other, image, 0)
            for one, missing in ((component, ours.keys() - theirs.keys()), (other, theirs.keys() - ours.keys())):
                if missing:
                    name = min((ours | theirs)[each] for each in missing)
                    raise self._differ(f"event {name} of {self._names[one]}", component, state, at)
            for joint, counterpart in zip(self._model.joint_events, self._joints[at], strict=True):
                part = joint.parts[component]
                its_image = counterpart.parts[other]
                if part is not None and its_image is not None:
                    step = self.step(component, state, part)
                    its_step = self.step(other, image, its_image)
                    if self._effect(step, at) != self._effect(its_step, 0):
                        raise self._differ(f"joint event {joint.name}", component, state, at)
        return self._system.events(component, state)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """The step for a message, which the images of the state take for the images of the message."""
        step = self._system.receive(component, state, message)
        for at, image in [*enumerate(self._images(state))][1:]:
            renamed = self._message(message, at)
            if self._effect(step, at) != self._effect(self._system.receive(renamed.to, image, renamed), 0):
                raise self._differ(f"receive {message.body}", component, state, at)
        return step

    def property(self, wanted: Property) -> Property:
        """The property, which is evaluated for the images, too."""
        if wanted.ascending and wanted.components not in (None, 1):
            raise ValueError(f"symmetry: {wanted.id}: expected no `ascending`, as renaming changes the order of components")
        return replace(wanted, holds=self.predicate(wanted.id, wanted.holds, of_all=wanted.components is None))

    def predicate(self, id_: str, function: Callable[..., bool], *, of_all: bool = True) -> Callable[..., bool]:
        """The same for a function of some local states, or `of_all`, which then change places."""

        def holds(*states: Local) -> bool:
            images: list[Sequence[Local]] = [*zip(*map(self._images, states), strict=True)]
            if of_all:
                images = [[image[old] for old in sources] for image, sources in zip(images, self._sources, strict=True)]
            found = results(id_, function, images)
            if (not found[0]) in found:
                problem = f"{found[0]} for {states}, and {not found[0]} for {(*images[found.index(not found[0])],)}"
                raise ValueError(f"symmetry: {id_}: expected the same result for renamed states, got {problem}")
            return found[0]

        return holds

    def _own_steps(self, component: int, state: Local, at: int) -> dict[Hashable, str]:
        """The costs and renamed effects of the enabled events, each with the name of an event."""
        steps = ((event, self.step(component, state, event)) for event in self._system.events(component, state))
        return {(*sorted(budgets_of(event.costs)), self._effect(step, at)): event.name for event, step in steps if step}

    def _effect(self, step: Step | None, at: int) -> Hashable:
        """What an image of a step changes. Messages to different components are sent in no particular order."""
        if step is None or step.beyond is not None:
            return step and step.beyond
        sends = Counter[Hashable]()
        in_order = Counter[int]()
        for message in step.sends:
            renamed = self._message(message, at)
            keeps_order = message.synchronous or self._model.network is Network.FIFO
            in_order[message.to] += keeps_order
            sends[self._values.number(renamed), in_order[message.to] * keeps_order] += 1
        cuts = frozenset(self._permutations[at][each] for each in step.cuts)
        return self._values.number(self._images(step.state)[at]), frozenset(sends.items()), cuts

    def _message(self, message: Message, at: int) -> Message:
        return Message(self._permutations[at][message.to], self._images(message.body)[at], message.synchronous)

    def _counterpart(self, joint: JointEvent, permutation: Permutation) -> JointEvent:
        """The joint event in which the renamed components take the same parts: equal ones, or else with renamed arguments."""
        alike = [each for each in self._model.joint_events if sorted(budgets_of(each.costs)) == sorted(budgets_of(joint.costs))]
        moved = {permutation[component]: event for component, event in parts(joint)}
        names = {component: event.name for component, event in moved.items()}
        found = [each for each in alike if dict(parts(each)) == moved]
        found += [each for each in alike if {component: event.name for component, event in parts(each)} == names]
        if not found:
            who = ", ".join(self._names[component] for component in sorted(moved))
            raise ValueError(f"symmetry: expected a joint event like {joint.name} for {who}, there is none")
        return found[0]

    def _renamed(self, value: Hashable) -> Sequence[Hashable]:
        """The images of a local state or a message's body. Renaming twice must equal renaming once by both permutations."""
        images = [value, *[self._rename(value, each) for each in self._permutations[1:]]]
        for first, image in zip(self._permutations, images, strict=True):
            for second in self._swaps:
                both = compose(second, first)
                if not same(self._rename(image, second), images[self._places[both]]):
                    problem = f"expected that renaming by {first} and then by {second} equals renaming by {both}"
                    raise ValueError(f"symmetry: rename: {problem}, which it does not for {value!r}")
        return images

    def _rename(self, value: Hashable, permutation: Permutation) -> Any:
        assert self._model.symmetry is not None
        try:
            return self._model.symmetry.rename(value, permutation)
        except Exception as error:  # only a ValueError of the explorer is explained if it comes from another process
            raise ValueError(f"symmetry: rename: {error!r} for {value!r}") from error

    def _differ(self, what: str, component: int, state: Local, at: int) -> ValueError:
        one = self._names[component]
        other = self._names[self._permutations[at][component]]
        states = f"{one} in state {state!r} and {other} in state {self._images(state)[at]!r}"
        return ValueError(f"symmetry: {what}: expected equivalent steps of {states}; correct or remove the symmetry")
