// What applications do through node-redis, ioredis, redlock and redis-semaphore: redis_clients.js PORT… (of one server,
// or of a cluster's replicas). Exits 1 at the first thing that goes wrong.
const assert = require('assert');
const { createClient } = require('redis');
const Redis = require('ioredis');
const { Mutex, Semaphore } = require('redis-semaphore');
const Redlock = require('redlock');

const ports = process.argv.slice(2).map(Number);
const [first, last] = [ports[0], ports[ports.length - 1]];

async function nodeRedis() {
  const one = await createClient({ url: `redis://127.0.0.1:${first}` }).connect();
  const other = await createClient({ url: `redis://127.0.0.1:${last}`, RESP: 3 }).connect();
  await one.set('js:a', 'Zürich\r\n', { EX: 100 });
  assert.strictEqual(await other.get('js:a'), 'Zürich\r\n');
  assert.strictEqual(await other.get('js:none'), null);
  assert.deepStrictEqual(await one.multi().incr('js:n').incrBy('js:n', 4).exec(), [1, 5]);
  assert.deepStrictEqual(await other.mGet(['js:n', 'js:none']), ['5', null]);
  const keys = new Set();
  for await (const page of one.scanIterator({ MATCH: 'js:*' })) {
    [page].flat().forEach((key) => keys.add(key));
  }
  assert.deepStrictEqual([...keys].sort(), ['js:a', 'js:n']);
  assert.strictEqual(await other.eval('return redis.call("get", KEYS[1]) + ARGV[1]', { keys: ['js:n'], arguments: ['2'] }), 7);
  assert.strictEqual(await one.del(['js:a', 'js:n']), 2);
  await Promise.all([one.close(), other.close()]);
}

async function ioredis() {
  const [one, other] = [new Redis(first), new Redis(last)];
  assert.strictEqual(await one.set('js:b', 'x', 'PX', 60000, 'NX'), 'OK');
  assert.strictEqual(await other.set('js:b', 'y', 'NX'), null);
  assert(await other.pttl('js:b') > 0);
  const answers = await one.pipeline().set('js:c', 1).incr('js:c').lpush('js:c', 'x').exec();
  assert.strictEqual(answers[1][1], 2);
  assert.match(answers[2][0].message, /unknown command/);
  one.defineCommand('swap', { numberOfKeys: 2, lua: 'local a = redis.call("get", KEYS[1]); redis.call("set", KEYS[1], redis.call("get", KEYS[2])); redis.call("set", KEYS[2], a); return a' });
  assert.strictEqual(await one.swap('js:b', 'js:c'), 'x');
  assert.strictEqual(await other.getBuffer('js:c').then(String), 'x');
  await one.del('js:b', 'js:c');
  one.disconnect();
  other.disconnect();
}

async function redlock() {
  const clients = [new Redis(first), new Redis(last)];
  // Each its own, as in two processes: the cluster is one store, so one client is a majority.
  const [mine, yours] = clients.map((client) => new Redlock([client], { retryCount: 0 }));
  let lock = await mine.lock('js:lock', 20000);
  await assert.rejects(yours.lock('js:lock', 20000));
  lock = await lock.extend(20000);
  await lock.unlock();
  await (await yours.lock('js:lock', 20000)).unlock();
  clients.forEach((client) => client.disconnect());
}

async function semaphores() {
  const clients = [new Redis(first), new Redis(last), new Redis(first)];
  const options = { lockTimeout: 20000, acquireAttemptsLimit: 1, refreshInterval: 0 };
  const [ann, bob, eve] = clients.map((client) => new Semaphore(client, 'js:seats', 2, options));
  const [mine, yours] = clients.map((client) => new Mutex(client, 'js:mutex', options));
  for (const [holders, waiter] of [[[ann, bob], eve], [[mine], yours]]) {
    for (const holder of holders) {
      await holder.acquire();
    }
    assert.strictEqual(await waiter.tryAcquire(), false);
    await holders[0].release();
    assert.strictEqual(await waiter.tryAcquire(), true);
  }
  await Promise.all([bob.release(), eve.release(), yours.release()]);
  clients.forEach((client) => client.disconnect());
}

(async () => {
  for (const check of [nodeRedis, ioredis, redlock, semaphores]) {
    await check();
    console.log(check.name);
  }
})().catch((error) => {
  console.error(error);
  process.exit(1);
});
