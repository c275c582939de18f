// The parts of top.json and explain/TXID that the page uses. tools/status/activity writes both.

interface SilentNode { node: string; why: string }

interface Top {
  waiting: { txid: string | null; age_us: number; client: string | null; label: string | null; waits_for: string }[];
  keys: { node: string; conflicts: number; aborts: number; wait_us: number; blocker: { subject: string; holder: string } }[];
  participants: { node: string; votes: number; mean_us: number; max_us: number }[];
  silent: SilentNode[];
}

interface Explanation {
  txid: string;
  status: string;
  reason: string | null;
  client: string | null;
  label: string | null;
  total_us: number;
  timeline: { node: string | null; kind: string; start_us: number; duration_us: number; critical: boolean; waits_for: string }[];
  cause: { sentence: string };
  silent: SilentNode[];
}
