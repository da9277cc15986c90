# As sentinel_clients.py, for ruby-redis: [AUTHORITY PASSWORD].
require "openssl"
require "redis"

authority, password = ARGV
tls = authority ? { ssl: true, ssl_params: { ca_file: authority } } : {}
$stdout.sync = true
redis = nil
$stdin.each_line(chomp: true) do |line|
  unless line.empty?
    redis&.close
    sentinels = line.split(",").map { |port| { host: "127.0.0.1", port: port.to_i, password: password } }
    redis = Redis.new(host: "quintet", sentinels: sentinels, timeout: 0.5, password: password,
                      reconnect_attempts: 0, **tls)
  end
  begin
    redis.set("k", "v")
  rescue Redis::BaseError, OpenSSL::SSL::SSLError
    sleep 0.01
    retry
  end
  puts redis.connection[:port]
end
