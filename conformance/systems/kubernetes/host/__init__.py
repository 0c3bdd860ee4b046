"""Runs the reference in one process: an API server that responds immediately, and components that take turns."""
