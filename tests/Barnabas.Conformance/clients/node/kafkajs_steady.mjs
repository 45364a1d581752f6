// Usage: kafkajs_steady.mjs BOOTSTRAP,BOOTSTRAP TOPIC
// Writes 0, 1, 2, … under a few keys until its input ends, and reads them meanwhile. Prints each number when it is acknowledged. Ends when it has
// read them all, each once and in order per key; else exits 1.
import { createRequire } from 'node:module'
import { setTimeout as rest } from 'node:timers/promises'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs')
const [bootstrap, topic] = process.argv.slice(2)
const keys = 12
const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
const retry = { retries: 5, initialRetryTime: 50, maxRetryTime: 500, restartOnFailure: async () => false }
const expected = Array.from({ length: keys }, (_, key) => key)
const offsets = new Map()
let written = 0
let read = 0
let groups = 0
let goesOn = true

async function insist (action) {
  for (;;) {
    try {
      return await action()
    } catch (error) {
      console.error(error.message)
      await rest(100)
    }
  }
}

async function eachMessage ({ partition, message }) {
  // A consumer that starts anew is given offsets again; a record that was written twice has two.
  if (Number(message.offset) <= (offsets.get(partition) ?? -1)) return
  offsets.set(partition, Number(message.offset))
  const key = Number(message.key)
  if (Number(message.value) !== expected[key]) {
    console.error(`key ${key} has ${message.value} where ${expected[key]} belongs`)
    process.exit(1)
  }
  expected[key] += keys
  read++
}

// A consumer of kafkajs gives up when its broker is gone. The next has a group of its own, so that it need not wait for that one's session.
async function consume () {
  const consumer = kafka.consumer({ groupId: `${topic}-${groups++}`, maxWaitTimeInMs: 200, retry })
  consumer.on(consumer.events.CRASH, () => insist(consume))
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage, autoCommit: false })
}

process.stdin.on('end', () => { goesOn = false }).resume()
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry })
await insist(() => producer.connect())
await insist(consume)
while (goesOn) {
  // One partition a call: when it tries again, kafkajs leaves out partitions whose new leader has answered for others.
  await insist(() => producer.send({ topic, messages: [{ key: `${written % keys}`, value: `${written}` }] }))
  console.log(`${written++}`)
  await rest(20)
}
while (read < written) await rest(20)
process.exit(0)
