// kafkajs; ../README.md describes the arguments and the output.
const { Kafka, logLevel } = require('kafkajs')
const codecs = require('./codecs')
const login = require('./login')

async function connect(kafka) {
  const admin = kafka.admin()
  await admin.connect()
  await admin.listTopics()
}

const modes = { connect, produce: require('./produce'), consume: require('./consume'), offsets: require('./offsets') }

async function main([mode, ...rest]) {
  const options = Object.fromEntries(rest.map(argument => argument.split(/=(.*)/s).slice(0, 2)))
  await codecs.register()
  const kafka = new Kafka({ brokers: [options.bootstrap], logLevel: logLevel.ERROR, ...login(options.config) })
  await modes[mode](kafka, options)
}

main(process.argv.slice(2)).then(
  () => process.exit(0),
  error => {
    console.error(error)
    process.exit(1)
  }
)
