"""Reads the user's files into a `ClusterSpec`: a control plane, its workloads, the failures to try, and the limits.

    reading  description  discovery  readers/   the user's files
    parsing  talos_patches                      their documents, and the files that those of Talos list
    service_addresses                           the Services that ask for the address of the control plane
    folders  roles                              which files of a folder matter
    merging/  flags  gates  versions            what these say together
    layout  expansion  records  plane  spec     one record for each process
    clients                                     the address of each client
    anonymous                                   whether a health check needs credentials
    unsupported                                 advice on the setups that have no model
    lines                                       where each setting is written
    nodes  webhooks                             the Nodes that no dump has, and the webhooks that could change the table
    workloads  spare_nodes                      the pods, and whether their replacements find a node at all
    failures  faults  manners  periods          what is tried: each failure is a schedule of faults
    serving                                     the servers that a fault leaves reachable
    lifecycle  rollouts                         the exit of an API server, and the update of an operator
    steps  procedures  revisions                maintenance: its steps, their reader, and other orders of them
    growth  membership                          the machines that steps create, and who votes when

The other folders read only the records, whichever files these have come from.
"""
