"""A trace links a file's line to the account it changed, and a completion to ESR's confirmation."""

import subprocess
import sys
import threading
from collections import defaultdict
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from shared.messaging.tracing.tracer import TRACER
from tests.e2e import story
from tests.e2e.trusts import (
    open_folder,
    write_settings,
)

VPD = "999"


class Collector(ThreadingHTTPServer):
    """Receives spans over OTLP, as Jaeger and Tempo do."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), OtlpHandler)
        self.traces: dict[bytes, list[Span]] = defaultdict(list)


class OtlpHandler(BaseHTTPRequestHandler):
    server: Collector

    def do_POST(self) -> None:
        request = ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["Content-Length"])))
        for resource in request.resource_spans:
            for scope in resource.scope_spans:
                for span in scope.spans:
                    self.server.traces[span.trace_id].append(span)
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        """Suppress the request log."""


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[Collector]:
    with Collector() as server:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


async def test_traces_link_line_to_account_and_completion_to_confirmation(collector: Collector, tmp_path: Path) -> None:
    TRACER.start("test", 1.0)
    # The second file changes Fern only through lines without her person ID, so no line can be this trace's root.
    indirect_trace_id = bytes.fromhex(TRACER.for_person(VPD, "feed", 20260303_00000002, "9000001").split("-")[1])
    try:
        async with open_folder(write_settings(tmp_path, {VPD: {}})) as bridge:
            for name, content in story.files(VPD):
                story.put(tmp_path, VPD, name, content)
                await bridge.until_idle()
    finally:
        TRACER.stop()

    traces = collector.traces.values()
    span_names = [{span.name for span in trace} for trace in traces]
    assert any({"person.upsert", "people.EmployeeChanged", "lms ensure_account"} <= names for names in span_names)
    achieved = {"competency_element.upsert", "competency.CompetenceAchieved", "lms deliver certification"}
    assert any(achieved <= names for names in span_names)
    completed = {"completion.upsert", "competency.CertificationCompleted", "outbound.CompletionSent"}
    assert any(completed | {"confirmations.CompletionConfirmed"} <= names for names in span_names)
    assert any(completed | {"confirmations.CompletionRejected"} <= names for names in span_names)
    assert indirect_trace_id in collector.traces
    for trace_id, spans in collector.traces.items():
        roots = {span.span_id for span in spans if not span.parent_span_id}
        (parent,) = {span.parent_span_id for span in spans if span.parent_span_id}
        assert roots == (set() if trace_id == indirect_trace_id else {parent}), [span.name for span in spans]
    attribute_values = {value.value.string_value for trace in traces for span in trace for value in span.attributes}
    assert not attribute_values & {"Sampleton", "Mockford", "Fern", "9000001", "QQ123456A", "19900115"}


def test_opentelemetry_is_not_imported_when_tracing_is_off() -> None:
    code = "import sys, services.people.main; sys.exit('opentelemetry.sdk' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
