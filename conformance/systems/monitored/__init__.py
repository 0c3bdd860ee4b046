"""Random executions of impl/ in which rules are checked after every step.

Explorations cover all interleavings of a few plain requests. Simulations have rich requests, but judge only what clients see, so
a mistake shows only if a rare fault follows it. A monitor checks the cause instead: it requires that a vote is on disk when it is
sent, and need not wait for the crash and the second vote.
"""
