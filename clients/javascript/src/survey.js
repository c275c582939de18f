// The facts about a MariaDB or MySQL server on which the statements of a prepare depend.
import * as rules from "./rules.js";

/** @typedef {(sql: string) => Promise<any>} Query */

const SURVEY_MS = 60_000;

/**
 * The application's options decide the shape of a row.
 * @param {any} row
 */
function onlyValueOf(row) {
  while (typeof row === "object" && !ArrayBuffer.isView(row)) [row] = Object.values(row);
  return String(row);
}

/**
 * Returns the journal's schema and a dot. The connection may have another default schema than the participant, and
 * even another journal there.
 * @param {Query} query @param {string[]} schemas In hexadecimal. @param {string} table @param {string} stem
 */
async function findJournal(query, schemas, table, stem) {
  for (const schema of schemas) {
    const prefix = `\`${decodeURIComponent(schema.replace(/../g, "%$&")).replaceAll("`", "``")}\`.`;
    try {
      if (schemas.length === 1 || (await query(rules.JOURNAL_IDENTITY(prefix, table, stem))).length > 0) return prefix;
    } catch (/** @type {any} */ error) {
      if (!rules.UNREADABLE.includes(error.errno)) throw error;
    }
  }
  return "";
}

export class Survey {
  /** @type {boolean | undefined} */ isMariadb;
  /** Whether MySQL has a non-transactional table. */
  hasOtherEngines = false;
  journalPrefix = "";
  /** The journals among which the prefix was chosen. */
  #candidates = "";
  #expiry = 0;

  get isDue() {
    return this.isMariadb === undefined || performance.now() >= this.#expiry;
  }

  /**
   * After the first time, this takes one request unless something has changed.
   * @param {Query} query @param {string[]} prepare A branch's statements. @param {string} stem That of its name.
   */
  async refresh(query, prepare, stem) {
    const isMariadb = this.isMariadb ?? (await query(rules.IS_MARIADB)).length > 0;
    const table = rules.UNQUALIFIED_JOURNAL.exec(prepare.find((each) => each.includes(stem)) ?? "")?.[1] ?? "";
    const questions = [table && rules.JOURNAL_SCHEMAS(table), !isMariadb && rules.HAS_OTHER_ENGINES].filter(Boolean);
    /** @type {string[]} */
    const answers = questions.length > 0 ? (await query(`(${questions.join(") UNION ALL (")})`)).map(onlyValueOf) : [];
    const schemas = answers.filter((answer) => answer !== "1"); // A schema has an even number of digits.
    const candidates = [stem, table, ...schemas].join();
    if (candidates !== this.#candidates || this.journalPrefix === "") {
      this.journalPrefix = await findJournal(query, schemas, table, stem);
    }
    this.#candidates = candidates;
    this.isMariadb = isMariadb;
    this.hasOtherEngines = schemas.length < answers.length;
    this.#expiry = performance.now() + SURVEY_MS;
  }
}
