// The reader of KafkaJS; ../../README.md describes its input and output.
const { createHash, randomUUID } = require("node:crypto");
const { createInterface } = require("node:readline");
const { Kafka, logLevel } = require("kafkajs");

/**
 * KafkaJS reads only in groups, so each job has a group of its own.
 * @param {string} line
 * @returns {Promise<void>}
 */
async function read(line) {
  const [job, bootstrap, topic, isolation] = line.split(" ");
  /** @param {Error} error */
  const fail = (error) => console.log(job, "error", String(error).replaceAll("\n", " "));
  // The default of one second is too short for a busy machine.
  const kafka = new Kafka({ brokers: bootstrap.split(","), logLevel: logLevel.NOTHING, connectionTimeout: 30_000 });
  const consumer = kafka.consumer({ groupId: randomUUID(), readUncommitted: isolation === "read_uncommitted" });
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error));
  try {
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message: { offset, key, value } }) => {
        console.log(job, offset, key.toString("hex"), createHash("sha256").update(value ?? "").digest("hex"));
        if (key.toString() === "end") consumer.disconnect().catch(fail);
      },
    });
  } catch (error) {
    fail(error);
  }
}

createInterface({ input: process.stdin })
  .on("line", read)
  .on("close", () => process.exit(0));
