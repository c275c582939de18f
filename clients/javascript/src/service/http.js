// Serves a Service through node:http, or through a framework that is built on it, such as Express.
// @ts-ignore The package is checked without Node's type declarations.
import { Buffer } from "node:buffer";
import { MAX_BODY_BYTES, response } from "./calls.js";

const BODY_CONSUMED =
  "a body parser has consumed the request, so its signature cannot be verified; " +
  "register the handler before express.json() and other body parsers";

/**
 * Resolves with the body, or with its beginning as soon as that is too large. The excess is discarded.
 * Resolves with null if the client disconnects.
 * @param {any} request @returns {Promise<Uint8Array | null>}
 */
function readBody(request) {
  return new Promise((resolve) => {
    /** @type {Uint8Array[]} */ const chunks = [];
    let length = 0;
    request.on("data", (/** @type {Uint8Array} */ chunk) => {
      if (length > MAX_BODY_BYTES) return;
      chunks.push(chunk);
      length += chunk.length;
      if (length > MAX_BODY_BYTES) resolve(Buffer.concat(chunks));
    });
    request.on("end", () => resolve(Buffer.concat(chunks)));
    request.on("error", () => resolve(null));
  });
}

/**
 * Implements Service.handler.
 * @param {Pick<import("./index.js").Service<object>, "handle">} service @param {(error: Error) => void} onError
 * @param {any} request An IncomingMessage. @param {any} outgoing Its ServerResponse.
 */
export async function serve(service, onError, request, outgoing) {
  const consumed = request.readableDidRead || request.readableEnded;
  let answer;
  // express.raw() leaves the bytes unchanged in request.body.
  if (consumed && !(request.body instanceof Uint8Array)) {
    onError(new Error(BODY_CONSUMED));
    answer = response(500, BODY_CONSUMED);
  } else {
    const body = consumed ? request.body : await readBody(request);
    if (body === null) return;
    answer = await service.handle(request.method, request.headers, body);
  }
  // A timeout middleware may have responded in the meantime.
  if (outgoing.headersSent) return;
  outgoing.writeHead(answer.status, { ...answer.headers, "content-length": Buffer.byteLength(answer.body) });
  outgoing.end(answer.body);
}
