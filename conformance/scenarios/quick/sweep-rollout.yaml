# A whole control plane rolls out a Deployment, with one crash or lost message at each request and response of a write.
system: sweep
options: {workload: rollout, moments: writes, fault: "crash,lost_message"}
refines: [end_to_end]
