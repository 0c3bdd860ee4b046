"""The refinement mappings from logs to the specifications whose other mappings need a cache, a clock or the cloud.

A log shows none of these. So each module maps a write to the runs that may explain it, over the few objects that matter, and
the checker of steps decides. What it has to choose, it chooses in the writer's favour, and says so in its oracles' `choices`.

- runs.py has such a run. Start there, and then read routes.py.
- cached.py lists the versions of an object that a cache may have, for the oracles of writes.
- judge.py reports for the oracles of versions, and changes.py describes each write to the store for several of them.
- The other modules are named after their specification.
"""
