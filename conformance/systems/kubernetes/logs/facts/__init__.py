"""The data model of the log checker: what log lines say, independent of their format.

Readers turn lines into facts, such as "this request returned version 17 of this pod", and all later stages work on these. This
folder imports from no other folder of logs/.

- facts.py defines the facts. Start there. reading.py helps readers to build them, and order.py sorts them.
- objects.py, bodies.py and selectors.py parse objects, request bodies and selectors. reduction.py lists the fields that
  recordings keep.
- content.py compares two copies of an object, and effects.py compares a write with its result.
- streams.py, coverage.py and silence.py track what recorded watches have delivered.
- clocks.py relates timestamps to revisions. processes.py and tenures.py tell which process sent a request, and who was leader.
- trials.py has what only the Run of a test can say.
- properties.py lists the checked properties, and findings.py collects their violations.
"""
