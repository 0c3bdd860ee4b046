"""`kubeproof manifests`: a model checker for what rollouts, drains and failures can do to a user's workloads.

It takes YAML files, charts or a dump of a cluster, and explores each *event*, such as a drain or the loss of a zone, in every
order of steps, using the controllers and the scheduler of `impl/`. It reports, for example, a Service that loses all endpoints
or a drain that never finishes. `checking` is the entry point, and the work flows through these parts.

1. Find the applications. `discovery` finds those that the `settings` name. `joints` gathers the ones that an invariant relates,
   and `apart` names those that it cannot see.
2. For a pull request, `base` finds what has changed.
   - `changed_files`, `unreached` and `checkout_faults` name the files, templates and parts of a checkout that it misses.
   - `chart_tests` pairs a chart's test values, `moved` follows objects between applications, and `old_errors/` sets aside what
     was broken before.
   - `affected` omits the workloads that the change cannot reach, and `unread_changes` the searches that would read nothing new.
3. Read them. `reading` turns the files into a `problem`, with an `app_version` for each side.
   - `changing`, `replacements` and `helm_upgrades` work out what applying the new version does.
   - `review` collects the `risks` that need no search: what pods will lack (`resolving`, `ordering`), likely typos (`slips`),
     and all `fields/` that the search does not read. `citing` finds their lines.
   - `accepted` has the violations that the user accepts, and `left_out` what cannot be explored.
4. Plan the searches. `searches` runs them once all applications are read, in `turns` and `rounds` of counted `effort`.
   - `explorer` repeats no exploration, and `kept` stores them in the cache.
   - `exploration` runs the `events` from the versions and replicas that `starts`, `autoscaled` and `sizes` choose.
   - `cluster/` splits the workloads into independent groups. `plan` makes `tasks` of them, and `twins` searches equal ones once.
5. Search. `search/` enumerates each compact `state` with the moves of `steps/`, which call `impl/` through `world/`.
   - `properties` are checked in these states, by comparing the `promises` of a stage with its `ready_counts`.
   - `losses` and `default_rollouts` tell the damage that is no violation, and `causes` tell one violation from another.
   - `simplifications` declares how the search differs from a real cluster, and `detail` which of these differences the search
     of an invariant removes.
   - `wiring` and `traffic` check what needs no search, and `failover_hazards` asks the model of failover.
6. Report. `conclusions` merges the results into `outcomes`, whose `counterexamples` can be replayed.
   - `caveats`, `preferences` and `headroom` say what a pass rests on, and `unneeded` warns of acceptances that hide nothing.
   - `demands` names what the user has asked for, and what neither a result nor the `ledger` of the reading has used.
     `chart_demands` does so for the settings of charts, and `hidden_values` keeps their values out of errors.
     `set_values` keeps them out of results and Runs.
   - `incidents/` turns the outcomes into explanations and suggested fixes, and `repairs/` these into edits of files.
"""
