"""A distributed breadth-first search, which spreads one exploration over several processes or machines.

States are partitioned by their hash. Each worker stores and expands the states that it owns, and sends their successors to the
owners of these (partition.py). A coordinator keeps all workers at the same level, and is the only process that runs the code of
the system and its properties.
"""
