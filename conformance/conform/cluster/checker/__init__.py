"""Checks the trace of a whole cluster, for `kubeproof conform cluster` and `kubeproof check`. It sends no request.

checking.py is the entry point. reading.py makes traces (conform/cluster/trace/) of files. replay.py goes through a trace:
cluster.py keeps the state, writes.py and rests.py pass it to the rules, the reference and the specifications, and results.py
collects what these find. foundations.py reports the faults that could mislead all of them.
"""
