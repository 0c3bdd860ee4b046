"""The settings of the system `coordinated-election`.

`candidates` is the number of processes, `versions` lists their versions, and `component` is the component that is elected.
`fixes` are changes that Kubernetes lacks. `faults` is the number of failures, and `fault` lists their kinds, by default all but
`lose_response`:

- `crash`, `stop`: A process crashes, or the leader gets SIGTERM.
- `start`, `rollback`: A further process starts, with one of the `versions` or with an older one.
- `lose_write`, `lose_grant`: An update of the Lease is lost, which came from its holder or from the API server's controller.
- `lose_response`: A renewal is applied, but its response is lost.
- `lag`, `partition`: A process receives no pings, or reaches no API server.
- `skew`: The clock of a process is 20 s behind.
- `controller_failover`: No API server runs the controller that chooses the leader.

The model uses the default durations, and its time advances in steps of 2.5 s. `lag`, `partition`, `skew` and
`controller_failover` can last for any time, and start at the first moment at which they can have an effect.
"""

import re
from typing import cast

from kubeproof.conformance.explore.system import Model, System
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.coordinated_election.narration import describe, narrate
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS, LEADER_RETURNS, ONE_LEADER, Properties
from kubeproof.conformance.systems.coordinated_election.steps import ALL_FAULTS, BUDGET, FAULTS, Election
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.election.options import Options
from kubeproof.impl.release import Release

SYSTEM = "coordinated-election"
FIXES = ("regrant", "requeue_after_error")
RELEASES_LEASE = {"kube-scheduler": True, "kube-controller-manager": False}
AS_RELEASED = "Kubernetes as released does not guarantee it; the search confirms that its hazards are the only exceptions"


def model(
    candidates: int = 3,
    faults: int = 2,
    fault: str = "",
    versions: str = Release.V1_34.value,
    component: str = "kube-scheduler",
    fixes: str = "",
) -> Model:
    """Build the model, with the default durations in ticks. Without a `fault`, each fault is of any kind in FAULTS."""
    options = Options(
        lease_duration=6,
        renew_deadline=4,
        retry_period=1,
        request_timeout=2,
        release_on_cancel=RELEASES_LEASE[component],
        coordinated=True,
    )
    fixed = fixes.split(",")
    coordinator = Coordinator(
        grant_duration=2,
        election_duration=2,
        requeue_interval=2,
        regrant="regrant" in fixed,
        requeue_after_error="requeue_after_error" in fixed,
    )
    kinds = fault.split(",") if fault else FAULTS
    election = Election(component.removeprefix("kube-"), _read_minors(versions, candidates), options, coordinator, kinds, faults)
    properties = Properties(election)
    return Model(
        cast(System, election),
        ("election",),
        messages_max=0,
        budgets={BUDGET: None},
        bounds={BUDGET: faults},
        is_whole=True,
        always=(ONE_LEADER,),
        observable=properties.define_hazards(),
        recoverable=(properties.define_recovery(),),
        preventions={name: prevention for name, (_, prevention) in HAZARDS.items()},
        not_guaranteed={} if coordinator.regrant else {LEADER_RETURNS: AS_RELEASED},
        describe=describe,
        narrate=narrate,
        faults=(BUDGET,),
    )


vars(model)["choices"] = {"fault": ("", *ALL_FAULTS), "component": tuple(RELEASES_LEASE), "fixes": ("", *FIXES)}
vars(model)["may_be_mixed"] = ("fault", "fixes")


def _read_minors(versions: str, candidates: int) -> list[int]:
    """Return the minor version of each candidate. The last one stands for all further candidates."""
    given = versions.split(",")
    if len(given) > candidates or not all(re.fullmatch(r"1\.[1-9][0-9]", version) for version in given):
        raise InvalidInput("options.versions", None, f"expected up to {candidates} versions such as 1.33,1.34, got {versions!r}")
    minors = [int(version.removeprefix("1.")) for version in given]
    return minors + minors[-1:] * (candidates - len(minors))
