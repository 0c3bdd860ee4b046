"""Label and field selectors (k8s.io/apimachinery, pkg/labels and pkg/fields)."""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.apiserver.names import is_qualified, is_value

_TERM = re.compile(r"(?:^|,)((?:\([^()]*\)|[^,])*)")
_SET = re.compile(r"\s*([^\s!=<>,()]+)\s+(in|notin)\s*\(([^()]*)\)\s*")
_RELATION = re.compile(r"\s*([^\s!=<>,()]+)\s*(==|!=|=|>|<)\s*+([^\s!=<>,()]*)\s*")
_FIELD_TERMS = re.compile(r"(?:[^\\,]|\\.?)+")
_FIELD = re.compile(r"((?:(?!!?=).)*)(!=|==|=)((?:[^\\,=]|\\[\\,=])*)")
_ESCAPED = re.compile(r"\\(.)")
_EXISTENCE = re.compile(r"\s*+(!?)\s*+([^\s!=<>,()]+)\s*")


class InvalidSelector(Exception):
    """The text is no selector."""


class Requirement(NamedTuple):
    """`operator` relates the value under `key` to `values`."""

    key: str
    operator: str
    values: tuple[str, ...] = ()

    def matches(self, values: Mapping[str, str]) -> bool:
        """Whether these labels or fields meet the requirement. A missing key meets `!=` and `notin`."""
        value = values.get(self.key)
        match self.operator:
            case "in":
                return value in self.values
            case "notin":
                return value not in self.values
            case "exists":
                return value is not None
            case "!":
                return value is None
            case operator:
                # The API server accepts a node affinity whose bound is no number.
                number = parse_integer(value or "")
                bound = parse_integer(self.values[0])
                if number is None or bound is None:
                    return False
                return number > bound if operator == ">" else number < bound


class Selector(NamedTuple):
    """Selects what meets all requirements; without any, everything."""

    requirements: tuple[Requirement, ...] = ()

    def matches(self, values: Mapping[str, str]) -> bool:
        """Whether these labels or fields are selected."""
        return all(each.matches(values) for each in self.requirements)

    def exact(self, key: str) -> str | None:
        """The only value under the key that is selected; None if there may be several."""
        return next((each.values[0] for each in self.requirements if each.key == key and each.operator == "in"), None)


EVERYTHING = Selector()


def parse_labels(text: str) -> Selector:
    """A label selector such as `app=web,tier in (a, b),!old`."""
    if not text.strip():
        return EVERYTHING
    requirements = tuple([_label(term) for term in _TERM.findall(text)])
    for key, operator, values in requirements:
        if not is_qualified(key):
            raise InvalidSelector(f"expected the key of a label, got {key!r}")
        if operator in ("in", "notin") and not all(map(is_value, values)):
            raise InvalidSelector(f"{key}: expected values of labels, got {', '.join(values)}")
    return Selector(requirements)


def parse_fields(text: str) -> Selector:
    """A field selector such as `metadata.name=web,spec.nodeName!=`: equality only, and a \\ before each , = \\ in a value."""
    requirements = []
    for term in _FIELD_TERMS.findall(text):
        relation = _FIELD.fullmatch(term)
        if relation is None:
            raise InvalidSelector(f"expected FIELD=VALUE or FIELD!=VALUE, got {term!r}")
        value = _ESCAPED.sub(r"\1", relation[3])
        requirements.append(Requirement(relation[1], "notin" if relation[2] == "!=" else "in", (value,)))
    return Selector(tuple(requirements))


def _label(term: str) -> Requirement:
    if of_set := _SET.fullmatch(term):
        return Requirement(of_set[1], of_set[2], tuple(sorted(value.strip() for value in of_set[3].split(","))))
    if relation := _RELATION.fullmatch(term):
        if relation[2] not in "<>":
            return _equality(relation)
        if not re.fullmatch(r"[-+]?\d+", relation[3]):
            raise InvalidSelector(f"expected a number behind {relation[2]}, got {term!r}")
        return Requirement(relation[1], relation[2], (relation[3],))
    if existence := _EXISTENCE.fullmatch(term):
        return Requirement(existence[2], existence[1] or "exists")
    raise InvalidSelector(f"expected a requirement, got {term!r}")


def _equality(relation: re.Match[str]) -> Requirement:
    return Requirement(relation[1], "notin" if relation[2] == "!=" else "in", (relation[3],))


def labels_of(value: Mapping[str, Any]) -> Mapping[str, str]:
    """The labels of an object."""
    labels: Mapping[str, str] = value.get("metadata", {}).get("labels") or {}
    return labels


def fields_of(value: Mapping[str, Any]) -> Mapping[str, str]:
    """The fields of every kind that selectors support."""
    metadata = value.get("metadata", {})
    return {"metadata.name": metadata.get("name", ""), "metadata.namespace": metadata.get("namespace", "")}
