// The dialogs that pause, resume, stop, restart and delete a connector.

import { changeDialog } from '../../kit/change.js';
import { radios } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { facts } from '../../kit/parts.js';
import { faultNotice, toast } from '../../kit/states.js';
import { navigate, path } from '../../kit/url.js';
import { ranges } from '../groups/cells.js';
import { capitalized, stateCell } from './terms.js';

/** @import { Outcome, Summary } from './terms.js' */

const EFFECTS = {
  pause: 'The tasks keep their connections, but copy no records until the connector is resumed.',
  resume: 'The tasks continue at their offsets.',
  stop: 'The tasks end and release their connections. Settings and offsets stay, and the connector can be resumed.',
};

/** @param {Summary} connector */
export const isHalted = ({ state }) => state === 'paused' || state === 'stopped';

/** @param {{ warnings: string[] }} subject */
export const warningsOf = ({ warnings }) => warnings.map((message) => faultNotice({ message }, 'warning'));

/** @param {Outcome} outcome */
function preview(outcome) {
  const { previous_state: state, tasks } = outcome;
  return [facts([['Present state', state && stateCell(state)], ['Affected tasks', ranges(tasks) || 'None']]), warningsOf(outcome)];
}

/** @param {Summary} connector @param {keyof typeof EFFECTS} action */
export function stateDialog(connector, action) {
  changeDialog({
    title: [`${capitalized(action)} `, name(connector.name)], submit: capitalized(action), description: EFFECTS[action],
    request: () => ({ path: path`/connectors/${connector.name}/${action}` }),
    preview,
    done: () => toast(`The workers have been asked to ${action} the connector`),
  });
}

/** With `task`, only this task is restarted. @param {Summary} connector @param {number} [task] */
export function restartDialog(connector, task) {
  const value = connector.tasks_failed > 0 ? 'failed' : 'all';
  changeDialog({
    title: [task === undefined ? 'Restart ' : `Restart task ${task} of `, name(connector.name)], submit: 'Restart',
    description: 'A task continues at its last committed offsets, so records may be repeated.',
    fields: task === undefined && radios('Restart the connector and', { name: 'scope', value }, [['failed', 'Its failed tasks'], ['all', 'All its tasks']]),
    request: ({ scope }) => ({ path: path`/connectors/${connector.name}/restart`, body: { all: scope === 'all', task } }),
    preview,
    done: () => toast('The restart has been requested'),
  });
}

/** @param {Summary} connector */
export function deleteDialog(connector) {
  changeDialog({
    title: ['Delete ', name(connector.name)], submit: 'Delete', confirm: connector.name,
    description: 'Its tasks end, and its settings are lost. Its topics stay.',
    request: () => ({ method: 'DELETE', path: path`/connectors/${connector.name}` }),
    preview,
    done() {
      toast('Connector deleted');
      navigate('/connectors', { replace: true });
    },
  });
}
