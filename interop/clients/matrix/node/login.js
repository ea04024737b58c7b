// The security settings of the file that the argument `config` names, as options of kafkajs.
const fs = require('fs')

// In ms. By default kafkajs waits one second for the handshake, which is too short on a busy machine. In the last ten seconds
// of a session it authenticates before every request, and brokers allow that once a second.
const TIMES = { connectionTimeout: 30000, authenticationTimeout: 30000, reauthenticationThreshold: 1000 }

async function token(settings) {
  const setting = name => settings[`sasl.oauthbearer.${name}`]
  const answer = await fetch(setting('token.endpoint.url'), {
    method: 'POST',
    headers: { Authorization: `Basic ${btoa(`${setting('client.id')}:${setting('client.secret')}`)}` },
    body: new URLSearchParams({ grant_type: 'client_credentials' }),
  })
  return { value: (await answer.json()).access_token }
}

module.exports = path => {
  const settings = path ? JSON.parse(fs.readFileSync(path)) : {}
  const file = name => settings[name] && fs.readFileSync(settings[name])
  const ssl = { ca: file('ssl.ca.location'), cert: file('ssl.certificate.location'), key: file('ssl.key.location') }
  const sasl = {
    mechanism: settings['sasl.mechanism'],
    username: settings['sasl.username'],
    password: settings['sasl.password'],
    oauthBearerProvider: () => token(settings),
  }
  return { ssl: ssl.ca && ssl, sasl: sasl.mechanism && sasl, ...TIMES }
}
