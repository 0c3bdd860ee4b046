"""Historical bugs of leader election as switches, each at the guard that prevents it. All are off by default.

References: k/k#N are issues or pull requests of kubernetes/kubernetes, client-go is kubernetes/client-go, a bare hash is a
commit of client-go's history. Problems of the environment (clocks of different rates, pauses, lost responses) need no switch:
events cause them. Defects that client-go still has are the default behaviour, and options.py has the switches that fix them.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of an elector."""

    # expiry of a lease
    expiry_by_renew_time: bool = bug(
        "client-go leaderelection.go, package doc",
        "safety",
        "A lease counts as expired when the holder's renew time plus its duration has passed on the candidate's own clock.",
    )
    first_observation_by_renew_time: bool = bug(
        "client-go#448",
        "safety",
        "A candidate dates its first observation by the renew time in the record, which another clock wrote.",
    )
    renewals_not_observed: bool = bug(
        "client-go leaderelection.go, package doc",
        "safety",
        "Only a new holder counts as a change of the record, so the lease of a leader that renews expires all the same.",
    )
    own_lease_duration_used: bool = bug(
        "k/k#47671", "safety", "Candidates wait for their own lease duration instead of the one that the holder has recorded."
    )
    # writes
    update_without_resource_version: bool = bug(
        "Kubernetes API concepts, resource versions",
        "safety",
        "Updates carry no resource version and are taken: two candidates that observed the lease expire both get it.",
    )
    unknown_outcome_taken_as_renewed: bool = bug(
        "1b1630d32", "safety", "A leader whose renewal got no response continues as if it had been applied."
    )
    fast_path_without_fallback: bool = bug(
        "1b1630d32",
        "liveness",
        "After a renewal that was applied without a response, a leader retries the old version instead of reading the new one.",
    )
    failed_update_forgets_lease: bool = bug(
        "ovn-kubernetes#3070", "liveness", "A failed update replaces the remembered Lease by nothing, so it can not be released."
    )
    # the end of a leadership
    deadline_waits_for_answer: bool = bug(
        "k/k#65094", "safety", "A request without a response keeps the renew deadline from ending the leadership."
    )
    lost_leader_keeps_renewing: bool = bug(
        "k/k#44887", "safety", "A leader that has reported its lease as lost neither stops its work nor stops renewing."
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
