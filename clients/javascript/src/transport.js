// Requests to gateways, repeated until one of them answers.
import { clearTimeout, monotonicMs, setTimeout } from "./clock.js";
import { Entrance } from "./entrance.js";
import { Aborted, Mixed, Refused, Unknown } from "./errors.js";
import { FAILING, Gateways, SILENT, WORKING } from "./gateways.js";
import { dropConnections, lookupOptions } from "./lookup.js";
import { SlowStart } from "./slow-start.js";
import { traceHeaders } from "./tracing.js";
import { encode, hex } from "./values.js";

const PROTOCOL = { "Assent-Protocol": "7", "User-Agent": "assent-nodejs" };
const SILENCE_MS = 25_000; // a gateway answers, or tells a watch its position, within ten seconds
const BODY_LENGTH_MAX = 64 << 20; // beyond it a gateway hangs up before its refusal can be read
const PROBE_MS = 2000;
const PATIENCE_MS_MIN = 500; // However short its branch timeout is, a block waits this long for a response.
const URGENT_PAUSE_MS = 100;
const OUTAGE_MS = 5000; // A block may hold locks, so it waits only this long for a cluster that cannot commit.
const REPORT_MS = 2000;
/** After this time, the package can roll a branch back by itself. */
const ROLLBACK_MS = 1000;
const FAILURES = ["aborted", "refused", "unknown", "mixed"];

// These errors occur before a request is sent. Other TLS errors, such as a corrupt record, can occur after it.
const NOT_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;
const BAD_CERTIFICATE = /CERT|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$|^INVALID_(CA|PURPOSE)$|^HOSTNAME_MISMATCH$/;
const BAD_HANDSHAKE = /^ERR_SSL_.*(VERSION|PACKET_LENGTH_TOO_LONG|HANDSHAKE_FAILURE|UNSUPPORTED_PROTOCOL|UNKNOWN_CA)/;

/**
 * @typedef {object} Delivery The terms of a request, and the record of its copies.
 * @property {boolean} possible Whether a gateway may act on the request.
 * @property {boolean} [repeated] Whether that was so before the last copy.
 * @property {number} [waitedMs] This much of the timeout has passed before the call.
 * @property {number} [withinMs] A block's branch timeout. For that long, the request is urgent: it leaves a silent
 *   gateway early, and makes only short pauses.
 */

/**
 * Yields the milliseconds that are left, with growing random pauses in between.
 * @param {number} ms @param {number} urgentUntil The pauses stay short until monotonicMs() reaches this value.
 */
export async function* attempts(ms, urgentUntil = 0) {
  const end = monotonicMs() + ms;
  for (let pause = 10; ms > 0; pause = Math.min(2 * pause, monotonicMs() < urgentUntil ? URGENT_PAUSE_MS : 1000)) {
    yield ms;
    await new Promise((resolve) => setTimeout(resolve, Math.random() * pause));
    ms = end - monotonicMs();
  }
}

/** The pauses that gateways or their proxies have asked one request to make, with Retry-After. */
class Holds {
  /** @type {Map<string, number>} */ #until = new Map();

  /** @param {string} url @param {Response} response */
  note(url, response) {
    const value = response.headers.get("Retry-After") ?? "";
    const ms = /^[\d.]*$/.test(value) ? 1000 * Number(value) : Date.parse(value) - Date.now();
    if (ms > 0) this.#until.set(url, monotonicMs() + ms);
    return response;
  }

  /** @param {string[]} urls @param {number} ms */
  noteAll(urls, ms) {
    for (const url of urls) this.#until.set(url, monotonicMs() + ms);
  }

  /** @param {string} url */
  has(url) {
    return monotonicMs() < (this.#until.get(url) ?? 0);
  }
}

/** @param {unknown} value */
function escape(value) {
  if (value instanceof Uint8Array) return hex(value).replace(/../g, "%$&");
  if (typeof value === "object") throw new TypeError("cannot send an object; convert it to a string or a Uint8Array");
  return encodeURIComponent(`${encode(value)}`);
}

/** @param {string} path @param {object} parameters */
export function withQuery(path, parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== null);
  return `${path}?${given.map(([name, value]) => `${name}=${escape(value)}`).join("&")}`;
}

/** @param {string} text */
function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * Parses a response. One that is not a gateway's, such as a proxy's page, is a failure with the reason HTTP.
 * @param {Response} response
 */
async function answerOf(response, aboutId = false) {
  const json = parsed(await response.text());
  const ok = response.status === 200;
  const message = `status ${response.status}`;
  if (json instanceof Object) {
    if (response.status === 400 && json.reason === "INVALID" && !response.headers.has("Assent-Protocol")) {
      const advice = "the gateway is older than this package; upgrade all gateways before the packages";
      return { ...json, reason: "OUTDATED_GATEWAY", message: advice };
    }
    if (!ok && FAILURES.includes(json.status) && json.reason) return { message, ...json };
    if (aboutId ? ok && json.status === "committed" && json.txid : ok || "found" in json) return json;
  }
  return { reason: "HTTP", message: `${message}, and the response is not a gateway's`, repeatable: isPassing(response.status) };
}

/** @param {string} url @param {any} error */
function brokenBy(url, error) {
  const reason = isTlsFailure(error) ? "TLS" : "CONNECTION";
  const openSslReason = error.cause?.library && error.cause.reason;
  const message = `${url}: ${openSslReason || error.cause?.message || error.message}`;
  return { reason, message, repeatable: reason === "CONNECTION" };
}

/** @param {any} error */
function isTlsFailure(error) {
  return BAD_CERTIFICATE.test(error.cause?.code) || BAD_HANDSHAKE.test(error.cause?.code);
}

/** @param {any} error */
function mayHaveArrived(error) {
  const { code } = error.cause ?? {};
  // Node.js adds the options of the connection only to a reset that interrupts the TLS handshake.
  const isInHandshake = code === "ECONNRESET" && "localAddress" in error.cause;
  return !isTlsFailure(error) && !NOT_CONNECTED.test(code) && !isInHandshake;
}

/** @param {number} status */
function isPassing(status) {
  return status >= 500 || status === 408 || status === 429;
}

/** @param {number} withinMs A block's branch timeout. */
function patienceFor(withinMs) {
  return Math.max(withinMs / 4, PATIENCE_MS_MIN);
}

/**
 * Whether a queue that was too long for one attempt can be expected to drain within the call's timeout.
 * @param {{sustained: boolean, retry_after: number}} refusal @param {number} leftMs
 */
function isWorthRepeating(refusal, leftMs) {
  return !refusal.sustained && 2000 * refusal.retry_after < leftMs;
}

/**
 * @template T
 * @param {number} ms @param {AbortController} request is aborted after that time @param {Promise<T>} promise
 */
function within(ms, request, promise) {
  const timer = setTimeout(() => request.abort(new Error("the gateway did not respond in time")), ms);
  return promise.finally(() => clearTimeout(timer));
}

export class Transport {
  /** @param {string[]} urls @param {string | undefined} token @param {number} timeoutMs */
  constructor(urls, token, timeoutMs) {
    if (urls.length === 0 || !urls.every((url) => /^https?:\/\//.test(url)) || !(timeoutMs > 0)) {
      throw new TypeError("a client needs URLs that begin with http:// or https:// and a timeout greater than 0");
    }
    if (urls.some((url) => url.includes("@"))) throw new TypeError("a URL must not contain credentials; pass { token }");
    this.urls = [...new Set(urls.map((url) => url.replace(/\/$/, "")))];
    this.gateways = new Gateways(this.urls, (url) => this.#probe(url));
    this.timeoutMs = timeoutMs;
    this.entrance = new Entrance();
    this.start = new SlowStart(timeoutMs / 3);
    /** @type {Record<string, string>} */
    this.headers = { "Content-Type": "application/json", ...PROTOCOL };
    if (token) this.headers.Authorization = `Bearer ${token.trim()}`;
  }

  /**
   * The idle connections to a gateway that has not responded would probably not respond either.
   * @param {string} url
   */
  #avoid(url) {
    this.gateways.note(url, SILENT);
    dropConnections(url);
  }

  /** @param {string} url */
  #probe(url) {
    const request = new AbortController();
    const init = { ...lookupOptions(url), headers: this.headers, signal: request.signal };
    const read = fetch(`${url}/readyz`, init).then((response) => {
      this.gateways.note(url, isPassing(response.status) ? FAILING : WORKING);
      return response.text();
    });
    within(PROBE_MS, request, read).catch(() => {});
  }

  /**
   * A broken connection counts as 503.
   * @param {string} url @param {string} path @param {RequestInit} init
   * @param {number} ms The gateway's timeout, or Infinity if the path takes none. @param {number} patienceMs
   * @returns {Promise<{status: number, json: any, sent: boolean, response?: Response}>}
   */
  #exchange(url, path, init, ms, patienceMs) {
    const request = new AbortController();
    const timeout = ms < Infinity && { "Assent-Timeout": `${Math.ceil(ms)}ms` };
    const headers = { ...this.headers, ...init.headers, ...timeout };
    const answer = fetch(url + path, { ...init, ...lookupOptions(url), headers, signal: request.signal })
      .then(async (response) => {
        const json = await answerOf(response, path.startsWith("/v1/txn/"));
        this.gateways.note(url, WORKING);
        return { status: response.status, json, sent: true, response };
      })
      .catch((error) => {
        this.#avoid(url);
        return { status: 503, json: brokenBy(url, error), sent: mayHaveArrived(error) };
      });
    return within(Math.min(ms + 1000, patienceMs), request, answer); // The gateway's own timeout names the cause.
  }

  /**
   * The answer, also that a key or an outcome was not found.
   * @param {string} method @param {string} path @param {string} [body] @param {string} [id]
   * @param {Delivery} [delivery] @param {Record<string, string>} [headers]
   */
  async call(method, path, body, id, delivery = { possible: false }, headers = {}) {
    let failure;
    const tried = new Set();
    const holds = new Holds();
    const decides = ["PUT", "DELETE"].includes(method);
    const first = monotonicMs();
    const timeoutMs = this.timeoutMs - (delivery.waitedMs ?? 0);
    const { withinMs = 0 } = delivery;
    for await (const left of attempts(timeoutMs, first + withinMs)) {
      const [url] = this.gateways.choose(holds);
      if (!url) continue;
      const isUrgent = monotonicMs() < first + withinMs;
      const repeated = (delivery.repeated = delivery.possible && decides);
      const ms = Math.min(left, this.timeoutMs / 3, 299_000);
      // An error at the target of a redirect would hide that the request was sent.
      /** @type {RequestInit} */ const init = { method, body, headers, redirect: decides ? "manual" : "follow" };
      if (repeated && method === "PUT") headers["Idempotency-Age"] = `${Math.ceil(monotonicMs() - first)}`;
      const patienceMs = isUrgent ? patienceFor(withinMs) : Infinity;
      const { status, json, sent, response } = await this.#exchange(url, path, init, ms, patienceMs);
      if (response && (!isUrgent || status === 429 || json.retry_after)) holds.note(url, response);
      delivery.possible ||= sent;
      tried.add(url);
      if (!json.reason || (method === "GET" && json.reason === "NOT_FOUND")) return json;
      // If another call decided the id before the only copy of this request, the request can have no effect.
      if (!repeated && ["ID_REUSED", "ROLLED_BACK"].includes(json.reason)) delivery.possible = false;
      if (json.status === "aborted") throw new Aborted(json, json.closed && { cause: json });
      if (json.status === "mixed") throw new Mixed(json);
      if (json.reason === "TLS" && !repeated && tried.size === this.urls.length) throw new Refused({ ...json, id });
      failure = json;
      if (json.reason === "FORGOTTEN") break;
      const isOutage = json.reason === "UNREACHABLE" && monotonicMs() - first >= OUTAGE_MS;
      if (isOutage && withinMs > 0 && method === "POST") throw new Refused(json);
      if (json.status === "refused" && json.retry_after && !repeated) {
        delivery.possible = false;
        if (!isWorthRepeating(json, first + timeoutMs - monotonicMs())) break;
        holds.noteAll(this.urls, 1000 * json.retry_after);
        continue;
      }
      const mayBeForwarded = json.reason === "HTTP" && (status === 200 || (decides && !repeated));
      if (!response) continue;
      if (isPassing(status) || mayBeForwarded) this.gateways.note(url, FAILING);
      else if (repeated && json.reason !== "ID_REUSED") break; // an earlier copy may have committed
      else throw new Refused(json);
    }
    if (failure?.retry_after && !delivery.possible) throw new Refused(failure, { cause: failure });
    throw new Unknown({ ...failure, id });
  }

  /**
   * Gives each gateway one short try.
   * @param {string} method @param {string} path @param {number} withinMs
   */
  callOnce(method, path, withinMs) {
    const ms = Math.min(this.timeoutMs, OUTAGE_MS);
    const urls = this.gateways.choose(new Holds());
    const answers = urls.map((url) => this.#exchange(url, path, { method }, ms, patienceFor(withinMs)));
    return Promise.any(answers.map((answer) => answer.then(({ json }) => (json.reason ? Promise.reject(json) : json))));
  }

  /**
   * Tries once to report a block that has run for long. It resolves to nothing after a failure.
   * @param {object} report @returns {Promise<{token: string, pause_ms: number, deadlock?: string} | undefined>}
   */
  async report(report) {
    const [url] = this.gateways.choose(new Holds());
    const init = { method: "POST", body: JSON.stringify(report) };
    const { status, json, response } = await this.#exchange(url, "/v1/blocks", init, Infinity, REPORT_MS);
    if (response && isPassing(status)) this.gateways.note(url, FAILING);
    return json.reason ? undefined : json;
  }

  /**
   * Makes one attempt to have a prepared branch rolled back by its participant, and resolves to whether it was.
   * @param {string} branch
   */
  async rollBack(branch) {
    const [url] = this.gateways.choose(new Holds());
    const { json } = await this.#exchange(url, `/v1/prepared/${branch}`, { method: "DELETE" }, ROLLBACK_MS, Infinity);
    return json.status === "rolled_back";
  }

  /**
   * Sends the first commit of a generated id, which can wait or be refused here.
   * @param {string} id @param {string[]} ops @param {string} body @param {string} preference
   */
  commitNew(id, ops, body, preference) {
    return this.start.run((waitedMs) =>
      this.entrance.pass(id, ops, preference, () =>
        this.callId("PUT", id, body, { possible: false, waitedMs }, preference, "assent-generated-id"),
      ),
    );
  }

  /**
   * @param {string} method @param {string} id @param {string} [body]
   * @param {Delivery} [delivery] @param {string[]} preferences Elements of the Prefer header, which may be empty.
   */
  callId(method, id, body, delivery, ...preferences) {
    if (typeof id !== "string") throw new TypeError("the id must be a string");
    if (body !== undefined && body.length > BODY_LENGTH_MAX) {
      const message = `the transaction is too large (${body.length} characters); split it`;
      throw new Refused({ reason: "TOO_LARGE", message, id });
    }
    const headers = traceHeaders();
    if (preferences.some(Boolean)) headers.Prefer = [this.headers.Prefer, ...preferences].filter(Boolean).join(", ");
    return this.call(method, `/v1/txn/${encodeURIComponent(id)}`, body, id, delivery, headers);
  }

  /**
   * Aborts the id unless it has an outcome. The answer is a commit only if that had this body.
   * @param {string} id @param {string | undefined} body @param {number} first The monotonicMs() of the commit request.
   */
  settle(id, body, first) {
    const headers = { "Idempotency-Age": `${Math.ceil(monotonicMs() - first)}` };
    return this.call("DELETE", `/v1/txn/${encodeURIComponent(id)}?settle=true`, body, id, undefined, headers);
  }

  /**
   * Rejects if the operations cannot commit now.
   * @param {string[]} ops as JSON texts @param {number} withinMs
   */
  preflight(ops, withinMs) {
    return this.call("POST", "/v1/preflight", `{"ops":[${ops.join()}]}`, undefined, { possible: false, withinMs });
  }

  /**
   * Waits for the databases to confirm a commit. It rejects only with Mixed.
   * @param {string} id @param {number} withinMs @param {number} first The monotonicMs() of the commit request.
   */
  async confirm(id, withinMs, first) {
    try {
      for await (const left of attempts(first + this.timeoutMs - monotonicMs(), first + withinMs)) {
        const delivery = { possible: false, withinMs, waitedMs: this.timeoutMs - left };
        const answer = await this.callId("GET", id, undefined, delivery);
        if (answer.databases !== "unconfirmed") return answer.status === "committed";
      }
    } catch (error) {
      if (error instanceof Mixed) throw error;
    }
    return false;
  }

  /** @param {object} parameters */
  async *pages(parameters) {
    for (let path = withQuery("/v1/keys", parameters); path; ) {
      const page = await this.call("GET", path);
      yield page;
      path = page.next;
    }
  }

  /**
   * The data of server-sent events, until the connection ends.
   * @param {string} url @param {string} path @param {AbortController} request @param {Holds} holds
   */
  async *#stream(url, path, request, holds) {
    const init = { headers: this.headers, signal: request.signal };
    const response = holds.note(url, await within(SILENCE_MS, request, fetch(url + path, init)));
    if (!response.ok || response.body === null) {
      throw new (isPassing(response.status) ? Unknown : Refused)(await answerOf(response));
    }
    const reader = response.body.getReader();
    const decoder = new TextDecoder();
    for (let begun = ""; ; ) {
      const { done, value } = await within(SILENCE_MS, request, reader.read());
      if (done) return;
      const lines = decoder.decode(value, { stream: true }).split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() ?? "";
      for (const line of lines) if (line.startsWith("data: ")) yield JSON.parse(line.slice(6));
    }
  }

  /**
   * Goes on from stream to stream, until there was none for the timeout.
   * @param {{since?: string, signal?: AbortSignal}} options and the keys
   */
  async *events({ since, signal, ...keys }) {
    let failure = { reason: "CONNECTION", message: "the stream ended", repeatable: true };
    const tried = new Set();
    const holds = new Holds();
    for (let tries = attempts(this.timeoutMs); !(await tries.next()).done; ) {
      if (signal?.aborted) return;
      const [url] = this.gateways.choose(holds);
      if (!url) continue;
      tried.add(url);
      const path = withQuery("/v1/watch", { ...keys, since });
      const request = new AbortController();
      const abort = () => request.abort();
      signal?.addEventListener("abort", abort);
      try {
        for await (const event of this.#stream(url, path, request, holds)) {
          if ("reason" in event) throw new Refused(event);
          since = event.timestamp;
          tries = attempts(this.timeoutMs);
          tried.clear();
          yield event;
        }
        this.gateways.note(url, FAILING);
      } catch (error) {
        if (signal?.aborted) return;
        if (error instanceof Refused) throw error;
        if (error instanceof Unknown) this.gateways.note(url, FAILING);
        else this.#avoid(url);
        failure = brokenBy(url, error);
        if (failure.reason === "TLS" && tried.size === this.urls.length) throw new Refused(failure);
      } finally {
        signal?.removeEventListener("abort", abort);
        abort();
      }
    }
    throw new Unknown(failure);
  }
}
