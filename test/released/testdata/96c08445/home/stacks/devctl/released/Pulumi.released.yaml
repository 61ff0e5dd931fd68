encryptionsalt: v1:t1j8kvVCbz4=:v1:y/d6Y/WZ5EGB4oPo:xrBVP2/Dw/3onxb1mNuiIBuvG5zE3Q==
config:
  devctl-secrets:redis-app:
    secure: v1:5DE61hXpOJb4tZ72:tx8OdYmbCV+XPVs83UfoMsrCIv4R24IJdVi4U0XG3lbX7+FP0RA7i2zTJQ==
