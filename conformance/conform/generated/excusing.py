"""Lists the findings of a generated plan's run, each with the hazard or the known bug that excuses it.

The known bugs of the supported releases are reported as hazards, but only in a release that has the bug, and only for the
object that its cause has hit. If a build reports no release and there is no `--release`, only the bugs that upstream has not
fixed are treated in this way. `--forbid PROPERTY` makes known bugs fail the test, as they always do in a written plan. The
hazards of stale caches also apply to a step that starts before the previous one has converged, because a cache can then be
stale without any fault.
"""

from collections import Counter
from collections.abc import Mapping, Sequence

from kubeproof.conformance.conform.known_flaws.bugs import KNOWN_BUGS
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS
from kubeproof.conformance.conform.known_flaws.scene import Scene, excuse_findings
from kubeproof.conformance.conform.tester import list_findings
from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.record import Key, Record
from kubeproof.conformance.operators.properties import CONVERGES, STEPS_ACCEPTED
from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.impl.apiserver.strategy import Object

EXCUSES = (*HAZARDS, *KNOWN_BUGS)
REWRITES_MAX = 100
"""No step needs so many writes of one object, since the workloads of the grammar are small."""


def check_record(
    operator: Operator, setup: Mapping[Key, Object], record: Record, excuses: Sequence[Excuse[Scene]] = EXCUSES
) -> list[Effect]:
    """Return the findings of a run, in the order of their steps."""
    findings = []
    for finding in list_findings(record):
        if finding.property == CONVERGES:
            findings.append(finding._replace(objects=_list_rewritten(record)))
        # A step was chosen for one state. A fault or a tie may rightly lead to another, in which it is rejected.
        elif finding.property != STEPS_ACCEPTED:
            findings.append(finding)
    findings.sort(key=lambda finding: finding.step or 0)
    return excuse_findings(findings, excuses, operator, setup, record)


def _list_rewritten(record: Record) -> tuple[Key, ...]:
    """Return the objects of the hot loop that has ended a run, if any."""
    counts = Counter(write.key for write in record.writes if write.step == record.ending.step)
    return tuple(key for key, count in counts.most_common() if count > REWRITES_MAX)
