"""Quantities, selectors and tolerations, for the naive scheduler."""

from fractions import Fraction
from math import ceil, floor

POWERS = {"": 1, "m": Fraction(1, 1000), "k": 10**3, "M": 10**6, "G": 10**9, "T": 10**12}
POWERS |= {"Ki": 2**10, "Mi": 2**20, "Gi": 2**30, "Ti": 2**40}


def amount(text):
    number = text.rstrip("".join(POWERS))
    return Fraction(number) * POWERS[text[len(number) :]]


def whole(name, value):
    """Millicores of cpu and units of everything else, rounded up."""
    return ceil(value * 1000) if name == "cpu" else ceil(value)


def holds(expression, labels):
    """Whether an expression of a node selector or label selector holds for these labels."""
    value, values = labels.get(expression["key"]), expression.get("values") or []
    match expression["operator"]:
        case "In":
            return value in values
        case "NotIn":
            return value not in values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
        case operator:
            if value is None or not value.lstrip("-").isdigit():
                return False
            return int(value) > int(values[0]) if operator == "Gt" else int(value) < int(values[0])


def selects(selector, labels):
    """Whether a label selector matches: none matches nothing, an empty one everything."""
    if selector is None:
        return False
    equal = all(labels.get(key) == value for key, value in (selector.get("matchLabels") or {}).items())
    return equal and all(holds(each, labels) for each in selector.get("matchExpressions") or [])


def labels(value):
    return value["metadata"].get("labels") or {}


def name(value):
    return value["metadata"]["name"]


def namespace(value):
    return value["metadata"].get("namespace", "default")


def matches_term(term, node):
    """Whether a node matches a term of node affinity. An empty term matches nothing (N1)."""
    expressions, fields = term.get("matchExpressions") or [], term.get("matchFields") or []
    if not expressions and not fields:
        return False
    return all(holds(each, labels(node)) for each in expressions) and all(
        holds(each, {"metadata.name": name(node)}) for each in fields
    )


def matches_node(pod, node):
    """The pod's node selector and its required node affinity (N1)."""
    selector, spec = pod["spec"].get("nodeSelector") or {}, pod["spec"].get("affinity") or {}
    required = (spec.get("nodeAffinity") or {}).get("requiredDuringSchedulingIgnoredDuringExecution")
    if any(labels(node).get(key) != value for key, value in selector.items()):
        return False
    return required is None or any(matches_term(term, node) for term in required["nodeSelectorTerms"] or [])


def tolerates(tolerations, taint):
    """Whether a toleration fits a taint (T2)."""
    return any(
        each.get("effect", "") in ("", taint["effect"])
        and each.get("key", "") in ("", taint["key"])
        and (each.get("operator") == "Exists" or each.get("value", "") == taint.get("value", ""))
        for each in tolerations
    )


def untolerated(pod, node, effects=("NoSchedule", "NoExecute")):
    """The taints with these effects that the pod does not tolerate."""
    tolerations = pod["spec"].get("tolerations") or []
    taints = (node.get("spec") or {}).get("taints") or []
    return [each for each in taints if each["effect"] in effects and not tolerates(tolerations, each)]


def truncated(value):
    """The integer part."""
    return floor(value) if value >= 0 else ceil(value)
