# In a whole control plane with three masters, a process crashes or is paused at each request and response of a binding.
system: sweep
options: {workload: binding, moments: binding, fault: "crash,pause"}
refines: [end_to_end]
