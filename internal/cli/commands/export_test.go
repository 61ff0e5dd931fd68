package commands

type VersionView = versionView

var NewRootCommand = newRootCommand
