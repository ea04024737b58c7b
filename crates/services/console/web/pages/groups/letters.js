// The dead letters of a share group that no redrive has sent yet, and the dialog that sends them back.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, input } from '../../kit/form.js';
import { count, name, plural, sentence, time, visibleText } from '../../kit/format.js';
import { live, refresh } from '../../kit/live.js';
import { button, changeButton, stat, stats } from '../../kit/parts.js';
import { empty, notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { path } from '../../kit/url.js';
import { shortened, topicLink } from './cells.js';
import { chosenFilter, CONTENT_COLUMNS, filterField, jobName, only, placeColumns } from './job-cells.js';

/** @param {string[]} warnings */
const warningNotices = (warnings) => warnings.map((warning) => notice('warning', visibleText(warning)));

/** @param {any} outcome @param {import('../../kit/form.js').Values} values */
function preview({ sent, left, duplicates, letters, warnings }, { dismiss }) {
  const obstacles = new Set(letters.flatMap((/** @type {any} */ letter) => letter.obstacle ?? []));
  return [
    stats(stat('To send', count(sent)), stat(dismiss ? 'To dismiss' : 'Cannot be sent', count(left), { tone: left ? 'warning' : undefined }), stat('Duplicates', count(duplicates))),
    obstacles.size > 0 && notice('warning', 'Why letters cannot be sent', [...obstacles].slice(0, 5).map((obstacle) => h('p', null, visibleText(sentence(String(obstacle)))))),
    warningNotices(warnings),
  ];
}

/** No more jobs are sent than the preview has counted. @param {string} group @param {object} choice @param {boolean} isSingle */
function redriveDialog(group, choice, isSingle) {
  let dismisses = false;
  changeDialog({
    title: ['Redrive dead letters of ', name(shortened(group))], submit: 'Redrive', wide: true,
    description: 'Each job is written once more to its topic and partition, with its key, value and headers.',
    fields: [
      !isSingle && field('Maximum number of jobs', input({ name: 'limit', type: 'number', min: 1, placeholder: 'All' })),
      checkbox('Run jobs at once whose klamm.deliver.at is invalid or in the future', { name: 'now' }),
      checkbox('Dismiss the letters that cannot be sent', { name: 'dismiss' }),
    ],
    request: ({ limit, now, dismiss }) => {
      dismisses = dismiss;
      return { path: path`/groups/${group}/redrive`, body: { ...choice, limit, now, dismiss } };
    },
    preview,
    pin: (request, { sent }) => ({ ...request, body: { ...Object(request.body), limit: sent } }),
    canApply: ({ sent, left }) => sent > 0 || (dismisses && left > 0),
    done: ({ sent, left }, { dismiss }) => {
      const rest = left ? `; ${plural(left, 'letter')} ${dismiss ? 'dismissed' : 'cannot be sent'}` : '';
      toast(`${plural(sent, 'job')} sent back${rest}`, left && !dismiss ? 'danger' : 'good');
    },
  });
}

/** @param {any} letter */
const causeCell = ({ cause, obstacle }) =>
  [visibleText(cause ?? ''), obstacle && h('div', { class: 'tone-warning small' }, `Cannot be sent: ${visibleText(obstacle)}.`)];

/** @param {string} group @param {any} found */
function letterTable(group, { dead_letter_topic: topic, sent, left, letters, warnings }) {
  /** @param {any} letter */
  const redriveButton = ({ job }) =>
    job && changeButton('Redrive', () => redriveDialog(group, only(job), true), { small: true, 'aria-label': `Redrive ${jobName(job)}` });
  const total = sent + left;
  return [
    warningNotices(warnings),
    table({
      label: 'Dead letters', rows: letters, key: (/** @type {any} */ letter) => `${letter.partition} ${letter.offset}`,
      empty: empty({ title: 'No dead letters', text: `No letter of this group${chosenFilter() ? ' that matches the filter' : ''} waits for a redrive.` }),
      columns: [
        ...placeColumns((letter) => letter.job),
        { title: 'Died', cell: (letter) => h('span', { class: 'nowrap' }, time(letter.timestamp)) },
        { title: 'Deliveries', number: true, optional: true, cell: (letter) => count(letter.deliveries) },
        ...CONTENT_COLUMNS,
        { title: 'Cause', wide: true, cell: causeCell },
        { title: 'Actions', actions: true, cell: redriveButton },
      ],
    }),
    h('p', { class: 'hint' }, total > letters.length && `These are ${count(letters.length)} of ${plural(total, 'letter')}. `,
      'Letters that were sent back stay in ', topicLink(topic), '.'),
  ];
}

/** @param {string} group @param {() => void} redraw */
export function lettersView(group, redraw) {
  const filter = chosenFilter();
  const buttons = [
    button('Reload', refresh, { icon: 'reset' }),
    changeButton(`Redrive all${filter ? ' matching' : ''}`, () => redriveDialog(group, { filter }, false), { kind: 'primary' }),
  ];
  return [
    h('div', { class: 'toolbar' }, filterField('Filter dead letters', redraw), h('div', { class: 'row push' }, buttons)),
    live({
      key: `letters ${filter ?? ''}`,
      // Each load reads the whole dead-letter topic.
      every: 0,
      load: (signal) => api.get(path`/groups/${group}/dead-letters`, { filter }, signal),
      render: (found) => letterTable(group, found),
    }),
  ];
}
