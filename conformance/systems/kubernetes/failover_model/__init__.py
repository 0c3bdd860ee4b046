"""The model behind `kubeproof explore failover`: what can happen to a workload when part of an HA control plane fails.

It runs the controllers, scheduler, kubelet and API server of `impl/`, but keeps no cache or queue for each process. A state is
just the stored objects and a bounded number of delays, such as a stale cache or a request in flight. A step is one sync of a
component, a user's request, or a fault. Start reading at system.py, states/state.py and transitions/steps.py.

    system.py           the settings, and the explorer's system for them
    setup/              the workload and the control plane that are searched
    states/             the state of the model, and its canonical form
    reference_calls/    the memoized calls into impl/
    transitions/        the steps of components, of users and of faults
    reductions/         the data and the orders of steps that a search omits
    checks/             guarantees, hazards and users' invariants
    wording/            a path as sentences and as data
    simplifications.py  how the search differs from a real cluster
    informers.py        a far slower model with the informers of each process, as a cross-check
"""

from kubeproof.conformance.systems.kubernetes.failover_model.system import model

__all__ = ["model"]
