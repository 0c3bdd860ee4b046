"""The code that numba can compile: loops over arrays, without Python objects.

It is ordinary Python, and runs as such in small searches. `compiling.py` decides when machine code takes over.
"""
