"""FlowSchema and PriorityLevelConfiguration: how a server shares its capacity (kubernetes, pkg/apis/flowcontrol).

They are validated and stored, and limit no request.
"""

import math
import re
from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import (
    Cause,
    forbidden_field,
    invalid_value,
    not_supported,
    required,
)
from kubeproof.impl.apiserver.names import (
    LABEL,
    SUBDOMAIN,
)
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

GROUP = "flowcontrol.apiserver.k8s.io"
EXEMPT = "exempt"
VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch")
SUBJECTS = {"Group": "group", "ServiceAccount": "serviceAccount", "User": "user"}
URL = re.compile(r"(?!.*//)(?:/[^ *]*|(?:/[^ *]*)?/\*)")
HASH_BITS = 60
"""The queues of a flow are chosen by a hash of this size."""


class _FlowControl(Strategy):
    keeps_generation = True
    subresources = ("status",)
    kept_by_status = METADATA

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        if subresource != "status":
            yield from self._spec_problems(value["spec"], value["metadata"].get("name") == EXEMPT)
        types = [each.get("type") for each in value.get("status", {}).get("conditions", ())]
        yield from checks.unique("status.conditions[{}].type", types)
        yield from (required(f"status.conditions[{number}].type") for number, each in enumerate(types) if not each)

    def _spec_problems(self, spec: Object, is_exempt: bool) -> Iterator[Cause]:
        raise NotImplementedError


class FlowSchemaStrategy(_FlowControl):
    """Rules assign requests to a priority level."""

    def default(self, value: Object) -> None:
        value["spec"]["matchingPrecedence"] = value["spec"].get("matchingPrecedence") or 1000

    def _spec_problems(self, spec: Object, is_exempt: bool) -> Iterator[Cause]:
        yield from checks.between("spec.matchingPrecedence", spec["matchingPrecedence"], 1 if is_exempt else 2, 10_000)
        method = spec.get("distinguisherMethod", {}).get("type")
        yield from checks.supports("spec.distinguisherMethod.type", method, ("ByNamespace", "ByUser"))
        yield from checks.named("spec.priorityLevelConfiguration.name", spec["priorityLevelConfiguration"]["name"], SUBDOMAIN)
        for number, rule in enumerate(spec.get("rules", ())):
            yield from _rule(rule, f"spec.rules[{number}]")


def _rule(rule: Object, field: str) -> Iterator[Cause]:
    if not rule["subjects"]:
        yield required(f"{field}.subjects", "subjects must contain at least one value")
    if not rule.get("resourceRules") and not rule.get("nonResourceRules"):
        yield required(field, "at least one of resourceRules and nonResourceRules has to be non-empty")
    for number, subject in enumerate(rule["subjects"]):
        yield from _subject(subject, f"{field}.subjects[{number}]")
    for number, each in enumerate(rule.get("resourceRules", ())):
        lists = ["verbs", "apiGroups", "resources"] + (
            [] if each.get("clusterScope") and not each["namespaces"] else ["namespaces"]
        )
        yield from _lists(each, lists, f"{field}.resourceRules[{number}]")
    for number, each in enumerate(rule.get("nonResourceRules", ())):
        yield from _lists(each, ["verbs", "nonResourceURLs"], f"{field}.nonResourceRules[{number}]")


def _subject(subject: Object, field: str) -> Iterator[Cause]:
    own = SUBJECTS.get(subject["kind"])
    if own is None:
        yield not_supported(f"{field}.kind", subject["kind"], SUBJECTS)
        return
    for name in SUBJECTS.values():
        if name != own and name in subject:
            yield forbidden_field(f"{field}.{name}", f"is forbidden when subject kind is '{subject['kind']}'")
    if own not in subject:
        yield required(f"{field}.{own}")
        return
    name = subject[own]["name"]
    if not name or (own == "serviceAccount" and name != "*"):
        yield from checks.named(f"{field}.{own}.name", name, SUBDOMAIN)
    if own == "serviceAccount":
        yield from checks.named(f"{field}.{own}.namespace", subject[own]["namespace"], LABEL)


def _lists(rule: Object, names: list[str], field: str) -> Iterator[Cause]:
    """Each list of a rule has a wildcard alone, or other values."""
    for name in names:
        values, path = rule[name], f"{field}.{name}"
        if not values:
            yield required(path, "must contain at least one value")
        elif "*" in values:
            if len(values) > 1:
                yield invalid_value(path, values, "if '*' is present, must not specify other values")
        elif name == "verbs" and not {*values} <= {*VERBS}:
            yield not_supported(path, values, VERBS)
        else:
            for number, each in enumerate(values):
                if name == "namespaces":
                    yield from checks.formed(f"{path}[{number}]", each, LABEL)
                elif name == "nonResourceURLs" and not URL.fullmatch(each):
                    yield invalid_value(f"{path}[{number}]", each, "must be a path without spaces, which may end with /*")


class PriorityLevelStrategy(_FlowControl):
    """A level has a share of the capacity, and queues or rejects what exceeds it."""

    def default(self, value: Object) -> None:
        spec = value["spec"]
        fill(spec.get("exempt", {}), nominalConcurrencyShares=0, lendablePercent=0)
        if "limited" in spec:
            fill(spec["limited"], nominalConcurrencyShares=30, lendablePercent=0)
            queuing = spec["limited"]["limitResponse"].get("queuing", {})
            for name, default in (("handSize", 8), ("queues", 64), ("queueLengthLimit", 50)):
                queuing[name] = queuing.get(name) or default

    def _spec_problems(self, spec: Object, is_exempt: bool) -> Iterator[Cause]:
        kind = spec["type"]
        if is_exempt != (kind == "Exempt"):
            yield invalid_value("spec.type", kind, "must be 'Exempt' if and only if `name` is 'exempt'")
        if kind not in ("Exempt", "Limited"):
            yield from checks.choice("spec.type", kind, ("Exempt", "Limited"))
            return
        own, other = ("exempt", "limited") if kind == "Exempt" else ("limited", "exempt")
        if other in spec:
            yield forbidden_field(f"spec.{other}", f"must be nil if the type is {kind}")
        shares = spec.get(own, {})
        yield from checks.at_least(f"spec.{own}.nominalConcurrencyShares", shares.get("nominalConcurrencyShares"))
        yield from checks.between(f"spec.{own}.lendablePercent", shares.get("lendablePercent"), 0, 100)
        yield from checks.at_least(f"spec.{own}.borrowingLimitPercent", shares.get("borrowingLimitPercent"))
        if kind == "Limited":
            yield from _response(shares["limitResponse"], "spec.limited.limitResponse") if shares else [required("spec.limited")]


def _response(response: Object, field: str) -> Iterator[Cause]:
    kind, queuing, path = response["type"], response.get("queuing"), f"{field}.queuing"
    yield from checks.choice(f"{field}.type", kind, ("Queue", "Reject"))
    if kind == "Reject" and queuing:
        yield forbidden_field(path, "must be nil if the type is Reject")
    elif kind == "Queue" and not queuing:
        yield required(path, "must not be empty if the type is Queue")
    elif kind == "Queue" and queuing:
        queues, hand = queuing["queues"], queuing["handSize"]
        yield from checks.at_least(f"{path}.queueLengthLimit", queuing["queueLengthLimit"], 1)
        yield from checks.between(f"{path}.queues", queues, 1, 10_000_000)
        if not 0 < hand <= queues or math.log2(queues) * hand > HASH_BITS:
            yield invalid_value(f"{path}.handSize", hand, f"must be between 1 and queues, and need at most {HASH_BITS} bits")


FLOW_CONTROL = (
    Kind(GROUP, "v1", "FlowSchema", "flowschemas", FlowSchemaStrategy(), namespaced=False),
    Kind(GROUP, "v1", "PriorityLevelConfiguration", "prioritylevelconfigurations", PriorityLevelStrategy(), namespaced=False),
)
