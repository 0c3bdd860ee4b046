"""Tells what became of the writes of controllers in an audit log, and how to compare more of them."""

from collections.abc import Iterator

from msgspec.structs import astuple

from kubeproof.conformance.report.diagnosis import Note, make_table
from kubeproof.conformance.report.problems import FEW_NAMES
from kubeproof.conformance.run.results.details.check import CheckDetails, UnexplainedWrite, WriteCounts

ADD_SNAPSHOT = (
    "to check more writes, add a snapshot of the objects that are older than the log: "
    "see `kubeproof help checking-kubernetes.md#add-a-snapshot`"
)
POLICY = "the audit policy that `kubeproof check --audit-policy` prints"


def needs_policy(details: CheckDetails) -> bool:
    """Return whether the audit policy seems to omit writes."""
    if not details.audit_rules:
        return False
    from kubeproof.conformance.systems.kubernetes.logs.policy import lacks_writes

    return lacks_writes(details.audit_rules)


def advise_on_policy(details: CheckDetails) -> str:
    """Return how to get an audit log with which more properties can be checked."""
    if details.provider and details.not_judged and not details.has_watch:
        advice = "to check more, run `kubeproof record kubernetes --all-fields`, and add the audit log of that time"
        return f"the audit policy of {details.provider} is fixed: {advice}"
    if needs_policy(details):
        return f"to check more properties, give kube-apiserver {POLICY}"
    return ""


def note_audit_rules(details: CheckDetails) -> Note:
    """Return the rules that the audit policy lacks."""
    lines = []
    for rule, names in (details.audit_rules or {}).items():
        properties = f"{len(names)} properties" if len(names) > FEW_NAMES else ", ".join(names)
        lines.append(f"to check {properties}, add this rule to the audit policy: {rule}")
    return Note("audit rules", code=tuple(lines))


def count_checked_writes(details: CheckDetails) -> Iterator[str]:
    """Yield how many writes were compared with the reference, and how many with specifications."""
    counts = (details.writes or {}).values()
    decided = sum(own.explained + own.unexplained for own in counts)
    if total := decided + sum(own.undecided for own in counts):
        yield f"{decided:,} of {total:,} writes of controllers checked"
    of_specifications = (details.specifications or {}).values()
    steps = sum(own.accepted + own.rejected for own in of_specifications)
    if total := steps + sum(own.undecided + own.outside for own in of_specifications):
        yield f"{steps:,} of {total:,} {'steps' if len(of_specifications) > 1 else 'writes'} checked"


def note_writes(details: CheckDetails) -> Note:
    """Return how many writes of each controller the reference explains."""
    rows = [(name, *[f"{count:,}" for count in astuple(own)]) for name, own in (details.writes or {}).items()]
    head = ("controller", *WriteCounts.__struct_fields__)
    return Note("writes of controllers", table=make_table([head, *rows], right=range(1, len(head))) if rows else None)


def index_unexplained(details: CheckDetails) -> dict[tuple[str, int], UnexplainedWrite]:
    """Return the writes that differ from the reference's, by file and line."""
    return {(write.file, write.line): write for write in details.unexplained_writes or () if write.status != "undecided"}


def format_write_diff(write: UnexplainedWrite) -> list[str]:
    """Return the lines of a diff from the reference's write to the logged one."""
    lines = [f"- reference: {write.reference or 'no write'}", f"+ logged:    {write.request or 'no write'}"]
    for difference in write.differences:
        lines += [f"- {difference.field}: {difference.reference}", f"+ {difference.field}: {difference.logged}"]
    return lines
