"""Random simulations, and their replay from a Run.

simulation.py drives a simulation, and difference.py says where a replay departs from its trace. former_mix.py and stand_ins.py
open the Runs that name no real release.
"""
