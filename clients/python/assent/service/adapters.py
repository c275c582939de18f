"""Serves a Service through WSGI or ASGI. Both applications respond on every path."""

from functools import partial
from http import HTTPStatus
from typing import Any, Awaitable, Callable, Mapping, MutableMapping

from ..transport.threads import Threads
from .calls import MAX_BODY_BYTES
from .core import Service

Message = MutableMapping[str, Any]


class WsgiApp:
    """A WSGI application for a service."""

    def __init__(self, service: Service) -> None:
        self._service = service

    def __call__(self, environ: Mapping[str, Any],
                 start_response: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
        headers = {name[5:].replace("_", "-"): value for name, value in environ.items() if name.startswith("HTTP_")}
        response = self._service.handle(environ["REQUEST_METHOD"], headers, read_wsgi_body(environ))
        start_response(f"{response.status} {HTTPStatus(response.status).phrase}", response.headers)
        return [response.body]


def read_wsgi_body(environ: Mapping[str, Any]) -> bytes:
    """Reads at most one byte more than a call may have."""
    try:
        length = int(environ.get("CONTENT_LENGTH", ""))
    except ValueError:
        # Without a length, reading would block unless the server marks the end of the body.
        length = MAX_BODY_BYTES + 1 if environ.get("wsgi.input_terminated") else 0
    length = min(length, MAX_BODY_BYTES + 1)
    body = bytearray()
    while len(body) < length and (chunk := environ["wsgi.input"].read(length - len(body))):
        body += chunk
    return bytes(body)


class AsgiApp:
    """An ASGI 3 application for a service. The service's functions run in up to 64 threads of its own."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._threads = Threads()

    async def __call__(self, scope: Message, receive: Callable[[], Awaitable[Message]],
                       send: Callable[[Message], Awaitable[None]]) -> None:
        if scope["type"] == "lifespan":
            for phase in ("startup", "shutdown"):
                await receive()
                await send({"type": f"lifespan.{phase}.complete"})
            return
        if scope["type"] != "http":
            raise ValueError(f"a service handles only HTTP, not {scope['type']}")
        body, more = bytearray(), True
        while more and len(body) <= MAX_BODY_BYTES:
            message = await receive()
            if message["type"] == "http.disconnect":
                return
            body += message.get("body", b"")
            more = message.get("more_body", False)
        headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in scope["headers"]}
        response = await self._threads.call(partial(self._service.handle, scope["method"], headers, bytes(body)))
        await send({"type": "http.response.start", "status": response.status,
                    "headers": [(name.encode(), value.encode()) for name, value in response.headers]})
        await send({"type": "http.response.body", "body": response.body})
