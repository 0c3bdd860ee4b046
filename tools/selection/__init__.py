"""Runs only the tests that a change can reach: `make test-changed`.

`recording/` notes what each case of a test executes and opens. `record.py` keeps that outside the repository, with the files as
they were. `outline.py` compares a module with its earlier version, and `reach.py` follows the changed names to the functions
that use them. README.md gives the method and its limits.
"""
