// The dialog that deletes ACLs. It deletes nothing if their number has changed since the preview.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, fieldset } from '../../kit/form.js';
import { name, plural } from '../../kit/format.js';
import { toast } from '../../kit/states.js';
import { aclTable, title } from './terms.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { AclSet } from './terms.js' */

/** Maximum number of rows in a preview. */
const MAX_SHOWN = 200;

/** @param {AclSet} acl */
export function deleteDialog({ principal, resource, permission, host, operations }) {
  const exact = { principals: [principal], resources: [resource], permission: permission === 'deny' ? permission : null, hosts: host === '*' ? [] : [host] };
  /** @param {Values} values */
  const request = (values) => {
    const body = values.everything ? { acls: { principals: [principal] }, all_matching: true } : { acls: { ...exact, operations: values.operations } };
    return values.everything || values.operations.length ? { method: 'DELETE', path: '/acls', body } : null;
  };
  const fields = (/** @type {Values} */ { everything }) => [
    fieldset('Operations', h('div', { class: 'choices' },
      operations.map((value) => checkbox(title(value), { name: 'operations', value, checked: true, disabled: !!everything })))),
    checkbox(['Delete all ACLs of ', name(principal), ', on all resources'], { name: 'everything' }),
  ];
  changeDialog({
    title: 'Delete ACLs', submit: 'Delete', danger: true, wide: true, fields, request, preview,
    pin: (checked, { count }) => ({ ...checked, body: { ...Object(checked.body), expected_count: count } }),
    done: ({ count }) => toast(`${plural(count, 'ACL')} deleted`),
  });
}

/** @param {{ count: number, deleted: AclSet[] }} outcome */
function preview({ count, deleted }) {
  const cut = deleted.length > MAX_SHOWN && ` The table has the first ${MAX_SHOWN} rows; the command with --dry-run prints all.`;
  return [h('p', null, `Deletes ${plural(count, 'ACL')}.`, cut), aclTable('Deleted ACLs', deleted.slice(0, MAX_SHOWN))];
}
