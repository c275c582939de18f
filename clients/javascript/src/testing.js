// A temporary cluster for an application's tests.
import { builtin } from "./context.js";

/**
 * Runs `assent sandbox` until close() is called or this process ends. `url` is the address of its gateway.
 * @param {Record<string, string>} [databases] The URL of a test database for each participant's name.
 * @returns {Promise<{url: string, close: () => Promise<void>}>}
 */
export async function sandbox(databases = {}) {
  const [{ spawn }, { env }, { createInterface }] = await Promise.all(
    ["child_process", "process", "readline"].map(builtin),
  );
  const options = Object.entries(databases).map(([name, url]) => `--database=${name}=${url}`);
  const child = spawn(env.ASSENT_PROGRAM ?? "assent", ["sandbox", ...options]);
  let errors = "";
  child.stderr.on("data", (/** @type {unknown} */ text) => (errors += text));
  child.on(
    "error",
    (/** @type {Error} */ error) => (errors += `${error.message}; install Assent, or set ASSENT_PROGRAM`),
  );
  const ended = new Promise((resolve) => child.on("close", () => resolve(undefined)));
  const url = await Promise.race([
    ended,
    new Promise((resolve) => createInterface(child.stdout).once("line", resolve)),
  ]);
  if (!url) throw new Error(`the sandbox did not start: ${errors.trim()}`);
  return {
    url,
    async close() {
      child.stdin.destroy();
      await ended;
    },
  };
}
