"""`kubeproof explore failover FILE...`: the model of failover (systems/kubernetes/failover_model) for a user's own cluster.

reading         the files: a control plane, workloads and invariants, each of which may be absent
control_plane   the settings of the model that follow from a control plane
losses          the machines or the zone without which it stops
leases          whether its timers allow two leaders, and the searches of operators
invariants      which invariants need which search
budgets         the groups of faults, and the searches with one fault less or a second delay
planning        the searches: one for each workload, each thing that happens to it, and each group of faults
running         runs one of them at one size
sightings       shows the hazards that it reaches while the searches go on
sizing          runs one of them at growing sizes
scheduling      runs all of them, first with a second delay and then at larger sizes, on all processors
naming          puts the user's names of nodes, containers and images into their steps
merging         merges their results
hazards         which forbidden hazards the workloads can have at all
demands         accounts for the forbidden hazards and the invariants
table           has the table of outages check the other keys of a description
fixes           tries changes of the files against the hazards
result          the entry point

systems/kubernetes/workload_reduction makes each workload small.
"""
