// The dialogs that set a compatibility level and delete schemas.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, radios, select } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { facts } from '../../kit/parts.js';
import { notice, toast } from '../../kit/states.js';
import { navigate, path } from '../../kit/url.js';
import { LEVELS, levelTitle } from './terms.js';

/** @import { Choice } from '../../kit/form.js' */
/** @import { Subject } from './terms.js' */

/** @param {string | null} subject `null` for the registry's default. @param {string} level Empty if it is inherited. */
export function compatibilityDialog(subject, level) {
  /** @type {Choice[]} */
  const levels = Object.keys(LEVELS).map((value) => [value, levelTitle(value)]);
  if (subject !== null) levels.unshift(['', 'Inherit the default']);
  const target = subject === null ? '/registry/compatibility' : path`/schemas/${subject}/compatibility`;
  changeDialog({
    title: subject === null ? 'Default compatibility' : ['Compatibility of ', name(subject)], submit: 'Set level',
    description: 'The level applies to new versions. Existing ones are not checked.',
    fields: field('Level', select({ name: 'level', value: level }, levels)),
    request: (values) => ({ method: 'PUT', path: target, body: { level: values.level || null } }),
    preview: ({ before, after }) => [facts([['Before', levelTitle(before)], ['After', levelTitle(after)]]), h('p', null, LEVELS[after])],
    done: () => toast('Compatibility level set'),
  });
}

/** @param {Subject} subject */
export function deleteDialog({ name: subject, versions, schema: { version } }) {
  const isDeleted = versions.some((other) => other.version === version && other.deleted);
  changeDialog({
    title: ['Delete schemas of ', name(subject)], submit: 'Delete', confirm: subject,
    fields: [
      radios('Delete', { name: 'scope', value: 'version' }, [['version', `Version ${version}`], ['subject', 'All versions']]),
      checkbox('Permanently', { name: 'permanent', checked: isDeleted }),
    ],
    request: ({ scope, permanent }) => ({
      method: 'DELETE', path: scope === 'version' ? path`/schemas/${subject}/versions/${version}` : path`/schemas/${subject}`, body: { permanent },
    }),
    preview: deletionPreview,
    done(outcome) {
      toast(outcome.permanent ? 'Deleted permanently' : 'Deleted');
      const remains = versions.some((other) => !other.deleted && !outcome.versions.includes(other.version));
      navigate(remains ? path`/schemas/${subject}` : '/schemas', { replace: true });
    },
  });
}

/** @param {{ versions: number[], permanent: boolean }} outcome */
function deletionPreview({ versions, permanent }) {
  const title = `Deletes version${versions.length > 1 ? 's' : ''} ${versions.join(', ')}`;
  if (!permanent) return notice('info', `${title} softly.`, 'Consumers can still read records that have these schemas.');
  return notice('danger', `${title} permanently.`, 'Records that have these schemas can no longer be read, unless another subject has the same schema.');
}
