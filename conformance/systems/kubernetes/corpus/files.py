"""Reads and writes recordings of cases. They are `kubernetes-answers` files whose header has `"of": "corpus"`."""

import gzip
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.systems.kubernetes.corpus.case import Recording
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.formats import NAME

SHIPPED = PACKAGE / "traces/real/corpus"
"""It has a file for each family."""


def get_shipped_path(family: str) -> Path:
    """Return where the recordings of a family lie."""
    return SHIPPED / f"{family}.jsonl.gz"


def encode_recordings(recordings: Sequence[Recording], version: str) -> bytes:
    """Return the lines of a file. `version` is that of the recorded programs, such as v1.34.3."""
    header = {"format": NAME, "version": 1, "of": "corpus", "kubernetes": version, "requests": len(recordings)}
    return msgspec.json.Encoder(order="deterministic").encode_lines([header, *recordings])


def write_shipped(family: str, recordings: Sequence[Recording], version: str) -> None:
    """Replace the recordings of a family. Equal recordings give equal bytes."""
    SHIPPED.mkdir(exist_ok=True)
    get_shipped_path(family).write_bytes(gzip.compress(encode_recordings(recordings, version), mtime=0))


def read_shipped(family: str) -> Iterator[Recording]:
    """Yield the recordings of a family. A user's file is read by `LineReader` instead, which says where it is invalid."""
    decoder = msgspec.json.Decoder(Recording)
    with gzip.open(get_shipped_path(family)) as file:
        _header = next(file)
        yield from map(decoder.decode, file)
