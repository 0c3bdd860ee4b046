"""Merges the user's description with the facts of all other files, into the long form of a description.

    machines     which machines there are, and which of them an address means
    processes    the flags of each process
    member_lists which output of `etcdctl member list` is about this cluster
    members      where etcd runs, and which members each API server uses
    endpoints    the address of the API
    health_checks  the checks that fail because an API server refuses anonymous requests
    clients      the addresses of single clients
    taints       the taints of the nodes, if no dump has them
    idle_keys    the keys and files that have nothing to apply to
    long_form    the entry point

The records are built from the long form alone, and `--describe` prints it. So its output is always the cluster that is checked.
"""
