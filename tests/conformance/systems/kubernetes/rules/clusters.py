"""A history that tests fill by hand."""

from datetime import UTC, datetime

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, Rule

NOW = 6000


def timestamp(offset_s=0):
    return datetime.fromtimestamp(NOW + offset_s, UTC).isoformat()


def make(kind, name, metadata=None, **parts):
    return {"kind": kind, "metadata": {"name": name, "namespace": "shop", "uid": f"{kind}/{name}"} | (metadata or {})} | parts


def owned_by(owner, version="v1"):
    reference = {"apiVersion": version, "kind": owner["kind"], "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}
    return {"ownerReferences": [reference | {"controller": True, "blockOwnerDeletion": True}]}


def changed(value, **parts):
    return value | {part: value.get(part, {}) | fields for part, fields in parts.items()}


class Cluster:
    """Each write returns the violations of those rules of a module that need nothing but objects."""

    def __init__(self, module):
        self.history = History(NOW, skew_s=1)
        self.checker = Checker(rule for rule in vars(module).values() if isinstance(rule, Rule) and not rule.needs)

    def settle(self):
        """Let all caches catch up."""
        self.history.forget_until(NOW)
        self.history.observed = self.history.read = self.history.count

    def write(self, actor, old, new, kind=None, request=NO_REQUEST, is_acknowledged=True):
        write = Write(actor, kind or f"{(new or old)['kind'].lower()}s", old, new, request, is_acknowledged=is_acknowledged)
        self.history.add(write)
        return violations(self.checker.check_write(write, self.history))

    def put(self, *values, kind=None):
        for value in values:
            plural, metadata = kind or f"{value['kind'].lower()}s", value["metadata"]
            self.write("alice", self.history.objects.get(plural, metadata["name"], metadata["namespace"]), value, plural)

    def converge(self):
        return violations(self.checker.check_event(CONVERGED, None, self.history))


def violations(findings):
    return {rule: describe(finding) for rule, finding in findings.items() if is_violated(finding)}
