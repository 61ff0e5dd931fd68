encryptionsalt: v1:1PkVyUi0W3w=:v1:81qACVDa9GNAHeQY:UUcIX8XktOjThBQE34YR94Wg7ktyuQ==
config:
  devctl-secrets:redis-app:
    secure: v1:DEnCc6L0933j7gzV:9iNJSxGn5QJCxkWxeNDtwZmkZn0yv9pQmqv9I7aV6bn/+UwDfEU3RFvz/A==
