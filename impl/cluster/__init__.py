"""Raft members and their clients in the world of impl/sim.

- Member. A RawNode, its disk, and a state machine that counts the applied payloads. A Ready is processed synchronously (write,
  sync, send, apply, advance) or, with `async_storage_writes`, by an append and an apply thread. A crash loses everything except
  the disk; a pause suspends the member and its clock.
- Clients propose unique payloads and request reads at any member, on average every `client_ms`.

environment.py injects faults, script.py runs schedules step by step, and bugs.py has the bugs of applications.
"""
