# A whole control plane with three masters creates and binds a pod, with each single fault at each moment.
system: sweep
refines: [end_to_end]
