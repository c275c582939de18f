export class Savepoints {
    /** @param {import("./guard.js").Guard} guard @param {() => void} onUndo */
    constructor(guard: import("./guard.js").Guard, onUndo: () => void);
    guard: import("./guard.js").Guard;
    onUndo: () => void;
    /** @param {Step["kind"]} kind @param {string} [database] @returns {Step} */
    note(kind: Step["kind"], database?: string | undefined): Step;
    /** @param {Step} step Its inner transaction may have been rolled back before it, for example by a timeout. */
    isUndone(step: Step): boolean;
    /** @param {string} database @param {string} sql @param {boolean} hasEscapes Whether strings have escapes. */
    observe(database: string, sql: string, hasEscapes: boolean): void;
    /** Throws if a rollback has left only a part of some work. */
    requireWhole(): void;
    #private;
}
export type Inner = import("./inner.js").Inner;
export type Step = {
    kind: "operation" | "hook" | "write" | "join";
    database?: string;
    inner?: Inner;
    isUndone?: boolean;
};
