"""`kubeproof conform elector`: tests leader election in any language, through a small driver that prints when it leads.

- result.py is the entry point, and findings.py reports each cause once.
- campaign.py runs the tests side by side, in real time. scripts.py and points.py define them, with the phases of scene.py.
- testbed.py is the API server of a test, with one lock (locks.py). rival.py runs the reference on it.
- driver.py injects faults into the requests of a copy of the driver, and process.py starts that. pings.py observes its HTTP/2.

A test only records a trace, which systems/election/trace/ checks.
"""
