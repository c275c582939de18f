// Verifies the signature of a call, as the Standard Webhooks specification describes.
// @ts-ignore The package is checked without Node's type declarations.
import { Buffer, isUtf8 } from "node:buffer";
// @ts-ignore
import { createHmac, timingSafeEqual } from "node:crypto";
// @ts-ignore
import { readFileSync } from "node:fs";

/** @typedef {Record<string, string | string[] | undefined>} Headers The names are in lower case. */

const HEADERS = ["webhook-id", "webhook-timestamp", "webhook-signature"];
const TOLERANCE_SECONDS = 300;

/**
 * Returns the secrets in a file, which has one on each line. Throws if it cannot be read, or is not in UTF-8.
 * @param {string | URL} path @returns {string[]}
 */
export function readSecrets(path) {
  const bytes = readFileSync(path);
  if (!isUtf8(bytes)) throw new TypeError(`${path} is not in UTF-8; convert it with 'iconv -f ENCODING -t UTF-8'`);
  return splitSecrets(bytes.toString());
}

/**
 * Ignores comments and quotes. In JavaScript, white space includes the byte order mark.
 * @param {string} lines @returns {string[]}
 */
export function splitSecrets(lines) {
  return lines.replace(/#.*|["']/g, " ").match(/\S+/g) ?? [];
}

/**
 * Throws a TypeError if the secret is malformed. The message does not contain the secret.
 * @param {string} secret @returns {Uint8Array}
 */
export function keyOf(secret) {
  const base64 = /^whsec_([A-Za-z0-9+/]{32,86})={0,2}$/.exec(String(secret).trim())?.[1];
  if (base64 === undefined || base64.length % 4 === 1) {
    throw new TypeError("a secret must be whsec_ followed by the base64 of 24 to 64 bytes");
  }
  return Buffer.from(base64, "base64");
}

/**
 * @param {Uint8Array[]} keys @param {Headers} headers @param {Uint8Array} body
 * @param {number} now The time in Unix seconds.
 */
export function isAuthentic(keys, headers, body, now) {
  const [id, timestamp, signatures] = HEADERS.map((name) => String(headers[name] ?? ""));
  if (!/^\d{1,15}$/.test(timestamp) || Math.abs(now - Number(timestamp)) > TOLERANCE_SECONDS) return false;
  const received = signatures.split(" ").map((signature) => Buffer.from(signature));
  return keys.some((key) => {
    const digest = createHmac("sha256", key).update(`${id}.${timestamp}.`).update(body).digest("base64");
    const expected = Buffer.from(`v1,${digest}`);
    return received.some((signature) => signature.length === expected.length && timingSafeEqual(signature, expected));
  });
}
