"""The keys by which `--accepted` lists the differences of a controller manager or a scheduler, in written and generated plans.

A key says where its difference occurs: in which plan or family, at which step or move, and under which kinds of fault. So it does
not accept the same symptom in a test that has passed. A difference that occurs without a fault occurs under most faults too, so
its key covers them.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.properties import CONVERGES, NO_EXIT, STEPS_ACCEPTED
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key, reject_wide_key, try_accept

IN_STEP = " in step "
UNDER = " under "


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
        key = make_key(finding, self.scope) + moment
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
