"""Turns the steps that are enabled into choices for a person: each with a sentence of its own, and in groups."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence

from kubeproof.conformance.explore.system import Label
from kubeproof.conformance.interactive.presenter import LINE_LENGTH, EnabledStep, Presenter, TrackedState
from kubeproof.conformance.interactive.screen import Actor, Choice, Variants
from kubeproof.conformance.interactive.views.tree import shorten
from kubeproof.conformance.run.results.result import InvalidInput

CONTEXT_WORDS = 2
"""So many words precede the first one in which two long sentences differ."""


def label_outcomes(presenter: Presenter, tracked: TrackedState, steps: Sequence[EnabledStep]) -> list[tuple[EnabledStep, Label]]:
    """Return the steps with labels that tell them apart. Of steps with the same label and outcome, only the first is kept."""
    alike = defaultdict[str, list[tuple[EnabledStep, Label]]](list)
    for step, label in zip(steps, presenter.label(tracked, steps), strict=True):
        if all(step.reached[1] != other.reached[1] for other, _ in alike[label.sentence]):
            alike[label.sentence].append((step, label))
    labelled = []
    for group in alike.values():
        if len(group) == 1:
            labelled += group
            continue
        hints = (
            _find_differences([presenter.narrate(tracked, step).sentence for step, _ in group])
            or _find_differences([presenter.describe_outcome(tracked, step) for step, _ in group])
            or [f"[outcome {number}]" for number in range(1, len(group) + 1)]
        )
        for (step, label), hint in zip(group, hints, strict=True):
            labelled.append((step, label._replace(variant=f"{label.variant} {hint}".strip())))
    return sorted(labelled, key=lambda pair: pair[0].number)


def _find_differences(sentences: Sequence[str]) -> list[str]:
    """Return for each sentence the words from where they differ on, or nothing if these do not tell all apart."""
    words = [sentence.split() for sentence in sentences]
    shared = min(map(len, words))
    for position, column in enumerate(zip(*words, strict=False)):
        if len({*column}) > 1:
            shared = position
            break
    start = max(0, shared - CONTEXT_WORDS)
    hints = [shorten(" ".join(own[start:]), LINE_LENGTH // 3) for own in words]
    return [f"[... {hint}]" for hint in hints] if len({*hints}) == len(hints) else []


def group_choices(presenter: Presenter, choices: Iterable[Choice]) -> list[Actor]:
    """Return the choices by actor, and by the step of which they are variants. Actors keep their order from screen to screen."""
    actors = defaultdict[str, dict[str, list[Choice]]](dict)
    for choice in choices:
        actors[choice.actor].setdefault(choice.headline, []).append(choice)
    groups = []
    for actor, steps in actors.items():
        variants = [Variants(headline, sorted(own, key=lambda choice: bool(choice.variant))) for headline, own in steps.items()]
        groups.append(Actor(actor, variants))
    return sorted(groups, key=lambda actor: (presenter.rank_actor(actor.name), actor.name))


def select_choice(choices: Sequence[Choice], words: str) -> Choice:
    """Return the choice that has these words, and among several the simplest. Raises InvalidInput if that is not one."""
    matches = [choice for choice in choices if choice.sentence == words]
    whole_words = re.compile(rf"(?<![\w-]){re.escape(words)}(?![\w-])")
    matches = matches or [choice for choice in choices if whole_words.search(choice.sentence)]
    matches = [choice for choice in matches if not choice.is_fault] or matches
    matches = [choice for choice in matches if not choice.variant] or matches
    if matches and all(choice.sentence.startswith(matches[0].sentence) for choice in matches):
        return matches[0]
    examples = "; ".join(repr(choice.sentence) for choice in (matches or choices)[:3])
    raise InvalidInput("choice", None, f"expected words of one step, but {len(matches)} have {words!r}; there are {examples}")
