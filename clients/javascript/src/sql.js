// Values of SQL columns that arrive as text in the server's notation.

const ARRAY_TOKEN = /"((?:[^"\\]|\\.)*)"|([{}]|[^{},]+)/gs;

/** @param {string} text */
export function numberOf(text) {
  return /^-?\d+$/.test(text) ? BigInt(text) : { number: text };
}

/** @param {string} digits */
export function bytesOf(digits) {
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/**
 * A time that a Date cannot represent, such as "infinity", stays text.
 * @param {string} text
 */
function dateOf(text) {
  const iso = text.replace(" ", "T").replace(/([+-]\d\d)$/, "$1:00");
  return /^\d{4}-.*\d$/.test(iso) && !Number.isNaN(Date.parse(iso)) ? new Date(iso) : text;
}

/**
 * Reads the tokens of an array up to its closing brace.
 * @param {Iterator<RegExpMatchArray>} tokens @param {string} type @returns {unknown[]}
 */
function elementsOf(tokens, type) {
  const elements = [];
  for (let token; (token = tokens.next().value) !== undefined && token[2] !== "}"; ) {
    if (token[2] === "{") elements.push(elementsOf(tokens, type));
    else if (token[2] === "NULL") elements.push(null);
    else elements.push(typedValue(token[2] ?? token[1].replace(/\\(.)/gs, "$1"), type));
  }
  return elements;
}

/**
 * Replaces a number in JSON that has lost digits with its JSON.rawJSON().
 * @param {string} _ @param {unknown} value @param {{source: string}} [context]
 */
function keepDigits(_, value, context) {
  if (typeof value !== "number" || !context) return value;
  const [wanted, kept] = [context.source, `${value}`].map((text) => text.replace(/e.*|\D/gi, "").replace(/^0+|(?<!0)0+$/g, ""));
  return wanted === kept ? value : /** @type {any} */ (JSON).rawJSON(context.source);
}

/**
 * Dates and times without a time zone, and UUIDs, stay text, because JavaScript has no type for them.
 * @param {string} text @param {string} type @returns {any}
 */
export function typedValue(text, type) {
  if (type.endsWith("[]")) return elementsOf(text.slice(text.indexOf("{") + 1).matchAll(ARRAY_TOKEN), type.slice(0, -2));
  if (type === "boolean") return text === "t";
  if (type === "json") return JSON.parse(text, keepDigits);
  if (type === "number") return numberOf(text);
  if (type === "bytes" && text.startsWith("\\x")) return bytesOf(text.slice(2));
  return type === "timestamptz" ? dateOf(text) : text;
}
