"""A deterministic world for components of any kind: a clock, a network and disks, driven by one seed.

Time is in milliseconds. Actions that are due at the same time run in the order in which they were scheduled. Every purpose has
its own random stream, derived from the seed and a name (`network`, `disk/3`, `fault/crash`), so enabling a fault does not
change the other choices.

- Network. A message takes 1 to 5 ms. A link preserves the order of messages unless some are delayed (`reorder`). Messages in
  flight when a link is cut still arrive, even at a member that has crashed and restarted in the meantime; messages sent over a
  cut link are lost, and the sender sometimes gets a report of that, as from a real transport.
- Disk. A write is durable after a sync that began later has completed. A crash keeps a prefix of the unsynced writes and loses
  the rest. Entries are written before the HardState that may refer to them; a snapshot replaces the log in one step together
  with its HardState.
"""
