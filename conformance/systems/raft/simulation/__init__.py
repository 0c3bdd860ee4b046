"""Deterministic simulation of Raft under random faults, for `kubeproof simulate`. The trace is checked as it is produced.

`simulate` is the entry point. `options` and `plan` say what a run consists of, `recorder` and `recording` turn it into a checked
trace, and `liveness` checks that the cluster recovers at the end. `registry` says how each documented bug is reproduced,
and `demonstrate` does so, often by a script in `schedules/`. `remake` repeats the run that a trace's header describes.

Three bugs are flaws of etcd-io/raft v3.7.0 itself. With the bug the reference behaves as the original; an option corrects it.

- vote_request_before_write. With asynchronous storage writes only responses wait for the write; MsgVote does not. A candidate
  that crashes before its term, vote and log are written campaigns for the same term again, and the request from before the
  crash, or its response, elects it with a log that it no longer has. This only requires a message in flight while its sender
  restarts. With the option `vote_request_after_write` MsgVote waits like the others.
- single_voter_reads_at_once. A leader that is the only voter answers a read with its commit index, without waiting for the
  first commit of its term as others do. A HardState in which only the commit index has changed need not be stored, so after a
  restart the commit index can be older than the entries that were applied and served before. Applications with a durable state
  machine are not affected; one that rebuilds its state from the log answers a read with an old state. The option `sync_commit`
  stores every commit index.
- lease_outlives_election. Lease-based reads rely on clocks, and on more than equal rates: a leader checks once per election
  timeout whether a quorum has responded since the last check, so it can rely on its lease for nearly two timeouts after the
  last response, while its followers may elect another leader after one. The schedule shows it with exact clocks. Simulated Runs
  do not check lease-based reads, with skewed clocks or without, unless this bug is selected.

The seeds that must not produce an alarm avoid these three: asynchronous storage writes come with `vote_request_after_write`;
clusters that start with one voter get no reads; lease-based reads are never chosen. Three more choices keep known problems of
the original out of the liveness check: removed members are stopped, but only after every voter has applied and stored the
membership without them (etcd#12359, etcd#10563); a snapshot is taken whenever Raft requests one, as etcd's server does, because
an older one may lack the member that needs it; and ids of removed members are never reused (raft#349).
"""

from kubeproof.conformance.systems.raft.simulation.remake import remake
from kubeproof.conformance.systems.raft.simulation.simulate import simulate, simulate_varied

__all__ = ["remake", "simulate", "simulate_varied"]
