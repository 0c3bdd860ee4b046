"""Keeps the clock of a discrete-event simulation in step with real time, so that real clients can use it.

A simulated cluster normally jumps from event to event. For `kubeproof serve`, `Pace` instead sleeps until the next event is due
or a client acts. If the simulation falls behind, it catches up in short slices, and serves requests in between.
"""

import asyncio
from contextlib import suppress

from kubeproof.conformance.serve.notes import note
from kubeproof.impl.sim.world import World

SLICE_MS = 20
"""Time passes in such pieces if the cluster is late. In between requests are taken."""


class Pace:
    """Lets the time of a world pass as fast as that of its clients, or as fast as it can."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._changed = asyncio.Event()

    def wake(self) -> None:
        """Wake the loop, since a client may have scheduled an earlier event."""
        self._changed.set()

    async def run(self) -> None:
        """Run until the task is cancelled."""
        world = self._world
        loop = asyncio.get_running_loop()
        origin = loop.time() - world.now_ms / 1000
        while True:
            self._changed.clear()
            behind_ms = int((loop.time() - origin) * 1000) - world.now_ms
            world.run(world.now_ms + min(behind_ms, SLICE_MS))
            if behind_ms > SLICE_MS:
                await asyncio.sleep(0)
                continue
            with suppress(TimeoutError):
                async with asyncio.timeout_at(origin + (world.next_ms or world.now_ms) / 1000):
                    await self._changed.wait()


def note_fault(name: str, where: str, seconds: int) -> None:
    """Print a fault when it begins."""
    note(f"{name} of {where} for {seconds} s")
