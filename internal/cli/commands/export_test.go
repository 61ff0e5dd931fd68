package commands

type VersionView = versionView

var NewRootCommand = newRootCommand
var WriteDocs = writeDocs
