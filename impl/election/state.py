"""The whole state of an elector as one immutable, hashable, canonical value, with its events and outputs.

Times are relative: ages and the remaining times of deadlines, in ticks of the local clock, capped where larger values make no
difference. Fields that have no effect in the current phase are cleared. So equal situations are equal values, however old the
cluster is.
"""

from enum import Enum
from typing import NamedTuple

from kubeproof.impl.election.record import EMPTY_RECORD, NO_IDENTITY, NO_VERSION, Answer, LeaderElectionRecord, Request


class Phase(Enum):
    """The current position in Run."""

    IDLE = "idle"
    """Run has not been called."""
    ACQUIRE = "acquire"
    """acquire: an attempt waits for a response."""
    ACQUIRE_WAIT = "acquire_wait"
    """acquire: sleeps between two attempts."""
    RENEW = "renew"
    """renew: an attempt waits for a response, within the renew deadline."""
    RENEW_RETRY = "renew_retry"
    """renew: an attempt has failed. The next one waits for the retry period's ticker, within the renew deadline."""
    RENEW_WAIT = "renew_wait"
    """renew: sleeps after a renewal; no deadline runs."""
    RECOVER = "recover"
    """recoverLease: an attempt waits for a response, within a renew deadline of its own."""
    RECOVER_WAIT = "recover_wait"
    """recoverLease: sleeps between two attempts."""
    DRAIN = "drain"
    """The guarded context is cancelled, and the release waits for the work to return (Options.drain_before_release)."""
    RELEASE = "release"
    """release: waits for a response, within a renew deadline of its own."""
    STOPPED = "stopped"
    """Run has returned, or the process has crashed."""


class Signal(Enum):
    """The events of an elector, apart from Tick and Answer."""

    START = "elector_start"
    """Run is called: once, or with Options.restart again after it has returned."""
    CANCEL = "elector_cancel"
    """The context of Run is cancelled (SIGTERM). The guarded context is derived from it and ends with it."""
    RETRY = "elector_retry"
    """The sleep between two attempts ends. While acquiring, jitter makes it last from retry_period to acquire_wait_max."""
    DEADLINE_EXCEEDED = "elector_deadline_exceeded"
    """The renew deadline of a renewal or a release has passed, or the recovery deadline."""
    REQUEST_FAILED = "elector_request_failed"
    """The request in flight ends without a response: timeout, broken connection. It may have been applied, or may still be."""
    WORK_RETURNED = "elector_work_returned"
    """The guarded work returns after its context was cancelled (Options.slow_drain)."""
    CRASH = "elector_crash"
    """The process crashes: no callback is called, and its work ends."""


class Tick(NamedTuple):
    """The local clock advances by `ticks`. Always enabled: a process is paused if a timer is due and does not fire."""

    ticks: int


Event = Signal | Tick | Answer


class CallbackKind(Enum):
    """The callbacks of an elector (client-go, LeaderCallbacks), in the order of the calls."""

    ON_STARTED_LEADING = "OnStartedLeading"
    GUARDED_CONTEXT_CANCELLED = "guarded_context_cancelled"
    """Not a callback: the context that was passed to OnStartedLeading is cancelled."""
    ON_STOPPED_LEADING = "OnStoppedLeading"
    """Called whenever Run returns, even if it never led."""
    ON_NEW_LEADER = "OnNewLeader"


class Callback(NamedTuple):
    """A callback that is called. `identity` is the observed leader for OnNewLeader, possibly none; else the elector's own."""

    kind: CallbackKind
    identity: str


Output = Callback | Request


class ElectorState(NamedTuple):
    """The state of a candidate. The defaults are the state of an elector whose Run was not called."""

    phase: Phase = Phase.IDLE
    # the attempt (tryAcquireOrRenew, release)
    request: Request | None = None
    """The request in flight. Responses to abandoned requests are dropped."""
    request_id: int = 0
    """The id of the next request. It increases only when a request is abandoned."""
    request_left: int = 0
    """Ticks until the request in flight times out, with Options.request_timeout."""
    fast_path: bool = False
    """The update in flight was sent without a preceding get."""
    draft: LeaderElectionRecord | None = None
    """While a get is in flight: the record that the attempt is to write, with the times of its start."""
    expired: bool = False
    """While a get is in flight: the observed record had expired when the attempt began."""
    # the observed Lease
    observed_record: LeaderElectionRecord = EMPTY_RECORD
    observed_age: int = 0
    """Ticks since observedTime, when the elector observed the last change of the record."""
    observed_version: int = NO_VERSION
    """The version that the last get returned, in place of observedRawRecord. The elector's own writes do not change it."""
    resource_version: int = NO_VERSION
    """The version of the remembered Lease, used by the next update. A release changes it without observing the record."""
    reported_leader: str = NO_IDENTITY
    # timers
    waited: int = 0
    """Ticks slept since the last attempt."""
    deadline_left: int = 0
    """Ticks until the renew deadline."""
    retry_ready: bool = False
    """The ticker of the retry period has ticked since the last attempt began."""
    recovery_left: int = 0
    """Ticks until the recovery deadline, with Options.recovery_deadline."""
    # the guarded work
    guarded: bool = False
    """OnStartedLeading was called, and its context has not been cancelled."""
    working: bool = False
    """OnStartedLeading was called, and has not returned."""
    gated: bool = False
    """The write gate is closed for the running work (Options.write_gate)."""
    stop_reported: bool = False
    """OnStoppedLeading was called when the recovery began, so Run does not call it again."""
    fencing_token: int = NO_VERSION
    """The version of the write that acquired the lease, with Options.fencing."""
    wall_time: int | None = None
    """The wall clock in ticks, for the times in the record; None if the record has no times. No decision depends on it."""


Step = tuple[ElectorState, tuple[Output, ...]]


def guarded_leader(state: ElectorState) -> bool:
    """Whether the candidate acts as leader: the context of OnStartedLeading has not ended, and no gate rejects its writes."""
    return state.guarded and not state.gated


def works(state: ElectorState) -> bool:
    """Whether the guarded work runs and can write, even if its context is cancelled (Options.slow_drain)."""
    return state.working and not state.gated


def is_leader(state: ElectorState, identity: str) -> bool:
    """client-go's IsLeader: whether the candidate was the holder at its last observation."""
    return state.observed_record.holder_identity == identity
