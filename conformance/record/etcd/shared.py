"""Records a trace of an etcd-compatible store that is in use by others: `kubeproof record etcd --endpoint URL,...`.

The clients and watchers of load.py work under a fresh random key prefix, and its keys are deleted at the end. The only
faults are the user's own commands. Without consent, nothing is compacted or defragmented.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from secrets import token_hex
from typing import BinaryIO, NamedTuple

from kubeproof.conformance.record.etcd.aiming import NO_CONSENT, Aiming, Consent
from kubeproof.conformance.record.etcd.cleanup import remove_keys
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.custom_faults import Fault, Injected, run_under_faults
from kubeproof.conformance.record.etcd.endpoint import Endpoint, NotReachable, Security, connect_all, find_aliases
from kubeproof.conformance.record.etcd.leftovers import describe_leftover
from kubeproof.conformance.record.etcd.load import CLIENT_TIMEOUT_S, Load, Recovery
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.record.etcd.workload import PREFIX, make_kubernetes_workload, make_prefix_range
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.results.details.store import StoreMoment
from kubeproof.conformance.run.run import Header, RunWriter

RECOVERY_S = 60.0
"""How long a member may take to respond again."""


class Recorded(NamedTuple):
    """The number of events of each action, the faults and their moments, and the members' final state and further names."""

    counts: Mapping[str, int]
    faults: Sequence[Injected]
    moments: Sequence[StoreMoment]
    recovery: Recovery
    aliases: Mapping[Endpoint, Endpoint]


def record_endpoint(
    urls: str,
    plan: Plan,
    file: BinaryIO,
    security: Security,
    tell: Callable[[str], object],
    faults: Sequence[Fault] = (),
    consent: Consent = NO_CONSENT,
) -> Recorded:
    """Write a Run, and `tell` the user if keys may remain. Raises NotReachable, or InvalidInput if a fault's command fails."""
    with connect_all(urls, security, CLIENT_TIMEOUT_S) as members:
        prefix = f"{PREFIX}{token_hex(8)}/"
        revision = min(_read_revision(member, prefix) for member in members)
        aliases = find_aliases(members, prefix)
        aiming = Aiming([fault.name for fault in faults], consent, len(members) - len(aliases))
        aimed = [*zip(faults, aiming.targets, strict=True)]
        options = asdict(plan) | {"faults": [fault.name for fault in faults], "endpoint": urls, "prefix": prefix}
        log = Log(
            RunWriter(file, Header(system="etcd", source="kubeproof record etcd", options=options | {"revision": revision}))
        )
        names: set[str] = set()
        workload = make_kubernetes_workload(prefix, names.add, revision, members, plan.seed, has_faults=bool(faults))
        try:
            with Load(members, workload, log) as load:
                injected, recovery = run_under_faults(load, plan.clients, plan.operations, aimed, RECOVERY_S)
        except Failed as failure:
            raise NotReachable(f"--user: {failure}: expected a role that may read and write the prefix {PREFIX}") from None
        finally:
            with defer_signals():
                if reason := remove_keys([member.client for member in members], {prefix: names}):
                    tell(describe_leftover(urls, prefix, reason))
        return Recorded(log.counts, injected, aiming.count([fault.moments for fault in injected]), recovery, aliases)


def _read_revision(member: Endpoint, prefix: str) -> int:
    line = member.client.ask("Range", make_prefix_range(prefix))
    if "err" in line:
        raise NotReachable(f"{member.url}: {line['err']['msg']}")
    return int(line["resp"].get("header", {}).get("revision", 0))
