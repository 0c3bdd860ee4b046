"""Merges what the searches of `kubeproof manifests` have found, and accounts for what a pass rests on.

- `conclusions` merges the results into one outcome for each event.
- `caveats`, `preferences` and `headroom` say what a pass rests on, and `unneeded` warns of acceptances that hide nothing.
- `demands` names what the user has asked for, and what nothing has used. `chart_demands` does so for the settings of charts.
- `set_values` keeps the values of `--set` out of results and Runs.
"""
