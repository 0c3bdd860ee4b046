"""`kubeproof failover`: what each failure does to a user's own control plane, and for how long.

    reading  description  discovery  readers/   the user's files
    merging/  flags  versions  describing       what these say together, and `--describe`
    layout  expansion  records  plane  spec     one record for each process, which is all that the rest reads
    failures  faults                            what is tried: each failure is a schedule of faults
    steps  procedures  growth  membership       maintenance: its steps, their reader, new machines, and who votes when
    reconfiguration  outcomes                   which steps etcd accepts, and what becomes of the rest
    walkthrough  revisions                      the losses that are permanent after each step, and other orders
    periods  servers  routing  bounds           the longest outages of etcd, API servers, their clients and leaders
    slowness                                    the timeouts that a slow disk or link may trip
    replacement  workloads  spare_nodes         when pods are replaced, and whether they find a node at all
    simulation  simulated_plane                 the same faults on impl/control_plane, for typical times and to witness an excess
    simulated_steps  simulated_members          maintenance in that simulation, on the members of its Raft
    addresses  idling                           the further processes of that simulation
    skew  upgrades                              the version skew policy, before and during an upgrade
    outages  result                             both times of each outage, and the entry point
    fixes  changes  hazards  caveats            what to change, and what else can happen
    search/                                     `kubeproof explore failover` for the same files: every interleaving, without time

Only bounds can make a limit hold. The simulation uses them only to decide when to stop, so it is an oracle for them.
"""
