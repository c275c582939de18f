// Classifies SQL by its text, above all to find the commands that would end a block's transaction.

const LEADING_COMMENTS = /^(?:[\s;]+|--.*|\/\*[^]*?\*\/)*/;
const ENDS = String.raw`COMMIT|END|ABORT|PREPARE\s+TRANSACTION|ROLLBACK(?!(?:\s+\w+)?\s+TO\b)`;
const FIRST_STATEMENT = new RegExp(String.raw`^(?:BEGIN(?!\s+NOT\b)|START\s+TRANSACTION|XA|${ENDS})\b`, "i");
const ANY_STATEMENT = new RegExp(String.raw`(?:^[\s;]*(BEGIN|START\s+TRANSACTION)|(?:^|;)\s*(${ENDS}))\b`, "i");
const FUNCTION_BODY = /\bBEGIN\s+ATOMIC\b(?:\s+END\b|[^]*?(?:;\s*END\b|$))/gi;
/** A stray backslash, a quotation that has swallowed the last semicolon, or punctuation after a command. */
const MALFORMED = /\\|[^;]$|;\s*(?:COMMIT|END|ABORT|ROLLBACK)\s*[^\s\w;]/i;
/** Each of these opens a quotation or a comment in PostgreSQL. */
const OPENING = /--|\/\*|['"]|(?<![\P{ASCII}\w$])(?:[eE]'|\$(?!\d)[\P{ASCII}\w]*\$)/gu;
/**
 * A string continues if another one follows on a later line.
 * @type {Record<string, RegExp | undefined>}
 */
const MARKS = { "--": /[\n\r]/g, "/*": /\/\*|\*\//g, "e'": /\\[^]|'(?:[ \t]*(?:--.*)?[\n\r])+[ \t]*'|''|'/g };

const READING = /^(SELECT|VALUES|TABLE|SHOW|EXPLAIN|WITH|DESCRIBE|)$/i;
const WRITING = /\b(INSERT\s+INTO|UPDATE\s+(?!OF\b|NOWAIT\b|SKIP\b)[^;()]+?\sSET|DELETE\s+FROM|MERGE\s+INTO)\b/i;
const CHANGING_ROWS = /^(INSERT|UPDATE|DELETE|REPLACE|MERGE|SAVEPOINT|RELEASE|ROLLBACK)$/i;
const SESSION_COMMAND =
  /^(BEGIN|START|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|SET|RESET|USE|DECLARE|FETCH|CLOSE|(UN)?LISTEN)$/i;
const ASSIGNMENT = /\bset_config\s*\(|@\w+\s*:=|\bINTO\s+@/i;
const BUILT_IN = String.raw`pg_\w+|current_\w+|\w+_lock|\w+val|now|version|database|sleep|connection_id|last_insert_id`;
/** A function that is called for its own sake may make settings. */
const BARE_CALL = new RegExp(String.raw`^\s*SELECT\s+(?!(?:${BUILT_IN})\s*\()[\w."]+\s*\((?![^]*\bFROM\b)`, "i");

/** @param {any} argument The first one of a driver's query method. @returns {string | undefined} */
export function sqlOf(argument) {
  const sql = argument?.statement?.query ?? argument?.text ?? argument?.sql ?? argument?.cursor?.text ?? argument;
  return typeof sql === "string" ? sql : undefined;
}

/**
 * Returns the position after a quotation or a comment.
 * @param {string} sql @param {string} opening @param {number} position
 */
function endOf(sql, opening, position) {
  const marks = MARKS[opening.toLowerCase()];
  if (marks === undefined) {
    const end = sql.indexOf(opening, position);
    return end < 0 ? sql.length : end + opening.length;
  }
  marks.lastIndex = position;
  for (let depth = 1, mark; (mark = marks.exec(sql)?.[0]); ) {
    if (mark === "/*") depth++;
    else if ((mark.length === 1 || mark === "*/") && --depth === 0) return marks.lastIndex;
  }
  return sql.length;
}

/**
 * Replaces the quotations and comments in PostgreSQL's statements.
 * @param {string} sql @param {(mark: string, text: string, before: string) => string} replace
 * @param {boolean} [hasEscapes] Whether standard_conforming_strings is off.
 */
export function codeOf(sql, replace, hasEscapes = false) {
  let code = "";
  for (let position = 0; ; ) {
    OPENING.lastIndex = position;
    const opening = OPENING.exec(sql);
    if (!opening) return code + sql.slice(position);
    const [mark, start] = [opening[0], OPENING.lastIndex];
    code += sql.slice(position, opening.index);
    position = endOf(sql, hasEscapes && mark === "'" ? "e'" : mark, start);
    code += replace(mark, sql.slice(start, position - (mark[0] === "$" ? mark.length : 1)), code);
  }
}

/**
 * The driver does not keep standard_conforming_strings, so this returns the code under both values. It omits a malformed
 * reading, because the server would then run none of the statements.
 * @param {string} sql
 */
function readingsOf(sql) {
  if (!sql.includes("\\'")) return [codeOf(sql, () => " ")];
  const both = [false, true].map((hasEscapes) => codeOf(`${sql}\n;`, () => " ", hasEscapes));
  return both.filter((code) => !MALFORMED.test(code));
}

/** @param {string} sql @returns {string | undefined} */
export function controlInPostgresql(sql) {
  const found = readingsOf(sql)
    .map((code) => ANY_STATEMENT.exec(code.replace(FUNCTION_BODY, "")))
    .find(Boolean);
  return found?.[1] ?? found?.[2];
}

/**
 * The server rejects such a command in any position, so this only improves the usual error.
 * @param {string} sql @returns {string | undefined}
 */
export function controlInMysql(sql) {
  return FIRST_STATEMENT.exec(sql.replace(LEADING_COMMENTS, ""))?.[0];
}

/** @param {string} sql */
export function firstWordOf(sql) {
  return /^\w*/.exec(sql.replace(LEADING_COMMENTS, ""))?.[0] ?? "";
}

/**
 * A write inside a function that a query calls goes unnoticed.
 * @param {string} sql
 */
export function mayWrite(sql) {
  const word = firstWordOf(sql);
  return READING.test(word) || SESSION_COMMAND.test(word) ? WRITING.test(sql.replace(/'[^']*'/g, "''")) : true;
}

/**
 * Whether the statement may change what later statements of its session mean.
 * @param {string} sql
 */
export function changesSession(sql) {
  const word = firstWordOf(sql);
  return !(READING.test(word) || CHANGING_ROWS.test(word)) || ASSIGNMENT.test(sql) || BARE_CALL.test(sql);
}

/**
 * Whether the result depends on the session's previous statements.
 * @param {string} sql
 */
export function readsSession(sql) {
  return /\b(last_insert_id|lastval|currval|found_rows|row_count)\s*\(|@@(last_insert_id|identity)\b/i.test(sql);
}

/** @param {string} sql */
export function takesAdvisoryLock(sql) {
  return /\b(pg_(try_)?advisory_lock|get_lock)\s*\(/i.test(sql);
}
