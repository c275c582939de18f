"""Requests to gateways, repeated until one of them answers."""

import json
import math
import os
import random
import select
import socket
import ssl
import time
from collections import defaultdict
from contextlib import closing, suppress
from email.utils import mktime_tz, parsedate_tz
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, Callable, ClassVar, Generator, Iterator, Sequence
from urllib.parse import quote, urlencode, urlsplit

from .entrance import Entrance
from ..errors import Aborted, Mixed, Refused, Unknown
from .gateways import Gateways, Health
from ..values import Json, as_bytes

PROTOCOL = {"Assent-Protocol": "7", "User-Agent": "assent-python"}
SILENCE_SECONDS = 25.0  # a gateway answers, or tells a watch its position, within ten
BRIEF_SECONDS = 3.0  # A healthy cluster answers in this time, even on a busy machine.
PROBE_SECONDS = 2.0
REPORT_PATH, REPORT_SECONDS = "/v1/blocks", 2.0
ROLLBACK_SECONDS = 1.0  # After this time, the package can roll the branch back by itself.
PATIENCE_SECONDS_MIN = 0.5  # However short its branch timeout is, a block waits this long for a response.
URGENT_PAUSE_SECONDS = 0.1
OUTAGE_SECONDS = 5.0  # A block may hold locks, so it waits only this long for a cluster that cannot commit.
BODY_BYTES_MAX = 64 << 20  # beyond it a gateway hangs up before its refusal can be read


class UnixConnection(HTTPConnection):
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


def base_path(url: str) -> str:
    """Returns the sub-path under which a proxy serves the gateway, or an empty string."""
    return "" if url.startswith("unix:") else urlsplit(url).path.rstrip("/")


def given(**members: Any) -> Json:
    return {name: value for name, value in members.items() if value is not None}


def with_query(path: str, **parameters: Any) -> str:
    """Left to itself, urlencode() would send the str() of a bytearray as the key."""
    return path + "?" + urlencode({name: value if name in ("since", "timestamp") else as_bytes(value)
                                   for name, value in given(**parameters).items()})


def back_off(urgent_until: float = -math.inf) -> Iterator[float]:
    """Yields random pauses in seconds, without end. Their upper limit doubles from 10 ms to one second.

    They stay short until time.monotonic() reaches `urgent_until`.
    """
    limit = 0.01
    while True:
        yield random.uniform(0, limit)
        limit = min(2 * limit, URGENT_PAUSE_SECONDS if time.monotonic() < urgent_until else 1.0)


def attempts(seconds: float, urgent_until: float = -math.inf) -> Iterator[float]:
    """Yields the seconds that are left, with growing random pauses in between."""
    end, pauses = time.monotonic() + seconds, back_off(urgent_until)
    while seconds > 0:
        yield seconds
        time.sleep(next(pauses))
        seconds = end - time.monotonic()


class Delivery:
    """Whether a gateway may act on a request. It stays accurate if an exception interrupts the request."""

    is_possible = False


class Holds:
    """The pauses that gateways or their proxies have asked one request to make, with Retry-After."""

    def __init__(self) -> None:
        self._until: dict[str, float] = {}

    def note(self, url: str, response: HTTPResponse) -> None:
        value = response.getheader("Retry-After", "").strip()
        with suppress(ValueError, OverflowError):
            if value.isdigit():
                self._until[url] = time.monotonic() + float(value)
            elif date := parsedate_tz(value):
                self._until[url] = time.monotonic() + mktime_tz(date) - time.time()

    def note_all(self, urls: Sequence[str], seconds: float) -> None:
        self._until = dict.fromkeys(urls, time.monotonic() + seconds)

    def __contains__(self, url: object) -> bool:
        return time.monotonic() < self._until.get(str(url), 0)


def answer_of(response: HTTPResponse, body: bytes, about_id: bool = False) -> Json:
    """Parses a response. One that is not a gateway's, such as a proxy's page, is a failure with the reason HTTP."""
    status = response.status
    with suppress(ValueError):
        match answer := json.loads(body):
            case {"reason": "INVALID"} if status == 400 and "Assent-Protocol" not in response.headers:
                return {**answer, "reason": "OUTDATED_GATEWAY",
                        "message": "the gateway is older than this package; upgrade all gateways before the packages"}
            case {"status": "aborted" | "refused" | "unknown" | "mixed", "reason": str()} if status != 200:
                return {"message": f"status {status}", **answer}
            case {"status": "committed", "txid": str()} if status == 200:
                return dict(answer)
            case dict() if not about_id and (status == 200 or "found" in answer):
                return dict(answer)
    return {"reason": "HTTP", "message": f"status {status}: {body[:200]!r}", "repeatable": is_passing(status)}


def is_tls_refusal(error: BaseException) -> bool:
    """Whether the TLS handshake failed for a reason that a retry does not cure. No request has arrived then."""
    reasons = ("CERTIFICATE", "UNKNOWN_CA", "HANDSHAKE_FAILURE", "PROTOCOL", "WRONG_VERSION_NUMBER")
    return isinstance(error, ssl.SSLError) and any(word in (getattr(error, "reason", None) or "") for word in reasons)


def is_passing(status: int) -> bool:
    return status >= 500 or status in (408, 429)


def is_worth_repeating(refusal: Json, seconds_left: float) -> bool:
    """Whether a queue that was too long for one attempt can be expected to drain within the call's timeout."""
    return not refusal.get("sustained") and 2 * refusal["retry_after"] < seconds_left


def close_all(connections: list[HTTPConnection]) -> None:
    with suppress(IndexError):  # Another thread can take the last one.
        while True:
            connections.pop().close()


class Transport:
    redirect: ClassVar[Callable[[], str] | None] = None
    """During an application's tests, returns the URL that replaces those of all clients."""

    def __init__(self, urls: Sequence[str], token: str | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        if not urls or timeout <= 0:
            raise ValueError("a client needs at least one URL and a timeout greater than 0")
        self.urls = list(dict.fromkeys(urls))
        self.gateways = Gateways(self.urls)
        self.timeout, self.tls = timeout, tls
        self.entrance = Entrance()
        self.headers = given(Authorization=token and f"Bearer {token.strip()}")
        self.headers |= {"Content-Type": "application/json", **PROTOCOL}
        # By process, too: a forked child must not read its parent's answers.
        self.idle: defaultdict[tuple[int, str], list[HTTPConnection]] = defaultdict(list)
        for url in urls:
            self.idle[os.getpid(), url].append(self.connection(url))

    def connection(self, url: str) -> HTTPConnection:
        parts = urlsplit(url)
        if parts.scheme == "unix":
            return UnixConnection(url.removeprefix("unix:"))
        if "@" in parts.netloc:
            raise ValueError("the URL must not contain a user or password; pass token= instead")
        if parts.scheme not in ("http", "https"):
            raise ValueError(f"{url!r} must be http://HOST:PORT[/PATH], https://HOST:PORT[/PATH] or unix:PATH")
        if parts.scheme == "https":
            return HTTPSConnection(parts.netloc, context=self.tls)
        return HTTPConnection(parts.netloc)

    def close(self) -> None:
        for connections in list(self.idle.values()):
            close_all(connections)

    def avoid(self, url: str) -> None:
        """The idle connections to a gateway that has not responded would probably not respond either."""
        self.gateways.note(url, Health.SILENT)
        close_all(self.idle[os.getpid(), url])

    def probe(self, url: str) -> None:
        if Transport.redirect:
            return
        with suppress(OSError, HTTPException), closing(self.connection(url)) as connection:
            connection.timeout = PROBE_SECONDS
            connection.request("GET", base_path(url) + "/readyz", headers=self.headers)
            with connection.getresponse() as response:
                self.gateways.note(url, Health.FAILING if is_passing(response.status) else Health.WORKING)

    def exchange(self, url: str, method: str, path: str, body: bytes | None, seconds: float, patience: float,
                 extra: dict[str, str], deliveries: Sequence[Delivery]) -> tuple[HTTPResponse, bytes]:
        url = Transport.redirect() if Transport.redirect else url
        idle = self.idle[os.getpid(), url]
        try:
            connection = idle.pop()
        except IndexError:
            connection = self.connection(url)
        connection.timeout = min(seconds + 1, patience)  # The gateway's own timeout names the cause.
        try:
            if connection.sock is not None and has_ended(connection.sock):
                connection.close()
            if connection.sock is None:
                connection.connect()
            else:
                connection.sock.settimeout(connection.timeout)
            headers = {**self.headers, **extra}
            if path != REPORT_PATH:  # It takes no timeout.
                headers["Assent-Timeout"] = f"{int(seconds * 1000) + 1}ms"
            for delivery in deliveries:
                delivery.is_possible = True
            connection.request(method, base_path(url) + path, body, headers)
            response = connection.getresponse()
            answer = response, response.read()
        except BaseException:
            connection.close()
            raise
        idle.append(connection)
        return answer

    def call(self, method: str, path: str, body: bytes | None = None, id: str | None = None,
             briefly: bool = False, headers: dict[str, str] | None = None, delivery: Delivery | None = None,
             within: float | None = None, timeout: float | None = None) -> Json:
        """The answer, also that a key or an outcome was not found. With `briefly`, each gateway gets one short try.

        A block gives its branch timeout in `within`. For that long, the request is urgent: it leaves a silent gateway
        early, and makes only short pauses.
        """
        failure: Json = {}
        tls_refused: set[str] = set()
        repeated = False  # Whether an earlier attempt may have reached a gateway.
        holds, delivery = Holds(), delivery or Delivery()
        was_possible = delivery.is_possible
        decides, first = method in ("PUT", "DELETE"), time.monotonic()
        timeout, urgent_until = timeout or self.timeout, first + (within or 0)
        for left in [timeout] * len(self.urls) if briefly else attempts(timeout, urgent_until):
            if (url := self.gateways.choose(holds, self.probe)) is None:
                continue
            age_ms, is_urgent = int((time.monotonic() - first) * 1000) + 1, time.monotonic() < urgent_until
            extra = {"Idempotency-Age": str(age_ms)} if repeated and method == "PUT" else {}
            extra.update(headers or {})
            seconds, copy = min(left, self.timeout / 3, 299), Delivery()
            patience = max(within / 4, PATIENCE_SECONDS_MIN) if within and is_urgent else math.inf
            try:
                response, text = self.exchange(url, method, path, body, seconds, BRIEF_SECONDS if briefly else patience,
                                               extra, [delivery, copy])
            except (OSError, HTTPException) as error:
                failure = {"reason": "CONNECTION", "message": f"{url}: {error}", "repeatable": True}
                self.avoid(url)
                if not is_tls_refusal(error):
                    repeated |= copy.is_possible
                    continue
                failure.update(reason="TLS", repeatable=False)
                tls_refused.add(url)
                if len(tls_refused) < len(self.urls):
                    continue
                if repeated and decides:
                    break
                raise Refused(failure) from error
            status = response.status
            failure = answer_of(response, text, id is not None)
            reason = failure.get("reason")
            self.gateways.note(url, Health.WORKING)
            if reason is None or (reason == "NOT_FOUND" and not decides):
                return failure
            if not is_urgent or status == 429 or "retry_after" in failure:
                holds.note(url, response)
            failure["repeated"] = repeated
            if failure.get("status") == "aborted":
                raise Aborted(failure)
            if failure.get("status") == "mixed":
                raise Mixed(failure)
            is_outage = reason == "UNREACHABLE" and time.monotonic() - first >= OUTAGE_SECONDS
            if reason == "FORGOTTEN" or (is_outage and within and method == "POST"):
                break
            if failure.get("status") == "refused" and "retry_after" in failure and not (repeated and decides):
                if not is_worth_repeating(failure, first + timeout - time.monotonic()):
                    raise Refused(failure)
                delivery.is_possible = repeated or was_possible
                holds.note_all(self.urls, failure["retry_after"])
            elif is_passing(status) or (reason == "HTTP" and (status == 200 or decides and not repeated)):
                self.gateways.note(url, Health.FAILING)
                repeated = True
            elif repeated and decides and reason != "ID_REUSED":
                break  # this copy did nothing, but an earlier one may have committed
            else:
                raise Refused(failure)
        if "retry_after" in failure and not repeated:
            raise Refused(failure)
        if within and not (decides and delivery.is_possible):  # The block can still roll back.
            raise Refused({"reason": failure["reason"], "message": failure["message"], "id": id,
                           "repeatable": failure.get("repeatable")})
        raise Unknown({**failure, "id": id})

    def call_id(self, method: str, id: str, body: bytes | None = None, headers: dict[str, str] | None = None,
                delivery: Delivery | None = None, within: float | None = None, timeout: float | None = None,
                query: str = "") -> Json:
        if not isinstance(id, str):
            raise TypeError("the id must be a str")
        if body is not None and len(body) > BODY_BYTES_MAX:
            raise Refused({"reason": "TOO_LARGE", "id": id,
                           "message": f"the transaction is too large ({len(body)} bytes); split it"})
        path = "/v1/txn/" + quote(id, safe="") + query
        return self.call(method, path, body, id, False, headers, delivery, within, timeout)

    def report(self, body: bytes) -> Json:
        """Makes one attempt to report a running block."""
        return self.call_once("POST", REPORT_PATH, body, REPORT_SECONDS, REPORT_SECONDS)

    def roll_back(self, branch: str) -> bool:
        """Makes one attempt to have a prepared branch rolled back by its participant."""
        with suppress(OSError, HTTPException):
            answer = self.call_once("DELETE", "/v1/prepared/" + branch, None, ROLLBACK_SECONDS, math.inf)
            return answer.get("status") == "rolled_back"
        return False

    def call_once(self, method: str, path: str, body: bytes | None, seconds: float, patience: float) -> Json:
        url = self.gateways.choose((), self.probe) or self.urls[0]
        try:
            response, text = self.exchange(url, method, path, body, seconds, patience, {}, [])
        except (OSError, HTTPException):
            self.gateways.note(url, Health.SILENT)
            raise
        if is_passing(response.status):
            self.gateways.note(url, Health.FAILING)
        return answer_of(response, text)

    def confirm(self, id: str, within: float, first: float) -> bool:
        """Waits for the databases to confirm a commit that was requested at the time `first`. It raises only Mixed."""
        try:
            for left in attempts(first + self.timeout - time.monotonic(), first + within):
                answer = self.call_id("GET", id, within=within, timeout=left)
                if answer.get("databases") != "unconfirmed":
                    return bool(answer["status"] == "committed")
        except (Aborted, Refused, Unknown):
            pass
        return False

    def pages(self, **parameters: Any) -> Iterator[Json]:
        path: str | None = with_query("/v1/keys", **parameters)
        while path is not None:
            page = self.call("GET", path)
            yield page
            path = page.get("next")

    def stream(self, url: str, path: str, holds: Holds) -> Iterator[Json]:
        """The data of server-sent events, until the connection ends."""
        target = Transport.redirect() if Transport.redirect else url
        with closing(self.connection(target)) as connection:
            connection.timeout = SILENCE_SECONDS
            connection.request("GET", base_path(target) + path, headers=self.headers)
            with connection.getresponse() as response:
                if response.status != 200:
                    holds.note(url, response)
                    failure = answer_of(response, response.read())
                    raise Unknown(failure) if is_passing(response.status) else Refused(failure)
                for line in response:
                    if line.startswith(b"data: ") and line.endswith(b"\n"):
                        yield json.loads(line[6:])

    def events(self, since: int | None, **keys: Any) -> Generator[Json, None, None]:
        """Goes on from stream to stream, until there was none for the timeout."""
        tries, why = attempts(self.timeout), "the gateway ended the stream"
        tls_refused: set[str] = set()
        holds = Holds()
        while next(tries, None) is not None:
            if (url := self.gateways.choose(holds, self.probe)) is None:
                continue
            try:
                for event in self.stream(url, with_query("/v1/watch", since=since, **keys), holds):
                    if "reason" in event:
                        raise Refused(event)
                    since, tries = int(event["timestamp"]), attempts(self.timeout)
                    tls_refused.clear()
                    yield event
                self.gateways.note(url, Health.FAILING)
            except Unknown as error:
                why = f"{url}: {error}"
                self.gateways.note(url, Health.FAILING)
            except (OSError, HTTPException) as error:
                why = f"{url}: {error}"
                self.avoid(url)
                if is_tls_refusal(error):
                    tls_refused.add(url)
                if len(tls_refused) == len(self.urls):
                    raise Refused({"reason": "TLS", "message": why}) from error
        raise Unknown({"reason": "CONNECTION", "message": why})
