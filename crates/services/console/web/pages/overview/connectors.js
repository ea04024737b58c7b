// The failed connectors on the first page.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { plural, visibleText } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { nameLink } from '../../kit/parts.js';
import { faultNotice, notice } from '../../kit/states.js';
import { path } from '../../kit/url.js';

/** @import { Summary } from '../connectors/terms.js' */
/** @typedef {{ total: number, items: Summary[], fault?: import('../../kit/states.js').FaultLike }} Failed */

const SHOWN_MAX = 5;

/** A user who may not see connectors gets no notice. @param {AbortSignal} signal @returns {Promise<Failed>} */
function load(signal) {
  const withoutList = (/** @type {any} */ fault) => ({ total: 0, items: [], fault: fault.kind === 'forbidden' ? undefined : fault });
  return api.get('/connectors', { failed: true, limit: SHOWN_MAX }, signal).catch(withoutList);
}

/** @param {Summary} connector */
const line = ({ name, last_error: error }) => h('div', null, nameLink(path`/connectors/${name}`, name), error && [': ', visibleText(error)]);

/** @param {Failed} failed */
function render({ total, items, fault }) {
  if (fault) return faultNotice(fault, 'warning');
  return total > 0 && notice('danger', h('a', { href: '/connectors?failed=true' }, plural(total, 'failed connector')), items.map(line));
}

/** It loads on its own, so that slow workers do not delay the page. */
export const failedConnectors = () => live({ load, render, every: 10_000, key: 'failed connectors' });
