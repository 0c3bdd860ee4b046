# A whole control plane rolls out a Deployment, with one crash or late watch at each request and response of a write.
system: sweep
options: {workload: rollout, moments: writes, fault: "crash,late_watch"}
refines: [end_to_end]
