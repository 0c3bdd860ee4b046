"""Reconstructs what happened to each object from the facts of all logs.

history.py has the chain of versions of each object, and knows where that chain has no gap. The rules of logs/rules/ read it
directly. Start there.

The other modules convert it into the stream of writes that the shared rules about controllers (kubernetes/rules/) expect:

- sequence.py orders the versions together with the responses that have no resourceVersion.
- notices.py describes these as plain data, so that the remaining stages can run in a worker process.
- writes.py turns notices into writes, with the objects that decoding.py decodes.
- inference.py and patches.py compute the effect of a write whose response has no object, with objects/effects.py.
- gaps.py tracks for each object what the logs do not show, and completeness.py where they lack whole requests.
- timing.py has the window of states that may justify a write.
- ports.py remembers the host ports that the scheduler has lost by a known bug.
- tallies.py runs the rules on each write, and counts their findings.
"""
