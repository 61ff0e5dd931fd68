from pathlib import Path

from buildbot_worker.bot import Worker
from twisted.application.service import Application

application = Application("buildbot-worker")
password = Path("/run/secrets/ci-worker").read_text().strip()
Worker("ci", 9989, "worker", password, "/var/lib/buildbot/workers", keepalive=30, maxdelay=10).setServiceParent(application)
