"""The system `sweep` of `kubeproof explore`: each single fault at each moment of one run of a whole control plane.

The cluster is that of `kubeproof simulate cluster`, with its checks, and with a small workload in place of random users. It first
runs without a fault, which gives the *schedule*. A *moment* is a boundary between two of its events. A *branch* follows the
schedule up to a moment, injects one fault or starts one of the user's stories, and runs on until the cluster is quiet.

    plan  given           the parameters, and what the user's files say
    building              the cluster
    clients  work         the user's requests, and what they do to a workload
    faults  playing       one fault, and a story of faults
    moments               which faults a moment has
    hazards  invariants   what is checked besides the rules of a simulation
    outcomes              what clients notice
    branch  search        one branch, and all of them
    story                 one branch in words
"""
