"""Checks the logs of a real control plane for `kubeproof check`: audit logs, watches, etcd's events and components' logs.

It rebuilds the history of each object from all given files, and checks Kubernetes' guarantees on it. Logs have gaps and skewed
clocks, so a violation is reported only if the lines prove it, and a property holds only if the logs could have disproved it.

The way of one audit line to its verdict. Say that an update of a pod has sent resourceVersion 10, and was accepted with 12:

- formats.py recognizes the input, and calls check.py, which drives the next steps.
- readers/ parses the line (sources.py, then audit.py) into a fact: a `Sighting` of version 12, with a request that expected 10.
- facts/ defines such facts, and sorts those of all files by resourceVersion (order.py).
- judge.py merges all sightings of version 12, such as the watch event for the same update, into one `Version`.
- history/ links it to the pod's previous version. Say that this is 11, from the log of another API server.
- rules/ gets each new version. succession.py finds that the update has overwritten version 11, which its sender had not read,
  and reports `cas_no_lost_update` with both lines as evidence.
- rules/hazards.py has the known flaws of Kubernetes, none of which explains that finding.
- verdicts.py adds it to the account, with the advice of advice.py. Had the previous version been 10, the property would hold.
  Had the logs no such pair of versions, it would be unchecked, and policy.py would suggest what the audit policy should log.

The ordinary text logs of components have no resourceVersions, and take a separate way: readers/components/, then ordinary.py.
incident/ draws the leaders from all logs on one timeline. Of facts/, readers/, history/ and rules/, each imports only from
those before it.
"""
