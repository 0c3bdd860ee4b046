"""Tells the properties that only restate a guard from those that say something about how the parts of a system interact.

"An object has at most one controller" is true because each action that sets a controller requires that there is none. Such a
proof shows that no action lacks the guard, but tells a user no more than the guard does. It can be recognized by what it needs:
the guards of one step, and no other invariant or lemma. The hints record that. If they are missing, nothing is a restatement.
"""

from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.obligations import LEMMA, names_for
from kubeproof.models.logic.specification import Kind, Property, Specification, Strength

OF_EVERY_CACHE = "_shows_the_past"
"""Ends the name of the invariant that a cache has past states, which is part of what a cache is (environment/caches.py)."""
PROMISED = ("bound_once", "one_object_of_a_name", "each_outage_gets_full_toleration")
"""These follow from guards too. But they are rows of the table of what Kubernetes promises, so users look for them."""


def restates_guard(spec: Specification, claim: Property, hints: Hints) -> bool:
    """Whether a property follows from the guards of single steps, or only says that an actor decides by what it has observed."""
    if claim.name in PROMISED:
        return False
    if claim.kind is Kind.STEP and claim.strength is Strength.VIEW_RELATIVE:
        return True
    used = {each for name in names_for(spec, claim) if name in hints.proofs for each in hints.proofs[name][1]}
    others = [each for each in used if each.startswith(("invariant ", LEMMA)) and each != f"invariant {claim.name}"]
    return any(each.startswith("guard ") for each in used) and all(each.endswith(OF_EVERY_CACHE) for each in others)
