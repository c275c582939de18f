// Stops the statements of a cancelled block. A rollback would wait behind them, and the block would keep its locks.

const ATTEMPTS = 4;
const PAUSE_MS = 10;
const PAUSES = 25;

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
    side.stream.setTimeout?.(PAUSES * PAUSE_MS * ATTEMPTS, () => side.stream.destroy());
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
 * Closes the connection if that is the only way to free it, as it is with an open cursor.
 * @param {import("./drivers.js").Session} session
 */
export async function interrupt({ isBusy, cancel, sever }) {
  for (let attempt = 0; attempt < ATTEMPTS && isBusy?.(); attempt++) {
    await (async () => cancel?.())().catch(() => {});
    for (let pause = 0; pause < PAUSES && isBusy(); pause++) await new Promise((done) => setTimeout(done, PAUSE_MS));
  }
  if (isBusy?.()) sever?.();
}
