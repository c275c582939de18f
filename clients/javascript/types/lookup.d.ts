/**
 * Returns the options that fetch() needs for this.
 * @param {string} url @returns {object | undefined}
 */
export function lookupOptions(url: string): object | undefined;
