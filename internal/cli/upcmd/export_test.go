package upcmd

type OutdatedView = outdatedView

var Renewal = renewal
