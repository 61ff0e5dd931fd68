encryptionsalt: v1:UQ/+q4ug7mxJcYRzRAy8yg==:v1:6Zfjvjkcc6/M5jJ8:wkCKIiGM4RJTWFGvdrYsvLdFPYsVTg==
config:
  devctl-secrets:redis-app:
    secure: v1:xnneZZNQ/iADhC+9:iXeeKZQmlr0jI/75WS5X4By6GL8hz1wrBrFYuuci2uuF8Y2KlrQP+LxI7A==
