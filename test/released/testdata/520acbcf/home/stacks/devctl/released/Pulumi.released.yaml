encryptionsalt: v1:hGDDxdDEKZo=:v1:CmuN6Dd3TEfaYndW:VIm7GP2Lje9KGNrTHehGOu65xIWvew==
config:
  devctl-secrets:redis-app:
    secure: v1:ErSqtoSsEMhmTewR:TR8CskbGbs3f4NoW2Yq1EnfMyHID02wc8rduHU1ubqUiyOemg6Iji4hwyg==
