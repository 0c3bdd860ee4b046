"""Records real Kubernetes API servers, for `kubeproof record`.

There are two recorders:

- record.py sends request scripts (story.py) and writes the responses, for comparison with the reference. profile.py finds out
  how the server is configured, reach.py keeps the scripts from the objects of others, and inert.py adapts them to a whole
  cluster. runner.py sends one script, numbering.py replaces the nondeterministic values in its responses, and foreign.py
  conceals what others have written. shortening.py finds the requests that a difference needs.
- watches.py only reads: it logs the lists and watches of a running cluster, with one stream.py for each resource.

Both use client.py, which connects as kubectl does: see kubeconfig.py, with entries.py, credentials.py, proxies.py and tls.py.

Every command that writes to a user's API server shares the rest. sender.py sends requests, and retries.py repeats them.
cleanup.py removes what ownership.py attributes to a run, contents.py tells it whether a namespace is empty, and leftovers.py
words what remains.
"""
