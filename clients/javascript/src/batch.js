// Sends several statements to MySQL without waiting for each. The server skips those after the first error.
import * as rules from "./rules.js";

/** @typedef {import("./dialects.js").Query} Query */
/** @typedef {(statements: string[]) => Promise<unknown[]>} Batch It resolves to the result of each statement. */

const MULTI_STATEMENTS = 1 << 16;
const COM_SET_OPTION = 27;
const OPTION_ON = Uint8Array.of(3, 0, 0, 0, COM_SET_OPTION, 0, 0);
const OPTION_OFF = Uint8Array.of(3, 0, 0, 0, COM_SET_OPTION, 1, 0);

/** @type {WeakSet<object>} The connections on which the server has taken a batch for one malformed statement. */
const refusing = new WeakSet();

/** @param {Query} query @returns {Batch} */
export function inTurn(query) {
  return async (statements) => {
    const results = [];
    for (const statement of statements) results.push(await query(statement));
    return results;
  };
}

/** @param {Query} query One of MariaDB, which returns a single result for all statements. @returns {Batch} */
export function asCompound(query) {
  return async (all) => [await query(all.length > 1 ? `BEGIN NOT ATOMIC ${all.join("; ")}; END` : all[0])];
}

/** @param {object} connection @param {Query} query @param {Query} send It allows several statements. @returns {Batch} */
function joined(connection, query, send) {
  return async (statements) => {
    if (statements.length === 1) return [await query(statements[0])];
    return send(statements.join("; ")).catch((error) => {
      if (!rules.BATCH_REFUSALS.includes(error.errno)) throw error;
      refusing.add(connection);
      return inTurn(query)(statements);
    });
  };
}

/**
 * One write turns several statements on, runs them, and turns them off for the application's SQL. The driver sees
 * neither the two commands nor their responses.
 * @param {any} connection An idle one of mysql2. @param {Query} query @param {string} sql
 * @param {import("./databases.js").Database} database
 */
async function throughSwitch(connection, query, sql, database) {
  const { stream, handlePacket } = connection;
  const { promise: isOff, resolve, reject } = /** @type {any} */ (Promise).withResolvers();
  const lose = () => reject(new Error("the connection has not turned several statements off"));
  /** @type {boolean | undefined} */ let isOn;
  stream.cork();
  stream.write(OPTION_ON);
  const result = query(sql);
  const command = connection._command;
  stream.write(OPTION_OFF);
  stream.uncork();
  stream.once("close", lose);
  connection.handlePacket = (/** @type {any} */ packet) => {
    if (packet && isOn === undefined) return void (isOn = !packet.isError());
    if (!packet || connection._command === command) return handlePacket.call(connection, packet);
    delete connection.handlePacket;
    stream.off("close", lose);
    return isOn && packet.isError() ? lose() : resolve();
  };
  // A wrapper of query() that delays the statement would mix the responses up.
  if (!command) stream.destroy(new Error("a wrapper of mysql2 has delayed a statement; set multipleStatements"));
  isOff.catch((/** @type {Error} */ error) => stream.destroy(error));
  const [own, off] = await Promise.allSettled([result, isOff]);
  database.passesPipelines ||= off.status === "fulfilled";
  if (own.status === "rejected") throw own.reason;
  if (off.status === "rejected") throw off.reason;
  return own.value;
}

/**
 * The switch costs the server two commands, which only distance makes worthwhile.
 * @param {any} connection One of mysql2. @param {Query} query @param {import("./databases.js").Database} database
 * @returns {Batch | undefined}
 */
export function mysql2Batch(connection, query, database) {
  if (refusing.has(connection)) return undefined;
  if (connection.config?.clientFlags & MULTI_STATEMENTS) return joined(connection, query, query);
  const isIdle = () => "_command" in connection && !connection._command && connection.stream?.writable;
  const canSwitch = typeof connection.handlePacket === "function" && !Object.hasOwn(connection, "handlePacket");
  const isWanted = database.isDistant && database.passesPipelines !== false;
  if (!isWanted || !canSwitch || connection.config?.compress || !isIdle()) return undefined;
  const batch = joined(connection, query, (sql) => throughSwitch(connection, query, sql, database));
  return (statements) => (isIdle() ? batch : inTurn(query))(statements);
}

/**
 * Without the option, this driver pipelines its commands, and the server runs each one even after an error. The branch
 * therefore ends only when the statements before have succeeded. Its prepare fails unless it has ended.
 * @param {any} connection One of the driver mariadb. @param {Query} query @returns {Batch}
 */
export function mariadbBatch(connection, query) {
  const isAllowed = BigInt(connection.info?.clientCapabilities ?? 0) & BigInt(MULTI_STATEMENTS);
  if (isAllowed && !refusing.has(connection)) return joined(connection, query, query);
  return async (statements) => {
    const end = Math.max(0, statements.findIndex((each) => each.startsWith("XA END")));
    const results = [];
    for (const group of [statements.slice(0, end), statements.slice(end)]) {
      for (const each of await Promise.allSettled(group.map(query))) {
        if (each.status === "rejected") throw each.reason;
        results.push(each.value);
      }
    }
    return results;
  };
}
