"""Runs one test: an operator's process in lock step with the cluster of `serve`. `Harness` in runner.py is the entry point."""
