# A whole control plane rolls out a Deployment, with one crash at each request and response of a write.
system: sweep
options: {workload: rollout, moments: writes, fault: crash}
refines: [end_to_end]
