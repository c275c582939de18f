// Runs a block again after a failure that has committed nothing and may not recur.
import { atomic, explainFailure } from "./atomic.js";
import { clearTimeout, monotonicMs, setTimeout } from "./clock.js";
import { mayRecover } from "./transient.js";

const PAUSE_MS_FIRST = 10;
const PAUSE_MS_MAX = 1000;
// As in rule A7, a client may make 250 retries a second and four for each commit, and can save up 1,000.
const RETRY_COST_MS = 4;
const COMMIT_CREDIT_MS = 4 * RETRY_COST_MS;
const SAVED_MS_MAX = 1000 * RETRY_COST_MS;
const DEBT_MS_MAX = 1000;

export class RetryBudget {
  #spentUntil = 0;

  /** Returns the wait for the next retry, which is infinite if the budget does not allow one. */
  spend() {
    const now = monotonicMs();
    const debtMs = Math.max(0, this.#spentUntil - now - SAVED_MS_MAX);
    if (debtMs > DEBT_MS_MAX) return Infinity;
    this.#spentUntil = Math.max(this.#spentUntil, now) + RETRY_COST_MS;
    return debtMs;
  }

  earn() {
    this.#spentUntil -= COMMIT_CREDIT_MS;
  }
}

/** @param {number} ms @param {AbortSignal} [signal] It ends the pause early. */
function pause(ms, signal) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      resolve(signal?.removeEventListener("abort", end));
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
  });
}

/**
 * Implements Client.retry().
 * @template T
 * @param {import("./unit.js").Shared} shared @param {object} sources
 * @param {(connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>} block
 * @param {import("./atomic.js").AtomicOptions} options @returns {Promise<T>}
 */
export async function retry(shared, sources, block, options) {
  const [firstBegan, lessons] = [monotonicMs(), {}];
  let deadline;
  for (let spreadMs = PAUSE_MS_FIRST; ; ) {
    /** @type {import("./atomic.js").Attempt} */ const attempt = { firstBegan, lessons };
    try {
      const result = await atomic(shared, sources, block, options, attempt);
      shared.budget.earn();
      return result;
    } catch (/** @type {any} */ error) {
      if (options.signal?.aborted) throw error;
      if (!mayRecover(error, attempt)) throw await explainFailure(error, attempt);
      deadline ??= monotonicMs() + shared.transport.timeoutMs;
      const waitMs = Math.max(shared.budget.spend(), 1000 * (error.retryAfter ?? 0)) + Math.random() * spreadMs;
      if (monotonicMs() + waitMs >= deadline) throw error;
      spreadMs = Math.min(2 * spreadMs, PAUSE_MS_MAX);
      await pause(waitMs, options.signal);
    }
  }
}
