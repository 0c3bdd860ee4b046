"""Checks the logs of a control plane against the proven specifications, for `kubeproof check LOG --spec NAME`.

The logs are replayed once, as for a plain `check`, but with oracles in the place of the rules about controllers:

- checking.py is the entry point, and registry.py lists the oracles, whose types are in oracle.py.
- tallies.py gives each reconstructed write to its oracles, and asks of a rejected one what the logs may lack.
- caches.py tries a rejected write on the stale states that the history allows, and that no evidence rules out.
- mappings/ has the oracles that only logs have.
- score.py collects the decisions about one specification, and turns them into its result.
"""
