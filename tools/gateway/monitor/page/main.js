// Asks the gateway once a second and keeps the page up to date.
import { watchActivity } from './activity.js';
import { alarmsOf, gatewayAlarm, quorumOf } from './alarms.js';
import { byId, patch } from './dom.js';
import { rateBetween } from './rates.js';
import * as sections from './sections.js';
import { age } from './units.js';

const EVERY_MS = 1000;
const TIMEOUT_MS = 10000;
const OLD_MS = 4000;
const ROWS = 20;

const filter = /** @type {HTMLInputElement} */ (byId('filter'));
const allRows = /** @type {HTMLInputElement} */ (byId('all'));

/** @type {Overview | undefined} */
let overview;
/** @type {import('./rates.js').Rate[]} */
let rates = [];
let heard = new Date();
/** @type {Date | undefined} When a quorum of the coordinators last confirmed the cluster map. */
let confirmed;
let failed = false;
let paused = false;

/** @type {(id: string, ...children: import('./dom.js').Child[]) => void} */
const show = (id, ...children) => patch(byId(id), children);

/** @type {(alarms: import('./alarms.js').Alarm[], advice: Overview['advice']) => void} */
const showAlarms = (alarms, advice) => {
  show('alarms', ...sections.alarms(alarms, advice));
  show('spoken', alarms.map(({ title }) => `${title}.`).join(' '));
  document.title = `${alarms[0].title} · Assent ${overview?.cluster ?? ''}`;
};

// This also runs on a timer, because a request to a gateway that hangs takes long to fail.
function showTime() {
  if (!overview) return;
  const old = failed || paused || Date.now() - heard.getTime() > OLD_MS;
  const unconfirmed = confirmed !== heard;
  /** @param {Date} time */
  const since = (time) => `${time.toLocaleTimeString()}, ${age(Date.now() - time.getTime())} ago`;
  show('updated', `${paused ? 'Paused at' : 'As of'} ${heard.toLocaleTimeString()}`);
  show('old', old ? `All figures are old. They are from ${since(heard)}.` :
    'The states of replicas and changes are old, because no quorum of coordinators answers.' +
    (confirmed ? ` They were last confirmed at ${since(confirmed)}.` : ''));
  byId('old').hidden = paused || !(old || unconfirmed);
  byId('figures').classList.toggle('stale', old);
  for (const id of ['changes', 'replicas']) byId(id).parentElement?.classList.toggle('stale', unconfirmed);
}

function showListings() {
  if (!overview) return;
  const wanted = filter.value.trim().toLowerCase();
  const limit = allRows.checked ? Infinity : ROWS;
  const [nodes, prefixes] = [sections.nodeRows(overview), sections.replicaRows(overview)]
    .map((rows) => rows.filter((row) => row.words.toLowerCase().includes(wanted)));
  show('nodes', ...sections.listing('Nodes', sections.NODE_HEADS, nodes, limit));
  show('replicas', ...sections.listing('Replicas', sections.REPLICA_HEADS, prefixes, limit));
  show('found', wanted && `Nodes: ${nodes.length}, prefixes: ${prefixes.length}`);
}

/** @param {Overview} next */
function showOverview(next) {
  if (overview) rates.push(rateBetween(overview, next));
  rates = rates.filter(({ time_ms }) => time_ms <= next.time_ms && next.time_ms - time_ms <= sections.CHART_MS);
  overview = next;
  heard = new Date();
  failed = false;
  if (quorumOf(next).up >= quorumOf(next).needed) confirmed = heard;
  byId('figures').hidden = false;
  byId('doubts-section').hidden = next.doubts.length === 0;
  byId('databases-section').hidden = next.databases.length === 0;
  show('cluster', next.cluster);
  show('tiles', ...sections.tiles(next, rates));
  for (const id of /** @type {const} */ (['doubts', 'databases', 'datacenters', 'changes', 'slow'])) show(id, ...sections[id](next));
  showAlarms(alarmsOf(next), next.advice);
  showListings();
  showTime();
}

/** @param {Error} error */
function showSilence(error) {
  failed = true;
  showTime();
  showAlarms([gatewayAlarm(error.message, overview && Date.now() - heard.getTime())], []);
}

/** @returns {Promise<Overview>} */
async function ask() {
  // Not relative to the document: fetch() refuses an address with a token in it.
  const url = new URL('overview.json', location.origin + location.pathname);
  const late = new AbortController();
  setTimeout(() => late.abort(new Error('The request timed out')), TIMEOUT_MS);
  const response = await fetch(url, { signal: late.signal });
  if (!response.ok) throw new Error(`HTTP status ${response.status}`);
  return response.json();
}

async function refresh() {
  if (!paused) await ask().then((next) => paused || showOverview(next)).catch((error) => paused || showSilence(error));
  setTimeout(refresh, EVERY_MS);
}

byId('pause').addEventListener('click', () => {
  paused = !paused;
  show('pause', paused ? 'Resume' : 'Pause');
  if (paused) document.title = 'Paused · Assent';
  showTime();
});
filter.addEventListener('input', showListings);
allRows.addEventListener('change', showListings);
watchActivity(() => paused);
setInterval(showTime, EVERY_MS);
refresh();
