"""The Common Expression Language as Kubernetes has it (apiserver, pkg/cel). programs.py is the way in.

A library parses. Types, costs and evaluation are here, because no library for Python has Kubernetes' (docs/cel.md).
"""
