// Clients of Confluent's REST Proxy produce to Klamm: the npm package kafka-rest, and those in producers.py.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {createRequire} from 'node:module';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {program, withNode} from './dev.js';

const KafkaRest = createRequire(`${process.env.REST_PACKAGES}/`)('kafka-rest');

/**
 * Calls a method of the client that takes a callback.
 * @param {any} target
 * @param {string} method
 * @param {...unknown} values
 * @returns {Promise<any>}
 */
function call(target, method, ...values) {
  return promisify(target[method]).call(target, ...values);
}

await withNode(async ({bootstrap, registry, rest}) => {
  const consume = (/** @type {string} */ tool, /** @type {string} */ topic, /** @type {string[]} */ ...more) => {
    const options = ['--bootstrap-server', bootstrap, '--topic', topic, '--from-beginning', '--max-messages', '3'];
    return execFileSync(program, [tool, ...options, ...more], {encoding: 'utf8', timeout: 60_000}).trim().split('\n');
  };
  const client = new KafkaRest({url: rest});
  assert.equal((await call(client.brokers, 'list')).length, 1);

  const greetings = client.topic('greetings');
  const written = await call(greetings, 'produce', 'hello', {key: 'ann', value: 'grüß dich'});
  assert.deepEqual(written.offsets.map((/** @type {any} */ it) => it.offset), [0, 1]);
  await call(greetings.partition(0), 'produce', 'bye');
  assert.deepEqual(consume('kafka-console-consumer', 'greetings'), ['hello', 'grüß dich', 'bye']);
  assert.deepEqual((await call(client.topics, 'list')).map((/** @type {any} */ it) => it.name), ['greetings']);
  assert.equal((await call(client.topics, 'get', 'greetings')).raw.partitions.length, 1);
  assert.equal((await call(greetings.partitions, 'list'))[0].raw.leader, 1);
  await assert.rejects(call(greetings.partition(5), 'produce', 'lost'), /no partition 5/);

  const fields = [{name: 'total', type: 'int'}];
  const schema = new KafkaRest.AvroSchema({name: 'Order', type: 'record', fields});
  const orders = client.topic('orders');
  await call(orders, 'produce', schema, {total: 1}, {total: 2});
  // The client now sends only the id of the schema.
  assert.ok(schema.toSchemaID());
  await call(orders, 'produce', schema, {total: 3});
  const read = consume('kafka-avro-console-consumer', 'orders', '--property', `schema.registry.url=${registry}`);
  assert.deepEqual(read, ['{"total":1}', '{"total":2}', '{"total":3}']);
  console.log('passed  kafka-rest produces binary and Avro records');

  const producers = fileURLToPath(new URL('producers.py', import.meta.url));
  execFileSync(`${process.env.REST_PYTHON}/bin/python`, [producers, rest], {stdio: 'inherit', timeout: 60_000});
  const withKeys = (/** @type {string} */ topic) =>
    consume('kafka-console-consumer', topic, '--formatter-property', 'print.key=true', '--formatter-property', 'print.headers=true');
  const totals = [1, 2, 3];
  assert.deepEqual(withKeys('v2'), totals.map(total => `NO_HEADERS\t"ann"\t{"endpoint":"shop","payload":{"total":${total}}}`));
  assert.deepEqual(withKeys('v3'), totals.map(total => `trace:7f\tann\t{"total":${total}}`));
  console.log('passed  nlp-kafka-rest-api produces with v2, and kafka-mcp with v3');
});
