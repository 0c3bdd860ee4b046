"""Chooses the plans that `kubeproof conform` runs by default: `make plan-choice`.

Many *candidates* are drawn from families.yaml and run on the reference, beside the written plans (candidates.py). A plan *covers*
a branch only if the other outcome would change what a test compares. So each decision of the reference is repeated with one
mistake after another (mistakes.py): tools/corpus/branches.py reverses a condition, or fields.py omits a field.
situations.py and dependents.py have the goals that this cannot show. selection.py then takes the few plans
that cover most in the time that a run has (coverage.py). shipping.py writes them.

The coverage is a lower bound, since a mistake is tried ever more rarely while it changes nothing. The shipped plans for the
situations were measured apart from the others, so a new run chooses somewhat differently.
"""
