encryptionsalt: v1:L7ywcaVj/fY=:v1:romXxcr/YksFwtXO:kwi9viMj8xe/2NbJaxL6vztX7C/Tuw==
config:
  devctl-secrets:redis-app:
    secure: v1:t0k0urgIXQ7r3drQ:mzIM4bNARbdUsH/JgtrHJSZuOyGc7OFVN31NfNh7xwQIKh4ZXY1clWUqkA==
