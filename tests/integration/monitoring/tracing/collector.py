"""An OTLP collector that decodes with the official definitions: collector.py DIRECTORY.

It writes its port to DIRECTORY/port, and a line of JSON for each span to DIRECTORY/spans. While DIRECTORY/hang exists,
it does not answer. If DIRECTORY/busy exists, it deletes that file and answers with status 503. While DIRECTORY/reject
exists, it reports one span of each request as rejected.
"""

import json
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.common.v1.common_pb2 import KeyValue

directory = Path(sys.argv[1])


def texts(attributes: Iterable[KeyValue]) -> dict[str, str]:
    return {each.key: each.value.string_value for each in attributes}


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass

    def store(self, body: bytes) -> None:
        request = ExportTraceServiceRequest.FromString(body)
        request.DiscardUnknownFields()
        assert request.SerializeToString() == body and self.headers["Content-Type"] == "application/x-protobuf"
        [resource] = request.resource_spans
        with (directory / "spans").open("a") as out:
            for span in resource.scope_spans[0].spans:
                print(json.dumps({
                    "path": self.path, "authorization": self.headers["Authorization"], "name": span.name,
                    "trace": span.trace_id.hex(), "id": span.span_id.hex(), "parent": span.parent_span_id.hex(),
                    "kind": span.SpanKind.Name(span.kind), "code": span.status.StatusCode.Name(span.status.code),
                    "start": span.start_time_unix_nano // 1000, "end": span.end_time_unix_nano // 1000,
                    **texts(resource.resource.attributes), **texts(span.attributes)}), file=out, flush=True)

    def do_POST(self) -> None:  # noqa: N802
        body = self.rfile.read(int(self.headers["Content-Length"]))
        while (directory / "hang").exists():
            (directory / "hanging").touch()
            time.sleep(0.1)
        busy = (directory / "busy").exists()
        if busy:
            (directory / "busy").unlink()
        else:
            self.store(body)
        with suppress(OSError):
            self.send_response(503 if busy else 200)
            self.end_headers()
            if (directory / "reject").exists():
                partial = {"rejected_spans": 1, "error_message": "over the quota" + "." * 2000}
                self.wfile.write(ExportTraceServiceResponse(partial_success=partial).SerializeToString())


server = HTTPServer(("127.0.0.1", 0), Handler)
(directory / "port").write_text(str(server.server_port))
server.serve_forever()
