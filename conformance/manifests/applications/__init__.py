"""Finds the applications that `kubeproof manifests` checks.

`discovery` finds those that the settings name. `joints` gathers the ones that an invariant relates, and `apart` names those that
it cannot see. `ledger` collects the demands that their reading has met.
"""
