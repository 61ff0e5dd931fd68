encryptionsalt: v1:sx2bPLMzISY=:v1:bn6cp1wZ1FKgy6Rl:XhDl34K0RhuLdqdDUMtJ/7lyl9kbNw==
config:
  devctl-secrets:redis-app:
    secure: v1:awVPrCr8Jpvc7Oqo:P0bp95U7bNMGfe+YUPzl5Wpxl4ppjUOP/SbihyZazet817ISzHsAnwUVsw==
