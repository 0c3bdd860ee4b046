"""The first stage of the log checker: parsers that turn the lines of each kind of log into facts (facts/facts.py).

- sources.py recognizes the format of each file, and runs its reader. lines.py decodes the lines. Start there.
- audit.py reads audit logs, with servers.py to tell API servers apart and heartbeats.py as a fast path. exports.py and gke.py
  convert what cloud providers export, and yaml_events.py converts YAML.
  parallel.py and pieces.py read a long audit log with several processes.
- watches.py reads recorded watches, etcd.py the events of etcd, clients.py the request logs of clients, and runs.py kubeproof's
  own Runs, with trials.py for those of tests.
- dependencies.py recognizes the failed calls of webhooks and KMS plugins, in audit logs and in ordinary ones.
- components/ reads the ordinary text logs of etcd and other components. These have no resourceVersions, so it also has their
  own checks.
"""
