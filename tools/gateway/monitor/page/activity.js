// Shows the waiting transactions, the contended keys, the slowest participants and the timeline of one transaction.
import { byId, el, patch, table } from './dom.js';
import { duration, some } from './units.js';

/** @typedef {import('./dom.js').Child} Child */

const EVERY_MS = 2000;
const TIMEOUT_MS = 10000;
const TXID = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$/i;
const BLOCK = /^.{14}7ffd/;
/** @type {Record<string, string>} */
const COLORS = { link: 'network', lock: 'locks', row_lock: 'locks', disk: 'disk', statement: 'disk', service: 'disk' };

const input = /** @type {HTMLInputElement} */ (byId('explained'));
let lookups = 0;

/** @type {(txid: string) => Element} */
export const txidButton = (txid) => el('button', { type: 'button', class: 'txid', value: txid }, txid);

/** @type {(id: string | null) => Child} A running block has no timeline, and a plain session has no id. */
const waiter = (id) => (id === null || BLOCK.test(id) ? el('code', {}, id ?? '') : txidButton(id));

/** @type {(text: string) => Element} */
const wraps = (text) => el('div', { class: 'wraps' }, text);

/** @type {(silent: SilentNode[]) => Child} */
const silence = (silent) => (silent.length === 0 ? '' :
  el('p', { class: 'quiet' }, `This lacks the records of ${some(silent.map(({ node }) => node))}.`));

/** @type {(name: string, heads: string[], rows: Child[][]) => Element} */
const listing = (name, heads, rows) => (rows.length === 0 ? el('p', {}, 'There are none.') : table(name, heads, rows));

/**
 * Returns the gateway's answer if it has the member `wanted`, and otherwise throws its message.
 * @param {string} path
 * @param {string} wanted
 */
async function get(path, wanted) {
  const late = new AbortController();
  setTimeout(() => late.abort(new Error('the request timed out')), TIMEOUT_MS);
  const response = await fetch(new URL(path, location.origin + location.pathname), { signal: late.signal });
  const answer = await response.json();
  if (!answer[wanted]) throw new Error(answer.message ?? `HTTP status ${response.status}`);
  return answer;
}

/** @param {Top} top */
function showTop(top) {
  patch(byId('waiting'), [listing('Waiting transactions', ['Age', 'Transaction', 'Client', 'Label', 'Waits for'],
    top.waiting.map((row) => [duration(row.age_us), waiter(row.txid), row.client ?? '', wraps(row.label ?? ''),
      wraps(row.waits_for)])), silence(top.silent)]);
  patch(byId('contended'), [listing('Contended keys', ['Key', 'Node', 'Blocked', 'Aborted', 'Waited'],
    top.keys.map((row) => [wraps(row.blocker.subject), row.node, `${row.conflicts}`, `${row.aborts}`, duration(row.wait_us)]))]);
  patch(byId('voters'), [listing('Slowest participants', ['Participant', 'Mean', 'Maximum', 'Votes'],
    top.participants.map((row) => [row.node, duration(row.mean_us), duration(row.max_us), `${row.votes}`]))]);
}

/** @param {Error} error */
function showFailure(error) {
  for (const id of ['waiting', 'contended', 'voters']) patch(byId(id), [`This list is not available: ${error.message}.`]);
}

/** @type {(x: Explanation) => Child[]} */
const timeline = (x) => {
  const rows = x.timeline.map((wait) => {
    const width = Math.max(100 * wait.duration_us / x.total_us, 0.5);
    const start = Math.min(100 * wait.start_us / x.total_us, 100 - width);
    const bar = el('svg', { class: 'interval', viewBox: '0 0 100 1', preserveAspectRatio: 'none', role: 'img', 'aria-label': wait.waits_for },
      el('rect', { class: COLORS[wait.kind] ?? 'decision', x: start, width, height: 1, opacity: wait.critical ? 1 : 0.4 }));
    return [wait.node ?? 'client', wait.kind.replace('_', ' '), duration(wait.start_us), duration(wait.duration_us), bar];
  });
  const facts = [x.status, x.reason, duration(x.total_us), x.client && `client ${x.client}`, x.label && `label ${x.label}`];
  return [el('p', {}, el('code', {}, x.txid), `: ${facts.filter(Boolean).join(', ')}`),
    rows.length === 0 ? '' : table('Timeline', ['Node', 'Wait', 'Start', 'Duration', 'Timeline'], rows),
    silence(x.silent), el('p', {}, el('strong', {}, x.cause.sentence))];
};

/**
 * The id of a gateway transaction can look like a txid.
 * @param {string} id
 * @returns {Promise<Explanation>}
 */
function explanationOf(id) {
  const byReceipt = () => get(`v1/txn/${encodeURIComponent(id)}`, 'txid').then(({ txid }) => get(`explain/${txid}`, 'cause'));
  if (!TXID.test(id)) return byReceipt();
  return get(`explain/${id}`, 'cause').catch((error) => byReceipt().catch(() => Promise.reject(error)));
}

async function explain() {
  const lookup = ++lookups;
  const id = input.value.trim();
  const shown = id === '' ? [] : await explanationOf(id).then(timeline, (error) => [`There is no timeline: ${error.message}.`]);
  if (lookup === lookups) patch(byId('timeline'), shown);
}

/** @param {() => boolean} isPaused */
export function watchActivity(isPaused) {
  const refresh = async () => {
    if (!isPaused()) await get('top.json', 'waiting').then((top) => isPaused() || showTop(top), (error) => isPaused() || showFailure(error));
    setTimeout(refresh, EVERY_MS);
  };
  byId('explain').addEventListener('submit', (event) => {
    event.preventDefault();
    explain();
  });
  byId('figures').addEventListener('click', ({ target }) => {
    if (!(target instanceof HTMLButtonElement) || !target.classList.contains('txid')) return;
    input.value = target.value;
    input.focus();
    explain();
  });
  refresh();
}
