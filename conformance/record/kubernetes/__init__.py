"""Records real Kubernetes API servers, for `kubeproof record`.

There are two recorders:

- record.py sends a request script (story.py) and writes the responses, for comparison with the reference. numbering.py
  replaces their nondeterministic values, and cleanup.py deletes what the script has created.
- watches.py only reads: it logs the lists and watches of a running cluster, with one stream.py for each resource.

Both use client.py, which connects as kubectl does: see kubeconfig.py, with entries.py, credentials.py, proxies.py and tls.py.
"""
