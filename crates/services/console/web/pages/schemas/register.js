// The dialog that registers a schema. Its preview is the check of compatibility.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { field, fieldRow, input, pairsEditor, select, textarea } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { notice, toast } from '../../kit/states.js';
import { navigate, path } from '../../kit/url.js';
import { FORMATS, diffView } from './terms.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { DiffLine, Subject } from './terms.js' */

/** With a subject, the form begins with the version that is shown. @param {Subject} [subject] */
export function registerDialog(subject) {
  const text = textarea({ name: 'text', required: true, rows: 12, class: 'mono', value: subject?.schema.text });
  /** @type {[string, string][] | undefined} */
  const pairs = subject?.schema.references.map((reference) => [reference.name, `${reference.subject}:${reference.version}`]);
  changeDialog({
    title: subject ? ['New version of ', name(subject.name)] : 'Register schema', submit: 'Register', wide: true,
    fields: [
      !subject && field('Subject', input({ name: 'subject', required: true }), 'Serializers use TOPIC-value and TOPIC-key.'),
      field('Schema', text),
      fieldRow(
        field('Format', select({ name: 'format' }, [['', 'Automatic'], ...Object.entries(FORMATS)])),
        field('Read a file', fileInput(text))),
      h('details', { open: !!pairs?.length }, h('summary', null, 'References to other schemas'),
        pairsEditor({ name: 'references', label: 'Name in the schema, and SUBJECT:VERSION', item: 'reference', pairs })),
    ],
    request: (values) => request(subject?.name ?? values.subject.trim(), values),
    preview,
    canApply: (outcome) => outcome.is_new,
    done(outcome) {
      toast(`Version ${outcome.version ?? ''} registered`);
      navigate(path`/schemas/${outcome.subject}`);
    },
  });
}

/** @param {HTMLTextAreaElement} text */
function fileInput(text) {
  async function onchange(/** @type {any} */ event) {
    text.value = (await event.target.files[0]?.text()) ?? text.value;
    text.dispatchEvent(new Event('input', { bubbles: true }));
  }
  return h('input', { type: 'file', onchange });
}

/** @param {string} subject @param {Values} values */
function request(subject, { text, format, references }) {
  const body = { text, format: format || null, references: references.map(readReference) };
  return { method: 'POST', path: path`/schemas/${subject}/versions`, body };
}

/** @param {[string, string]} pair */
function readReference([key, target]) {
  const [, subject, version] = target.trim().match(/^(.+?) *: *(\d+)$/) ?? [];
  if (!subject || !key.trim()) throw new Error('a reference needs a name, and a value such as geo:1');
  return { name: key.trim(), subject, version: Number(version) };
}

/** @param {{ format: string, is_new: boolean, version: number | null, previous_version: number | null, diff: DiffLine[] }} outcome */
function preview({ format, is_new: isNew, version, previous_version: previous, diff }) {
  if (!isNew) return notice('info', `The subject has this schema already, as version ${version}.`);
  if (previous === null) return notice('good', `Valid ${FORMATS[format]}. It will be the subject’s only version.`);
  return [notice('good', `Valid ${FORMATS[format]}, and compatible. Changes since version ${previous}:`), diffView(diff)];
}
