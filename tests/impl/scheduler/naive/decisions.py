"""The naive scheduler: each filter and score on its own, without nominated pods."""

from tests.impl.scheduler.naive import filters, volumes
from tests.impl.scheduler.naive.filters import NEVER
from tests.impl.scheduler.naive.objects import name

FILTERS = filters.FILTERS | volumes.FILTERS
FOR_ALL_NODES = {"NodeAffinity": filters.conflict, **volumes.FOR_ALL_NODES}


def refusals(cluster, pod):
    """The plugins that refuse, each asked alone: by node and plugin the code and the sorted reasons. `*` stands for all nodes."""
    everywhere = {plugin: reason for plugin, each in FOR_ALL_NODES.items() if (reason := each(cluster, pod))}
    found = {("*", plugin): (NEVER, [reason]) for plugin, reason in everywhere.items()}
    for node in cluster["nodes"]:
        for plugin, each in FILTERS.items():
            if plugin not in everywhere and (refusal := each(cluster, pod, node)):
                found[name(node), plugin] = (refusal[0], sorted(refusal[1]))
    return found
