"""Randomized white-box tests of the reference etcd and leader election, which check internal rules after every step.

They fill a gap. Explorations cover all interleavings, but of only a few plain requests. Simulations have rich requests, but
check only what clients observe, so a mistake surfaces only if a rare fault follows it. A *monitor* checks the cause instead: it
requires that a vote is on disk when it is sent, and need not wait for the crash and the second vote.

etcd/ and election/ have the random drivers with their rules. monitor.py has the assertions that they use, and model.py offers
them to `kubeproof explore`.
"""
