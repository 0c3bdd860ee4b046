"""The forms in which tools print the lines of several pods. Each takes rows of a time, a pod and a line, and returns a file."""

import csv
import io
import json
from datetime import timedelta, timezone

import yaml

TOKYO = timezone(timedelta(hours=9))


def iso(time):
    return time.strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def ms(time):
    return int(time.timestamp() * 1000)


def each_line(form):
    """A form may use the time `t`, the same in Tokyo `local`, `iso`, `ms`, the number `n`, `pod` and `line`."""

    def write(rows):
        return "".join(
            form.format(t=t, local=t.astimezone(TOKYO), iso=iso(t), ms=ms(t), n=100 + 7 * n, pod=pod, line=line) + "\n"
            for n, (t, pod, line) in enumerate(rows)
        )

    return write


def each_record(make, separator="\n", **options):
    return lambda rows: "".join(json.dumps(make(*row), **options) + separator for row in rows)


def document(make, around=lambda records: records, indent=2):
    return lambda rows: json.dumps(around([make(*row) for row in rows]), indent=indent)


def table(columns, make, delimiter=","):
    def write(rows):
        text = io.StringIO()
        csv.writer(text, delimiter=delimiter).writerows([columns, *[make(*row) for row in reversed(rows)]])
        return text.getvalue()

    return write


def by_pod(rows):
    return [(pod, [(t, line) for t, own, line in rows if own == pod]) for pod in sorted({row[1] for row in rows})]


def sections(heading):
    return lambda rows: "".join(f"{heading.format(pod)}\n" + "".join(f"{line}\n" for _, line in own) for pod, own in by_pod(rows))


def journal(t, pod, line):
    return {"__CURSOR": f"s=1;i={ms(t):x}", "__REALTIME_TIMESTAMP": f"{ms(t)}000", "_HOSTNAME": pod, "_PID": "7", "MESSAGE": line}


def cloudwatch(t, pod, line):
    return {"logStreamName": pod, "timestamp": ms(t) + 9000, "message": line, "ingestionTime": ms(t), "eventId": f"{ms(t)}7"}


def aks(t, pod, line):
    return {"category": "kube-scheduler", "properties": {"log": f"{line}\n", "stream": "stderr", "pod": pod}, "time": iso(t)}


def google(t, pod, line):
    return {"insertId": f"x{ms(t)}", "resource": {"labels": {"pod_name": pod}}, "textPayload": line, "timestamp": iso(t)}


def loki(rows):
    streams = [{"stream": {"pod": pod}, "values": [[f"{ms(t)}000000", line] for t, line in own]} for pod, own in by_pod(rows)]
    return json.dumps({"status": "success", "data": {"result": streams}})


def firehose(rows):
    events = [(pod, [{"id": "1", "timestamp": ms(t), "message": line} for t, line in own]) for pod, own in by_pod(rows)]
    return "".join(json.dumps({"logStream": pod, "logEvents": own}) for pod, own in events)


def insights(t, pod, line):
    fields = {"@timestamp": f"{t:%Y-%m-%d %H:%M:%S}.000", "@message": line, "@logStream": pod, "@ptr": f"Cm{ms(t)}"}
    return [{"field": name, "value": value} for name, value in fields.items()]


def log_analytics(rows):
    return {"tables": [{"columns": [{"name": name} for name in ("TimeGenerated", "Message", "PodName")], "rows": rows}]}


def attributes(fields):
    return [{"key": name, "value": {"stringValue": value}} for name, value in fields.items()]


def otlp(rows, body=lambda line: {"body": {"stringValue": line}}):
    def resource(pod, own):
        records = [{"timeUnixNano": "0", "observedTimeUnixNano": f"{ms(t)}000000", **body(line)} for t, line in own]
        labels = attributes({"service.name": "scheduler", "k8s.pod.name": pod})
        return {"resource": {"attributes": labels}, "scopeLogs": [{"scope": {"name": "files"}, "logRecords": records}]}

    return {"resourceLogs": [resource(pod, own) for pod, own in by_pod(rows)]}


COLLECTORS = {
    "journalctl in French": each_line("déc. {t:%d %H:%M:%S} {pod} k3s[7]: {line}"),
    "journalctl in Japanese": each_line("{local.month:2}月 {local:%d %H:%M:%S} {pod} k3s[7]: {line}"),
    "journalctl in Finnish": each_line("joulu {t:%d %H:%M:%S} {pod} k3s[7]: {line}"),
    "journalctl -o short-full": each_line("{local:%a %Y-%m-%d %H:%M:%S} JST {pod} k3s[7]: {line}"),
    "journalctl -o short-iso": each_line("{local:%Y-%m-%dT%H:%M:%S%z} {pod} k3s[7]: {line}"),
    "journalctl -o short-unix": each_line("{t:%s}.000000 {pod} k3s[7]: {line}"),
    "journalctl -o short-monotonic": each_line("[  {n}.123456] {pod} k3s[7]: {line}"),
    "journalctl -o verbose": each_line("{t:%a %F %T.%f} UTC [s=1;i={n}]\n    MESSAGE={line}\n    _HOSTNAME={pod}\n    _PID=7"),
    "journalctl -o export": each_line("__CURSOR=s=1;i={n}\n__REALTIME_TIMESTAMP={ms}000\nMESSAGE={line}\n_HOSTNAME={pod}\n"),
    "journalctl -o json-pretty": each_record(journal, indent="\t", separators=(",", " : ")),
    "journalctl -o json-sse": lambda rows: "".join(f"data: {json.dumps(journal(*row))}\n\n" for row in rows),
    "journalctl with colours": each_record(lambda t, pod, line: journal(t, pod, [*f"\x1b[0m{line}".encode()])),
    "RFC 3164": each_line("<30>{t:%b %d %H:%M:%S} {pod} scheduler: {line}"),
    "RFC 5424": each_line("<30>1 {iso} {pod} scheduler 7 - - {line}"),
    "grep -n of a journal": each_line("{n}:{t:%b %d %H:%M:%S} {pod} k3s[7]: {line}"),
    "grep -rn": each_line("./{pod}/scheduler.log:{n}:{line}"),
    "grep -rn -C": each_line("{pod}-1-a/scheduler.log-{n}-{line}"),
    "grep -r": each_line("eks/{pod}-1-a/messages:{line}"),
    "a copy of a web page": each_line("{pod} {local:%m/%d/%Y %I:%M:%S %p}{line}"),
    "ts -i": each_line("Mon +0.{n}s {pod} {line}"),
    "grep -r of pods": each_line("/var/log/pods/kube-system_{pod}_0a1b/scheduler/0.log:{iso} stderr F {line}"),
    "cat -n": each_line("   {n}\t[pod/{pod}/scheduler] {line}"),
    "tail": sections("==> {}.log <=="),
    "kubectl cluster-info dump": sections("==== START logs for container scheduler of pod kube-system/{} ===="),
    "stern": each_line("\x1b[32m{pod}\x1b[0m \x1b[33mscheduler\x1b[0m {t:%m-%d %H:%M:%S} {line}\r"),
    "stern -o json": each_record(lambda _, pod, line: {"message": line, "nodeName": "n", "podName": pod, "containerName": "c"}),
    "fluentd": lambda rows: "".join(f"{iso(t)}\tkube.{pod}\t{json.dumps({'log': line})}\n" for t, pod, line in rows),
    "aws logs tail": each_line("{t:%Y-%m-%dT%H:%M:%S.%f}+00:00 {pod} {line}"),
    "aws --output text": each_line("EVENTS\t{ms}{ms}{n}\t{ms}\t{pod}\t{line}\t{ms}"),
    "aws --query --output text": each_line("{pod}\t{line}"),
    "aws --query": document(lambda t, pod, line: [ms(t), pod, line]),
    "aws": document(cloudwatch, lambda events: {"events": events, "searchedLogStreams": []}, indent=4),
    "aws, cut off": lambda rows: document(cloudwatch, lambda events: {"events": events})(rows)[:-40],
    "Logs Insights": document(insights, lambda results: {"results": results, "status": "Complete"}),
    "Firehose": firehose,
    "AKS": lambda rows: "".join("{ " + json.dumps(aks(*row))[1:].replace("/", "\\/") + "\r\n" for row in rows),
    "Event Hubs": document(aks, lambda records: {"records": records}, indent=None),
    "Log Analytics": document(lambda t, pod, line: [iso(t), line, pod], log_analytics),
    "Log Analytics as CSV": table(["TimeGenerated [UTC]", "log_s", "pod_s"], lambda t, pod, line: [f"{t:%D, %r}", line, pod]),
    "gcloud": lambda rows: yaml.safe_dump_all([google(*row) for row in reversed(rows)], explicit_start=True),
    "gcloud --format json": document(google),
    "logcli": each_line('{local:%Y-%m-%dT%H:%M:%S}+09:00 {{level="info", replica="{pod}"}}   {line}'),
    "logcli -o jsonl": each_record(lambda t, pod, line: {"labels": {"pod": pod}, "line": line, "timestamp": iso(t)}),
    "Loki": loki,
    "Grafana as JSON": document(lambda t, pod, line: {"line": line, "timestamp": f"{ms(t)}000000", "fields": {"pod": pod}}),
    "Grafana as CSV": table(["labels", "Time", "Line"], lambda t, pod, line: [json.dumps({"pod": pod}), ms(t), line]),
    "Datadog": document(
        lambda t, pod, line: {"attributes": {"message": line, "tags": ["env:a", f"pod_name:{pod}"], "timestamp": iso(t)}},
        lambda data: {"data": data},
    ),
    "Datadog as CSV": table(["Date", "Host", "Service", "Content"], lambda t, pod, line: [iso(t), pod, "scheduler", line]),
    "Splunk": each_record(lambda t, pod, line: {"preview": False, "result": {"_raw": line, "_time": iso(t), "host": pod}}),
    "Elasticsearch": document(
        lambda t, pod, line: {"_id": ms(t), "_source": {"message": line, "kubernetes": {"pod": {"name": pod}}}},
        lambda hits: {"took": 3, "hits": {"hits": hits}},
    ),
    "Kibana": table(
        ["@timestamp", "message", "host.name"], lambda t, pod, line: [f"{t:%b %d, %Y @ %H:%M:%S}.000", line, pod], ";"
    ),
    "OpenTelemetry": lambda rows: json.dumps(otlp(rows), indent=1),
    "OpenTelemetry's file exporter": each_record(lambda *row: otlp([row])),
    "unknown fields": each_record(lambda _, pod, line: {"host": pod, "payload": line}),
}
