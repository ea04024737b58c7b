// Runs `klamm dev` for a test.
import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {createInterface} from 'node:readline';

/** @typedef {{bootstrap: string, registry: string, rest: string}} Addresses */

export const program = process.env.KLAMM_BIN ?? 'klamm';

/**
 * Starts a node, runs the test, and stops the node.
 * @param {(addresses: Addresses) => Promise<void>} test
 */
export async function withNode(test) {
  const node = spawn(program, ['dev', '--ephemeral', '--port', '0'], {stdio: ['ignore', 'pipe', 'inherit']});
  const ended = once(node, 'exit');
  try {
    let banner = '';
    for await (const line of createInterface(node.stdout)) {
      banner += `${line}\n`;
      if (line.includes('records and queues on')) break;
    }
    node.stdout.resume();
    const after = (/** @type {string} */ words) => {
      const found = banner.match(new RegExp(`${words} (\\S+)`));
      if (!found) throw new Error(`the node has not started:\n${banner}`);
      return found[1];
    };
    await test({bootstrap: after('Kafka on'), registry: after('Schema Registry on'), rest: after('queues on')});
  } finally {
    node.kill();
    await ended;
  }
}
