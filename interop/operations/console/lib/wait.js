// Waiting for conditions.

import { setTimeout as sleep } from 'node:timers/promises';

/** Only a failing test waits this long. */
export const PATIENCE_MS = 60_000;

/** Repeats `attempt` until it neither throws nor gives `false`, `null` or `undefined`, and returns its result. */
export async function until(what, attempt) {
  const deadline = Date.now() + PATIENCE_MS;
  let cause;
  while (Date.now() < deadline) {
    try {
      const result = await attempt();
      if (result !== false && result != null) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(100);
  }
  throw new Error(`waited in vain: ${what}`, { cause });
}
