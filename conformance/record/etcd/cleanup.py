"""Deletes the keys that `record etcd --endpoint` or `conform store` has written to a store that others use."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping

from kubeproof.conformance.record.etcd.client import Client, Failed
from kubeproof.conformance.run.verdict import shortened
from kubeproof.impl.store import requests as etcd

PATIENCE_S = 8.0
"""How long a store may be unavailable, such as during an election, before its keys are left behind."""
PAUSE_S = 0.25


def remove_keys(client: Client, names_by_prefix: Mapping[str, Iterable[str]]) -> str:
    """Delete the names under each prefix. Returns why some may remain, or nothing if the store has confirmed that none does."""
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
    end = f"{prefix.removesuffix('/')}0"  # In ASCII, "0" follows "/".
    left = client.call(etcd.RangeRequest(prefix.encode(), end.encode(), limit=1)).kvs
    return left[0].key.decode(errors="replace") if left else None
