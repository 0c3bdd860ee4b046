"""Works out what a cluster makes of decoded objects.

- dumps.py, environment.py and nodes.py add the objects that the input lacks.
- deployers.py, hooks.py and jobs.py say in which order a release is applied, and replicas.py how many pods a workload gets.
- references.py and selectors.py read what an object refers to.
- admission.py, merging.py and updates.py validate objects and their updates with the reference API server.
"""
