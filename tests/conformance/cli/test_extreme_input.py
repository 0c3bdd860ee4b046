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
from functools import cache

import psutil
import pytest

from tests.commands import run

MIB = 1 << 20
RATIO = "unpacks to at most 500 times its size"
BLANK = b" " * (MIB - 1) + b"\n"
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


def run_capped(line, folder):
    done = run(line.split(), folder, patches=[cap_resources])
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def compress_zstd(data):
    return pytest.importorskip("zstandard").compress(data)


def pack_zip(data):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("a.log", data)
    return file.getvalue()


@cache
def make_bomb(compress):
    """Return 4 GiB of blank lines. Each of these formats allows a file of several streams."""
    return compress(BLANK * 8) * 512


@pytest.mark.parametrize("compress", [gzip.compress, lzma.compress, bz2.compress, compress_zstd], ids=["gz", "xz", "bz2", "zst"])
@pytest.mark.parametrize("command", ["check", "manifests"])
def test_a_file_that_unpacks_to_gigabytes_is_refused(tmp_path, command, compress):
    (tmp_path / "bomb").write_bytes(compress(HEADER if command == "check" else JOB.encode()) + make_bomb(compress))
    code, output = run_capped(f"{command} bomb --jobs 1", tmp_path)
    assert (code, RATIO in output) == (3, True), output


def test_an_archive_is_refused_by_the_sizes_that_it_declares(tmp_path):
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
def test_a_deep_configuration_of_keepalived_is_refused(tmp_path, separator):
    (tmp_path / "keepalived.conf").write_text(separator.join(["vrrp_instance api {"] + ["a {"] * 100_000 + ["}"] * 100_001))
    code, output = run_capped("failover keepalived.conf", tmp_path)
    assert (code, "nested at most 100 levels" in output) == (3, True), output


def test_a_job_of_two_billion_completions_gets_a_verdict(tmp_path):
    (tmp_path / "job.yaml").write_text(JOB)
    code, output = run_capped("manifests job.yaml --jobs 1", tmp_path)
    assert (code, "Job work has more than 10,000 completions" in output) == (2, True), output
