package apply

var Renewal = renewal
