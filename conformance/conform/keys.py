"""The keys by which `--accepted` lists the differences of a controller manager or a scheduler, in written and generated plans.

A key says where its difference occurs: in which plan or family, on which object, at which step or move, and under which kinds of
fault. So it does not accept the same symptom in a test that has passed. A difference that occurs without a fault occurs under
most faults too, so its key covers them.
"""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.properties import CONVERGES, NO_EXIT, STEPS_ACCEPTED
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key, reject_wide_key, try_accept
from kubeproof.impl.apiserver.metadata import GENERATED

IN_STEP = " in step "
UNDER = " under "
_RANDOM = re.compile(
    rf"\b[0-9a-f]{{8,}}(-[0-9a-f]{{4,12}}){{4}}\b|\b([0-9a-f]{{8,}}|[{GENERATED}]{{6,10}})\b|[{GENERATED}]{{5}}\b"
)
"""The parts of a name that differ from run to run: a UID, a time or a hash, and a generated suffix."""


def name_object(finding: AnyFinding, restore: Callable[[str], str] = str) -> str:
    """Return words such as ` of web-*` for the object of a finding. They are the same in each run, and empty if it has none.

    `restore` turns the name of an object or a namespace into the one that the plan has.
    """
    key = finding.objects[0] if finding.objects else None
    if not (isinstance(key, Key) and key.name):
        return ""
    namespace = restore(key.namespace)
    prefix = "" if namespace in ("", "default") else f"{namespace}/"
    return " of " + _RANDOM.sub("*", prefix + restore(key.name))


class Keys(NamedTuple):
    """The keys that the user has `accepted`, for the tests of the plan or the family that `scope` names."""

    accepted: frozenset[str]
    scope: str

    def name(self, finding: AnyFinding, faults: Sequence[Fault], moment: str | None = None) -> str | None:
        """Return the key of a finding in a test with these faults. By default its `moment` is its step.

        A finding that ends its test has no key: its cause is not known, and nothing after it was checked.
        """
        if finding.property in (NO_EXIT, CONVERGES, STEPS_ACCEPTED):
            return None
        if moment is None:
            moment = f"{IN_STEP}{finding.step or 0}"
        key = make_key(finding, self.scope) + name_object(finding) + moment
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
