# A whole control plane creates and binds a pod, with one crash, pause, power loss or lost message at each request and response.
system: sweep
options: {workload: creation, moments: requests, fault: "crash,pause,machine_loss,cold_start,lost_message"}
refines: [end_to_end]
