/**
 * Returns the label as an element of the Prefer header.
 * @param {string} label
 */
export function labelPreference(label: string): string;
/**
 * Returns the header for the application's current span, if it has one.
 * @returns {Record<string, string>}
 */
export function traceHeaders(): Record<string, string>;
