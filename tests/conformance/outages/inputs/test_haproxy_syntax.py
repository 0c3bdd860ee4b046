"""A lost line break in haproxy.cfg is noticed whichever settings it joins. `haproxy -c` is the oracle."""

import shutil
import subprocess
from itertools import product

import pytest

from kubeproof.conformance.outages.inputs.discovery import discover
from kubeproof.conformance.outages.inputs.readers.haproxy_syntax import is_well_formed
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.run.limits import Limits
from tests.timing import TIMEOUT_S

FOLLOWING = [
    "timeout check 9s",
    "balance roundrobin",
    "default-server inter 1s",
    "option tcplog",
    "retries 3",
    "log global",
    "mode tcp",
    "http-check expect status 200",
    "server b 192.0.2.2:6443 check",
]
VALID = [
    *FOLLOWING,
    "option httpchk",
    "option httpchk /readyz",
    "option httpchk GET /readyz",
    "option httpchk GET /readyz HTTP/1.1  # timeout check 9s",
    "option redispatch 1",
    "option ssl-hello-chk",
    "option forwardfor except 127.0.0.0/8 if-none",
    "no option log-health-checks",
    "balance uri len 3 whole",
    "balance random(2)",
    "hash-type consistent sdbm avalanche",
    "log 127.0.0.1:514 len 1024 local0 notice err",
    'log-format "%ci timeout check 9s"',
    r"log-format %ci\ %cp",
    "http-check connect linger port 6443",
    "http-check send meth GET uri /readyz ver HTTP/1.1 hdr Host api.example",
    'http-check expect ! string "not ready"',
    "http-check expect rstatus ^2",
    "tcp-check connect port 6443",
    "bind 127.0.0.1:8443 maxconn 100",
    "acl inner src 192.0.2.0/24 198.51.100.0/24",
    "tcp-request content reject if { src 192.0.2.9 }",
    "stick-table type ip size 1k expire 30s",
    "stats uri /stats",
    "maxconn 100",
]


def make_file(line):
    return f"listen api\n  bind 127.0.0.1:6443\n  option httpchk GET /livez\n  {line}\n  server a 192.0.2.1:6443\n"


@pytest.mark.parametrize("line", VALID)
def test_a_line_is_well_formed_only_without_the_next_one(line):
    assert is_well_formed(line)
    assert [following for following in FOLLOWING if is_well_formed(f"{line.partition('#')[0]} {following}")] == []


@pytest.mark.parametrize("line", ["timeout connect {{ wait }}", "option httpchk GET ${PATH} ${VERSION}", "balance ${HOW}"])
def test_a_variable_is_no_further_word_but_hides_no_joined_line(line):
    assert is_well_formed(Text("a", line).mask().content)
    assert not is_well_formed(Text("a", f"{line} timeout check 9s").mask().content)


@pytest.mark.parametrize("following", FOLLOWING[:3])
def test_a_joined_line_is_a_gap_at_its_place(following):
    gaps = discover([Text("a", make_file(f"option httpchk GET /readyz {following}"))], Limits()).gaps
    assert ["the line at a:4" in text for text in gaps["malformed"]] == [True]


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")
def test_haproxy_accepts_the_valid_lines_and_rejects_the_joined_ones(tmp_path):
    def is_accepted(line):
        (tmp_path / "a.cfg").write_text(make_file(line))
        return not subprocess.run(["haproxy", "-c", "-f", tmp_path / "a.cfg"], capture_output=True, timeout=TIMEOUT_S).returncode

    assert [line for line in VALID if not is_accepted(line)] == []
    joined = map(" ".join, product(["option httpchk GET /readyz", "option ssl-hello-chk", "retries 3"], FOLLOWING[:3]))
    assert [line for line in joined if is_accepted(line)] == []
