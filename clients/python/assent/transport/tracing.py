"""The label and the trace context that accompany a commit."""

import re
import sys
from urllib.parse import quote

LABEL_BYTES_MAX = 64
_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")


def label_preference(label: str) -> str:
    """Returns the label as an element of the Prefer header."""
    if _CONTROLS.search(label) or len(label.encode()) > LABEL_BYTES_MAX:
        raise ValueError(f"a label must have at most {LABEL_BYTES_MAX} bytes of UTF-8 without control characters")
    return "assent-label=" + quote(label, safe="")


def trace_headers() -> dict[str, str]:
    """Returns the header for the current span. An application that has a span has imported OpenTelemetry."""
    current_span = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    if current_span is None or not (span := current_span().get_span_context()).is_valid:
        return {}
    return {"traceparent": f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"}
