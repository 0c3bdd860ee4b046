"""A haproxy.cfg may be large, and have any line ends."""

import pytest

from kubeproof.conformance.outages.inputs.discovery import discover
from kubeproof.conformance.outages.inputs.readers.haproxy import MAX_CHARACTERS
from kubeproof.conformance.outages.inputs.readers.haproxy_sections import MAX_INHERITED
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.files import HAPROXY
from tests.timing import count_lines

BACKEND = "backend b{0}\n  server s 192.0.2.9:80\n"
SHAPES = {
    "pairs": ["frontend f{0}\n  bind :80\n  default_backend b{0}\n" + BACKEND],
    "one frontend": ["  bind :1{0}\n  use_backend b{0} if h{0}\n", BACKEND],
    "named defaults": ["defaults d{0}\n  retries 1\n", "backend b{0} from d{0}\n"],
    "many clusters": ["  use_backend b{0} if h{0}\n", BACKEND.replace(":80", ":6443")],
}


def read(content):
    return discover([Text("haproxy.cfg", content)], Limits()).balancers


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_servers_keep_their_lines(end):
    [balancer] = read(HAPROXY.replace("\n", end))
    assert [(server.name, server.source.line) for server in balancer.backends] == [("one", 18), ("two", 19), ("three", 20)]


@pytest.mark.parametrize("shape", SHAPES)
def test_work_is_linear(shape):
    def measure(count):
        content = f"{HAPROXY}frontend all\n" + "".join(part.format(number) for part in SHAPES[shape] for number in range(count))
        return count_lines(lambda: read(content))

    read(HAPROXY)
    assert measure(200) < 11 * measure(20)


@pytest.mark.parametrize(
    ("setting", "count", "expected"),
    [("#", MAX_CHARACTERS, "4,000,000 characters"), ("retries 1\n", MAX_INHERITED, "500 settings")],
)
def test_limits_are_stated(setting, count, expected):
    with pytest.raises(InvalidInput, match=f"haproxy.cfg:1: .*at most {expected}"):
        read(HAPROXY.replace("defaults\n", f"defaults\n{setting * count}\n"))


def test_the_options_of_servers_are_limited():
    with pytest.raises(InvalidInput, match="default-server: expected at most 500"):
        read(HAPROXY.replace("inter 5s", " ".join(map(str, range(MAX_INHERITED + 1)))))
