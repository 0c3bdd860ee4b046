"""The ids and descriptions of the rules that the randomized tests of leader election check after each step.

The checks themselves are in lease.py, electors.py and candidates.py. The last group are not guarantees but situations that some
execution must reach, so that a pass is not vacuous.
"""

from kubeproof.conformance.systems.white_box.monitor import Rule

REGISTER = Rule("lease_is_a_register", "A write of the Lease succeeds only on the version that it names, and no version repeats.")
TAKEOVER = Rule(
    "only_expired_leases_are_taken",
    "A candidate takes another's lease only after it has seen it unchanged for its whole duration.",
)
RECORD = Rule("records_are_true", "A write names its sender and the sender's lease duration, and counts a change of the holder.")
ACQUIRED = Rule(
    "leaders_have_written", "A candidate begins or resumes to lead only with the success of a write that it still awaits."
)
DEADLINE = Rule("leaders_stop_in_time", "A leader stops within a retry period and a renew deadline after its last renewal.")
RELEASE = Rule(
    "releases_are_safe",
    "A release clears only the sender's lease, and only after its work has stopped, as far as the options promise.",
)
RECOVERY = Rule("recovery_never_acquires", "With recovery, a leader renews its own lease, and neither creates nor takes one.")
CALLBACKS = Rule("callbacks_are_true", "Callbacks report each start and end of the guarded context, which ends when Run does.")
TOKENS = Rule(
    "tokens_fence", "A leader's token is the version with which it acquired the lease, and a resource rejects lower ones."
)
WATCHDOG = Rule(
    "watchdog_reports", "A holder that has not renewed for the lease duration and the watchdog's timeout is unhealthy."
)
TIMING = Rule("unsafe_timing_is_rejected", "Options are rejected if a leader could work for longer than its lease lasts.")
FRESH = Rule("writes_need_a_fresh_lease", "A leader may not write once its lease can have expired, even after a pause.")

A_TAKEOVER = Rule("a_takeover", "A candidate takes an expired lease.")
A_LATE_RESPONSE = Rule("a_late_response", "The success of an abandoned write arrives while another request is awaited.")
A_DELETION = Rule("a_deletion", "The Lease is deleted and created again.")
A_RECOVERY = Rule("a_recovery", "A leader whose gate was closed renews its lease.")
