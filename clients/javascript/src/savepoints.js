// Undoes a block's operations and hooks when one of its databases rolls back to a savepoint.
import { current } from "./context.js";
import { codeOf, mayWrite } from "./control.js";
import { Aborted } from "./errors.js";
import * as rules from "./rules.js";

/** @typedef {import("./inner.js").Inner} Inner */
/** @typedef {{kind: "operation" | "hook" | "write" | "join", database?: string, inner?: Inner, isUndone?: boolean}} Step */

const RELEASE = /^\s*RELEASE\s+(?:SAVEPOINT\s+)?`?([^\s`]+)/i;

/** @param {Inner | undefined} inner @param {(inner: Inner) => boolean} test @returns {boolean} */
function isWithin(inner, test) {
  return inner !== undefined && (test(inner) || isWithin(inner.outer, test));
}

export class Savepoints {
  /** @type {Map<string, {name: string, steps: number, inner?: Inner}[]>} Those of each database. */ #stacks = new Map();
  /** @type {Step[]} The steps since the first savepoint. */ #steps = [];
  /** @type {{step: Step, message: string}[]} The block can commit only if these steps are undone too. */ #doubts = [];

  /** @param {import("./guard.js").Guard} guard @param {() => void} onUndo */
  constructor(guard, onUndo) {
    this.guard = guard;
    this.onUndo = onUndo;
  }

  get #inner() {
    const inner = current()?.inner;
    return inner?.guard === this.guard ? inner : undefined;
  }

  /** @param {Step["kind"]} kind @param {string} [database] @returns {Step} */
  note(kind, database) {
    const step = { kind, database, inner: this.#inner };
    if (this.#stacks.size > 0) this.#steps.push(step);
    return step;
  }

  /** @param {Step} step Its inner transaction may have been rolled back before it, for example by a timeout. */
  isUndone(step) {
    return step.isUndone || isWithin(step.inner, ({ hasFailed }) => hasFailed);
  }

  /** @param {string} database @param {string} sql @param {boolean} hasEscapes Whether strings have escapes. */
  observe(database, sql, hasEscapes) {
    const keepName = (/** @type {string} */ mark, /** @type {string} */ text) => (mark === '"' ? text.replace(/\W/g, "_") : " ");
    const hasCommand = /SAVEPOINT|ROLLBACK|RELEASE/i.test(sql);
    for (const statement of hasCommand ? codeOf(sql, keepName, hasEscapes).toLowerCase().split(";") : [sql]) {
      const stack = this.#stacks.get(database) ?? [];
      const [set, undone, released] = [rules.SET_SAVEPOINT, rules.UNDO_SAVEPOINT, RELEASE].map((pattern) =>
        hasCommand ? pattern.exec(statement.replace(/\s+/g, " "))?.at(-1) : undefined,
      );
      const index = hasCommand ? stack.map(({ name }) => name).lastIndexOf(undone ?? released ?? "") : -1;
      if (set) this.#stacks.set(database, [...stack, { name: set, steps: this.#steps.length, inner: this.#inner }]);
      else if (index >= 0) stack.length = index + Number(undone !== undefined);
      else if (this.#stacks.size > 0 && mayWrite(statement)) this.note("write", database);
      if (undone && index >= 0) this.#undo(database, stack[index]);
    }
  }

  /** @param {string} database @param {{steps: number, inner?: Inner}} savepoint */
  #undo(database, { steps, inner }) {
    const since = this.#steps.slice(steps).filter((step) => !step.isUndone);
    const hasOperations = since.some(({ kind }) => kind === "operation");
    for (const step of since) {
      const isInScope = !inner || isWithin(step.inner, (each) => each === inner);
      step.isUndone = step.database === undefined ? isInScope : step.database === database;
      const why = {
        operation: "an operation that concurrent code has added; add it before or after the inner transaction",
        join: `the inner transaction in ${step.database}; join that outside of the savepoint`,
        write: hasOperations && `an operation without a write in ${step.database}; write there outside of the savepoint`,
        hook: false,
      }[step.kind];
      if (why && !step.isUndone) this.#doubts.push({ step, message: `a savepoint cannot undo ${why}` });
    }
    this.onUndo();
  }

  /** Throws if a rollback has left only a part of some work. */
  requireWhole() {
    const doubt = this.#doubts.find(({ step }) => !step.isUndone);
    if (doubt) throw new Aborted({ reason: "ROLLED_BACK", message: doubt.message });
  }
}
