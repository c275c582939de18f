"""traced.py URL TRACE SPAN LABEL: commits in that span, under the ids python, asyncio and django."""

import asyncio
import sys
from contextlib import suppress

from django.conf import settings
from opentelemetry import trace

import assent
import assent.django

url, trace_id, span_id, label = sys.argv[1:]
client = assent.Client(url, combine=False)
settings.configure()


async def commit() -> None:
    async with assent.AsyncClient(url) as db:
        await db.txn().label(label).put("a", "1").commit("asyncio")


with suppress(ValueError):
    client.txn().label("\x1b")
    sys.exit("a bad label was accepted")
context = trace.SpanContext(int(trace_id, 16), int(span_id, 16), False, trace.TraceFlags(1))
with trace.use_span(trace.NonRecordingSpan(context)):
    client.txn().label(label).put("a", "1").commit("python")
    asyncio.run(commit())
    with assent.django.atomic(client, id="django", label=label) as txn:
        txn.put("a", "1")
