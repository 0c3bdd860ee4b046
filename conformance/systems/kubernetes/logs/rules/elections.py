"""Checks in logs that a Lease changes hands as client-go's leader election prescribes.

It compares consecutive versions of each Lease of an election. A takeover must wait until the Lease has expired or was released
(`lease_takeover_after_expiry`), only the holder may release it (`release_only_own`), and leaseTransitions must count the
changes of holder (`lease_transitions_counted`). It also records each holder's tenure for the incident timeline.

In a coordinated election the API server writes the holder, which is leader only from its own first renewal on.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import (
    CLOCKS_DIFFER_S,
    Moment,
    format_timestamp,
    measure_seconds_between,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES, Lease, LeaseSpec
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import API_SERVER
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import COORDINATED
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import ELECTION_S, Line, Tenure, Vacancy
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared


class Elections(Rule):
    """Compares each version of an election's Lease with the previous one."""

    resources = ("leases",)
    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._moments: dict[Life, Moment] = {}
        """When each Lease was last renewed or granted."""
        self._coordinated: set[Life] = set()
        self._tenures: dict[str, Tenure] = {}

    def changed(self, version: Version, known: Version | None) -> None:
        new = get_election_spec(version)
        if new is None or not version.exists:
            return
        life = version.life
        begin = self._moments.get(life)
        holder = new.holder_identity or ""
        old = get_election_spec(known) if known else None
        if new.strategy:
            self._coordinated.add(life)
        elif holder:  # A release drops the strategy.
            self._coordinated.discard(life)
        if not _keeps_renewal(old, new):
            self._moments[life] = self.clocks.bound_change_time(version.write)
            self._note_tenure(version, new, "" if self._is_grant(version, old, new) else holder)
        if life in self._coordinated:
            self._note_vacancy(version, new)
        if known is None or old is None:
            return
        is_direct = known is version.before and version.is_direct
        self._check_transitions(version, new, known, old, is_direct)
        if is_direct and old.holder_identity and not holder:
            self._check_release(version, known, old.holder_identity)
        elif is_direct and holder and holder != old.holder_identity and begin is not None:
            self._check_takeover(version, new, known, old, begin)

    def retired(self, life: Life) -> None:
        self._moments.pop(life, None)
        self._coordinated.discard(life)

    def _is_grant(self, version: Version, old: LeaseSpec | None, new: LeaseSpec) -> bool:
        if not new.strategy:
            return False
        if version.write and version.write.actor:
            return self.processes.actors[version.write.actor].product == API_SERVER
        return old is not None and old.holder_identity != new.holder_identity

    def _note_vacancy(self, version: Version, spec: LeaseSpec) -> None:
        tenure = self._tenures.get(version.life.name)
        if tenure is None or version.write is None or version.read is None:
            return
        expiry = Line(version.write.ended + (spec.lease_duration_seconds or 0), version.place)
        if version.read.began - expiry.time > ELECTION_S + self.clocks.shown_s:
            elected = "" if tenure.holder else spec.holder_identity or ""
            tenure.vacancies += (Vacancy(expiry, version.read.began, elected, spec.preferred_holder or ""),)

    def _note_tenure(self, version: Version, spec: LeaseSpec, holder: str) -> None:
        lease = version.life.name
        time = version.write.ended if version.write else measure_seconds_between(format_timestamp(0), spec.renew_time or "")
        if time is None or lease in self.processes.without_bodies:
            return
        line = Line(time, version.place)
        tenure = self._tenures.get(lease)
        if tenure is not None and tenure.holder == holder:
            tenure.last = line
        else:
            self._tenures[lease] = Tenure(lease, holder, line, line)
            self.tenures.append(self._tenures[lease])

    def _check_transitions(self, version: Version, new: LeaseSpec, known: Version, old: LeaseSpec, is_direct: bool) -> None:
        old_holder = old.holder_identity
        new_holder = new.holder_identity
        if old.lease_transitions is None or new.lease_transitions is None:
            return
        if new.strategy or (old.strategy and not is_direct):
            return
        counted = new.lease_transitions - old.lease_transitions
        self.checked("lease_transitions_counted")
        if not new_holder:
            return  # a release writes the count that its process remembers, and release_only_own tells if that is the holder
        # A process that takes a released Lease may have been its last holder.
        least = 1 if old_holder and old_holder != new_holder else 0
        most = 1 if old_holder != new_holder else 0
        if counted < least or (is_direct and counted > most):
            self.violated(
                "lease_transitions_counted",
                version.life,
                f"leaseTransitions of Lease {version.life.name} goes from {old.lease_transitions} to {new.lease_transitions}, "
                + (f"while {new_holder} keeps it" if old_holder == new_holder else f"when {new_holder} takes it"),
                (known.place, f"the holder is {old_holder or 'nobody'} at resourceVersion {known.at}"),
                (version.place, f"the holder is {new_holder} at resourceVersion {version.at}"),
                is_certain=self.history.has_lost_nothing,
            )

    def _check_release(self, version: Version, known: Version, holder: str) -> None:
        name = version.life.name
        write = version.write
        if write is None or not write.actor or holder not in self.processes.holders.get(name, ()):
            return
        role = self.processes.find_role(write.actor, name)
        if role is not None and holder in role.identities:
            if role.has_rivals and not role.is_ambiguous:
                self.checked("release_only_own")
            return
        actor = self.processes.actors[write.actor]
        self.violated(
            "release_only_own",
            version.life,
            f"{actor} releases Lease {name}, which {holder} holds",
            (known.place, f"{holder} holds it at resourceVersion {known.at}"),
            (write.place, f"{actor} removes the holder at resourceVersion {version.at}"),
        )

    def _check_takeover(self, version: Version, new: LeaseSpec, known: Version, old: LeaseSpec, begin: Moment) -> None:
        """Check that the Lease's duration has passed since its last renewal.

        A candidate measures from when it observed that renewal, which is never earlier than the time written in it.
        """
        duration_s = old.lease_duration_seconds or 0
        passed = measure_seconds_between(old.renew_time or "", new.renew_time or "")
        self.checked("lease_takeover_after_expiry")
        if not old.holder_identity:
            return
        end = self._moments[version.life]
        is_early_by_server_clocks = (
            begin.after is not None and end.before is not None and self.clocks.is_within(duration_s, begin, end)
        )
        if is_early_by_server_clocks and begin.after and end.before:
            passed = end.before.ended - begin.after.began
        if passed is not None and passed + CLOCKS_DIFFER_S < duration_s:
            takes = "is granted" if new.strategy else "takes"
            finding = make_finding(
                "lease_takeover_after_expiry",
                version.life,
                f"{new.holder_identity} {takes} Lease {version.life.name} {passed:.1f} s after "
                f"{old.holder_identity} renewed it for {duration_s} s",
                (known.place, f"{old.holder_identity} renews it at {old.renew_time}"),
                (version.place, f"{new.holder_identity} {takes} it at {new.renew_time}"),
            )
            if new.strategy:
                finding = finding._replace(code=COORDINATED)
            self.findings.add(finding, partial(self.clocks.is_within, duration_s, begin, end))


def _keeps_renewal(old: LeaseSpec | None, new: LeaseSpec) -> bool:
    """Whether the API server has only set the strategy or the preferred holder, which does not extend the Lease."""
    is_same = old is not None and (old.holder_identity, old.renew_time) == (new.holder_identity, new.renew_time)
    return bool(new.strategy and (new.preferred_holder or is_same))


def get_election_spec(version: Version) -> LeaseSpec | None:
    """Return the spec of a Lease for which processes compete, or None for one that is only a heartbeat, such as a node's."""
    lease = version.object
    if type(lease) is not Lease:
        return None
    if lease.spec.lease_transitions is not None:
        return lease.spec
    if version.life.name.startswith(IN_NODE_LEASES):
        return None
    # An API server names its Lease after itself, and overwrites the holder as soon as it has restarted.
    is_heartbeat = (lease.spec.holder_identity or "").partition("_")[0] == version.life.name.partition("/")[2]
    return None if is_heartbeat or not lease.spec.lease_duration_seconds else lease.spec
