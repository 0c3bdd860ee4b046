"""The last error of a program is found behind its stack trace."""

import pytest

from kubeproof.conformance.operators.harness.sandbox.last_error import find_last_error

GO_PANIC = "panic: nil map\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:7 +0x1d\nexit status 2"
ZAP = """2026-01-01T00:00:00Z\tERROR\tsetup\tFailed to start\t{"error": "no namespace"}
main.(*Manager).Start.func1
\t/src/main.go:170
runtime.main
\t/go/src/runtime/proc.go:290"""
ZAP_JSON = '{"level":"error","msg":"Failed to start","error":"no namespace","stacktrace":"main.main\\n\\t/src/main.go:170"}'
PYTHON = """Traceback (most recent call last):
  File "a.py", line 1, in <module>
KeyError: 'a'
During handling of the above exception, another exception occurred:
Traceback (most recent call last):
  File "a.py", line 3, in <module>
    read()
client.Denied: (403)
HTTP response headers: {}"""
JAVA = """Exception in thread "main" io.OperatorException: cannot start
\tat io.Operator.start(Operator.java:1)
Caused by: java.io.IOException: cannot list
\t... 3 more
Caused by: java.net.ConnectException: refused
\tat io.Client.list(Client.java:2)
\t... 5 more"""
RUST_PANIC = """thread 'main' (17) panicked at src/main.rs:2:5:
no config
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace"""
ANYHOW = (
    "Error: cannot start\nCaused by:\n    0: cannot list\n    1: refused\nStack backtrace:\n   0: main\n      at src/main.rs:2"
)


@pytest.mark.parametrize(
    ("output", "error"),
    [
        (GO_PANIC, "panic: nil map"),
        (ZAP, '2026-01-01T00:00:00Z ERROR setup Failed to start {"error": "no namespace"}'),
        (ZAP_JSON, "Failed to start: no namespace"),
        (PYTHON, "client.Denied: (403)"),
        (JAVA, 'Exception in thread "main" io.OperatorException: cannot start ... Caused by: java.net.ConnectException: refused'),
        (RUST_PANIC, "thread 'main' (17) panicked at src/main.rs:2:5: no config"),
        (ANYHOW, "Error: cannot start ... Caused by: refused"),
        ("E0101 00:00:00.0 1 a.go:1] no lease\nwaiting\nshutting down", "E0101 00:00:00.0 1 a.go:1] no lease ... shutting down"),
        ("unknown flag", "unknown flag"),
    ],
)
def test_the_last_error(output, error):
    assert find_last_error(["starting", *output.splitlines()]) == error
