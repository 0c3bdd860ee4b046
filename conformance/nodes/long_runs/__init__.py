"""Long random runs of a Raft library, which check safety at each step and progress at the end (docs/long-runs.md).

An exhaustive search covers every order of a few events. Most real bugs instead need several features at once, such as a snapshot,
a demotion and a transfer, or they harm only progress. So each run draws its own features (Groce et al., "Swarm Testing"). It has
a *storm* of faults, and then a *calm* in which the cluster must work again, like the liveness mode of TigerBeetle's simulator.

- `members` is the interface of a running member, which `program` and `reference` implement.
- `features` draws a run. `cluster` takes its steps, which `storm` chooses with its `network`, and `calm` with its `trials`.
- `properties` lists what is checked. `safety`, `authority` and `reads` check each step, and `stalls` explains a lack of progress.
- `run` puts these together, `shrinking` reduces a failure, and `story` words it, and `saving` writes it.
- `campaign` takes many runs, and groups their failures by cause. `phases` accounts for what they have checked.
- `hazards` has the known bugs of the shipped releases, and `flaws` the code by which a checkout is told to have them.
- `reproductions` tells whether a checkout or a command still shows such a bug.
"""
