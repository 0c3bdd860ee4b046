# While a Deployment grows beside a nearly full node, a leader crashes, and its successor gets one of its lists late.
system: sweep
options: {workload: scaling, moments: writes, fault: late_list}
refines: [end_to_end]
