// Stops the statements of a cancelled block. A rollback would wait behind them, and the block would keep its locks.

const ATTEMPTS = 4;
const PAUSE_MS = 10;
const PAUSES = 25;
/** A server that takes longer to cancel a statement, or to roll back afterwards, loses its connection. */
const PATIENCE_MS = 2000;
const PG_QUERY_CANCELED = "57014";
const ER_QUERY_INTERRUPTED = 1317;

/**
 * Rejects as soon as the signal is aborted. The work itself continues.
 * @template T
 * @param {AbortSignal | undefined} signal @param {() => Promise<T>} work @returns {Promise<T>}
 */
export function unlessAborted(signal, work) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    if (signal?.aborted) return abort();
    signal?.addEventListener("abort", abort);
    work()
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener("abort", abort));
  });
}

/**
 * Returns a signal that follows both. Call `unlink` afterwards. Node.js 18 has no AbortSignal.any().
 * @param {AbortSignal | undefined} first @param {AbortSignal | undefined} second It must not be aborted yet.
 * @returns {{signal?: AbortSignal, unlink?: () => void}}
 */
export function eitherSignal(first, second) {
  if (!first || !second || first.aborted) return { signal: first ?? second };
  const controller = new AbortController();
  const abort = () => controller.abort((first.aborted ? first : second).reason);
  for (const each of [first, second]) each.addEventListener("abort", abort);
  return { signal: controller.signal, unlink: () => first.removeEventListener("abort", abort) };
}

/**
 * Sends PostgreSQL's cancel request, and resolves when the server has acted on it.
 * @param {any} client
 */
export function cancelInPostgresql(client) {
  const side = new client.connection.constructor();
  const { remoteAddress = client.host } = client.connection.stream;
  return new Promise((resolve) => {
    side.on("error", resolve).on("end", resolve);
    side.on("connect", () => side.cancel(client.processID, client.secretKey));
    if (client.host.startsWith("/")) side.connect(`${client.host}/.s.PGSQL.${client.port}`);
    else side.connect(client.port, remoteAddress);
    side.stream.setTimeout?.(PATIENCE_MS, () => side.stream.destroy());
    side.stream.resume?.();
  });
}

/**
 * The pool may have no free connection, so this opens one.
 * @param {any} connection One of mysql2 with callbacks.
 */
export function cancelInMysql(connection) {
  const Connection = "release" in connection ? Object.getPrototypeOf(connection.constructor) : connection.constructor;
  // The password is not enumerable.
  const config = Object.create(
    Object.getPrototypeOf(connection.config),
    Object.getOwnPropertyDescriptors(connection.config),
  );
  if (config.stream && typeof config.stream !== "function") return Promise.resolve();
  const side = new Connection({ config });
  return new Promise((resolve) => {
    side.on("error", resolve);
    side.query(`KILL QUERY ${Number(connection.threadId)}`, () => resolve(side.end(() => {})));
  });
}

/**
 * Changes the error of a cancelled statement before the driver reports it. Returns a function that ends this.
 * @param {any} client @param {object} properties
 */
export function rewordInPostgresql(client, properties) {
  const reword = (/** @type {any} */ error) => error.code === PG_QUERY_CANCELED && Object.assign(error, properties);
  client.connection?.prependListener("errorMessage", reword);
  return () => void client.connection?.off("errorMessage", reword);
}

/**
 * Does the same for the running command of mysql2.
 * @param {any} connection @param {object} properties
 */
export function rewordInMysql({ _command: command }, properties) {
  const reword = (/** @type {any} */ error) =>
    error?.errno === ER_QUERY_INTERRUPTED ? Object.assign(error, properties) : error;
  const report = command?.onResult;
  if (report) command.onResult = (/** @type {unknown[]} */ ...[error, ...rest]) => report(reword(error), ...rest);
  return () => {};
}

/**
 * Resolves to false, and breaks the connection, if the server does not complete a step in time.
 * @param {import("./drivers.js").Session} session @param {() => unknown} step @returns {Promise<boolean>}
 */
export function unlessSilent({ sever }, step) {
  return new Promise((resolve) => {
    const timer = setTimeout(() => (resolve(false), sever?.()), PATIENCE_MS);
    const end = () => (resolve(true), clearTimeout(timer));
    (async () => step())().then(end, end);
  });
}

/**
 * Closes the connection if that is the only way to free it, as it is with an open cursor. It also does so if a
 * cancellation is still on its way, and could hit a later block. Resolves to whether the connection is still open.
 * @param {import("./drivers.js").Session} session
 */
export async function interrupt(session) {
  const { isBusy, cancel, sever } = session;
  for (let attempt = 0; attempt < ATTEMPTS && isBusy?.(); attempt++) {
    if (!(await unlessSilent(session, () => cancel?.()))) return false;
    for (let pause = 0; pause < PAUSES && isBusy(); pause++) await new Promise((done) => setTimeout(done, PAUSE_MS));
  }
  if (!isBusy?.()) return true;
  sever?.();
  return false;
}
