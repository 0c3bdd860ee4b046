"""Translates recordings of etcd into steps of `mvcc`, `watch`, `lease` and `backup`, for `kubeproof check --spec`.

The translation chooses actions and takes their arguments from the responses, and the specification accepts or rejects each step.
It shares the readers with the rules in ../histories, and nothing with the reference.

- `checking` is the entry point. `answers` reads recorded answers as a history of one client.
- `ordering` sorts the operations by their revisions, and `unanswered` finds the changes that have no response.
- `mvcc` translates the operations, and keeps what they have written in `records`. `compares` evaluates conditions on that.
- `watch` translates what watches have delivered of these changes, and `lease` the requests about leases and `locks`.
- `backup` translates the revisions of a Run with restores.
"""
