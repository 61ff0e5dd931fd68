"""Migrates with Django, and connects with redis-py."""
import os

import dj_database_url
import django
import redis
from django.conf import settings
from django.core.management import call_command
from django.db import connection

settings.configure(DATABASES={"default": dj_database_url.config()}, INSTALLED_APPS=["django.contrib.contenttypes"])
django.setup()
call_command("migrate", verbosity=0)
with connection.cursor() as cursor:
    cursor.execute("SELECT ssl::text FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
    print("django", cursor.fetchone()[0])
print("redis-py", str(redis.from_url(os.environ["REDIS_URL"]).ping()).lower())
