"""The system `sweep` of `kubeproof explore`: each single fault at each moment of one run of a whole control plane.

The cluster is that of `kubeproof simulate cluster`, with its checks, and with a small workload in place of random users. It first
runs without a fault, which gives the *schedule*. A *moment* is a boundary between two of its events. A *branch* follows the
schedule up to a moment, injects one fault, and runs on until the cluster is quiet.

plan.py has the parameters, faults.py injects a fault, and moments.py says which ones a moment has. branch.py runs one branch,
search.py all of them, and story.py tells one in words.
"""
