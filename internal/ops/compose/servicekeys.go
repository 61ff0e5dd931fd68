package compose

var serviceKeys = []rule{
	obey("/name /include /services extends.file extends.service profiles", ""),
	obey("image build.args.* build.context build.dockerfile build.dockerfile_inline build.target", ""),
	obey("command entrypoint env_file.[].format env_file.[].path env_file.[].required environment.* user working_dir", ""),
	obey("cap_add cap_drop init label_file labels.* read_only stop_grace_period stop_signal", ""),
	obey("cpus mem_limit deploy.resources.limits.cpus deploy.resources.limits.memory shm_size ulimits.*.hard ulimits.*.soft", ""),
	obey("depends_on.*.condition depends_on.*.required scale deploy.mode deploy.replicas deploy.update_config.monitor deploy.update_config.order", ""),
	obey("healthcheck.disable healthcheck.interval healthcheck.retries healthcheck.start_period healthcheck.test healthcheck.timeout", ""),
	obey("restart", "a service with `ports`, `expose` or a `healthcheck` always restarts"),
	adapt("logging", "has no effect: `devctl logs` shows the output of all instances"),
	refuse("build.no_cache build.pull depends_on.*.restart stdin_open tty", "remove it", "false"),
	refuse("deploy", "remove it: devctl decides this itself"),
	refuse("deploy.update_config.failure_action deploy.update_config.parallelism", "remove it: devctl decides this itself", "rollback", "1"),
	refuse("privileged", "name the capabilities that the service needs, as cap_add", "false"),
	refuse("pull_policy", "remove it: the nodes get the image from this machine", "missing", "if_not_present"),
}
