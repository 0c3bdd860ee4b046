"""A driver for the elector of kubernetes_asyncio, which cancels the task of the work when it loses the Lease."""

import asyncio
import os

from kubernetes_asyncio import client, config
from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock


async def work():
    print("LEADING", flush=True)
    try:
        await asyncio.Future()
    finally:
        print("STOPPED", flush=True)


async def main():
    await config.load_kube_config()
    async with client.ApiClient() as api:
        election = electionconfig.Config(
            LeaseLock(os.environ["ELECTOR_NAME"], os.environ["ELECTOR_NAMESPACE"], os.environ["ELECTOR_ID"], api),
            lease_duration=int(os.environ["ELECTOR_LEASE"]),
            renew_deadline=int(os.environ["ELECTOR_RENEW"]),
            retry_period=int(os.environ["ELECTOR_RETRY"]),
            onstarted_leading=work,
            onstopped_leading=None,
        )
        await leaderelection.LeaderElection(election).run()


asyncio.run(main())
