"""Exports spans by OTLP with OpenTelemetry's SDK. Imported only when tracing is enabled."""

import os
import time
from collections.abc import Mapping

import requests
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import ReadableSpan
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.id_generator import RandomIdGenerator
from opentelemetry.trace import SpanContext, TraceFlags

from shared.network.http_client import find_proxy
from shared.network.tls import ca_bundle_path

_SAMPLED = TraceFlags(TraceFlags.SAMPLED)


class Spans:
    """Exports a service's spans in background batches, configured by ``OTEL_EXPORTER_OTLP_...``."""

    def __init__(self, service: str) -> None:
        self._resource = Resource.create({"service.name": f"esrbridge-{service}"})
        self._processor = BatchSpanProcessor(_create_exporter())
        self._ids = RandomIdGenerator()

    def record(
        self, name: str, traceparent: str, started_ns: int, attributes: Mapping[str, str | int], *, first: bool
    ) -> None:
        """Record a span that ends now. ``first`` marks the root span, whose id all others can derive."""
        _, trace, root, _ = traceparent.split("-")
        root_context = SpanContext(int(trace, 16), int(root, 16), is_remote=not first, trace_flags=_SAMPLED)
        child_context = SpanContext(
            root_context.trace_id, self._ids.generate_span_id(), is_remote=False, trace_flags=_SAMPLED
        )
        self._processor.on_end(
            ReadableSpan(
                name,
                context=root_context if first else child_context,
                parent=None if first else root_context,
                resource=self._resource,
                attributes=attributes,
                start_time=started_ns,
                end_time=time.time_ns(),
            )
        )

    def close(self) -> None:
        """Flush pending spans and shut down the exporter."""
        self._processor.shutdown()  # type: ignore[no-untyped-call]


def _create_exporter() -> OTLPSpanExporter:
    """Create an exporter that uses the same proxy rules and trusted CAs as other external clients."""
    session = requests.Session()
    session.trust_env = False  # otherwise REQUESTS_CA_BUNDLE would override the CA bundle
    if proxy := find_proxy(_read_otlp_setting("ENDPOINT") or "http://localhost"):
        session.proxies = {"all": proxy}
    authorities = _read_otlp_setting("CERTIFICATE") or str(ca_bundle_path())
    return OTLPSpanExporter(certificate_file=authorities, session=session)


def _read_otlp_setting(name: str) -> str | None:
    return os.environ.get(f"OTEL_EXPORTER_OTLP_TRACES_{name}") or os.environ.get(f"OTEL_EXPORTER_OTLP_{name}")
