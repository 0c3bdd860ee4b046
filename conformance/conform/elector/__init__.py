"""`kubeproof conform elector`: tests leader election in any language, through a small driver that prints when it leads.

result.py is the entry point. campaign.py runs the tests of scripts.py side by side, in real time. Each has a `Testbed`: an API
server with one lock (locks.py), copies of the driver whose requests get faults (driver.py, process.py), and the reference as a
rival (rival.py). pings.py observes the driver's HTTP/2. A test only records a trace, which systems/election/trace/ checks.
"""
