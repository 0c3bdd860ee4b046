"""Refinement checking for `kubeproof conform`: each write of a real controller must be a step of its specification.

The specifications are those in models/, with the refinement mappings of systems/kubernetes/refinement/. A write may be
justified by the stored objects, or by an earlier state that the controller's informers may still have had. The writes of other
actors are not checked.

checking.py is the entry point. It asks the history of the test which caches were possible. The oracles that decide about each
write are in systems/kubernetes/refinement/real_writes/.

These specifications of the control plane cannot be checked on the writes of a test:

- `nodes` is about the times at which Leases are renewed. A record has neither Leases nor the controller's clock.
- `scheduling` is about the scheduler's cache and its bindings in flight. Bindings reveal only whether a pod fits, which is the
  guard of `conditional_binding`.
- `control_plane` is about the election, which the harness decides by letting Leases expire.
- `api`, `admission`, `kubelets` and `cloud` describe other components.
"""

from kubeproof.conformance.conform.specifications.checking import Refinement, check_refinement

__all__ = ["Refinement", "check_refinement"]
