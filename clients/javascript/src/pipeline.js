// Sends the package's own statements on a client of node-postgres so that the next statement need not wait for them.
//
// They use the extended protocol, in which the server skips all messages from an error until the next Sync. No Sync is
// sent until a transaction is known to be open, so the driver's next statement cannot run if BEGIN fails. The driver
// sends no further one before it has an answer, and the error closes the connection first.

/** @typedef {{last: string, count: number, resolve: () => void, reject: (error: unknown) => void}} Request */

const ANSWERS = ["parseComplete", "bindComplete", "commandComplete", "readyForQuery"];

/** @type {WeakMap<object, Request[]>} The unanswered requests of each client. */
const pipelines = new WeakMap();

/**
 * Whether the driver's transaction status is older than a statement that was posted.
 * @param {object} client
 */
export function hasPosted(client) {
  return pipelines.has(client);
}

/**
 * In its own pipeline mode, the driver would send a second statement after the Sync of the first.
 * @param {any} client @returns {boolean}
 */
export function canPost(client) {
  return Boolean(client.connection?.stream?.writable && client.readyForQuery && client._queryable && !client.pipeline);
}

/**
 * Hides the answers to posted statements from the driver, until it has completed a statement of its own.
 * @param {any} client @returns {Request[]}
 */
function intercept(client) {
  const wire = client.connection;
  const { emit } = wire;
  /** @type {Request[]} */ const requests = [];
  let hasFailed = false;
  wire.emit = (/** @type {string} */ event, /** @type {unknown[]} */ ...args) => {
    const [request] = requests;
    const isLoss = event === "error" || event === "end";
    if (hasFailed && !isLoss) return true;
    if (request && (isLoss || event === "errorMessage")) {
      hasFailed = true;
      wire.stream.destroy();
      for (const { reject } of requests.splice(0)) reject(args[0] ?? new Error("the connection was lost"));
      return emit.call(wire, isLoss ? event : "error", ...args);
    }
    if (request && ANSWERS.includes(event)) {
      if (event === request.last && --request.count === 0) requests.shift()?.resolve();
      return true;
    }
    if (event === "readyForQuery") {
      wire.emit = emit;
      pipelines.delete(client);
    }
    return emit.call(wire, event, ...args);
  };
  pipelines.set(client, requests);
  return requests;
}

/**
 * Resolves when the server has run the statements. If one fails, the client is closed, and its queries get the error.
 * @param {any} client @param {string[]} statements They must return no rows.
 * @param {boolean} isInTransaction A Sync is then safe, and starts the server's timeout for idle transactions.
 * @returns {Promise<void>}
 */
export function post(client, statements, isInTransaction) {
  const wire = client.connection;
  const requests = pipelines.get(client) ?? intercept(client);
  wire.stream.cork?.();
  for (const text of statements) {
    wire.parse({ text });
    wire.bind({});
    wire.execute({});
  }
  if (isInTransaction) wire.sync();
  else wire.flush();
  wire.stream.uncork?.();
  const [last, count] = isInTransaction ? ["readyForQuery", 1] : ["commandComplete", statements.length];
  return new Promise((resolve, reject) => requests.push({ last, count, resolve, reject }));
}
