"""Computes the longest time of each outage, over all phases of timers and all placements of leaders and connections.

    servers  routing  bounds    etcd, API servers, their clients, and leaders
    renewal                     the brief faults that a leader outlasts
    succession  overlap         the time until a takeover, and the time with two leaders
    readiness                   the Service of an operator
    coordinated                 leaders under coordinated leader election
    slowness                    the timeouts that a slow disk or link may trip
    serving                     the share of requests that fail at a server that can be reached
    learning  bundling          clients that forget servers, and the one process of k3s
    kubelets                    the column of kubelets with several addresses
    replacement                 when pods are replaced
    reconfiguration  outcomes   which steps etcd accepts, and what becomes of the rest
    outages                     the entry point: each outage in the worst variant of a failure

bounds.py has the formulas.
"""
