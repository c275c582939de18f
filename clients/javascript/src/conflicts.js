// Reports a deadlock or a serialization failure that ends a block in the form that the application's library gives it,
// so that retry code which was written for that library recognizes it.
import { sqlstateOf } from "./dialects.js";
import { standIns } from "./errors.js";

const CONFLICT = /^40(001|P01)$/;
const CODES = ["code", "errno", "sqlState"];

/** @type {WeakMap<object, {cause: any, session: import("./drivers.js").Session}>} */ const conflicts = new WeakMap();

/**
 * Returns `error`, which fails the block because of a driver's error.
 * @template {object} E @param {E} error @param {any} cause @param {import("./drivers.js").Session} session
 */
export function noteConflict(error, cause, session) {
  if (CONFLICT.test(sqlstateOf(cause) ?? "")) conflicts.set(error, { cause, session });
  return error;
}

/**
 * Returns the error to throw for a failed block. A library's error keeps the properties of the one that it replaces.
 * @param {any} error
 */
export async function recognizable(error) {
  const isDrizzles = typeof error?.query === "string" && "params" in error;
  const own = isDrizzles ? error.cause : error;
  const conflict = conflicts.get(own);
  if (!conflict) return error;
  const { cause, session } = conflict;
  for (const name of CODES) if (name in cause) own[name] = cause[name];
  /** @type {any} */ const typed = (await session.translate?.(cause)) ?? cause;
  if (typed === cause) return own;
  for (const name of [...CODES, "reason", "sqlstate"]) if (name in own) typed[name] ??= own[name];
  standIns.set(typed, own);
  return typed;
}
