// How the state, the kind and the lag of a group look in lists and on its page.

import { sparkline } from '../../kit/chart.js';
import { h } from '../../kit/dom.js';
import { compact, count, duration, MISSING, name } from '../../kit/format.js';
import { badge, nameLink, status } from '../../kit/parts.js';
import { path } from '../../kit/url.js';

/** @import { Column } from '../../kit/table.js' */
/** @typedef {{ direction: 'rising' | 'steady' | 'falling', consume_rate: number, lag_rate: number, catch_up_s: number | null, recent: number[] }} Trend */
/** @typedef {{ topic: string, partitions: number[] }} TopicPartitions */

/** @type {[value: string, text: string][]} */
export const KINDS = [['classic', 'Classic'], ['consumer', 'Consumer'], ['offsets_only', 'Offsets only'], ['share', 'Share'], ['streams', 'Streams']];

/** `Preparing rebalance` for `PreparingRebalance`. @param {string} state */
export const inWords = (state) => state.replace(/(?<=.)[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** @param {string} state */
export const stateTone = (state) => (state === 'Stable' ? 'good' : state === 'Empty' ? 'neutral' : 'warning');

/** The protocol type is named if the members are not consumers. @param {{ kind: string, protocol_type: string }} group */
export function kind(group) {
  const isSpecial = group.kind === 'classic' && group.protocol_type !== 'consumer';
  return [h('span', { class: 'nowrap' }, Object.fromEntries(KINDS)[group.kind]), isSpecial && [' · ', name(group.protocol_type)]];
}

/** `0–3, 7` for sorted numbers. @param {number[]} numbers */
export function ranges(numbers) {
  const starts = numbers.filter((number, index) => numbers[index - 1] !== number - 1);
  const ends = numbers.filter((number, index) => numbers[index + 1] !== number + 1);
  return starts.map((start, index) => (start === ends[index] ? start : `${start}${ends[index] - start > 1 ? '–' : ', '}${ends[index]}`)).join(', ');
}

/** An id may have 32,767 bytes. @param {string} id */
export const shortened = (id) => (id.length > 120 ? `${id.slice(0, 80)}…${id.slice(-39)}` : id);

/** @param {any} row */
export const partitionName = ({ topic, partition }) => [name(topic), h('span', { class: 'muted' }, ' / '), partition];

/** @param {string} topic */
export const topicLink = (topic) => nameLink(path`/topics/${topic}`, topic);

/** A line for each topic. @param {TopicPartitions[]} topics */
export function partitionList(topics) {
  return topics.length ? topics.map(({ topic, partitions }) => h('div', null, topicLink(topic), ' ', h('span', { class: 'muted' }, ranges(partitions)))) : MISSING;
}

/** A lag of which a part is unknown is a lower bound. @param {{ lag: number | null, is_lag_partial: boolean }} group */
export const lag = (group) => `${group.is_lag_partial && group.lag !== null ? '≥ ' : ''}${count(group.lag)}`;

/** @param {Trend} trend */
export function trendText({ direction, lag_rate: rate }) {
  return direction === 'steady' ? 'Steady' : `${rate > 0 ? '+' : '−'}${compact(Math.abs(rate))}/s`;
}

/** @param {Trend | null} trend */
export const trendTone = (trend) => (trend?.direction === 'rising' ? 'warning' : trend?.direction === 'falling' ? 'good' : 'neutral');

/** @param {Trend} trend */
export const catchUp = (trend) => duration(Math.ceil(trend.catch_up_s ?? NaN) * 1000);

/** @param {{ trend: Trend | null }} group */
function trendCell({ trend }) {
  if (!trend) return MISSING;
  return h('span', { class: 'nowrap' }, sparkline(trend.recent), ' ', h('span', { class: ['number', `tone-${trendTone(trend)}`] }, trendText(trend)));
}

/** @param {any} group */
function nameCell(group) {
  const isOutside = group.topics.some((/** @type {any} */ topic) => topic.outside > 0);
  const isBlocked = group.topics.some((/** @type {any} */ topic) => topic.blocked > 0);
  return [
    nameLink(path`/groups/${group.id}`, shortened(group.id)),
    isOutside && [' ', badge('Offset outside the log', 'warning')], isBlocked && [' ', badge('Blocked', 'warning')],
  ];
}

/** The columns of a list of groups. @type {Record<string, Column<any>>} */
export const COLUMNS = {
  id: { title: 'Group', sort: 'id', cell: nameCell },
  state: { title: 'State', sort: 'state', cell: (group) => status(inWords(group.state), stateTone(group.state)) },
  kind: { title: 'Kind', sort: 'kind', optional: true, cell: kind },
  members: { title: 'Members', sort: 'members', number: true, cell: (group) => count(group.members) },
  lag: { title: 'Lag', sort: 'lag', number: true, cell: lag },
  trend: { title: 'Trend', wide: true, cell: trendCell },
};
