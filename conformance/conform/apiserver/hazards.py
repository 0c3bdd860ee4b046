"""The known flaws of old releases of etcd, which excuse an API server on an etcd that the test has started.

That etcd is not under test. With `--store` or `--context` the store is, so nothing here applies. The flaws of kube-apiserver
itself are in systems/kubernetes/logs/rules/hazards.py.

`kubeproof check` reports every hazard in the test's trace as a violation.
"""

import re
from collections.abc import Collection, Iterable

from kubeproof.conformance.conform.apiserver.campaign import Record
from kubeproof.conformance.conform.apiserver.faults import COMPACT_DELETION
from kubeproof.conformance.conform.apiserver.journal import WATCH
from kubeproof.conformance.conform.apiserver.shrinking import JournalFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.findings import Excuse, Releases, Version, apply_excuses
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import SUCCEEDS
from kubeproof.conformance.systems.kubernetes.logs.rules import hazards
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import ORDERS_PROGRESS_SINCE
from kubeproof.conformance.systems.kubernetes.objects.fields import at

LOSES_DELETION = "old_etcd_loses_deletion"
FAILS_WATCHES = "old_etcd_fails_watches"


def _was_deletion_compacted(finding: JournalFinding, record: Record) -> bool:
    """The wrong object is the one whose deletion was compacted, and only the server that has missed that still lists it."""
    wrong = finding.objects[0]
    last = max(entry.ended for entry, _ in finding.evidence)
    listing = {entry.server for entry, _ in finding.evidence if entry.args.get("verb") == "list"}
    return isinstance(wrong, ObjectName) and any(
        wrong.name == deletion.address.key and deletion.started <= last and listing <= {deletion.server}
        for deletion in record.compacted
    )


def _lacks_progress_requests(finding: JournalFinding, _record: Record) -> bool:
    """The request is a watch, and the server itself blames the missing feature."""
    entry, _ = finding.evidence[0]
    return entry.action == WATCH and "RequestWatchProgress" in str(at(entry.args, "object", "message"))


def _list_releases(older_fix: Version, newer_fix: Version) -> tuple[Releases, Releases]:
    """Return the releases with a flaw that was fixed on two branches."""
    return Releases(fixed_in=older_fix), Releases(newer_fix[:2], newer_fix)


OF_ETCD = [
    Excuse(
        LOSES_DELETION,
        "etcd before 3.4.34 and 3.5.16 hides a compacted deletion, so a cache keeps the object (etcd#18089).",
        ("watch_reliable", "list_consistent", "acknowledged_write_is_kept"),
        releases,
        _was_deletion_compacted,
    )
    for releases in _list_releases((3, 4, 34), (3, 5, 16))
] + [
    Excuse(
        FAILS_WATCHES,
        "On etcd before 3.4.31 and 3.5.13, streaming lists fail, and so do the watches that a server turns into them.",
        (SUCCEEDS.id,),
        releases,
        _lacks_progress_requests,
    )
    for releases in _list_releases(*ORDERS_PROGRESS_SINCE)
]
EXCUSES = {excuse.id: excuse for excuse in (*hazards.HAZARDS.values(), *OF_ETCD)}
HAZARDS = {name: excuse.effect for name, excuse in EXCUSES.items()}
"""The effect of each hazard that `--forbid` accepts."""


def account_for_forbidden(forbidden: Iterable[str], record: Record, checked: Collection[str]) -> Account:
    """Return the demands of `--forbid`. Each needs the phase that provokes its hazard, and a guarantee that this violates."""
    account = Account()
    for name in forbidden:
        lack = ""
        if name in hazards.RACES and not record.races:
            lack = "omit --no-races"
        elif name == LOSES_DELETION and not record.compacted:
            lack = f"let kubeproof start the servers, and add {COMPACT_DELETION} to --faults"
        elif not any(guarantee in checked for guarantee in EXCUSES[name].properties):
            lack = f"test a resource for which {next(iter(EXCUSES[name].properties))} can be checked"
        problem = f"the hazard {name} is forbidden, but no phase that has run could provoke it"
        account.demands.append(Demand(DemandKind.HAZARD, name, problem, f"{lack}, or do not forbid it"))
        if not lack:
            account.used.add(account.demands[-1])
    return account


def excuse_old_etcd(finding: JournalFinding, record: Record) -> JournalFinding:
    """Return a finding with the flaw of the test's own etcd that explains it, if there is one."""
    if record.cluster is None or record.cluster.etcd is None:
        return finding
    version = tuple(map(int, re.findall(r"\d{1,9}", record.cluster.etcd.version)[:3]))
    return apply_excuses(finding, OF_ETCD, version or None, record)
