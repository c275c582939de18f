// The label and the trace context that accompany a commit.

const LABEL_BYTES_MAX = 64;
const CONTROLS = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;

// All copies of @opentelemetry/api 1.x share their state under these symbols, so the package need not import it.
const API = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");

/**
 * Returns the label as an element of the Prefer header.
 * @param {string} label
 */
export function labelPreference(label) {
  if (typeof label !== "string" || CONTROLS.test(label) || new TextEncoder().encode(label).length > LABEL_BYTES_MAX) {
    throw new TypeError(`a label must have at most ${LABEL_BYTES_MAX} bytes of UTF-8 without control characters`);
  }
  return `assent-label=${encodeURIComponent(label).replaceAll("(", "%28").replaceAll(")", "%29")}`;
}

/**
 * Returns the header for the application's current span, if it has one.
 * @returns {Record<string, string>}
 */
export function traceHeaders() {
  const span = Reflect.get(globalThis, API)?.context?.active().getValue(SPAN)?.spanContext();
  if (!span) return {};
  return { traceparent: `00-${span.traceId}-${span.spanId}-${(span.traceFlags & 0xff).toString(16).padStart(2, "0")}` };
}
