"""Every edit of a sound recording is detected, or leaves a recording that a correct cluster could have written."""

import gzip
import json
import re
from collections import Counter
from random import Random

import pytest

from tests.conformance.systems.kubernetes.logs.cluster_logs import story
from tests.conformance.systems.kubernetes.logs.edits import checked, edits, encoded, is_detected
from tests.recorded import TESTDATA

GIVEN = TESTDATA / "kubernetes" / "small"

REQUEST = r"(audit|client) \S+ \S+"
TIMES = r"requestReceivedTimestamp|stageTimestamp|(\w+\.)?t[01]?"
LABELS = r"auditID|level|kind|apiVersion|user.*|sourceIPs|annotations.*|objectRef.(uid|api\w+)|actor|server|watch|member|size"
LEGAL = {
    "Logs of requests may lack lines, repeat them, and have any order.": [rf"{REQUEST}: ((drop|duplicate) line|swap with \S+)"],
    "A request may be slow, a clock may be set, and an event may arrive late.": [rf".*: (earlier|later) (line|{TIMES})"],
    "The line says less.": [
        rf"{REQUEST}: remove \S+",
        rf"(watch|etcd|lists) \S+: remove ({TIMES}|{LABELS}|events.(type|create_revision))",
    ],
    "The field is a label, or names another sender.": [
        rf"({REQUEST}|etcd \S+): \S+ ({LABELS})",
        r".*: \S+ (\S+\.apiVersion|watch|timeoutSeconds)",
    ],
    "The field repeats another one, or Kubernetes does not use it.": [
        r".*: \S+ (responseObject.(kind|status|code)|revision|events.(version|size))"
    ],
    "It is now a request that is not read, or one to something else.": [
        rf"{REQUEST}: alter (stage|verb|method|requestURI|path|objectRef.(sub)?resource)"
    ],
    "Admission may change what was sent.": [
        r"audit \S+ 20\d: \S+ requestObject.(?!precond|target|metadata.(uid|resourceV))\S+",
        r"audit create 201: alter objectRef.name\S*",
    ],
    "Any request may fail.": [
        r"\S+ \S+ [45]\d\d: (?!to-20\d (responseStatus.)?code)\S+ \S+",
        r"\S+ (get|list\S*) \d+: to-\d+ \S+",
    ],
    "Another verb, or another code of success, may make the same change.": [r"\S+ \S+ 20\d: (to-20\d \S+|to-\S+ (verb|method))"],
    "A client's line has no id and no body, so it may be another request.": [r"client \S+ \d+: to-\d+ code"],
    "The write has changed nothing, or the lower of two sent versions counts.": [
        r"\S+ \S+ 200: raise (expect_|objectRef.|requestObject.metadata.)resourceVersion"
    ],
    "No object has changed between the two revisions.": [
        r"(client \S+ 200|audit list 200|lists LIST|watch (LIST|WATCH|BOOKMARK)): (lower|raise) (\S+\.)?resourceVersion"
    ],
    "A watch may start, continue and get bookmarks at any time.": [
        r"watch (LIST\S*|WATCH|BOOKMARK|CLOSE): (\S+ (line|kind|stream|resourceVersion|error|object.spec\S+)|swap with \S+)",
        r"etcd (WATCH|CREATED|PROGRESS): .*",
    ],
}
"""Why a recording is still legal, and patterns of the names of the edits of which that is true."""
LEGAL_IF_REAL = {
    "The watch ends with this event.": [r"watch (ADDED|MODIFIED): (drop line|alter kind)"],
    "The line omits a parameter of its list, or an empty field of a bookmark.": [
        r"watch LIST\S*: remove param_resourceVersion",
        r"watch BOOKMARK: remove object.endpoints",
    ],
    # No server sends a wrong kind, and client-go would reject the event. So this is a limit of the checker.
    "The resource is that of the watch, so the kind is not compared.": [r"watch (ADDED|MODIFIED|DELETED): \S+ object.kind"],
    "Without its response, nothing tells the generated name.": [r"audit create 403: to-201 responseStatus.code"],
}


def reason_for(name, table=LEGAL):
    return next((reason for reason, patterns in table.items() for each in patterns if re.fullmatch(each, name)), None)


def undetected(files, all_edits):
    """The names of the edits that hold, and the number of all."""
    texts = {name: encoded(lines) for name, lines in files.items()}
    assert not checked(texts).violations
    return [edit.name for edit in all_edits if not is_detected(texts, edit)], len(all_edits)


def report(names, count, table):
    print(f"{count:,} edits, {count - len(names):,} detected")
    for reason, times in Counter(reason_for(name, table) for name in names).most_common():
        print(f"{times:6,} {reason}")
    assert not ", ".join(sorted({name for name in names if not reason_for(name, table)}))


@pytest.mark.slow
def test_edits_of_all_kinds_of_logs():
    files = story().files()
    names, count = undetected(files, list(edits(files, Random(1), lines_of_a_kind=2)))
    report(names, count, LEGAL)
    assert set(map(reason_for, names)) == set(LEGAL)


@pytest.mark.slow
def test_edits_of_a_real_recording():
    """The lines are about what watches have recorded, in the time in which they did."""
    paths = [path for path in sorted(GIVEN.iterdir()) if path.suffix == ".gz"]
    files = {path.name: [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()] for path in paths}
    watched = {line["stream"].split("/")[1] for line in files["watch-a1.ndjson.gz"]} - {"events"}
    times = [line["t"] for line in files["watch-a1.ndjson.gz"] if line.get("type") == "ADDED"]

    def is_wanted(line):
        if "auditID" in line:
            is_watched = line.get("objectRef", {}).get("resource") in watched and "responseObject" in line
            return is_watched and times[0] < line["stageTimestamp"] < times[-1]
        return "stream" not in line or line["stream"].split("/")[1] in watched

    random = Random(1)
    names, count = undetected(files, random.sample(list(edits(files, random, 3, is_wanted)), 1000))
    report(names, count, LEGAL | LEGAL_IF_REAL)
