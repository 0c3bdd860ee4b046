"""Reads the errors of reconciles from the log of an operator. handler_runs.py does so for kopf.

- controller-runtime logs "Reconciler error" whenever a reconcile returns an error or recovers from a panic, and it gives each
  reconcile a logger with the field `reconcileID` (pkg/internal/controller/controller.go).
- The Java Operator SDK logs each exception of a reconcile with its `ExecutionScope` (EventProcessor.java).
- kube-rs logs nothing itself. The operator prints the results of `Controller::run`, whose texts are the library's, or it logs
  in its error policy, which runs in the span "reconciling object" (kube-runtime, controller/mod.rs).
"""

import re
from collections.abc import Collection
from math import inf

from kubeproof.conformance.operators.harness.record import ReconcileError
from kubeproof.conformance.operators.harness.timeline.log_fields import COLOUR, ERROR_KEYS, KlogJoiner, read_fields

RETURNED = "Reconciler error"
TERMINAL = "terminal error: "
ERROR_LEVEL = re.compile(r'E\d{4} |(\S+\s+){0,2}(ERROR|error|ERR)\s|.*\blevel"?[=:] ?"?(?i:error)\b')
WARNING_LEVEL = re.compile(r'(\S+\s+){0,2}WARN\s|.*\blevel"?[=:] ?"?(?i:warn)\b')
FAILURE_WORD = re.compile(r"\b(?i:fail|err)|Fail|Err")

JAVA_FAILURE = re.compile(
    r"(rror during event processing|Exhausted retries for scope) ExecutionScope\{ resource id: "
    r"ResourceID\{name='(?P<name>[^']*)', namespace='(?P<namespace>[^']*)'\}[^}]*\}"
    r'(?P<final>\.?(?:$|")|.*last attempt)?'
)
JAVA_EXCEPTION = re.compile(r"[\w$]+(\.[\w$]+)+(: .*)?")
JAVA_CONTROLLER = re.compile(r"ReconcilerExecutor-([\w.-]+)-\d+")
JAVA_FIRST_DELAY_S = 2.0
JAVA_MULTIPLIER = 1.5
JAVA_RETRIES = 5
"""The defaults of GradualRetry."""

RUST_REFERENCE = r"(?P<kind>\w+)\.[\w.-]*/(?P<object>[\w.-]+)"
"""The object is NAME or NAME.NAMESPACE."""
RUST_FAILURE = re.compile(rf"reconciler for object {RUST_REFERENCE} failed")
RUST_SPAN = re.compile(rf'object\.ref"?[=:] ?"?{RUST_REFERENCE}')
RUST_RESULT = re.compile(
    r'(?:ReconcilerFailed\((?P<error>.*), |\()ObjectRef \{ dyntype: .*?, name: "(?P<name>[^"]+)", '
    r'namespace: (?:Some\("(?P<namespace>[^"]+)"\)|None)'
)
"""A result as `{:?}` prints it. That of a success is a pair of the object and an Action."""


class ErrorReader:
    """Collects the errors in the output of an operator, line by line."""

    def __init__(self) -> None:
        self.errors: list[ReconcileError] = []
        self._klog = KlogJoiner()
        self._is_exception_next = False

    def read(self, line: str, step: int, position: int, time_s: float) -> None:
        """Take a line that was printed after so many writes."""
        line = self._klog.join(COLOUR.sub("", line))
        if self._is_exception_next and JAVA_EXCEPTION.fullmatch(line):
            self.errors[-1] = self.errors[-1]._replace(text=line)
        self._is_exception_next = False
        blank = ReconcileError(step, position, time_s, "", "", "", "")
        if RETURNED in line or ("reconcileID" in line and ERROR_LEVEL.match(line)):
            self.errors.append(_read_controller_runtime(line, blank))
        elif failure := JAVA_FAILURE.search(line):
            self._read_java(failure, blank)
        elif "ObjectRef" in line or "object.ref" in line or "reconciler for object" in line:
            self._read_rust(line, blank)

    def note_reconcile(self, names: Collection[str], step: int) -> None:
        """Forget this step's errors of kube-rs for objects that are reconciled again. One that fails again logs a new error."""
        self.errors = [
            error for error in self.errors if not (error.is_silent_until_retry and error.name in names and error.step == step)
        ]

    def _read_java(self, failure: re.Match[str], blank: ReconcileError) -> None:
        controller = JAVA_CONTROLLER.search(failure.string)
        namespace = "" if failure["namespace"] == "null" else failure["namespace"]
        error = blank._replace(controller=controller[1] if controller else "", namespace=namespace, name=failure["name"])
        earlier = [other for other in self.errors if (other.step, other.subject) == (error.step, error.subject)]
        # The second attempt often follows an event, and not a delay. A series longer than the default has its own backoff.
        retries = len(earlier[1:JAVA_RETRIES])
        delay_s = JAVA_FIRST_DELAY_S * JAVA_MULTIPLIER**retries if failure["final"] is None else inf
        self.errors.append(error._replace(text=earlier[-1].text if earlier else "it throws an exception", delay_s=delay_s))
        self._is_exception_next = True

    def _read_rust(self, line: str, blank: ReconcileError) -> None:
        fields = read_fields(line)
        message = fields.get("message", line) if line.startswith("{") else line.rpartition("}: ")[2]
        error = blank._replace(delay_s=inf, is_silent_until_retry=True)
        if result := RUST_RESULT.search(message):
            if result["error"] is not None:
                self.errors.append(error._replace(namespace=result["namespace"] or "", name=result["name"], text=result["error"]))
            elif "Action {" in message:
                self.note_reconcile([result["name"]], blank.step)
            return
        text = ": ".join(filter(None, (message, fields.get("error") if line.startswith("{") else "")))
        is_error = ERROR_LEVEL.match(line) or (WARNING_LEVEL.match(line) and FAILURE_WORD.search(text))
        if reference := RUST_FAILURE.search(line):
            text = line[reference.start() :].partition('"')[0]
        elif not (is_error and (reference := RUST_SPAN.search(line))):
            return
        name, dot, namespace = reference["object"].rpartition(".")
        self.errors.append(error._replace(namespace=namespace if dot else "", name=name or namespace, text=text))


def _read_controller_runtime(line: str, blank: ReconcileError) -> ReconcileError:
    fields = read_fields(line)
    text = next((fields[key] for key in ERROR_KEYS if fields.get(key)), " ".join(line.partition("{")[0].split()[1:]))
    return blank._replace(
        controller=fields.get("controller", ""),
        namespace=fields.get("namespace", ""),
        name=fields.get("name", ""),
        text=text,
        is_returned=RETURNED in line,
        delay_s=inf if TERMINAL in text else None,
    )
