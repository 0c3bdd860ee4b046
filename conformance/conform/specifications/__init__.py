"""Checks that each write of a real component is a step of the specifications in models/ that describe its controller.

The mappings are those of systems/kubernetes/refinement/. A write is explained from the objects that were stored before it, or
else from an earlier state that the controller's informers may still have had. What others write is not checked.

These specifications of the control plane cannot be followed in the writes of a test:

- `nodes` is about the times at which Leases are renewed. A record has neither Leases nor the controller's clock.
- `scheduling` is about the scheduler's cache and its bindings in flight. What bindings show of it is that a pod fits, which is
  the guard of `conditional_binding`.
- `control_plane` is about the election, which the harness decides by letting Leases expire.
- `api`, `admission`, `kubelets` and `cloud` describe other components.
"""

from kubeproof.conformance.conform.specifications.checking import Refinement, check_refinement

__all__ = ["Refinement", "check_refinement"]
