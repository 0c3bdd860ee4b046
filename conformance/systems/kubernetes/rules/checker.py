"""Discovers the rules of this package, and dispatches each write or event to the rules that apply to it.

Scripts, simulations, tests of operators and the checker of logs all use it. Each selects with `select_rules_with` the rules whose
inputs it can supply (a log, for example, does not show the state of the cloud), and passes its writes to a `Checker`.
`describe` turns a violation into a sentence for the user.
"""

from collections.abc import Collection, Iterable, Sequence
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import WRITE, Check, Mismatch, Rule


@cache
def load_all_rules() -> dict[str, Rule]:
    """Return the rules of all files in this folder, by their ids."""
    modules = [import_module(f"{__package__}.{info.name}") for info in iter_modules([str(Path(__file__).parent)])]
    return {value.id: value for module in modules for value in vars(module).values() if isinstance(value, Rule)}


def select_rules_with(*available: str) -> list[Rule]:
    """Return the rules that need only stored objects and the `available` inputs, such as CLOUD."""
    return [rule for rule in load_all_rules().values() if {*rule.needs} <= {*available}]


class Checker:
    """Finds the rules that apply to an event, and calls them."""

    def __init__(self, rules: Iterable[Rule]) -> None:
        self.rules = [*rules]
        self.about = cache(self._find_rules)

    def _find_rules(self, kind: str, actor: str | None, change: str | None) -> Sequence[Rule]:
        """Return the rules about a write. None stands for any actor or change."""
        return [
            rule
            for rule in self.rules
            if (kind in rule.kinds or WRITE in rule.kinds) and _allows(rule.actors, actor) and _allows(rule.changes, change)
        ]

    def check_write(self, write: Write, history: History) -> dict[str, Check]:
        """Check the latest write of a history, and return the results by rule id.

        A violation is dropped if the controller may have acted on a state that the history has already forgotten.
        """
        results = {rule.id: rule.holds(write, history) for rule in self.about(write.kind, write.actor, write.change)}
        return {
            rule_id: result
            for rule_id, result in results.items()
            if not (is_violated(result) and history.is_from_slow_sync(write))
        }

    def check_event(self, event: str, cause: object, history: History) -> dict[str, Check]:
        """Check an event other than a write, such as CONVERGED, and return the results by rule id."""
        return {rule.id: rule.holds(cause, history) for rule in self.rules if event in rule.kinds}


def _allows(names: Collection[str], name_: str | None) -> bool:
    return not names or name_ is None or name_ in names


def is_violated(result: Check) -> bool:
    """Whether a rule applies, and is not kept."""
    return result is not None and not result


def describe(result: Check, cause: object = None) -> str:
    """Return a violation as a sentence: who did what to which object, what was expected, and what was found."""
    parts = []
    if isinstance(cause, Write):
        parts.append(f"{cause.actor or 'a client'} {cause.change} {_describe_object(cause.value, cause.kind)}")
    if isinstance(result, Mismatch):
        if result.about is not None:
            parts.append(_describe_object(result.about, "the object"))
        parts.append(f"expected {result.expected}, got {result.got}")
    return ": ".join(parts)


def state_breach(act: str) -> str:
    """Return the headline for a write that violates a rule. `act` says who has done what to which object."""
    return f"{act}, which breaks a rule of Kubernetes"


def _describe_object(value: Object, kind: str) -> str:
    return f"{value.get('kind', kind)} {namespace(value)}/{name(value)}".replace(" /", " ")
