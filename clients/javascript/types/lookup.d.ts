/**
 * Returns the options that fetch() needs for this.
 * @param {string} url @returns {object | undefined}
 */
export function lookupOptions(url: string): object | undefined;
/**
 * Makes later requests to a gateway use new connections. The old ones close when they have been idle for a while.
 * @param {string} url
 */
export function dropConnections(url: string): void;
