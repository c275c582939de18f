export class Survey {
    /** @type {boolean | undefined} */ isMariadb: boolean | undefined;
    /** Whether MySQL has a non-transactional table. */
    hasOtherEngines: boolean;
    journalPrefix: string;
    get isDue(): boolean;
    /**
     * After the first time, this takes one request unless something has changed.
     * @param {Query} query @param {string[]} prepare A branch's statements. @param {string} stem That of its name.
     */
    refresh(query: Query, prepare: string[], stem: string): Promise<void>;
    #private;
}
export type Query = (sql: string) => Promise<any>;
