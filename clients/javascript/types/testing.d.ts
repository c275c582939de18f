/**
 * Runs `assent sandbox` until close() is called or this process ends. `url` is the address of its gateway.
 * @param {Record<string, string>} [databases] The URL of a test database for each participant's name.
 * @returns {Promise<{url: string, close: () => Promise<void>}>}
 */
export function sandbox(databases?: Record<string, string> | undefined): Promise<{
    url: string;
    close: () => Promise<void>;
}>;
