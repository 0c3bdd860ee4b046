"""Runs the reference cluster of `impl/` in one process, without a network or threads.

This serves the parts of the harness that need a working cluster and a record of its writes. A request is a function call to the
API server (`server`), which reports each change as a `Write` (`events`). `driver` lets controllers, schedulers and kubelets
take turns, and `cluster` combines both with a simulated clock. `libraries` supplies the API server with RE2.
"""
