// What a group has committed, and where the logs end. Each topic has its own call: for several topics kafkajs sends
// overlapping Metadata requests to different brokers, and an older response that arrives last omits the newer topics.
module.exports = async (kafka, { group, topics }) => {
  const admin = kafka.admin()
  await admin.connect()
  for (const topic of topics.split(',')) {
    const [{ partitions }] = await admin.fetchOffsets({ groupId: group, topics: [topic] })
    const ends = new Map((await admin.fetchTopicOffsets(topic)).map(({ partition, high }) => [partition, high]))
    for (const { partition, offset } of partitions.filter(({ offset }) => offset !== '-1')) {
      process.stdout.write(`offset ${topic} ${partition} ${offset} ${ends.get(partition)}\n`)
    }
  }
  await admin.disconnect()
}
