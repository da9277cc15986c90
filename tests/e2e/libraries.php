<?php
// What applications do through Symfony Lock: libraries.php PORT PORT (of one server, or of two replicas).
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

function lock_at($port)
{
    $redis = new Redis();
    $redis->connect('127.0.0.1', (int) $port);
    return (new LockFactory(new RedisStore($redis)))->createLock('invoice', 1000);
}

function expect($holds, $what)
{
    if (!$holds) {
        fwrite(STDERR, "it is not true that $what\n");
        exit(1);
    }
}

[$one, $other] = [lock_at($argv[1]), lock_at($argv[2])];
expect($one->acquire() && $one->isAcquired(), 'a free lock is taken');
expect(!$other->acquire() && !$other->acquireRead(), 'a writer keeps others out');
$one->refresh();
$one->release();
expect($other->acquireRead() && $one->acquireRead(), 'readers share a lock');
expect(!$one->acquire(), 'a reader keeps a writer out');
$other->release();
expect($one->acquire(), 'the last reader can become the writer');
$one->release();
