"""Maps the quotas, cluster IPs and terminating namespaces in logs to models/admission.py.

The specification has no arithmetic. So a new object stands for the last unit of a quota that it needs, and all other objects
for one that holds this unit, if they leave too little.
"""

from functools import cache

from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import RECOUNTED, TOLERATED
from kubeproof.conformance.systems.kubernetes.logs.rules.pools import Account, ClusterIps, Quotas
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Judge, Suspicion, name_sender
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts, format_amount
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    items,
    name,
    namespace,
    parse_epoch_seconds,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import IN, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, REMOVES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.conformance.systems.kubernetes.rules.pools import Pool, Shortage, compute_growth
from kubeproof.models import admission as spec

NEEDS = "a new Service, an object that counts against a quota, or the end of a namespace, with their bodies"
CHOICES = f"an API server may take {LONGEST_LAG_S:.0f} s to observe that a namespace is being deleted"
MAY_BE_REMOVED = "the logs may lack the deletion of an object that has the same address, or counts against the same quota"
LATE_WRITE = "an object was created while its namespace was being deleted, which the hypothesis prompt_servers excludes"

_NAMES: Tuples = {spec.namespace: [("object", "namespace"), ("other", "namespace")], spec.record: [("slot", "record")]}
_ADMIT: Proposal = "admit", {"s": "server", "o": "object"}
_READ: Proposal = "read_record", {"s": "server", "r": "record"}
_RESERVE: Proposal = "reserve", {"s": "server", "o": "object", "x": "slot"}
_WRITE: Proposal = "write", {"o": "object"}
_RELEASE: Proposal = "release", {"x": "slot"}
_HELD: Tuples = {spec.stored: ["other"], spec.reserved: ["slot"], spec.holds: [("other", "slot")]}
_TERMINATION: list[Proposal] = [("terminate", {"n": "namespace"}), ("observe", {"s": "server", "n": "namespace"})]
_REMOVAL = (Run.of(spec.admission, {**_NAMES, **_HELD}, [("delete", {"o": "other"}), _RELEASE]),)


@cache
def _explain_creation(*, is_address: bool, is_held: bool) -> tuple[Run, ...]:
    """The server has read the record, or has not, or the slot was released, or the server has reserved none."""
    needs: Tuples = {spec.address: ["slot"], spec.has_address: ["object"]} if is_address else {spec.limited: ["object"]}
    state = {**_NAMES, **needs, **(_HELD if is_held else {})}
    ways: list[list[Proposal]] = [[_READ, _RESERVE], [_RESERVE], [_RELEASE, _READ, _RESERVE], []]
    return tuple(Run.of(spec.admission, state, [_ADMIT, *way, _WRITE]) for way in ways)


class _Addresses(ClusterIps):
    """Keeps the ledger of the rule about cluster IPs, and has the specification decide in its place."""

    def __init__(self, score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self._judge = Judge(score, self.history)

    def retired(self, life: Life) -> None:
        if (claim := self.ledger.claims.get(life)) and claim.amounts:
            self._judge.check(_REMOVAL, writes=0)
        super().retired(life)

    def end(self) -> None:
        self._judge.conclude()

    def check_usage(self, version: Version, added: Amounts) -> None:
        if version.change != facts.ADDED and version.before is None:
            return  # The Service has got its addresses before the logs start.
        for address in sorted(added):
            shortages = self.pool.find_shortages({address: 1}, self.ledger.totals)
            if error := self._judge.check(_explain_creation(is_address=True, is_held=bool(shortages))):
                other = self.ledger.list_users(address)[-2].version
                what = f"{name_sender(version.write)} gives {version.what} the cluster IP {address}"
                evidence = [(other.place, f"{other.what} has it")]
                is_proven = self.ledger.make_proof(self.history, shortages[0], version.at)
                self._judge.suspect(error, Suspicion(version.place, version.life, what, evidence, is_proven, MAY_BE_REMOVED))


class _Quotas(Quotas):
    """Keeps the accounts of the rule about quotas, and has the specification decide in its place."""

    def __init__(self, score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self._judge = Judge(score, self.history)

    def end(self) -> None:
        self._judge.conclude()

    def check_status(self, version: Version, used: Amounts, known: Version, before: Amounts, pool: Pool) -> None:
        for resource, growth in compute_growth(before, used).items():
            if resource not in pool.limits:
                continue
            is_held = bool(pool.find_shortages({resource: growth}, used))
            if error := self._judge.check(_explain_creation(is_address=False, is_held=is_held)):
                amounts = f"{format_amount(used[resource])} of {format_amount(pool.limits[resource])} {resource}"
                what = f"{name_sender(version.write)} raises the usage of {version.what} to {amounts}"
                evidence = [(known.place, f"{format_amount(before[resource])} are used")]
                self._judge.suspect(error, Suspicion(version.place, version.life, what, evidence))

    def check_usage(self, account: Account, version: Version, added: Amounts) -> None:
        exceeded = account.pool.find_shortages(added, account.ledger.totals)
        if added and (error := self._judge.check(_explain_creation(is_address=False, is_held=bool(exceeded)))):
            self._suspect_step(error, account, version, exceeded[0])

    def _suspect_step(self, error: NotAllowed, account: Account, version: Version, shortage: Shortage) -> None:
        resource, total, limit = shortage
        amounts = f"{format_amount(total)} of {format_amount(limit)} {resource}"
        what = f"{name_sender(version.write)} writes {version.what}, with which {account.since.what} counts {amounts}"
        evidence = account.ledger.cite_users(resource, lambda claim: f"{claim.version.what} counts")
        have_existed = account.ledger.make_proof(self.history, shortage, version.at)
        excuse = TOLERATED[RECOUNTED] if total - limit <= account.sum_missed(resource) else None

        def is_proven() -> bool:
            return have_existed() and self.history.has_outlasted(account.latest, version.at)

        suspicion = Suspicion(version.place, version.life, what, evidence, is_proven, MAY_BE_REMOVED, lambda: excuse)
        self._judge.suspect(error, suspicion)


def _decide_creation(checker: StepChecker, write: Write, history: History) -> Decision | None:
    """Decide about a creation in a namespace that is being deleted."""
    latest = history.store.latest["namespaces"].get(("", namespace(write.value)))
    since = at(latest.write.new, "metadata", "deletionTimestamp") if latest else None
    if not since:
        return None
    history.store.require_object("namespaces", ("", namespace(write.value)))
    is_observed = write.time - history.skew_s - parse_epoch_seconds(since) > LONGEST_LAG_S
    return decide(checker, [Run.of(spec.admission, _NAMES, [*_TERMINATION[: 1 + is_observed], _ADMIT, _WRITE])])


def _decide_finalization(checker: StepChecker, write: Write, history: History) -> Decision | None:
    if items(write.old, "spec", "finalizers") in ([], items(write.new, "spec", "finalizers")):
        return None
    left = _list_contents(name(write.value), history)
    since = at(write.old, "metadata", "deletionTimestamp")
    steps: list[Proposal] = [*_TERMINATION[not since :], ("drain", {"n": "namespace"}), ("remove", {"n": "namespace"})]
    decision = decide(checker, [Run.of(spec.admission, {**_NAMES, spec.stored: list_if(left, "other")}, steps)])
    are_late = left and since and all((at(value, "metadata", "creationTimestamp") or "") > since for value in left)
    return decision._replace(caveat=LATE_WRITE) if are_late else decision


def _list_contents(its_namespace: str, history: History) -> list[Object]:
    """Return the objects of a namespace, except those that a request may have deleted."""
    store = history.store
    assert isinstance(store, RecordedStore)
    left = []
    for kind in history.objects.list_kinds(IN, its_namespace):
        for key in store.index[kind, IN, its_namespace]:
            value = store.latest[kind][key].write.new
            if value and not store.is_unknown(kind, make_object_key(value)):
                store.require_object(kind, key)
                left.append(value)
    return left


ORACLES = (
    VersionOracle("admission", _Addresses, NEEDS),
    VersionOracle("admission", _Quotas, NEEDS),
    WriteOracle("admission", _decide_creation, NEEDS, changes=(CREATES,), choices=CHOICES, is_selective=True),
    WriteOracle("admission", _decide_finalization, NEEDS, ("namespaces",), ("namespace-controller",), (UPDATES, REMOVES)),
)
