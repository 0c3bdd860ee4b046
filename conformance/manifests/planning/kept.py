"""Keeps the explorations of `kubeproof manifests` in the cache (run/disk/kept.py).

Most changes of a repository only replace the tag of an image. The search asks of a tag whether it is `latest`, and whether it
equals another. So an exploration without a counterexample also serves for other tags. One with a counterexample does not, since
the names in its steps derive from the pod templates.
"""

import re
from dataclasses import replace
from typing import Any

from kubeproof.conformance.manifests.outcomes import Counterexample, Exploration, Outcome
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.results.gaps import GapKind

_TAGGED = re.compile(r"([^@\s]+):(?!latest\Z)\w[\w.-]{0,127}(?:@sha256:[0-9a-f]{64})?", re.ASCII)
_CONTAINERS = ("containers", "initContainers")
_ADMISSION = "admissionregistration.k8s.io/"


class KeptExploration:
    """The entries of one exploration. `settings` has all that it depends on, apart from the problem."""

    def __init__(self, problem: Problem, settings: object) -> None:
        if problem.failing is not None:  # The order of a set differs between runs.
            settings = settings, sorted(problem.failing)
            problem = replace(problem, failing=None)
        self._images: dict[str, str] = {}
        self._exact = Entry[Exploration](("manifests", problem, settings), Exploration)
        self._for_any_tag = self._exact
        if not _may_read_tags(problem):
            numbered = replace(problem, objects=self._number_tags(problem.objects), old=self._number_tags(problem.old))
            self._for_any_tag = Entry(("manifests with any tags", numbered, settings), Exploration)

    def recall(self) -> Exploration | None:
        """Return the exploration of an earlier run, if there is one."""
        kept = self._for_any_tag.recall() or self._exact.recall()
        if kept is None:
            return None
        return replace(kept.value, outcomes=tuple([_restore_outcome(outcome, kept.time) for outcome in kept.value.outcomes]))

    def keep(self, exploration: Exploration) -> None:
        """Keep an exploration, unless it has left something open."""
        if any(gap.kind is not GapKind.UNCHECKED for outcome in exploration.outcomes for gap in outcome.gaps):
            return
        if any(outcome.counterexamples for outcome in exploration.outcomes) or self._is_image_named(exploration):
            self._exact.keep(exploration)
        else:
            self._for_any_tag.keep(exploration)

    def _is_image_named(self, exploration: Exploration) -> bool:
        # An image has a colon and no space. Few words do, whereas the whole text grows with the number of images.
        text = " ".join({word for word in repr(exploration).split() if ":" in word})
        return any(image in text for image in self._images)

    def _number_tags(self, value: Any, key: str = "") -> Any:
        """Return a copy in which the images of containers have numbers instead of tags. Equal images get equal numbers."""
        if isinstance(value, list | tuple):
            return [self._number_tags(item, key) for item in value]
        if not isinstance(value, dict):
            return value
        copy = {name: self._number_tags(item, name) for name, item in value.items()}
        if key in _CONTAINERS and isinstance(image := copy.get("image"), str) and (tagged := _TAGGED.fullmatch(image)):
            copy["image"] = [self._images.setdefault(image, f"{tagged[1]} {len(self._images)}")]  # No real image is a list.
        return copy


def _may_read_tags(problem: Problem) -> bool:
    """Return whether the user has expressions in CEL, as invariants or for admission."""
    if problem.invariants or problem.former_invariants:
        return True
    return any(str(value.get("apiVersion")).startswith(_ADMISSION) for value in (*problem.objects, *(problem.old or ())))


def _restore_outcome(outcome: Outcome, time: str) -> Outcome:
    return replace(outcome, counterexamples=tuple(map(_restore_evidence, outcome.counterexamples)), seconds=0.0, kept=time)


def _restore_evidence(example: Counterexample) -> Counterexample:
    """A sequence is read as a list, which cannot be hashed."""
    return replace(example, violation=example.violation._replace(evidence=tuple(example.violation.evidence)))
