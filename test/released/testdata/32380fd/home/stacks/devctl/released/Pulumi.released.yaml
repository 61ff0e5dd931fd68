encryptionsalt: v1:Ad3DQhkUnAA=:v1:7RzSjX+bhzJwD79I:hy51pd6DmNjMJjdUydvI65jMn9KvMw==
config:
  devctl-secrets:redis-app:
    secure: v1:pN1eUQ72z88itH77:EZI5iHFO1r7hvI9vUEaQ3/ZpxKcSd+Ha3kGqRRNyy3ovb7jxkc3ETMqwng==
