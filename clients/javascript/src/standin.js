// What a block receives for a pool from which it has no connection yet. The first statement takes one.
import { sqlOf } from "./control.js";

const LISTENING = ["on", "once", "off", "addListener", "removeListener"];
const FORMATTING = ["escape", "escapeId", "escapeIdentifier", "escapeLiteral", "format"];
const PG_REQUESTS = ["query"];
const MYSQL_REQUESTS = [...PG_REQUESTS, "execute", "prepare", "ping", "beginTransaction", "commit", "rollback", "changeUser", "reset"];

/** @typedef {(work: (connection: any) => unknown, sql?: string, isCursor?: boolean) => Promise<any>} Use Runs work when the part has begun. */
/**
 * @typedef {object} Template
 * @property {object} prototype @property {string[]} requests @property {any} formatter
 * @property {string[]} [settings] These methods return nothing, and can wait for the connection.
 * @property {boolean} [copies] Whether the driver has read the arguments when a request returns.
 * @property {(use: Use) => object} [members]
 */

/** @param {any} pool @returns {Template} */
export function pgTemplate(pool) {
  const { prototype } = pool.Client;
  return { prototype, requests: PG_REQUESTS, formatter: prototype, settings: ["setTypeParser"] };
}

/** The pool does not show the driver's class. Libraries such as Drizzle would take a plain object for their options. */
class PromisePoolConnection {}

/**
 * The member `connection` has callbacks and streams. The pool's own methods create those before they have a connection.
 * @param {any} pool One of mysql2/promise. @returns {Template}
 */
export function mysqlTemplate(pool) {
  const lend = (/** @type {any} */ own) => ({ query: own.query.bind(own), execute: own.execute.bind(own), release() {}, destroy() {} });
  /** @param {Use} use */
  const members = (use) => {
    const getConnection = (/** @type {(error: unknown, connection?: object) => void} */ callback) =>
      void use(({ connection }) => callback(null, lend(connection))).catch(callback);
    // It has none of the pool's own members, so no statement can reach the pool.
    const { query, execute, escape, escapeId, format } = Object.getPrototypeOf(pool.pool);
    const { config } = pool.pool;
    return { config: config.connectionConfig, connection: { config, getConnection, query, execute, escape, escapeId, format } };
  };
  return { prototype: PromisePoolConnection.prototype, requests: MYSQL_REQUESTS, formatter: pool, copies: true, members };
}

/** @param {any} value @returns {any} */
function copyOf(value) {
  if (Array.isArray(value)) return value.map(copyOf);
  if (value instanceof Date) return new Date(value);
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
  if (value?.constructor !== Object || value.submit) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, copyOf(member)]));
}

/**
 * A cursor or a stream that is submitted after its close would occupy the connection forever.
 * @param {any} cursor
 */
function watchClose(cursor) {
  let isClosed = false;
  const close = cursor?.close?.bind(cursor);
  if (close) cursor.close = (/** @type {unknown[]} */ ...args) => ((isClosed = true), close(...args));
  return () => isClosed || Boolean(cursor?.destroyed);
}

/**
 * @param {Template} template @param {(sql?: string) => Promise<{handle: any}>} enter Begins the part, once.
 * @param {import("./guard.js").Guard} guard @returns {any}
 */
export function standIn(template, enter, guard) {
  /** @type {any} */ let connection;
  /** @type {Promise<any> | undefined} */ let entered;
  let waiting = 0;
  /** @type {[string, unknown[]][]} */ const listeners = [];
  /** @type {Use} */
  function use(work, sql, isCursor) {
    if (!guard.open) return Promise.reject(guard.forbidLate());
    entered ??= enter(sql);
    waiting++;
    const answer = isCursor ? undefined : guard.expect();
    if (answer) entered.then(answer, answer); // The connection counts the statement from then on.
    const sent = entered.then(({ handle }) => {
      for (const [name, args] of listeners.splice(0)) handle[name](...args);
      if (--waiting === 0) connection = handle; // From now on, no statement can overtake another.
      return { result: work(handle) };
    });
    guard.unsent.push(sent);
    return sent.then(({ result }) => result);
  }
  /** @param {string} name @param {any[]} args */
  function request(name, ...args) {
    if (connection) return connection[name](...args);
    const [submittable, callback] = [args[0]?.submit ? args[0] : undefined, args.at(-1)];
    const [kept, isClosed] = [template.copies ? args.map(copyOf) : args, watchClose(submittable)];
    const result = use((real) => isClosed() || real[name](...kept), sqlOf(args[0]), Boolean(submittable));
    if (!submittable && typeof callback !== "function") return result;
    result.catch(typeof callback === "function" ? callback : (error) => submittable.handleError(error));
    return submittable;
  }
  /** @param {string} name @param {unknown[]} args */
  const listen = (name, ...args) => (connection ? connection[name](...args) : listeners.push([name, args]), proxy);
  /** @param {any} name */
  function get(name) {
    if (connection) return connection[name];
    if (template.requests.includes(name)) return request.bind(null, name);
    if (LISTENING.includes(name) || template.settings?.includes(name)) return listen.bind(null, name);
    if (FORMATTING.includes(name)) return template.formatter[name]?.bind(template.formatter);
    if (name === "release") return guard.wrap({ release() {} }).release;
    return name === "constructor" ? template.prototype.constructor : /** @type {any} */ (template.members?.(use))?.[name];
  }
  /** @type {any} */
  const proxy = new Proxy(Object.create(template.prototype), {
    get: (own, name) => (Object.hasOwn(own, name) ? own[name] : get(name)),
    has: (own, name) => Object.hasOwn(own, name) || get(name) !== undefined,
  });
  return proxy;
}
