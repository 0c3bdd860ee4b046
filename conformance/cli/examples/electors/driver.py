"""A driver for the elector of the official Python client. With the argument `configmap`, the lock is a ConfigMap."""

import os
import sys

from kubernetes import config
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.configmaplock import ConfigMapLock
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

config.load_kube_config()
lock_type = ConfigMapLock if "configmap" in sys.argv[1:] else LeaseLock
election = electionconfig.Config(
    lock_type(os.environ["ELECTOR_NAME"], os.environ["ELECTOR_NAMESPACE"], os.environ["ELECTOR_ID"]),
    lease_duration=int(os.environ["ELECTOR_LEASE"]),
    renew_deadline=int(os.environ["ELECTOR_RENEW"]),
    retry_period=int(os.environ["ELECTOR_RETRY"]),
    onstarted_leading=lambda: print("LEADING", flush=True),
    onstopped_leading=lambda: print("STOPPED", flush=True),
)
leaderelection.LeaderElection(election).run()
