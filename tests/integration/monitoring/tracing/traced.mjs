// traced.mjs URL TRACE SPAN LABEL: commits in that span, under the id javascript.
import assert from "node:assert";
import process from "node:process";
import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { Client } from "./javascript/src/index.js";

const [url, traceId, spanId, label] = process.argv.slice(2);
const client = new Client(url, { combine: false });
assert.throws(() => client.txn().label("\x1b"), TypeError);
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
await context.with(trace.setSpanContext(context.active(), { traceId, spanId, traceFlags: 1 }), async () => {
  await client.txn().label(label).put("a", "1").commit("javascript");
});
