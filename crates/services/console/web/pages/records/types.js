// The responses of the API for records.

/**
 * @typedef {object} Data A key or value.
 * @property {'text' | 'json' | 'avro' | 'protobuf' | 'json_schema' | 'integer' | 'hex' | 'base64'} format
 * @property {string} text
 * @property {number} size
 * @property {boolean} is_truncated
 * @property {string} [schema_id]
 * @property {string} [note]
 */
/** @typedef {{ partition: number, offset: number }} Place */
/** @typedef {{ name: string, value: Data | null }} Header */
/** @typedef {Place & { timestamp: number | null, key: Data | null, value: Data | null, headers: Header[], header_count: number, columns?: (string | null)[] }} KafkaRecord */
/** @typedef {{ what: string, fault: { message: string, remedy: string | null } }} Missing */
/** @typedef {'older' | 'newer'} Side */
/** @typedef {{ cursor: string, remaining: number }} Continuation */
/** @typedef {{ records: KafkaRecord[], scanned: number, missing: Missing[], filter: string | null } & Record<Side, Continuation>} RecordPage */

/** @type {Record<Data['format'], string>} */
export const FORMAT_NAMES = {
  text: 'Text', json: 'JSON', avro: 'Avro', protobuf: 'Protobuf', json_schema: 'JSON Schema', integer: 'Integer', hex: 'Hex', base64: 'Base64',
};

/** How a key or value can be shown. @type {[string, string][]} */
export const FORMATS = [
  ['', 'Automatic'], ['stored', 'Without logical types'], ['text', 'Text'], ['hex', 'Hex'], ['base64', 'Base64'], ['integer', 'Integer'], ['protobuf', 'Protobuf without schema'],
];

/** How a text can become bytes. @type {[string, string][]} */
export const ENCODINGS = [['text', 'Text'], ['json', 'JSON'], ['hex', 'Hex'], ['base64', 'Base64'], ['int32', '32-bit integer'], ['int64', '64-bit integer']];

/** @param {Place} place */
export const placeOf = ({ partition, offset }) => `${partition}:${offset}`;
