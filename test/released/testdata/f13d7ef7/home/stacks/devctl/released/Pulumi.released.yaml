encryptionsalt: v1:cw1lJ9TuMhs=:v1:sM0/5mqYfxApCrsj:D6W9iDOrDqNk1E4VmGjx7l4AywGjRA==
config:
  devctl-secrets:redis-app:
    secure: v1:BV4CrvljNYLX1L5i:PubVAH9jLVK9Jy2MFfLTz1UnNtZixrZhNZmeVfYegtlI3WQw+HBRcVdywg==
