/**
 * @typedef {{reason: string, message: string, id?: string, txid?: string, sqlstate?: string, retry_after?: number,
 *   repeatable?: boolean, outcome?: string, committed_in?: string[]}} Failure
 */

export class AssentError extends Error {
  /** @param {Failure} failure @param {{cause?: unknown}} [options] */
  constructor(failure, options) {
    super(`${failure.reason}: ${failure.message}`, options);
    this.name = new.target.name;
    /** A name for programs, such as CHECK_FAILED. */
    this.reason = failure.reason;
    this.id = failure.id;
    this.txid = failure.txid;
    this.sqlstate = failure.sqlstate;
    /** The pause in seconds after a refusal under overload. */
    this.retryAfter = failure.retry_after;
    failures.set(this, failure);
  }
}

/** The transaction did not commit, and never will under this id. */
export class Aborted extends AssentError {}

/** The call did nothing. It must be changed, unless `retryAfter` says when you can repeat it. */
export class Refused extends AssentError {}

/** No answer in time. A transaction may have committed: commit it again under `id`, or cancel that. */
export class Unknown extends AssentError {}

/** Only some parts of the transaction committed. Do not repeat it: the tables need repair. */
export class Mixed extends AssentError {}

// A bundler may rename the classes.
for (const [value, type] of Object.entries({ AssentError, Aborted, Refused, Unknown, Mixed })) {
  Object.defineProperty(type, "name", { value });
}

/** @type {WeakMap<object, object>} A library's error passes `instanceof` for the error that it has replaced. */
export const standIns = new WeakMap();

/** @type {WeakMap<object, Failure>} The gateway's or the package's own description of each error. */
export const failures = new WeakMap();

Object.defineProperty(AssentError, Symbol.hasInstance, {
  /** @this {Function} @param {any} error */
  value(error) {
    return Object.prototype.isPrototypeOf.call(this.prototype, standIns.get(error) ?? error);
  },
});

/** @param {string} code @param {string} message @param {unknown} [cause] */
export function warn(code, message, cause) {
  const warning = new Error(message, cause === undefined ? {} : { cause });
  Object.assign(warning, { name: "AssentWarning", code });
  const { process } = /** @type {any} */ (globalThis);
  if (process?.emitWarning) process.emitWarning(warning);
  else console.warn(warning);
}

/** @type {Set<string>} */ const warned = new Set();

/** @param {string} code @param {string} message @param {unknown} [cause] */
export function warnOnce(code, message, cause) {
  if (!warned.has(message)) warn(code, message, cause);
  warned.add(message);
}

/** @param {string} message */
export function invalid(message) {
  return new Refused({ reason: "INVALID", message });
}

/**
 * Throws a TypeError if there is an option that is not among the names.
 * @param {object} options @param {string[]} names
 */
export function requireKnown(options, ...names) {
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  const last = names.pop();
  const known = names.length > 0 ? `the options are ${names.join(", ")} and ${last}` : `the only option is ${last}`;
  throw new TypeError(`unknown option ${unknown}; ${known}`);
}

/**
 * Rethrows an error that occurred before any gateway received the commit request, when the outcome is not in doubt.
 * @param {unknown} error @returns {never}
 */
export function withoutEffect(error) {
  if (!(error instanceof Unknown)) throw error;
  const message = `the commit request was not sent: ${error.message.slice(error.reason.length + 2)}`;
  const repeatable = failures.get(error)?.repeatable;
  throw new Refused({ reason: error.reason, message, id: error.id, repeatable }, { cause: error });
}
