"""The entry point of `kubeproof conform apiserver`: runs the test, checks its record, saves Runs, and builds the result.

Each violated guarantee and each hazard gets one shrunk example. Without `--out`, files are written only if the test does not
hold, since it may not go the same way again.
"""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path

from kubeproof.conformance.conform.apiserver.campaign import Plan, Record, run_campaign
from kubeproof.conformance.conform.apiserver.guarantees import HAZARD, assess, list_features
from kubeproof.conformance.conform.apiserver.hazards import HAZARDS, account_for_forbidden
from kubeproof.conformance.conform.apiserver.journal import REQUEST, Entry, encode_run
from kubeproof.conformance.conform.apiserver.resources import BUILT_IN, CUSTOM
from kubeproof.conformance.conform.apiserver.shrinking import JournalFinding, shrink
from kubeproof.conformance.conform.apiserver.steps import list_steps
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import RUN
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.fault_commands import demand_effect
from kubeproof.conformance.run.results.decision import Account, Decision, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails, Guarantee, ShrunkViolation
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, make_key

KIND = "conform"


def check_api_servers(
    subject: str, plan: Plan, forbidden: Collection[str], out: Path | None, limits: Limits, announce: Callable[[str], None]
) -> Result:
    """Test the servers. The hazards that are `forbidden` count as violations. Raises InvalidInput."""
    started = time.monotonic()
    if out is not None:  # A file that may not be replaced is reported before the tests.
        for resource in plan.resources or (BUILT_IN, CUSTOM):
            _choose_path(out, resource)
    record = run_campaign(plan, limits, announce)
    announce("checking")
    runs = record.journal.split_by_resource()
    saved = _save_all(out, runs) if out else []  # This comes first, so that they survive an interrupted check.
    assessment = assess(record, runs)
    allowed = HAZARDS.keys() - forbidden
    account = assessment.make_account(forbidden)
    account.extend(account_for_forbidden(forbidden, record, account.checked))
    account.extend(Account(demands=[*map(demand_effect, plan.commands)], used={*map(demand_effect, record.noticed)}))
    account.demands += [Demand(DemandKind.PHASE, name) for name in plan.list_phases()]
    account.used.update(Demand(DemandKind.PHASE, name) for name in record.finished)
    decision = decide(account)
    rows = assessment.list_rows(decision)
    if out is None and runs and decision.verdict is not Verdict.HOLDS:
        out = make_evidence_folder()
        saved = _save_all(out, runs)

    groups = _group_findings(assessment.findings, allowed)
    examples = [_make_example(name, findings, runs, assessment.findings, out) for name, findings in groups.items()]
    _link_consequences(examples, [*groups.values()])
    entries = record.journal.entries
    details = ApiServerDetails(
        version=", ".join(dict.fromkeys(record.versions)) or None,
        etcd_version=record.cluster.etcd.version if record.cluster and record.cluster.etcd else None,
        seed=plan.seed,
        requests=sum(entry.action == REQUEST for entry in entries),
        events=sum(entry.args.get("kind") == "EVENT" for entry in entries),
        races=record.races,
        held_calls=record.held_calls,
        resources=list(record.resources),
        faults=record.faults,
        not_offered=[f"{form} ({name})" for name, form in sorted(record.survey.declined)],
        guarantees=rows,
        violations=[example for example in examples if example.id not in allowed],
        hazards=[example for example in examples if example.id in allowed],
        runs=saved,
        leftovers=list(record.leftovers),
        features=list_features(record, assessment.findings),
    )
    message = _summarize(decision, rows, record)
    return decision.make_result(subject, KIND, details, message=message, seconds=time.monotonic() - started)


def _group_findings(findings: Sequence[JournalFinding], allowed: Collection[str]) -> dict[str, list[JournalFinding]]:
    """Return the findings of each hazard, and of each way to violate a guarantee, by the name of their example's file."""
    accepted = get_accepted_keys()
    codes: dict[str, list[str]] = {}
    groups: dict[str, list[JournalFinding]] = {}
    for finding in findings:
        id_ = _get_id(finding)
        if id_ not in allowed and make_key(finding) in accepted:
            continue
        known = codes.setdefault(id_, [])
        code = "" if finding.excuse else finding.code
        if code not in known:
            known.append(code)
        groups.setdefault(id_ if code == known[0] else f"{id_}-{known.index(code) + 1}", []).append(finding)
    return groups


def _get_id(finding: JournalFinding) -> str:
    return finding.excuse.id if finding.excuse else finding.property


def _link_consequences(examples: Sequence[ShrunkViolation], groups: Sequence[Sequence[JournalFinding]]) -> None:
    """Mark each guarantee that is violated only in lines which also violate an earlier one."""
    causes: list[tuple[ShrunkViolation, set[Entry]]] = []
    for example, findings in zip(examples, groups, strict=True):
        if example.effect:
            continue
        lines = {finding.evidence[0][0] for finding in findings}
        if cause := next((other for other, known in causes if lines <= known), None):
            example.follows_from = cause.id
        else:
            causes.append((example, lines))


def _summarize(decision: Decision, rows: Sequence[Guarantee], record: Record) -> str:
    reasons = [finding.message for finding in decision.violations[:1]]
    if record.obstacle:
        reasons.append(record.obstacle.reason)
    if reasons:
        return "; ".join(reasons)
    for row in rows:
        if row.verdict == Verdict.UNKNOWN:
            return f"the guarantee {row.id} could not be decided: {row.message}"
    if decision.gaps:
        return decision.explain()
    message = "the API server keeps each checked guarantee"
    if any(row.verdict == HAZARD for row in rows):
        message += ", apart from known hazards of Kubernetes"
    if not record.races:
        message += "; races of two writes were not enumerated"
    if not record.faults:
        message += "; no fault was injected"
    return message


def _make_example(
    name: str,
    findings: Sequence[JournalFinding],
    runs: Mapping[str, Sequence[Entry]],
    all_findings: Sequence[JournalFinding],
    out: Path | None,
) -> ShrunkViolation:
    finding = findings[0]
    id_ = _get_id(finding)
    last, _ = finding.evidence[0]
    entries = shrink(finding, runs[last.resource], all_findings)
    return ShrunkViolation(
        id=id_,
        property=finding.property,
        message=finding.message,
        effect=HAZARDS.get(id_),
        resources=sorted({entry.resource for other in findings for entry, _ in other.evidence}),
        steps=list_steps(entries, dict(finding.evidence)),
        run=_save(out, name, entries) if out else None,
    )


def _save_all(folder: Path, runs: Mapping[str, Sequence[Entry]]) -> list[str]:
    return [_save(folder, resource, entries) for resource, entries in runs.items()]


def _choose_path(folder: Path, name: str) -> str:
    path = str(folder / f"{name}.ndjson")
    require_replaceable([Output("--out", path, RUN)])
    return path


def _save(folder: Path, name: str, entries: Sequence[Entry]) -> str:
    path = _choose_path(folder, name)
    with write_atomically(path) as file:
        file.write(encode_run(entries))
    return path
