"""A page for Buildbot's REST API. Debian does not have Buildbot's own web interface, and the API needs one to start."""

from buildbot.www.plugin import Application

application = Application(__name__, "A list of builds")
