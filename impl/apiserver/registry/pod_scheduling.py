"""Scheduling fields of pods: selectors, affinity, tolerations and spreading (kubernetes, pkg/apis/core/validation)."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import at_least, between, choice, qualified, unique
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN, is_value, label_problems
from kubeproof.impl.apiserver.strategy import Object

EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")
LABEL_KEYS = {"matchLabelKeys": "In", "mismatchLabelKeys": "NotIn"}
REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"


def problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with all of these fields."""
    yield from label_problems(spec.get("nodeSelector") or {}, f"{field}.nodeSelector")
    affinity, path = spec.get("affinity") or {}, f"{field}.affinity"
    yield from node_affinity_problems(affinity.get("nodeAffinity") or {}, f"{path}.nodeAffinity")
    for name in ("podAffinity", "podAntiAffinity"):
        yield from _pod_affinity(affinity.get(name) or {}, f"{path}.{name}")
    yield from toleration_problems(spec.get("tolerations") or (), f"{field}.tolerations")
    gates = [gate.get("name") or "" for gate in spec.get("schedulingGates") or ()]
    for number, gate in enumerate(gates):
        yield from qualified(f"{field}.schedulingGates[{number}]", gate)
    yield from unique(f"{field}.schedulingGates[{{}}]", gates)
    yield from _spreading(spec.get("topologySpreadConstraints") or (), f"{field}.topologySpreadConstraints")


def toleration_problems(tolerations: Sequence[Object], field: str) -> Iterator[Cause]:
    """Problems with tolerations."""
    for number, toleration in enumerate(tolerations):
        path, key, value = f"{field}[{number}]", toleration.get("key") or "", toleration.get("value") or ""
        operator, effect = toleration.get("operator") or "", toleration.get("effect") or ""
        if key:
            yield from qualified(f"{path}.key", key)
        elif operator != "Exists":
            message = 'operator must be Exists when `key` is empty, which means "match all values and all keys"'
            yield invalid_value(f"{path}.operator", operator, message)
        if toleration.get("tolerationSeconds") is not None and effect != "NoExecute":
            yield invalid_value(f"{path}.effect", effect, "effect must be 'NoExecute' when `tolerationSeconds` is set")
        if operator == "Exists" and value:
            yield invalid_value(f"{path}.operator", value, "value must be empty when `operator` is 'Exists'")
        elif operator in ("", "Equal") and not is_value(value):
            yield invalid_value(f"{path}.operator", value, "a valid label consists of alphanumeric characters or is empty")
        elif operator not in ("", "Equal", "Exists"):
            yield not_supported(f"{path}.operator", operator, ("Equal", "Exists"))
        if effect and effect not in EFFECTS:
            yield not_supported(f"{path}.effect", effect, EFFECTS)


# ---- affinity


def node_affinity_problems(affinity: Object, field: str) -> Iterator[Cause]:
    """What is wrong with a node affinity."""
    if (selector := affinity.get(REQUIRED)) is not None:
        yield from node_selector_problems(selector, f"{field}.{REQUIRED}")
    for number, term in enumerate(affinity.get(PREFERRED) or ()):
        path = f"{field}.{PREFERRED}[{number}]"
        yield from between(f"{path}.weight", term.get("weight") or 0, 1, 100)
        yield from _node_term(term.get("preference") or {}, f"{path}.preference", are_values_free=True)


def node_selector_problems(selector: Object, field: str) -> Iterator[Cause]:
    """Problems with a node selector, which also volumes have."""
    terms = selector.get("nodeSelectorTerms") or ()
    if not terms:
        yield required(f"{field}.nodeSelectorTerms", "must have at least one node selector term")
    for number, term in enumerate(terms):
        yield from _node_term(term, f"{field}.nodeSelectorTerms[{number}]")


def _node_term(term: Object, field: str, *, are_values_free: bool = False) -> Iterator[Cause]:
    for number, expression in enumerate(term.get("matchExpressions") or ()):
        path, values = f"{field}.matchExpressions[{number}]", expression.get("values") or ()
        match expression.get("operator"):
            case "In" | "NotIn" if not values:
                yield required(f"{path}.values", "must be specified when `operator` is 'In' or 'NotIn'")
            case "Exists" | "DoesNotExist" if values:
                yield forbidden_field(f"{path}.values", "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
            case "Gt" | "Lt" if len(values) != 1:
                yield required(f"{path}.values", "must be specified single value when `operator` is 'Lt' or 'Gt'")
            case operator if operator not in ("In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"):
                yield invalid_value(f"{path}.operator", operator, "not a valid selector operator")
        yield from qualified(f"{path}.key", expression.get("key"))
        for place, value in enumerate(() if are_values_free else values):
            if not is_value(value):
                yield invalid_value(
                    f"{path}.values[{place}]", value, "a valid label consists of alphanumeric characters or is empty"
                )
    for number, expression in enumerate(term.get("matchFields") or ()):
        path, values = f"{field}.matchFields[{number}]", expression.get("values") or ()
        if expression.get("operator") not in ("In", "NotIn"):
            yield invalid_value(f"{path}.operator", expression.get("operator"), "not a valid selector operator")
        elif len(values) != 1:
            yield required(f"{path}.values", "must be only one value when `operator` is 'In' or 'NotIn' for node field selector")
        if expression.get("key") != "metadata.name":
            yield invalid_value(f"{path}.key", expression.get("key"), "not a valid field selector key")
            continue
        for place, value in enumerate(values):
            if problem := SUBDOMAIN.problem(value):
                yield invalid_value(f"{path}.values[{place}]", value, problem)


def _pod_affinity(affinity: Object, field: str) -> Iterator[Cause]:
    for number, term in enumerate(affinity.get(REQUIRED) or ()):
        yield from _pod_term(term, f"{field}.{REQUIRED}[{number}]")
    for number, weighted in enumerate(affinity.get(PREFERRED) or ()):
        path = f"{field}.{PREFERRED}[{number}]"
        yield from between(f"{path}.weight", weighted.get("weight") or 0, 1, 100)
        yield from _pod_term(weighted.get("podAffinityTerm") or {}, f"{path}.podAffinityTerm")


def _pod_term(term: Object, field: str) -> Iterator[Cause]:
    for name in ("labelSelector", "namespaceSelector"):
        yield from label_selectors.problems(term.get(name), f"{field}.{name}")
    for namespace in term.get("namespaces") or ():
        if problem := LABEL.problem(namespace):
            yield invalid_value(f"{field}.namespace", namespace, problem)
    yield from _label_keys(term, field)
    if not term.get("topologyKey"):
        yield required(f"{field}.topologyKey", "can not be empty")
    yield from qualified(f"{field}.topologyKey", term.get("topologyKey"))


# ---- spreading


def _spreading(constraints: Sequence[Object], field: str) -> Iterator[Cause]:
    for number, constraint in enumerate(constraints):
        path, action = f"{field}[{number}]", constraint.get("whenUnsatisfiable") or ""
        yield from at_least(f"{path}.maxSkew", constraint.get("maxSkew") or 0, 1)
        if not constraint.get("topologyKey"):
            yield required(f"{path}.topologyKey", "can not be empty")
        if action not in ("DoNotSchedule", "ScheduleAnyway"):
            yield not_supported(f"{path}.whenUnsatisfiable", action, ("DoNotSchedule", "ScheduleAnyway"))
        pair = (constraint.get("topologyKey"), action)
        if pair in [(other.get("topologyKey"), other.get("whenUnsatisfiable") or "") for other in constraints[number + 1 :]]:
            yield duplicate(f"{path}.{{topologyKey, whenUnsatisfiable}}", pair)
        if (domains := constraint.get("minDomains")) is not None:
            yield from at_least(f"{path}.minDomains", domains, 1)
            if action != "DoNotSchedule":
                yield invalid_value(f"{path}.minDomains", domains, "can only use minDomains if whenUnsatisfiable=DoNotSchedule")
        for name in ("nodeAffinityPolicy", "nodeTaintsPolicy"):
            if constraint.get(name) is not None:
                yield from choice(f"{path}.{name}", constraint[name], ("Honor", "Ignore"))
        yield from _label_keys(constraint, path)
        yield from label_selectors.problems(constraint.get("labelSelector"), f"{path}.labelSelector")


# ---- keys of labels whose values are those of the pod


def merge_label_keys(spec: Object, labels: Mapping[str, str]) -> None:
    """Add the labels of the pod to the selectors that name them only by key."""
    terms = list(spec.get("topologySpreadConstraints") or ())
    for name in ("podAffinity", "podAntiAffinity"):
        affinity = (spec.get("affinity") or {}).get(name) or {}
        terms += affinity.get(REQUIRED) or ()
        terms += [weighted["podAffinityTerm"] for weighted in affinity.get(PREFERRED) or ()]
    for term in terms:
        if (selector := term.get("labelSelector")) is None:
            continue
        added = [
            {"key": key, "operator": operator, "values": [labels[key]]}
            for name, operator in LABEL_KEYS.items()
            for key in term.get(name) or ()
            if key in labels
        ]
        if added:
            selector["matchExpressions"] = [*(selector.get("matchExpressions") or ()), *added]


def _label_keys(term: Object, field: str) -> Iterator[Cause]:
    selector = term.get("labelSelector")
    keys = {name: term.get(name) or [] for name in LABEL_KEYS}
    for name, own in keys.items():
        if own and selector is None:
            yield forbidden_field(f"{field}.{name}", "must not be specified when labelSelector is not set")
            continue
        for number, key in enumerate(own):
            yield from qualified(f"{field}.{name}[{number}]", key)
    matching, others = keys.values()
    seen = {*((selector or {}).get("matchLabels") or ())}
    for expression in (selector or {}).get("matchExpressions") or ():
        key = expression.get("key")
        if key in matching and key in seen:  # one of them is of the server
            yield invalid_value(f"{field}[{matching.index(key)}]", key, "exists in both matchLabelKeys and labelSelector")
        seen.add(key)
    for number, key in enumerate(matching):
        if key in others:
            yield invalid_value(f"{field}.matchLabelKeys[{number}]", key, "exists in both matchLabelKeys and mismatchLabelKeys")
