"""Systematic fault injection into impl/'s controllers, scheduler and kubelets: the system `scripted` of `kubeproof explore`.

A script is a test case: the components to run, what a user does, and the rules (kubernetes/rules/) that must hold. The
components run as in `kubeproof serve`, with their own informers, work queues and caches. Their state cannot be saved and
restored, so this is stateless model checking (Godefroid, VeriSoft, 1997): the script is executed again from its start for each
choice of faults, up to a bounded number of faults in one execution.

- script.py defines scripts, objects.py has building blocks for them, and walks.py generates long random ones. scripts/ has
  those that ship.
- execution.py runs a script with given faults, and notes where others could have happened. It uses the API server of server.py,
  the components of processes.py, and the faulty watches of watches.py.
- resyncs.py looks for lost wake-ups whenever all components are idle. caches.py exposes caches to refinement mappings.
- model.py presents the executions to the explorer as a state space.
"""
