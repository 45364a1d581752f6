// Usage: logins.mjs WAYS, a list in JSON of the ways into a broker.
// Goes each of them with kafkajs, writes a record and reads it, and is refused with a wrong password; exits 1 with what went wrong.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs')

function client (way, password) {
  const own = way.certificate && readFileSync(way.certificate, 'utf8')
  return new Kafka({
    brokers: [way.bootstrap],
    logLevel: logLevel.NOTHING,
    ssl: way.authority ? { ca: [readFileSync(way.authority, 'utf8')], key: own, cert: own } : false,
    sasl: !way.mechanism
      ? undefined
      : way.mechanism === 'OAUTHBEARER'
        ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: way.token }) }
        : { mechanism: way.mechanism.toLowerCase(), username: way.user, password }
  })
}

async function go (way) {
  const kafka = client(way, way.password)
  const producer = kafka.producer()
  await producer.connect()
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
