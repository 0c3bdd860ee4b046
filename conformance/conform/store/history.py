"""Records what concurrent clients see of a store, and passes it to the checker of histories of `kubeproof check`.

`conform store` does so for the need `linearizable`, and during each fault. The checker knows more guarantees of etcd than
Kubernetes needs, so this module drops some findings, and names the need for each of the others. A finding keeps its kind and its
operation in its key, so that accepting one known difference hides no other. An operation that cannot be linearized has no
code and gets no key, since that would accept any lost write.
"""

import re
from collections.abc import Sequence
from io import BytesIO
from typing import NamedTuple

from kubeproof.conformance.conform.store.probe import COMPACTED, FUTURE, Probe
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import Load
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.workload import Progress, make_kubernetes_workload
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Header, RunWriter
from kubeproof.conformance.run.settings.acceptance import make_key
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories.exchanges import forget_versions
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.histories.subjects import HEADER_REVISION, LINEARIZABLE, MONOTONE
from kubeproof.conformance.systems.etcd.histories.wide_keys import reject_wide_keys
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

NEED_OF = {
    LINEARIZABLE: LINEARIZABLE,
    HEADER_REVISION: LINEARIZABLE,
    "serializable_revision": "past_reads",
    "watch_bookmarkable": "progress_in_order",
    "watch_prev_kv": "watch_previous_values",
    "watch_resumable": "watch_resumed",
}
"""The need for each property of a history. All others are about the events of watches."""
SAME_AS_NEED = LINEARIZABLE, "watch_bookmarkable"
"""The properties that say all that their needs say, and so have the same keys."""


class Checked(NamedTuple):
    """Each conflict and the first violation of each other kind, why the rest is undecided if it is, and the requests."""

    findings: list[AnyFinding]
    doubt: str = ""
    exchanges: Sequence[Exchange] = ()


class History:
    """A history of clients below a probe's prefix. Its `number` chooses their keys and their requests."""

    def __init__(self, probe: Probe, number: int, *, has_faults: bool) -> None:
        self._probe = probe
        self._file = BytesIO()
        self._failures: dict[str, Failed] = {}
        self._urls: dict[str, str] = {}
        """Those of the members, by their names in the history."""
        self._prefix = f"{probe.prefix}{number}/"
        revision = probe.read().revision
        self._workload = make_kubernetes_workload(
            self._prefix, lambda name: probe.names.add(f"{number}/{name}"), revision, probe.members, number, has_faults=has_faults
        )
        if not has_faults:  # Progress has races of its own.
            self._workload = self._workload._replace(progress=Progress.NEVER)
        self._header = Header(system="etcd", source="kubeproof conform store", options={"revision": revision})

    def open_load(self, members: Sequence[Endpoint]) -> Load:
        """Return the load that writes this history."""
        load = Load(members, self._workload, Log(RunWriter(self._file, self._header)), self._probe.require_running)
        if self._probe.last_fault:  # The checker names the fault before each violation.
            load.log.write("fault", self._probe.last_fault)
        self._failures = load.members.failures
        self._urls = {member.name: member.url for member in members}
        return load

    def list_errors(self) -> list[Failed]:
        """Return the failures of requests, except those about the revision of a read."""
        return [failure for text, failure in self._failures.copy().items() if text not in (COMPACTED, FUTURE)]

    def check(self, *, is_cut_short: bool = False) -> Checked:
        """Check the history, once its load has ended. If it `is_cut_short`, its watches had no time to catch up."""
        try:
            recording = _omit_compactions(read_run("the history", iter([self._file.getvalue()]), needs_versions=False))
            _forget_unused(recording)
            decision = decide(judge(recording, self._probe.limits).account)
        except InvalidInput as error:
            # An interruption may come before the first line, or within one.
            return Checked([], str(error)) if is_cut_short else Checked([Finding(LINEARIZABLE, shortened(str(error)))])
        distinct: dict[str, AnyFinding] = {}
        for finding in filter(_is_needed, decision.violations):
            if is_cut_short and finding.property == "watch_alive":
                continue
            key = make_key(finding)
            distinct.setdefault(finding.message if key == LINEARIZABLE else key, finding)
        reject_wide_keys(distinct.values(), lambda finding: make_key(self._convert(finding)))
        findings = [*map(self._convert, distinct.values())]
        if FUTURE in self._failures:
            message = "a read at a revision that the store had already returned fails, as if that revision were in the future"
            findings.append(Finding("past_reads", message, "future"))
        doubt = "; ".join(dict.fromkeys(gap.reason for gap in decision.gaps))
        if LINEARIZABLE not in decision.properties:
            doubt = decision.not_judged[LINEARIZABLE]
        return Checked(findings, doubt, [timed.exchange for timed in recording.exchanges])

    def _convert(self, finding: AnyFinding) -> AnyFinding:
        code = finding.code if finding.property in SAME_AS_NEED else f"{finding.property} {finding.code}".strip()
        message = re.sub(r"\bm\d+\b", lambda name: self._urls.get(name[0], name[0]), finding.message.replace(self._prefix, ""))
        return Finding(NEED_OF.get(finding.property, "watch_events"), message, code, variant=finding.variant)


def _omit_compactions(recording: Recording) -> Recording:
    """A store may keep what it was asked to discard, as kine does. So our compactions count as those of its other clients."""
    return recording._replace(operations=[operation for operation in recording.operations if not operation.request.compact])


def _forget_unused(recording: Recording) -> None:
    """Kubernetes reads no versions of objects, and kine has none."""
    for operation in recording.operations:
        response = operation.answer
        results = (response.txn.results or ()) if response.txn else ()
        for result in results:
            result.previous = None  # kine returns the deleted pair unasked, and Kubernetes does not read it.
        forget_versions((response.range, *results))


def _is_needed(finding: AnyFinding) -> bool:
    """Kubernetes does not rely on the header of a failed transaction or of a read of a past revision."""
    if finding.property == HEADER_REVISION:
        return not (finding.code == "inner" or finding.variant.startswith("failed") or "past" in finding.variant)
    return finding.property != MONOTONE  # It repeats the findings of header_revision.
