"""`kubeproof conform cluster`: tests a whole running cluster as a client, whatever implements it.

result.py is the entry point, and campaign.py runs the plans that plans.py selects and generating.py draws. learning.py finds
out what admission does, and survey.py which components run. player.py takes the steps of one plan in a sandbox (sandbox.py,
isolation.py), whose nodes kubelets.py simulates, and trace/ collects what happens. checker/ checks that, and
comparison/ compares it with the reference.

repeating.py decides which differences count, and features.py whose they are. failovers.py runs the user's commands, and
inventory.py finds what is left to remove, also of the runs whose Lease has expired (lease.py). interference.py, refusals.py and
foreign.py keep the rest of the cluster from being blamed on a component.
"""
