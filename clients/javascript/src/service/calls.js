// The calls that a service receives, and its responses.
import { firstCopy } from "../copies.js";
import { strictJson, text } from "../values.js";

/**
 * @typedef {object} Call All calls for one reservation differ only in `step`.
 * @property {"prepare" | "commit" | "abort"} step
 * @property {string} id
 * @property {string} service
 * @property {number} created The time at which the transaction began, in Unix seconds.
 * @property {any} payload
 * @property {string} body The JSON text of the call, in which no number has been rounded.
 */
/** @typedef {{status: number, headers: Record<string, string>, body: string}} Response */

export const MAX_BODY_BYTES = 128 * 1024;
const MAX_RESULT_BYTES = 64 * 1024;

class OwnRefusal extends Error {
  name = "Refusal";
}

/** @typedef {OwnRefusal} Refusal */
/** Throw `new Refusal("reason")` in `prepare` to abort the transaction. The application receives the reason. */
export const Refusal = firstCopy("service", OwnRefusal);

/**
 * @param {number} status @param {string} [body] JSON or nothing if the status is 200, and otherwise a line of text.
 * @returns {Response}
 */
export function response(status, body = "") {
  const type = status === 200 ? "application/json" : "text/plain; charset=utf-8";
  return { status, headers: { "content-type": type, ...(status === 405 && { allow: "POST" }) }, body };
}

/**
 * Returns null if the body is not a call as the contract specifies it.
 * @param {Uint8Array} body @returns {Call | null}
 */
export function parseCall(body) {
  try {
    const { step, id, service, created, payload } = JSON.parse(text(body));
    const valid =
      ["prepare", "commit", "abort"].includes(step) &&
      typeof id === "string" &&
      /^[A-Za-z0-9-]{1,64}$/.test(id) &&
      typeof service === "string" &&
      Number.isSafeInteger(created) &&
      created >= 0 &&
      payload !== undefined;
    return valid ? Object.freeze({ step, id, service, created, payload, body: text(body) }) : null;
  } catch {
    return null;
  }
}

/**
 * Returns JSON, or an empty string for undefined. Throws if the value cannot be sent.
 * @param {unknown} value
 */
export function encodeResult(value) {
  const result = value === undefined ? "" : strictJson(value);
  if (new TextEncoder().encode(result).length > MAX_RESULT_BYTES) {
    throw new RangeError(`the result of prepare exceeds ${MAX_RESULT_BYTES} bytes`);
  }
  return result;
}

/**
 * Returns the reason as one line, without the excess that the participant would discard.
 * @param {Refusal} refusal
 */
export function reasonOf(refusal) {
  return refusal.message.replace(/\p{Cc}+/gu, " ").slice(0, 400);
}
