"""A small correct trace of each format that is not about Kubernetes, and the edit that makes it wrong."""

import json

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from tests.conformance.validation import specs

FACTS = """\
{"node":"a","fact":"start","voters":["a","b"]}
{"node":"b","fact":"start","voters":["a","b"]}
{"node":"a","fact":"vote","term":1,"vote":"a"}
{"node":"b","fact":"vote","term":1,"vote":"a"}
{"node":"a","fact":"role","role":"leader","term":1}
{"node":"a","fact":"append","index":1,"entries":[{"term":1,"data":"x"}]}
{"node":"b","fact":"append","index":1,"entries":[{"term":1,"data":"x"}]}
{"node":"a","fact":"commit","index":1}
{"node":"a","fact":"apply","index":1,"term":1,"data":"x"}
{"node":"b","fact":"start","term":1,"vote":"a","entries":[{"term":1,"data":"x"}],"voters":["a","b"]}
"""
RAFT_RUN = """\
{"kubeproof":"run","version":1,"system":"raft","options":{"rules":"raft"}}
{"action":"start","actor":"1","state":{"term":0,"commit":0,"last_index":0,"voters":["1","2"]}}
{"action":"become_follower","actor":"1","state":{"term":1,"vote":"","commit":0}}
{"action":"become_candidate","actor":"1","state":{"term":2,"vote":"1"}}
{"action":"become_follower","actor":"1","state":{"term":3}}
"""
ETCD_RUN = """\
{"kubeproof":"run","version":1,"system":"etcd"}
{"action":"watch_request","actor":"watcher-0","args":{"req":{"create_request":{"key":"a"}}}}
{"action":"invoke","actor":"client-0","time_ms":1,"args":{"member":"m","op":"Put","req":{"key":"a","value":"x"}}}
{"action":"return","actor":"client-0","time_ms":2,"args":{"resp":{"header":{"revision":2}}}}
{"action":"invoke","actor":"client-0","time_ms":3,"args":{"member":"m","op":"Range","req":{"key":"b"}}}
{"action":"return","actor":"client-0","time_ms":4,"args":{"resp":{"header":{"revision":2}}}}
"""
ELECTOR_RUN = """\
{"kubeproof":"run","version":1,"system":"elector","options":{"test":"t","timers":{"lease":16,"renew":6,"retry":2},"lock":"Lease"}}
{"action":"write","actor":"a","time_ms":0,"args":{"record":{"holder":"a","duration_ms":16000}}}
{"action":"leading","actor":"a","time_ms":10}
{"action":"stopped","actor":"a","time_ms":20}
{"action":"write","actor":"b","time_ms":17000,"args":{"record":{"holder":"b","duration_ms":16000}}}
{"action":"end","actor":"kubeproof","time_ms":17010}
"""
ANSWERS = """\
{"meta":{"name":"one","operations":2,"server":"3.6.14"}}
{"i":0,"op":"Put","req":{"key":"b","value":"v"},"resp":{"header":{"revision":2}}}
{"i":1,"op":"DeleteRange","req":{"key":"b"},"resp":{"header":{"revision":3},"deleted":1}}
"""
REPORT = """\
{"ClientId":1,"Call":1,"Return":2,"Output":{"Txn":{"Results":[{}]},"Revision":2},
 "Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"x"}}}]}}}
{"ClientId":1,"Call":3,"Return":4,"Input":{"Type":"range","Range":{"Start":"a"}},
 "Output":{"Range":{"KVs":[{"Key":"a","Value":{"Value":"x"},"ModRevision":2,"Version":1}],"Count":1},"Revision":2}}
"""
ETCDCTL = """\
{"header":{"cluster_id":1,"revision":2},"kvs":[{"key":"YQ==","value":"eA==","create_revision":2,"mod_revision":2,"version":1}]}
{"header":{"cluster_id":1,"revision":3},"prev_kv":{"key":"YQ==","value":"eA==","create_revision":2,"mod_revision":2,"version":1}}
"""
MEMBERS = """\
[{"Endpoint":"a","HashKV":{"header":{"cluster_id":1,"member_id":1,"revision":5},"hash":7,"compact_revision":2}},
 {"Endpoint":"b","HashKV":{"header":{"cluster_id":1,"member_id":2,"revision":5},"hash":7,"compact_revision":2}}]
"""
EDN = """\
{:process 0 :type :invoke :f :write :value 1}
{:process 0 :type :ok :f :write :value 1}
{:process 0 :type :invoke :f :read}
{:process 0 :type :ok :f :read :value 1}
"""
PORCUPINE = """\
{:process 0 :type :invoke :f :put :key "a" :value "x"}
{:process 0 :type :ok :f :put :key "a" :value "x"}
{:process 0 :type :invoke :f :get :key "b" :value nil}
{:process 0 :type :ok :f :get :key "b" :value ""}
"""
JEPSEN_JSON = """\
{"process":0,"type":"invoke","f":"write","key":"a","value":1}
{"process":0,"type":"ok","f":"write","key":"a","value":1}
{"process":0,"type":"invoke","f":"read","key":"b"}
{"process":0,"type":"ok","f":"read","key":"b","value":null}
"""
STEPS = """\
{"sorts":{"node":["a","b"]}}
{"action":"arrive","args":{"n":"a"}}
{"action":"hear","args":{"n":"a"},"state":{"is_open":false}}
"""
ITF = """\
{"vars":[],"states":[{"is_open":false},
 {"is_open":false,"mbt::actionTaken":"arrive","mbt::nondetPicks":{"n":"a"}},
 {"is_open":false,"mbt::actionTaken":"hear","mbt::nondetPicks":{"n":"a"}}]}
"""


def join_lines(records):
    return "".join(json.dumps(record, separators=(",", ":")) + "\n" for record in records)


def make_record(name, term, vote="0", role="StateFollower", voters=("1", "2"), **more):
    state = {"term": term, "vote": vote, "commit": 2}
    event = {"name": name, "nid": "1", "state": state, "role": role, "log": 2, "conf": [voters, []]}
    return {"tag": "trace", "event": event | more}


ETCD_RAFT = join_lines(
    [
        make_record("InitState", 0, voters=()),
        make_record("ApplyConfChange", 0, voters=(), prop={"cc": {"newconf": ["1", "2"]}}),
        make_record("BecomeFollower", 1),
        make_record("BecomeCandidate", 2, "1", "StateCandidate"),
    ]
)

TRACES = {
    "facts": (FACTS, '"data":"x"}\n', '"data":"y"}\n'),
    "ordered facts": ('{"kubeproof":"raft-facts","version":1,"ordered":true}\n' + FACTS, '"vote":"a"', '"vote":""'),
    "raft-run": (RAFT_RUN, '"term":3', '"term":1'),
    "etcd-raft": (ETCD_RAFT, '"term":2', '"term":0'),
    "etcd-run": (ETCD_RUN, '"key":"b"', '"key":"a"'),
    "elector-run": (ELECTOR_RUN, "17000", "2000"),
    "etcd-answers": (ANSWERS, '"deleted":1', '"deleted":0'),
    "etcd-report": (REPORT, '"Version":1', '"Version":2'),
    "etcdctl": (ETCDCTL, "eA==", "eQ=="),
    "members": (MEMBERS, '"hash":7', '"hash":8'),
    "jepsen-edn": (EDN, ":value 1", ":value 2"),
    "porcupine": (PORCUPINE, '""', '"x"'),
    "jepsen-json": (JEPSEN_JSON, "null", "1"),
    "steps": (STEPS, '"n":"a"', '"n":"b"'),
    "itf": (ITF, '"n":"a"', '"n":"b"'),
}
"""Each trace, a text in it, and what replaces the last occurrence of that text in the wrong trace."""


def check_text(folder, text, name=""):
    """Check a text in the way that the trace of this name needs."""
    path = folder / "client-1" / "operations.json"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    if name in ("steps", "itf"):
        return check_against(f"{specs.__file__}:barrier", [str(path)], None, Limits())
    return check_file(str(folder if name == "etcd-report" else path), None, Limits())
