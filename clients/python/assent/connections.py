"""Connections to gateways. They avoid the parts of http.client that take more time than the gateway's commit."""

import re
import select
import socket
from http.client import HTTPConnection, HTTPMessage, HTTPResponse, HTTPSConnection
from typing import Any

PLAIN_SUCCESS = re.compile(rb"HTTP/1\.1 200 OK\r\n(?:Content-Length: (\d{1,9})\r\n|Connection: keep-alive\r\n"
                           rb"|(?!Connection|Content-Length|Transfer-Encoding|Retry-After)[\w-]+:[^\r\n]*\r\n)*\r\n",
                           re.I)


class Response(HTTPResponse):
    def begin(self) -> None:
        """Skips the headers of a success, unless one besides the length matters."""
        head = PLAIN_SUCCESS.match(self.fp.peek(1))
        if head is None or head[1] is None:
            return super().begin()
        self.fp.read(head.end())
        self.version, self.status, self.reason = 11, 200, "OK"
        self.headers = self.msg = HTTPMessage()
        self.length, self.chunked, self.will_close = int(head[1]), False, False


class PlainConnection(HTTPConnection):
    response_class = Response
    body = b""

    def endheaders(self, message_body: Any = None, *, encode_chunked: bool = False) -> None:
        """Sends the body together with the headers, so that the gateway wakes up once."""
        self.body = message_body or b""
        super().endheaders()

    def send(self, data: Any) -> None:
        body, self.body = self.body, b""
        super().send(data + body)


class TlsConnection(PlainConnection, HTTPSConnection):
    pass


class UnixConnection(PlainConnection):
    def __init__(self, path: str) -> None:
        super().__init__("localhost")
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def has_ended(idle: socket.socket) -> bool:
    """Gateways close connections that are not used."""
    if not hasattr(select, "poll"):
        return bool(select.select([idle], [], [], 0)[0])
    poll = select.poll()
    poll.register(idle, select.POLLIN)
    return bool(poll.poll(0))
