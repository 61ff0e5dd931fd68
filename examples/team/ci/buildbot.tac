from buildbot.master import BuildMaster
from twisted.application.service import Application

application = Application('buildmaster')  # Buildbot looks for exactly this text
BuildMaster("/srv/ci").setServiceParent(application)
