"""Scripts that reproduce the documented Raft bugs, most of which need a rare order of messages and crashes.

A schedule is a function that takes a `Script` (impl/cluster/script.py) whose members have not started. It delivers or drops
each message explicitly, until one bug has its effect. It asserts nothing: the trace checker must report a violation with the
bug injected, and none without it.

The modules group the schedules by topic, and ../registry.py assigns them to bugs. A function's name is stored in trace headers.
"""
