"""Builds the timeline of an incident: who was leader when, and what went wrong (docs/checking-kubernetes.md).

After a failover, an administrator has separate logs of etcd, of the components and of the API servers. These modules put their
events on one time axis with a lane for each process, for `kubeproof check` to show.

state/ works out the state of the control plane, from which the headline and the verdict on outages follow, and changes.py draws
it. The other modules only explain.

timeline.py has the data structure. The `draw_` functions of the other modules add to it: terms.py the leaders of Raft,
leases.py the holders of Leases, campaigns.py unstable elections, faults.py crashes and warnings, and errors.py quoted errors.
starts.py sets apart the errors of a start that soon succeeds, and complaints.py chooses the error that matters most. repeats.py
and wording.py help with the sentences.

A report adds more. requests.py draws the writes that a result cites, which events.py reads again, workloads.py groups, and
diffs.py compares. failures.py groups failed requests. summary.py then says in three sentences what happened, to what, and why.
"""
