// Ends PostgreSQL's local settings with the inner transaction that has made them. Without Assent, each inner call is
// a transaction of its own. The earlier values return only before the database is used again, so that hooks and
// deferred triggers still see the settings of the last call.
//
// Concurrent calls share the connection, so one of them may run a statement only while it has made the same settings
// as the connection has.
import { currentScope } from "../context.js";
import { codeOf } from "../control.js";

const CHANGE = new RegExp(
  String.raw`(?:^|;|\b(?:begin|then|else|loop)\b)\s*(?:re)?set\s+(?:(local)\s+|session\s+(?!authorization))?` +
    String.raw`(time\s+zone|session\s+authorization|xml\s+option|[\p{L}\w.$]+)|\bset_config\s*\(`,
  "gu",
);
const NAME = /^[\p{L}\w.$]+$/u;
const CONSTANT = /^\s*(?:'([^']*)'|\$(\d+)|(true|false))\s*(?:::\s*\w+\s*)?$/;
const SET_CONSTANT = String.raw`(?:pg_catalog\.)?set_config\s*\((?:[\s,?$\d]|::\s*text|true)*\)\s*`;
/** Such statements do nothing but make local settings, and give them the same values each time. */
const ONLY_SETS = new RegExp(
  String.raw`^(?:\s*(?:set\s+local\s[^;]*|select\s+${SET_CONSTANT}(?:,\s*${SET_CONSTANT})*)(?:;|$))+\s*$`,
);
const SYNONYMS = new Map([
  ["time zone", "timezone"],
  ["session authorization", "session_authorization"],
  ["xml option", "xmloption"],
  ["schema", "search_path"],
  ["names", "client_encoding"],
]);
/** It stands for a setting whose name, or whose earlier value, cannot be known. */
const UNKNOWN = "?";
/** The setting does not exist, or the user may not read it. */
const UNREADABLE = ["42704", "42501"];

/**
 * Keeps the quotations that can be a setting's name, and the body of DO.
 * @param {string} mark @param {string} text @param {string} before @returns {string}
 */
function keepNames(mark, text, before) {
  if (mark === "--" || mark === "/*") return " ";
  if (mark[0] === "$" && /\bdo\s*(language\s+\w+\s*)?$/.test(before)) return `;${codeOf(text, keepNames)};`;
  if (!NAME.test(text)) return "?";
  return mark === '"' ? text : `'${text}'`;
}

/** @param {string} code The text after a function's opening parenthesis. */
function argumentsIn(code) {
  const found = [""];
  let depth = 0;
  for (const character of code) {
    depth += Number("([".includes(character)) - Number(")]".includes(character));
    if (depth < 0) break;
    if (character === "," && depth === 0) found.push("");
    else found[found.length - 1] += character;
  }
  return found;
}

/**
 * Returns the settings that the statements change.
 * @param {string} sql It is in lower case. @param {any} values Its parameters.
 */
function changesIn(sql, values) {
  const code = codeOf(sql, keepNames);
  return [...code.matchAll(CHANGE)].map(({ 0: all, 1: local, 2: words, index = 0 }) => {
    if (words) return { name: SYNONYMS.get(words.replace(/\s+/, " ")) ?? words, isLocal: Boolean(local) };
    const [name, , flag = ""] = argumentsIn(code.slice(index + all.length)).map((argument) => {
      const [, text, number, word] = CONSTANT.exec(argument) ?? [];
      const value = number ? values?.[Number(number) - 1] : (text ?? word);
      return ["string", "boolean"].includes(typeof value) ? String(value).toLowerCase() : "";
    });
    const isLocal = !/^(false|f|off|no|0)$/.test(flag);
    return { name: NAME.test(name) && (!isLocal || /^(true|t|on|yes|1)$/.test(flag)) ? name : UNKNOWN, isLocal };
  });
}

/**
 * Returns a text that is equal for statements with the same effect, if they only make settings.
 * @param {string} sql @param {unknown} values
 */
function signatureOf(sql, values) {
  const parameters = Array.isArray(values) ? values : [];
  const code = codeOf(sql.toLowerCase(), (mark) => (mark === "--" || mark === "/*" ? " " : mark === '"' ? "_" : "?"));
  if (!ONLY_SETS.test(code) || parameters.some((value) => typeof value === "object")) return undefined;
  return JSON.stringify([sql, ...parameters.map(String)]);
}

/** @typedef {Map<string, string | symbol>} Made The signature of the statement that has last made each setting. */

export class LocalSettings {
  /** @type {Map<string, {value?: string | null}>} A value is missing until it has been read. */ #earlier = new Map();
  /** @type {Map<object, Made>} The running inner calls by scope, without those inside another. */ #running = new Map();
  /** @type {Made} The settings of all calls since the last moment at which none was running. */ #made = new Map();
  /** Whether the calls that have made the settings have returned. */
  #isOver = false;
  /** @type {Promise<unknown> | undefined} Later statements wait for it, so that they keep their order. */ #pending;

  /** @param {import("../guard.js").Guard} guard @param {string} database @param {import("../drivers.js").Session} session */
  constructor(guard, database, session) {
    this.guard = guard;
    this.database = database;
    this.session = session;
  }

  /**
   * Runs an inner call that is not inside another.
   * @template T @param {object} scope @param {() => T | Promise<T>} call @returns {Promise<T>}
   */
  async during(scope, call) {
    this.#running.set(scope, new Map());
    try {
      return await call();
    } finally {
      this.#running.delete(scope);
      if (this.#running.size === 0) {
        this.#made.clear();
        this.#isOver = true;
      }
    }
  }

  /** Returns the settings of the call that sends the current statement. */
  #caller() {
    if (this.#running.size === 1) return [...this.#running.values()][0];
    for (let scope = currentScope(); scope; scope = scope.outer) {
      const made = this.#running.get(scope);
      if (made) return made;
    }
    throw this.#refuseOverlap();
  }

  #requireOwnSettings() {
    for (const [name, signature] of this.#made) if (this.#caller().get(name) !== signature) throw this.#refuseOverlap();
  }

  #refuseOverlap() {
    return this.guard.refuse(
      `a local setting in ${this.database} would apply to a concurrent inner transaction; run them one after the other`,
    );
  }

  /**
   * Returns a promise if the statement must wait for it.
   * @param {string} sql @param {unknown} values @returns {Promise<unknown> | undefined}
   */
  before(sql, values) {
    /** @type {(() => Promise<unknown>)[]} */ const steps = [];
    const isAtWork = this.guard.open && !this.guard.hasReturned;
    try {
      if (this.#isOver && this.#earlier.size > 0 && isAtWork && !/^(RELEASE|ROLLBACK)/.test(sql)) {
        steps.push(...this.#restore());
      }
      const maySet = (this.#earlier.size > 0 ? /set/i : /local|set_config/i).test(sql);
      const signature = maySet ? signatureOf(sql, values) : undefined;
      if (signature === undefined && isAtWork) this.#requireOwnSettings();
      if (maySet) steps.push(...this.#note(sql, values, signature ?? Symbol()));
    } catch (error) {
      return Promise.reject(error);
    }
    if (steps.length === 0 && !this.#pending) return undefined;
    const ready = this.#runAfter(this.#pending, steps);
    const pending = (this.#pending = ready.catch(() => {}));
    pending.then(() => {
      if (this.#pending === pending) this.#pending = undefined;
    });
    return ready;
  }

  /** @param {Promise<unknown> | undefined} earlier @param {(() => Promise<unknown>)[]} steps */
  async #runAfter(earlier, steps) {
    await earlier;
    for (const step of steps) if (this.guard.open) await step();
    if (!this.guard.open) throw this.guard.forbidLate();
  }

  /** @param {string} sql @param {unknown} values @param {string | symbol} signature */
  *#note(sql, values, signature) {
    const lasting = new Set(); // The same string has changed these for the session.
    for (const { name, isLocal } of changesIn(sql.toLowerCase(), values)) {
      if (name.startsWith("assent.")) continue;
      if (this.#running.size > 0 && (isLocal || this.#made.size > 0)) {
        for (const made of [this.#made, this.#caller()]) made.set(name, signature);
      }
      if (!isLocal && (name !== UNKNOWN || this.#earlier.size === 0)) {
        lasting.add(name);
        const reset = name === "all" ? [...this.#earlier.keys()] : [name];
        for (const each of reset) if (each === name || ![UNKNOWN, "role"].includes(each)) this.#earlier.delete(each);
      } else if (this.#running.size > 0) {
        const key = lasting.has(name) ? UNKNOWN : name;
        const note = this.#earlier.get(key) ?? {};
        this.#earlier.set(key, note);
        this.#isOver = false;
        if (key !== UNKNOWN) yield () => this.#read(key, note);
      }
    }
  }

  /**
   * A query would begin the transaction's snapshot. SHOW does not, but it fails if the setting does not exist.
   * @param {string} name @param {{value?: string | null}} note
   */
  async #read(name, note) {
    if (note.value !== undefined) return;
    try {
      const [, shown] = await this.session.query(`SAVEPOINT assent_setting; SHOW "${name}"; RELEASE assent_setting`);
      note.value = String(Object.values(shown.rows[0])[0]);
    } catch (/** @type {any} */ error) {
      if (!UNREADABLE.includes(error.code)) throw error;
      await this.session.query("ROLLBACK TO assent_setting; RELEASE assent_setting");
      note.value = null;
    }
  }

  *#restore() {
    if (this.#earlier.has(UNKNOWN)) {
      throw this.guard.refuse(
        `Assent cannot restore a local setting of an earlier inner transaction in ${this.database}; give ` +
          "set_config() its name and is_local as constants or parameters, and change a setting only once in each query",
      );
    }
    for (const [name, note] of [...this.#earlier].reverse()) {
      yield async () => {
        if (note.value === undefined) return;
        const value = note.value === null ? "NULL" : this.session.connection.escapeLiteral(note.value);
        const differs = `pg_catalog.current_setting('${name}', true) IS DISTINCT FROM ${value}`;
        await this.session.query(`SELECT pg_catalog.set_config('${name}', ${value}, true) WHERE ${differs}`);
      };
    }
    this.#earlier.clear();
  }
}
