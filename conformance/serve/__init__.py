"""`kubeproof serve`: runs the reference cluster behind HTTPS, for real clients such as kubectl, operators and test suites.

The reference (impl/) has no I/O and no clock, and this package supplies them. server.py is the entry point. A request passes
through https.py (uvicorn), application.py (ASGI) and handler.py to the reference API server. components.py runs the
controllers, the scheduler and the kubelets in the same event loop.

journal.py persists the store, and recording.py writes the trace, which concealing/ redacts. masters.py serves a simulated HA
cluster instead, and etcd/ serves the store alone over gRPC.
"""

NODES_MAX = 250
"""Each node has a number, which is a part of the addresses of its pods."""
