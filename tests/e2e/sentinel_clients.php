<?php
// As sentinel_clients.py, for Predis. It sends no password to sentinels, so this program takes none.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

function connect(array $ports): Predis\Client
{
    $timeouts = ['timeout' => 0.5, 'read_write_timeout' => 0.5];
    $sentinels = array_map(fn ($port) => ['host' => '127.0.0.1', 'port' => $port] + $timeouts, $ports);
    $store = new Predis\Client($sentinels, ['replication' => 'sentinel', 'service' => 'quintet', 'parameters' => $timeouts]);
    $store->getConnection()->setRetryLimit(0);
    return $store;
}

while (($line = fgets(STDIN)) !== false) {
    if (trim($line) !== '') {
        $ports = explode(',', trim($line));
        $store = connect($ports);
    }
    while (true) {
        try {
            $store->set('k', 'v');
            break;
        } catch (Predis\PredisException) {
            usleep(10000);
            $store = connect($ports);  // as the next request of a site does
        }
    }
    echo $store->getConnection()->getCurrent()->getParameters()->port, "\n";
}
