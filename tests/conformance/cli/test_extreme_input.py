"""Small files that stand for huge work get a refusal or a verdict within 2 GiB and a few seconds of processor time."""

import bz2
import gzip
import io
import lzma
import os
import resource
import tarfile
import time
import zipfile
from compression import zstd
from functools import cache
from pathlib import Path

import psutil
import pytest

from kubeproof.conformance.manifests.search import examination
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_chunks
from tests.commands import run
from tests.sampling import sample_first

MIB = 1 << 20
RATIO = "unpacks to at most 500 times its size"
BLANK = b" " * (MIB - 1) + b"\n"
ZEROS = bytes(1_000_000)
PACKINGS = {"zst": zstd.compress, "gz": gzip.compress, "xz": lzma.compress, "bz2": bz2.compress}
AUDIT_LOG = Path(__file__).parents[3] / "conformance/cli/examples/ports/audit.log"
HEADER = b'{"kubeproof":"run","version":1,"system":"raft"}\n'
JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: work}
spec:
  completions: 2000000000
  parallelism: 2
  template: {spec: {restartPolicy: Never, containers: [{name: work, image: "work:1"}]}}
"""


def cap_resources():
    memory = psutil.Process().memory_info().vms + (2 << 30)
    seconds = int(time.process_time()) + 15
    resource.setrlimit(resource.RLIMIT_AS, (memory, memory))
    resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds))


def run_capped(line, folder, *patches):
    done = run(line.split(), folder, patches=[cap_resources, *patches])
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def pack_zip(data):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("a.log", data)
    return file.getvalue()


@cache
def make_bomb(compress):
    """Return 4 GiB of blank lines. Each of these formats allows a file of several streams."""
    return compress(BLANK * 8) * 512


@pytest.mark.parametrize(
    ("command", "packing"),
    [*[("check", name) for name in PACKINGS], *sample_first(("manifests", name) for name in PACKINGS)],
)
def test_a_file_that_unpacks_to_gigabytes_is_refused(tmp_path, command, packing):
    compress = PACKINGS[packing]
    (tmp_path / "bomb").write_bytes(compress(HEADER if command == "check" else JOB.encode()) + make_bomb(compress))
    code, output = run_capped(f"{command} bomb --jobs 1", tmp_path)
    assert (code, RATIO in output) == (3, True), output


def test_a_member_of_a_zip_archive_is_refused_when_it_is_read(tmp_path):
    (tmp_path / "bomb.zip").write_bytes(pack_zip(BLANK * 32))
    code, output = run_capped("check bomb.zip --jobs 1", tmp_path)
    assert (code, RATIO in output) == (3, True), output


def test_the_members_of_an_archive_share_the_limit(tmp_path):
    member = gzip.compress(HEADER + BLANK * 8)
    with tarfile.open(tmp_path / "bomb.tar", "w") as archive:
        for number in range(20):
            entry = tarfile.TarInfo(f"{number}.ndjson.gz")
            entry.size = len(member)
            archive.addfile(entry, io.BytesIO(member))
    code, output = run_capped("check bomb.tar --jobs 1", tmp_path)
    assert (code, RATIO in output) == (3, True), output


def pack_tar(compress, members):
    """Return a compressed tar archive. Each part is a stream of its own, so that equal ones are compressed only once."""
    compress = cache(compress)
    streams = []
    for name, parts in members.items():
        entry = tarfile.TarInfo(name)
        entry.size = sum(map(len, parts))
        streams += map(compress, [entry.tobuf(), *parts, bytes(-entry.size % tarfile.BLOCKSIZE)])
    return b"".join([*streams, compress(bytes(tarfile.RECORDSIZE))])


def list_bundle(files):
    """Return an audit log beside the preallocated files of etcd."""
    wal = [b"\x04\0\0\0\0\0\0\x84\x08\x04\x10\0", *[ZEROS] * 64]
    return {f"server-{number}/member/wal/0.wal": wal for number in range(files)} | {"audit.log": [AUDIT_LOG.read_bytes()]}


@pytest.mark.parametrize("packing", sample_first(["zst", "gz"]))
def test_the_preallocated_files_of_etcd_change_no_verdict(tmp_path, packing):
    for name, files in ("plain", 0), ("padded", 3):
        (tmp_path / name).write_bytes(pack_tar(PACKINGS[packing], list_bundle(files)))
    code, output = run_capped("check padded --jobs 1", tmp_path)
    assert code == run_capped("check plain --jobs 1", tmp_path)[0] != 3, output


@pytest.mark.parametrize("name", ["report.tar.gz", "report.zip"])
def test_a_preallocated_file_is_read_to_its_end(tmp_path, name):
    members = list_bundle(1)
    if name.endswith(".zip"):
        with zipfile.ZipFile(tmp_path / name, "w", zipfile.ZIP_DEFLATED) as archive:
            for member, parts in members.items():
                archive.writestr(member, b"".join(parts))
    else:
        (tmp_path / name).write_bytes(pack_tar(gzip.compress, members))
    member, parts = next(iter(members.items()))
    assert sum(map(len, read_chunks(str(tmp_path / name / member), Limits()))) == sum(map(len, parts))


@pytest.mark.parametrize("filler", [ZEROS, BLANK], ids=["zeros", "blanks"])
@pytest.mark.parametrize("packing", sample_first(["zst", "gz"]))
def test_a_huge_log_beside_preallocated_files_is_refused(tmp_path, packing, filler):
    (tmp_path / "bomb").write_bytes(pack_tar(PACKINGS[packing], list_bundle(1) | {"etcd.log": [filler] * 4000}))
    code, output = run_capped("check bomb --jobs 1", tmp_path)
    assert (code, RATIO in output) == (3, True), output


def test_a_large_file_with_an_ordinary_ratio_is_read(tmp_path):
    comments = b"".join(b"#%s%s\n" % (os.urandom(16).hex().encode(), b" " * 4000) for _ in range(5000))
    (tmp_path / "job.yaml.gz").write_bytes(gzip.compress(comments + JOB.replace("2000000000", "2").encode()))
    code, output = run_capped("manifests job.yaml.gz --event install --jobs 1", tmp_path)
    assert code == 0, output


@pytest.mark.parametrize("command", ["manifests", "schedule --pod dump.json --cluster"])
def test_a_dump_that_would_not_fit_into_a_runner_is_refused(tmp_path, command):
    (tmp_path / "dump.json").write_text('{\n"apiVersion": "v1",\n"kind": "List",\n"items": [\n')
    os.truncate(tmp_path / "dump.json", 256 * MIB + 1)
    code, output = run_capped(f"{command} dump.json", tmp_path)
    assert (code, "expected at most 268435456 bytes" in output) == (3, True), output


@pytest.mark.parametrize("separator", ["\n", " "])
@pytest.mark.parametrize("depth", sample_first([10_000, 100_000]))
def test_a_deep_configuration_of_keepalived_is_refused(tmp_path, depth, separator):
    (tmp_path / "keepalived.conf").write_text(separator.join(["vrrp_instance api {"] + ["a {"] * depth + ["}"] * (depth + 1)))
    code, output = run_capped("failover keepalived.conf", tmp_path)
    assert (code, "nested at most 100 levels" in output) == (3, True), output


def shorten_searches():
    examination.SHORT_EFFORT = examination.MERGED_MIN = 2000


@pytest.mark.parametrize("patches", sample_first([[shorten_searches], []]), ids=["short", "default"])
def test_a_job_of_two_billion_completions_gets_a_verdict(tmp_path, patches):
    (tmp_path / "job.yaml").write_text(JOB)
    code, output = run_capped("manifests job.yaml --jobs 1", tmp_path, *patches)
    assert (code, "Job work has more than 10,000 completions" in output) == (2, True), output
