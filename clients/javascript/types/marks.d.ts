/** An application's tests may replace Math.random(). */
export function newMark(): number;
/** @param {number | undefined} id A pooler announces a random number of 31 or 32 bits in place of a process id. */
export function isPoolerId(id: number | undefined): boolean;
/** @type {WeakMap<object, number>} The mark whose user lock a connection to MariaDB or MySQL may hold. */
export const marks: WeakMap<object, number>;
