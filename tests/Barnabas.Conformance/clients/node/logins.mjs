// Usage: logins.mjs WAYS, a list in JSON of the ways into a broker.
// Goes each of them with kafkajs, writes a record and reads it, and is refused with a wrong password; exits 1 with what went wrong.
// Where sessions are brief, it writes until it has logged in again on an open connection.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as pause } from 'node:timers/promises'
import { connect } from 'node:tls'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs')
const SASL_HANDSHAKE = 17

// Sockets that tell how many logins each has begun.
function counted (tell) {
  return ({ host, port, ssl, onConnect }) => {
    const socket = connect({ host, port, ...ssl }, onConnect)
    const write = socket.write.bind(socket)
    let logins = 0
    socket.write = (frame, ...rest) => {
      if (frame.readInt16BE(4) === SASL_HANDSHAKE) tell(++logins)
      return write(frame, ...rest)
    }
    return socket
  }
}

function client (way, password, more = {}) {
  const own = way.certificate && readFileSync(way.certificate, 'utf8')
  return new Kafka({
    brokers: [way.bootstrap],
    logLevel: logLevel.NOTHING,
    ...more,
    ssl: way.authority ? { ca: [readFileSync(way.authority, 'utf8')], key: own, cert: own } : false,
    sasl: !way.mechanism
      ? undefined
      : way.mechanism === 'OAUTHBEARER'
        ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: way.token }) }
        : { mechanism: way.mechanism.toLowerCase(), username: way.user, password }
  })
}

async function go (way) {
  let logins = 0
  const brief = { reauthenticationThreshold: 1500, retry: { retries: 20 }, socketFactory: counted(count => { logins = Math.max(logins, count) }) }
  const kafka = client(way, way.password, way.isBrief ? brief : {})
  const producer = kafka.producer()
  await producer.connect()

  // A third login begins only where the second has succeeded.
  while (way.isBrief && logins < 3) {
    await Promise.all([producer.send({ topic: way.topic, messages: [{ value: way.name }] }), pause(100)])
  }

  await producer.send({ topic: way.topic, messages: [{ value: way.name }] })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: way.topic })
  await consumer.connect()
  await consumer.subscribe({ topic: way.topic, fromBeginning: true })
  const value = await new Promise(resolve => consumer.run({ eachMessage: async ({ message }) => resolve(message.value.toString()) }))
  await consumer.disconnect()
  assert.equal(value, way.name)
  if (way.password) {
    const stranger = client(way, 'wrong').admin({ retry: { retries: 0 } })
    await assert.rejects(stranger.connect(), { name: 'KafkaJSSASLAuthenticationError' })
    await stranger.disconnect()
  }
}

const ways = JSON.parse(process.argv[2])
const ends = await Promise.allSettled(ways.map(go))
ends.forEach((end, i) => end.reason && console.error(`${ways[i].name}: ${end.reason.stack}`))
process.exit(ends.some(end => end.reason) ? 1 : 0)
