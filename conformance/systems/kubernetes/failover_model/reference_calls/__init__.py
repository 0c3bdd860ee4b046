"""The calls of the failover model into the API server, the controllers, the scheduler and the kubelet of impl/.

- server.py and components.py make the calls, and controllers.py lists the controllers.
- syncs.py computes the syncs that components can run in a state. batches.py groups the requests that are sent concurrently, and
  pod_stages.py adds the statuses that the reference's kubelet skips.
- scopes.py, aliases.py and dialogue.py memoize the calls by what they read. sharing.py lets several models use one memo.
"""
