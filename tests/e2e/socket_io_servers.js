// Two servers of Socket.IO with its Redis adapter, and a client at each: socket_io_servers.js PORT PORT.
// It prints the name of each check that has passed.
'use strict';
const assert = require('assert');
const { once } = require('events');
const http = require('http');
const { createAdapter } = require('@socket.io/redis-adapter');
const Redis = require('ioredis');
const { Server } = require('socket.io');
const { io: connect } = require('socket.io-client');

async function start(port) {
  const publisher = new Redis(Number(port), '127.0.0.1');
  const subscriber = publisher.duplicate();
  const listener = http.createServer().listen(0, '127.0.0.1');
  const adapter = createAdapter(publisher, subscriber, { requestsTimeout: 30000 });
  const server = new Server(listener, { adapter });
  server.on('which', (answer) => answer(port));
  await once(listener, 'listening');
  await subscriber.ping(); // the adapter's subscriptions are confirmed before it
  const client = connect(`http://127.0.0.1:${listener.address().port}`, { transports: ['websocket'] });
  client.on('question', (answer) => answer(port));
  await new Promise((resolve) => client.once('connect', resolve));
  return { server, client };
}

async function main() {
  const ports = process.argv.slice(2);
  const both = await Promise.all(ports.map(start));
  const ids = both.map(({ client }) => client.id).sort();
  for (const { server } of both) {
    assert.deepStrictEqual((await server.fetchSockets()).map(({ id }) => id).sort(), ids);
  }
  console.log('fetchSockets');

  assert.deepStrictEqual(await both[0].server.serverSideEmitWithAck('which'), [ports[1]]);
  assert.deepStrictEqual(await both[1].server.serverSideEmitWithAck('which'), [ports[0]]);
  console.log('serverSideEmit');

  const heard = both.map(({ client }) => new Promise((resolve) => client.once('news', resolve)));
  both[0].server.emit('news', 'for all');
  assert.deepStrictEqual(await Promise.all(heard), ['for all', 'for all']);
  const answers = await both[1].server.timeout(30000).emitWithAck('question');
  assert.deepStrictEqual(answers.sort(), [...ports].sort());
  console.log('broadcast');
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
