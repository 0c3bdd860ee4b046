"""Parallel execution for commands: in this process, in forked processes, or on a ray cluster, with the same results.

executor.py is the interface for independent tasks, such as parts of a proof. pool.py schedules them on workers, which
processes.py forks and cluster.py starts with ray. There are two other patterns: team.py has stateful workers for the
distributed search, and pipeline.py runs the consumer of a stream in a second process. interruptions.py turns a lost worker or a
limit into a gap.
"""
