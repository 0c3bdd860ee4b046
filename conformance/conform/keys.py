"""The keys by which `--accepted` lists the differences of a controller manager or a scheduler, in written and generated plans.

A key says where its difference occurs: in which plan or family, on which object, at which step or move, and under which kinds of
fault. So it does not accept the same symptom in a test that has passed. A difference that occurs without a fault occurs under
most faults too, so its key covers them.
"""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.record import Key, find_witness
from kubeproof.conformance.operators.properties import CONVERGES, NO_EXIT, STEPS_ACCEPTED
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key, reject_wide_key, try_accept
from kubeproof.conformance.systems.kubernetes.objects.fields import at, owners
from kubeproof.impl.apiserver.metadata import GENERATED

IN_STEP = " in step "
UNDER = " under "
_RANDOM = re.compile(
    rf"\b[0-9a-f]{{8,}}(-[0-9a-f]{{4,12}}){{4}}\b|\b([0-9a-f]{{8,}}|[{GENERATED}]{{6,10}})\b|[{GENERATED}]{{5}}\b"
)
"""The parts of a name that differ from run to run: a UID, a time or a hash, and a generated suffix."""
_SUFFIX = re.compile(r"(?<=-)[a-z0-9]{5,}$")
"""The end of a derived name. Another implementation may draw it from other characters than Kubernetes does."""


def name_object(finding: AnyFinding, restore: Callable[[str], str] = str) -> str:
    """Return words such as ` of web-*` for the object of a finding. They are the same in each run, and empty if it has none.

    `restore` turns the name of an object or a namespace into the one that the plan has.
    """
    key = finding.objects[0] if finding.objects else None
    if not (isinstance(key, Key) and key.name):
        return ""
    namespace = restore(key.namespace)
    prefix = "" if namespace in ("", "default") else f"{namespace}/"
    name = _RANDOM.sub("*", prefix + restore(key.name))
    return " of " + (_SUFFIX.sub("*", name) if _has_derived_name(finding, key) else name)


def name_without_numbers(finding: AnyFinding) -> str:
    """Return words such as ` of pod-*`. In a generated plan, it depends on the seed and on ties which number an object has."""
    return re.sub(r"\b\d+\b", "*", name_object(finding))


def _has_derived_name(finding: AnyFinding, key: Key) -> bool:
    witness = find_witness(finding)
    for value in witness.values if witness else ():
        if at(value, "metadata", "name") == key.name:
            is_named_after_owner = any(key.name.startswith(f"{owner.get('name')}-") for owner in owners(value))
            return is_named_after_owner or bool(at(value, "metadata", "generateName"))
    return False


class Keys(NamedTuple):
    """The keys that the user has `accepted`, for the tests of the plan or the family that `scope` names."""

    accepted: frozenset[str]
    scope: str

    def name(self, finding: AnyFinding, faults: Sequence[Fault], moment: str | None = None) -> str | None:
        """Return the key of a finding in a test with these faults. Only in a generated plan does it have a `moment`.

        A finding that ends its test has no key: its cause is not known, and nothing after it was checked.
        """
        if finding.property in (NO_EXIT, CONVERGES, STEPS_ACCEPTED):
            return None
        key = make_key(finding, self.scope)
        if moment is None:
            key += f"{name_object(finding)}{IN_STEP}{finding.step or 0}"
        else:
            key += name_without_numbers(finding) + moment
        if key in self.accepted or not faults:
            return key
        return key + UNDER + " + ".join(fault.kind for fault in faults)

    def accepts(self, finding: AnyFinding, faults: Sequence[Fault], moment: str | None = None) -> bool:
        """Whether the user accepts a finding."""
        return self.name(finding, faults, moment) in self.accepted

    def report(self, finding: AnyFinding, key: str | None, account: Account) -> None:
        """Tell the file of differences that a finding with this key has occurred."""
        reject_wide_key(make_key(finding._replace(variant=""), self.scope), key)
        if key is not None:
            try_accept(finding._replace(excuse=None), account, key)
