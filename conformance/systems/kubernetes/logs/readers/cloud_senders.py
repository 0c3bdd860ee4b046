"""Recognizes the requests of the controllers that every cloud-controller-manager has from k8s.io/cloud-provider.

With `--use-service-account-credentials`, a controller has its own user, which may be one of kube-controller-manager's. Otherwise
all share a user that the provider has named. In both cases the user agent ends with the name of the controller's client.
"""

import re
from functools import lru_cache

MANAGER = re.compile(r"cloud-?(controller|provider)|\bccm\b")
"""Matches the name of a manager's executable or user, such as aws-cloud-controller-manager."""
CONTROLLERS = {
    "node-controller": "cloud-node-controller",
    "cloud-node-controller": "cloud-node-controller",
    "route-controller": "route-controller",
    "service-controller": "service-controller",
}
"""The controllers by their clients (app/controllermanager.go). The two controllers of nodes share one."""


@lru_cache(maxsize=1024)
def identify_cloud_controller(user: str, agent: str) -> str:
    """Return the cloud controller that has sent a request, or ""."""
    executable = agent.partition("/")[0]
    client = agent.rpartition("/")[2].rpartition(":")[2]
    return CONTROLLERS.get(client, "") if MANAGER.search(f"{executable} {user}") else ""
