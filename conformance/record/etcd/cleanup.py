"""Deletes the keys that `record etcd --endpoint` or `conform store` has written to a store that others use."""

import time
from collections.abc import Collection, Mapping, Sequence

from kubeproof.conformance.record.etcd.client import Client, Failed
from kubeproof.conformance.record.etcd.workload import PREFIX
from kubeproof.conformance.run.text.english import shortened
from kubeproof.impl.store import requests as etcd

PATIENCE_S = 8.0
"""How long a store may be unavailable, such as during an election, before its keys are left behind."""
PAUSE_S = 0.25


def remove_keys(clients: Sequence[Client], names_by_prefix: Mapping[str, Collection[str]]) -> str:
    """Delete the names under each prefix. Returns why some may remain, or nothing if the store has confirmed that none does.

    The first member that responds does the work. Others have to repeat it only if they do not share its data.
    """
    if len(clients) > 1:
        clients = [client for client in clients if _responds(client)] or clients[:1]
    problem = _remove_at(clients[0], names_by_prefix)
    for client in clients[1:]:
        left = {prefix: names for prefix, names in names_by_prefix.items() if _may_have_keys(client, prefix)}
        problem = _remove_at(client, left) or problem
    return problem


def _responds(client: Client) -> bool:
    try:
        _find_key(client, PREFIX)
    except Failed as failure:
        return not failure.is_transient
    return True


def _may_have_keys(client: Client, prefix: str) -> bool:
    try:
        return _find_key(client, prefix) is not None
    except Failed:
        return True


def _remove_at(client: Client, names_by_prefix: Mapping[str, Collection[str]]) -> str:
    problems = []
    for prefix, names in names_by_prefix.items():
        try:
            if left := _remove_patiently(client, prefix, sorted(names)):
                problems.append(f"{left} still exists")
        except Failed as failure:
            problems.append(f"a request failed: {failure}")
            if failure.is_transient:
                break  # Each further request would wait for the timeout.
    return shortened(problems[0]) if problems else ""


def _remove_patiently(client: Client, prefix: str, names: list[str]) -> str | None:
    """Repeat the removal after transient failures, for as long as the patience lasts. Raises Failed."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            return _remove(client, prefix, names)
        except Failed as failure:
            if not failure.is_transient or time.monotonic() > deadline:
                raise
        time.sleep(PAUSE_S)


def _remove(client: Client, prefix: str, names: list[str]) -> str | None:
    """Delete the keys, and return one that the store still lists. Raises Failed.

    They are deleted one by one, since kine deletes no ranges. No key is taken from a list, in which a faulty store may return
    those of other clients.
    """
    for name in names:
        key = (prefix + name).encode()
        for pair in client.call(etcd.RangeRequest(key)).kvs:
            compare = etcd.Compare(target=etcd.CompareTarget.MOD, key=key, mod_revision=pair.mod_revision)
            client.call(etcd.TxnRequest((compare,), (etcd.DeleteRangeRequest(key),), (etcd.RangeRequest(key),)))
    return _find_key(client, prefix)


def _find_key(client: Client, prefix: str) -> str | None:
    end = f"{prefix.removesuffix('/')}0"  # In ASCII, "0" follows "/".
    left = client.call(etcd.RangeRequest(prefix.encode(), end.encode(), limit=1)).kvs
    return left[0].key.decode(errors="replace") if left else None
