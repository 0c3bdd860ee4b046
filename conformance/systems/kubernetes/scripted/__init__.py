"""Explores the processes of impl/ as they run in `kubeproof serve`: with their own informers, work queues and caches.

Such processes cannot be exported and restored, so this is stateless model checking (Godefroid, VeriSoft, 1997): a script is
executed again from its beginning for each choice of faults. The number of faults in one execution is bounded.

- script: what users do. scripts/ has those that ship.
- walks: long sequences of actions that are drawn with a seed.
- execution: runs a script with some faults, and notes where others could have happened.
- resyncs: finds what a resync would change whenever all processes are idle.
- model: the executions as a state space.
"""
