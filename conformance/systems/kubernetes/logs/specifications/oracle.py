"""The two ways in which logs are tied to a specification. registry.py lists the oracles of both."""

from collections.abc import Callable, Collection
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision


class WriteOracle(NamedTuple):
    """Decides about the `changes` that `actors` make to objects of some `kinds`, as a rule of kubernetes/rules/ does.

    Empty means all. `decide` gets the latest write of the history, and returns None if the specification says nothing about it.
    A cache may have any state from `history.observed` on. It may be called again for the same write, so it keeps no state.
    `needs` completes "the logs lack", for the case that it decides about no write. `choices` says what no log shows, and is
    chosen in the writer's favour. One that `is_selective` decides about few of its writes, so unknown ones are not counted.
    """

    name: str
    decide: Callable[[StepChecker, Write, History], Decision | None]
    needs: str
    kinds: Collection[str] = ()
    actors: Collection[str] = ()
    changes: Collection[str] = ()
    monotone: Collection[str] = ()
    choices: str = ""
    is_selective: bool = False


class VersionOracle(NamedTuple):
    """Follows the versions and responses in logs by the hooks of a rule, which reports to the specification's score.

    Only these have Leases, lists, and failed requests. The rule has to account for the gaps of the logs itself.
    """

    name: str
    make_rule: Callable[[Score, Shared], Rule]
    needs: str
    choices: str = ""
