encryptionsalt: v1:bK82kH6TrZA=:v1:ViEUmIPha0EYYgRF:fV4F7beb69jXwSQuS9o74gFFtskkeA==
config:
  devctl-secrets:redis-app:
    secure: v1:FWuz2GLtFUXClP0m:ditoNiA1QMbz8zLFocqykyYkaseqntTt0QKuLcdxsKPfIi/x/H+eBZ//dg==
