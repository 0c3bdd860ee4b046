"""The two `model` functions by which scenarios explore a cluster of a third-party Raft implementation.

`cluster` has options of its own, such as FIFO connections. `raft_nodes` takes the options of the reference's model instead, so
that an ordinary Raft scenario can be run with `--node`. Both translate their options for ../cluster.py, which builds the model.
"""
