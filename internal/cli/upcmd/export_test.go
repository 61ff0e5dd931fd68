package upcmd

type OutdatedView = outdatedView
