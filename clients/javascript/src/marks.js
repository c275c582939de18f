// The random numbers that prove which session belongs to a connection (docs/internals/deadlocks.md).

const MARK_MIN = 2 ** 52;
const PID_MAX = 2 ** 22;

/** @type {WeakMap<object, number>} The mark whose user lock a connection to MariaDB or MySQL may hold. */
export const marks = new WeakMap();

/** An application's tests may replace Math.random(). */
export function newMark() {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2));
  return MARK_MIN + (high >>> 12) * 2 ** 32 + low;
}

/** @param {number | undefined} id A pooler announces a random number of 31 or 32 bits in place of a process id. */
export function isPoolerId(id) {
  return !(id !== undefined && id > 0 && id <= PID_MAX);
}
