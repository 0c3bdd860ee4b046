"""Finds what a label selector selects without trying it on every object, of which the dump of a cluster has thousands."""

from collections.abc import Hashable, Iterable, Mapping, Sequence

from kubeproof.impl.apiserver.selectors import Selector


class LabelIndex[Item: Hashable]:
    """Items, each given with its namespace and its labels. An item with several sets of labels is given once for each."""

    def __init__(self, entries: Iterable[tuple[Item, str, Mapping[str, str]]]) -> None:
        self._entries = [*entries]
        self._numbers: dict[tuple[str | None, ...], list[int]] = {}
        """The entries by their namespace, by that and a key, and by these and a value. None stands for all namespaces."""
        for number, (_, namespace, labels) in enumerate(self._entries):
            for scope in (namespace, None):
                for path in ((scope,), *[(scope, key) for key in labels], *[(scope, *label) for label in labels.items()]):
                    self._numbers.setdefault(path, []).append(number)

    def select(self, selector: Selector, namespace: str | None) -> list[Item]:
        """Return the items that a selector matches in a namespace, or in all of them, in the order in which they were given."""
        choices = [[self._get_numbers(namespace)]]
        for key, operator, values in selector.requirements:
            if operator == "in":
                choices.append([self._get_numbers(namespace, key, value) for value in values])
            elif operator == "exists":
                choices.append([self._get_numbers(namespace, key)])
        fewest = min(choices, key=lambda lists: sum(map(len, lists)))
        candidates = [self._entries[number] for number in sorted(set().union(*fewest))]
        return [*dict.fromkeys([item for item, _, labels in candidates if selector.matches(labels)])]

    def _get_numbers(self, *path: str | None) -> Sequence[int]:
        return self._numbers.get(path, ())
