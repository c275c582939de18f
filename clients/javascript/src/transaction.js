import { requireOutside } from "./outside.js";
import { labelPreference } from "./tracing.js";
import { commitOf, encode, entryOf, hex, sqlParameter, strictJson } from "./values.js";

/** @typedef {import("./values.js").Data} Data */
/** @typedef {import("./values.js").Keys} Keys */
/** @typedef {{op: any, key?: string, typed?: boolean, step?: any}} Listed A call is kept as JSON text. */

const READS = ["get", "scan", "check"];

/** The time comes first so that receipts are stored side by side. */
export function newId() {
  return Date.now().toString(16).padStart(12, "0") + hex(crypto.getRandomValues(new Uint8Array(12)));
}

/** @param {string} op @param {object} members */
function operation(op, members) {
  return { op, ...Object.fromEntries(Object.entries(members).map(([name, value]) => [name, encode(value)])) };
}

/** @type {(txn: Transaction) => [string[], string]} Returns the operations as JSON texts, and the label. */
export let contentOf;
/** @type {(txn: Transaction) => string | undefined} */
export let labelOf;
/** @type {(txn: Transaction, isUndone: (step: any) => boolean) => void} Removes operations of a block. */
export let discard;
/** @type {(txn: Transaction, id: string, branches?: string[]) => Promise<import("./values.js").Commit>} */
export let send;

/** Operations that happen as a whole or not at all. From Client.txn(). */
export class Transaction {
  #transport;
  #unsentId;
  #preference = "";
  /** @type {string | undefined} */ #label;
  #accept;
  /** @type {Listed[]} */ #ops = [];
  /** @type {object[]} */ #seen = [];
  /** @type {Set<string>} in hex, which sorts as keys do */ #written = new Set();
  /** @type {Promise<unknown>} reads go one after another, as the first fixes the snapshot */
  #reading = Promise.resolve();

  static {
    labelOf = (txn) => txn.#label;
    contentOf = (txn) => [
      [...txn.#ops.map(({ op }) => op), ...txn.#seen].map((op) => (typeof op === "string" ? op : JSON.stringify(op))),
      txn.#preference,
    ];
    discard = (txn, isUndone) => {
      txn.#ops = txn.#ops.filter(({ step }) => !isUndone(step));
      txn.#written = new Set(txn.#ops.flatMap(({ key }) => key ?? []));
    };
    send = (txn, id, branches) => txn.#send(id, branches);
  }

  /**
   * @param {Pick<import("./transport.js").Transport, "pages" | "callId"> &
   *   Partial<Pick<import("./transport.js").Transport, "commitNew">>} transport @param {string} idPrefix
   * @param {(isOperation: boolean) => unknown} [accept] A block throws if it has ended, or returns the operation's step.
   */
  constructor(transport, idPrefix, accept) {
    this.#accept = accept;
    this.#transport = transport;
    this.id = this.#unsentId = idPrefix + newId();
    /** @type {string | undefined} the timestamp at which get() and scan() read */
    this.snapshot = undefined;
    /** @type {import("./values.js").Commit | undefined} The commit and its results, once it has succeeded. */
    this.committed = undefined;
  }

  /** @param {Listed} listed */
  #add(listed) {
    this.#ops.push({ ...listed, step: this.#accept?.(true) });
    if (listed.key !== undefined) this.#written.add(listed.key);
    return this;
  }

  /** @param {string} op @param {object} members */
  #op(op, members) {
    return this.#add({ op: operation(op, members) });
  }

  /** @param {string} op @param {Data} key @param {object} members */
  #write(op, key, members) {
    return this.#add({ op: operation(op, { key, ...members }), key: hex(key) });
  }

  /** @param {Data} key @param {Data} value */
  put(key, value) {
    return this.#write("put", key, { value });
  }

  /** @param {Data} key */
  delete(key) {
    return this.#write("delete", key, {});
  }

  /**
   * Adds to a 64-bit integer, 0 if absent; aborts beyond a bound. `returns` puts the sum into the results.
   * @param {Data} key @param {number | bigint} by
   * @param {{min?: number | bigint, max?: number | bigint, returns?: boolean}} [options]
   */
  add(key, by, options) {
    return this.#write("add", key, { by, ...options });
  }

  /**
   * Aborts unless the one condition that is given holds.
   * @param {Data} key
   * @param {{exists?: boolean, value?: Data, version?: string, atLeast?: number | bigint}} condition
   */
  check(key, { atLeast, ...others }) {
    return this.#op("check", { key, at_least: atLeast, ...others });
  }

  /**
   * Puts what the key had before this transaction into the commit's results.
   * @param {Data} key
   */
  read(key) {
    return this.#op("get", { key });
  }

  /**
   * The same for a range.
   * @param {Keys & {limit?: number}} keys
   */
  readRange(keys) {
    return this.#op("scan", keys);
  }

  /**
   * Publishes an event if the transaction commits.
   * @param {string} topic @param {Data} key @param {string} type @param {Data} payload
   */
  event(topic, key, type, payload) {
    return this.#op("event", { topic, key, type, payload });
  }

  /**
   * Runs a statement at the commit, with $1 for a parameter in PostgreSQL and ? in MariaDB and MySQL.
   * With `typed`, its rows have JSON, arrays and times with a time zone as objects instead of text.
   * @param {string} database @param {string} statement
   * @param {(import("./values.js").SqlValue | number)[]} [values]
   * @param {{expectRows?: number, typed?: boolean}} [options]
   */
  sql(database, statement, values = [], options = {}) {
    const { expectRows, typed, ...others } = options;
    const parameters = values.map(sqlParameter);
    return this.#add({ op: operation("sql", { database, statement, parameters, expect_rows: expectRows, ...others }), typed });
  }

  /**
   * Asks a service to reserve what the payload describes, and puts its Reply into the commit's results.
   * A transaction can call each service once. If the service refuses, the commit rejects with Aborted and the reason
   * SERVICE_REFUSED. The payload is copied. This method throws a TypeError if JSON cannot express it.
   * @param {string} service @param {unknown} payload
   */
  call(service, payload) {
    return this.#add({ op: `{"op":"call","service":${strictJson(service)},"payload":${strictJson(payload)}}` });
  }

  /**
   * Transactions that name the same guard are serializable over all their databases.
   * @param {Data} name
   */
  guard(name) {
    return this.#op("guard", { name });
  }

  /**
   * What was prepared under this name, from Client.newBranch(), commits or is rolled back with the rest.
   * @param {string} name
   */
  branch(name) {
    return this.#op("branch", { name });
  }

  /** @param {boolean} written @param {object} keys */
  #look(written, keys) {
    this.#accept?.(false);
    if (written) throw new Error("cannot read a key that this transaction has written; read before writing");
    const read = this.#reading.then(async () => {
      const pages = [];
      const parameters = { ...keys, level: "snapshot", timestamp: this.snapshot };
      for await (const page of this.#transport.pages(parameters)) pages.push(page);
      this.snapshot = pages[0].timestamp;
      this.#seen.push(operation("unchanged", { ...keys, since: this.snapshot }));
      return pages;
    });
    this.#reading = read.catch(() => {});
    return read;
  }

  /**
   * Reads now, at the snapshot; the commit aborts with CHANGED if the key was written since.
   * Rejects a key that this transaction has written.
   * @param {Data} key
   */
  async get(key) {
    const [answer] = await this.#look(this.#written.has(hex(key)), { key });
    return entryOf(answer);
  }

  /**
   * As get(), of a whole range.
   * @param {Keys} keys @returns {Promise<import("./values.js").Entry[]>}
   */
  async scan(keys) {
    const [stem, low, high] = [keys.prefix, keys.start, keys.end].map((bound) => hex(bound ?? ""));
    const written = [...this.#written].some((key) => key.startsWith(stem) && low <= key && (!high || key < high));
    return (await this.#look(written, keys)).flatMap((page) => page.entries.map(entryOf));
  }

  /**
   * Names the transaction in conflicts, the slow log, `assent top` and `assent explain`.
   * @param {string} label It has at most 64 bytes of UTF-8 without control characters; otherwise this throws.
   */
  label(label) {
    this.#preference = labelPreference(label);
    this.#label = label;
    return this;
  }

  /** Whether there is nothing to commit. */
  get empty() {
    return this.#ops.length + this.#seen.length === 0;
  }

  /**
   * Commits at most once for the id. Rejects with Aborted, Refused, Unknown or Mixed.
   * Inside a block, a transaction that writes is refused unless you commit it in outside().
   * @param {string} [id]
   */
  async commit(id = this.id) {
    if (typeof id !== "string") throw new TypeError("the id must be a string");
    if (this.#ops.some(({ op }) => !READS.includes(op.op)))
      requireOutside("this transaction of the client", "add its operations to the block's txn");
    return this.#send((this.id = id));
  }

  /** @param {string} id @param {string[]} branches */
  async #send(id, branches = []) {
    const ops = [...contentOf(this)[0], ...branches.map((name) => JSON.stringify({ op: "branch", name }))];
    const body = `{"ops":[${ops.join()}]}`;
    const isNew = id === this.#unsentId;
    this.#unsentId = "";
    const answer =
      (isNew && this.#transport.commitNew?.(id, ops, body, this.#preference)) ||
      this.#transport.callId("PUT", id, body, undefined, this.#preference);
    const commit = commitOf(await answer, new Set(this.#ops.flatMap(({ typed }, index) => (typed ? index : []))));
    commit.results.splice(this.#ops.length);
    this.committed = commit;
    return commit;
  }
}
