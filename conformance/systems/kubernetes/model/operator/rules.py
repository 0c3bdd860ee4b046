"""Converts the rules that a user states about an operator into properties for the explorer.

A rule is a predicate on the stored objects, such as `len(view.all("pods")) <= 1`. Its name and docstring become the property's
id and sentence. `Kinds` resolves the kind names in a rule as kubectl would, including custom resources. An unknown name is an
error, since an empty list would let the rule hold vacuously.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property, partial
from typing import Any

from kubeproof.conformance.explore.system import Property, Recoverable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Answers, Api, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.operator.replica import Operator, get_function_name, make_function_error
from kubeproof.conformance.systems.kubernetes.model.operator.turns import is_leading
from kubeproof.conformance.systems.kubernetes.model.programs import LATE
from kubeproof.impl.apiserver.custom.definition import CUSTOM_RESOURCE_DEFINITION
from kubeproof.impl.apiserver.custom.resource import kinds_of
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.client.requests import Object

Rule = Callable[[View], bool]
"""A function of the objects, whose name and docstring are those of the property: `view.all("pods")` lists the pods."""


def _index_by_name(kinds: Iterable[Kind]) -> dict[str, str]:
    """Map each lower-case name that kubectl accepts for a stored kind to the kind's folder in etcd."""
    return {
        f"{name}{suffix}".rstrip("."): kind.folder
        for kind in kinds
        if "" not in kind.strategy.actions
        for name in (kind.plural, kind.singular, *kind.short_names)
        for suffix in ("", f".{kind.group}", f".{kind.version}.{kind.group}")
    }


BUILT_IN = _index_by_name(KINDS)


class Kinds:
    """The kinds that rules may name: those built in, and those that the setup, the user or the operator defines."""

    def __init__(self, server: Api, operator: Operator, changes: Sequence[Sent]) -> None:
        self.server = server
        self._operator = operator
        self._changes = changes

    def find_folder(self, rule: Rule, name: str) -> str:
        """Return the folder in etcd of the kind that a rule names. Raises InvalidInput."""
        key = str(name).lower().rstrip(".")
        if folder := BUILT_IN.get(key) or self._custom.get(key):
            return folder
        hint = suggest_similar(key, [*BUILT_IN.values(), *self._custom.values()])
        raise make_function_error(
            rule, f"expected a built-in kind, or one that a CustomResourceDefinition adds, got {name!r}{hint}"
        )

    @cached_property
    def _custom(self) -> dict[str, str]:
        """The folders of custom kinds. A rule may name one before its CRD exists, so a run without faults looks ahead."""
        state = self._run_pass(self.server.initial())
        for change in self._changes:
            state = self._run_pass(self._serve(state, change)[0])
        versions = range(FIRST_VERSION, FIRST_VERSION + len(state.log) + 1)
        definitions = [
            crd for version in versions for crd in View(self.server, state).at(version, CUSTOM_RESOURCE_DEFINITION.folder)
        ]
        return _index_by_name([kind for crd in definitions if crd["status"]["conditions"] for kind in kinds_of(crd)])

    def _run_pass(self, state: Stored) -> Stored:
        responses: Answers = ()
        while sent := self._operator.request_after(responses):
            state, response = self._serve(state, sent)
            responses = (*responses, response)
        return state

    def _serve(self, state: Stored, sent: Sent) -> tuple[Any, Any]:
        return self.server.serve(state, sent)[:2]


class _Objects(View):
    """The objects of a state, as a rule gets them. Each call returns new copies."""

    def __init__(self, server: Api, state: Stored, folder: Callable[[str], str]) -> None:
        super().__init__(server, state)
        self._folder = folder

    def at(self, version: int, kind: str) -> list[Object]:
        return super().at(version, self._folder(kind))


def convert_rules(
    kinds: Kinds, always: Sequence[Rule], recoverable: Sequence[Rule]
) -> tuple[tuple[Property, ...], tuple[Recoverable, ...]]:
    """Return the invariants and the recovery goals for a user's rules. Raises InvalidInput."""
    for field, rules in (("always", always), ("recoverable", recoverable)):
        if not isinstance(rules, Iterable) or isinstance(rules, Iterator) or not all(map(callable, rules)):
            raise InvalidInput(field, None, f"expected a list of functions, got {rules!r:.60}")
    counts: Counter[str] = Counter()

    def name_rule(rule: Rule) -> tuple[str, str]:
        name = get_function_name(rule)
        counts[name] += 1
        sentence = (getattr(rule, "func", rule).__doc__ or f"The rule {name} is true.").strip().partition("\n")[0]
        return name if counts[name] == 1 else f"{name}_{counts[name]}", sentence

    def holds(rule: Rule, stored: Stored, *_: object) -> bool:
        return rule(_Objects(kinds.server, stored, partial(kinds.find_folder, rule)))

    def is_reached(rule: Rule, stored: Stored, *others: object) -> bool:
        """Whether a goal holds between passes. A state that the leader may undo in the same pass is no recovery."""
        return not any(map(is_leading, others)) and holds(rule, stored)

    return (
        tuple([Property(*name_rule(rule), partial(holds, rule), None) for rule in always]),
        tuple([Recoverable(*name_rule(rule), partial(is_reached, rule), without=(LATE,)) for rule in recoverable]),
    )
