// Reports a deadlock or a serialization failure that ends a block in the form that the application's library gives it,
// so that retry code which was written for that library recognizes it.
import { sqlstateOf } from "./dialects.js";
import { standIns } from "./errors.js";

const CONFLICT = /^40(001|P01)$/;

/** @type {WeakMap<object, () => Promise<any>>} */ const translations = new WeakMap();

/**
 * Returns `error`, which fails the block because of a driver's error.
 * @template {object} E @param {E} error @param {any} cause @param {import("./drivers.js").Session} session
 */
export function noteConflict(error, cause, { translate }) {
  if (!CONFLICT.test(sqlstateOf(cause) ?? "")) return error;
  for (const name of ["code", "errno", "sqlState"]) if (name in cause) Object.assign(error, { [name]: cause[name] });
  if (translate) translations.set(error, () => translate(cause));
  return error;
}

/**
 * Returns the error to throw for a failed block. A library's error keeps the properties of the one that it replaces.
 * @param {any} error
 */
export async function recognizable(error) {
  const isDrizzles = typeof error?.query === "string" && "params" in error;
  const own = isDrizzles ? error.cause : error;
  const typed = await translations.get(own)?.();
  if (typed === undefined) return error;
  if (typed === own || typed === own.cause) return own;
  for (const name of ["code", "errno", "sqlState", "reason", "sqlstate"]) if (name in own) typed[name] ??= own[name];
  standIns.set(typed, own);
  return typed;
}
