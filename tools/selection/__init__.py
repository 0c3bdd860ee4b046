"""Runs only the tests that a change can reach: `make test-changed`.

It uses conformance/reuse, as the main job does, with each file of tests as a batch (running.py). watcher.py extends the watching
to the programs that tests start. outline.py and reach.py follow a changed constant or class to the functions that use it, since
each test would otherwise depend on all modules. README.md gives the method and its limits.
"""
