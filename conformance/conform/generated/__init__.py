"""`kubeproof conform --generate`: finds bugs of a controller manager or scheduler with plans that nobody has written.

The way of one plan. Say that it is about a DaemonSet:

- grammar.py reads its *family* from families/: the fields of a DaemonSet, and the *moves* of a user, such as a rollout.
- runner.py starts the component. Before each step, moves.py draws moves (drawing.py) until one applies to the present cluster.
  So the plan (plan.py) is complete only when it has run. The oracles are those of every plan, and it has no invariants.
- excusing.py recognises what the release is known to do wrong. trial.py tries any other violation on the baseline, and
  replays it.
- shrinking.py reduces it to a few steps, and upstream.py words it as a report.
- If it passes, faults.py may choose it for a test with a fault.

campaign.py distributes this work, accounting.py says what it has established, and result.py is the entry point.
"""
