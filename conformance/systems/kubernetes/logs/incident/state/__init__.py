"""Works out the state of a control plane at each moment from its logs: what is up, who leads, and whether clients are served.

A dead process logs nothing, so no single line says that a cluster is down. This model follows each process through its own
log, and then compares the processes. Its result is a list of periods (periods.py). A time without a period is unknown.

One rule holds throughout: only a line is evidence. Something fails while a process complains of it, and works if a process
logs a success, or goes on logging without the complaint. A log that is silent or missing shows neither.

- stores.py sorts the lines of etcd by member, and views.py follows what each member believes.
- quorum.py compares these views, members.py adds what peers say of each other, stalls.py the disks and alarms.py the alarms.
  splits.py finds two stores that claim the same members.
- servers.py follows the API servers, and holders.py the candidates for each Lease. Both use processes.py.
  crash_loops.py finds leaders that crash in turn, and successors.py the replicas that may be back under another name.
- dependencies.py follows the webhooks and KMS plugins that the API needs. audited.py adds what audit logs show of all three.
- witnesses.py tells which processes the claim is about, and service.py finds each of these that has not got over a failure.
- outages.py joins what fails at the same time, and tells it from an orderly shutdown. wording.py has the sentences.
  effects.py tells which parts of an outage another part explains.

model.py runs these steps; start there. verdict.py adds the state to the account, and ../changes.py draws it.
"""
