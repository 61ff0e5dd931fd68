# Does what `rails db:create db:schema:load` does, and connects with redis-rb.
require "active_record"
require "redis"

puts "redis-rb #{Redis.new.ping == "PONG"}"
ActiveRecord::Base.configurations = { "production" => { "url" => ENV.fetch("DATABASE_URL") } }
config = ActiveRecord::Base.configurations.configs_for(env_name: "production").first
ActiveRecord::Tasks::DatabaseTasks.create(config)
ActiveRecord::Base.establish_connection(config)
ActiveRecord::Schema.define { create_table(:notes, force: true) { |table| table.string :body } }
puts "activerecord #{ActiveRecord::Base.connection.select_value("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")}"
