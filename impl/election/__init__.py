"""client-go's leader election as pure step functions: a candidate, and the Lease for which it competes."""

from kubeproof.impl.election.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.election.elector import Elector
from kubeproof.impl.election.lease import NO_LEASE, FenceState, LeaseEvent, LeaseState, fenced_write
from kubeproof.impl.election.lease import step as lease_step
from kubeproof.impl.election.options import Options
from kubeproof.impl.election.record import Answer, LeaderElectionRecord, Outcome, Request, Verb
from kubeproof.impl.election.state import (
    Callback,
    CallbackKind,
    ElectorState,
    Event,
    Output,
    Phase,
    Signal,
    Step,
    Tick,
    guarded_leader,
    works,
)

__all__ = [
    "KNOWN_BUGS",
    "NO_LEASE",
    "Answer",
    "Bugs",
    "Callback",
    "CallbackKind",
    "Elector",
    "ElectorState",
    "Event",
    "FenceState",
    "LeaderElectionRecord",
    "LeaseEvent",
    "LeaseState",
    "Options",
    "Outcome",
    "Output",
    "Phase",
    "Request",
    "Signal",
    "Step",
    "Tick",
    "Verb",
    "fenced_write",
    "guarded_leader",
    "lease_step",
    "works",
]
