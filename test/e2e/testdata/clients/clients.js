// Connects with each client for Node.js, without any option for TLS.
const url = process.env.DATABASE_URL;
const sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

async function pg(name, options) {
  const client = new (require(name).Client)(options);
  await client.connect();
  return (await client.query(sql)).rows[0].ssl;
}

// The test's site stands for a public one: its CA is among those of the image.
async function publicSite() {
  const fs = require("fs");
  const pair = { cert: fs.readFileSync("site.crt"), key: fs.readFileSync("site.key") };
  const site = require("https").createServer(pair, (_, answer) => answer.end());
  await new Promise((listens) => site.listen(0, "127.0.0.1", listens));
  return (await fetch(`https://127.0.0.1:${site.address().port}`)).ok;
}

const clients = {
  pg: () => pg("pg", { connectionString: url }),
  "pg-variables": () => pg("pg"),
  "pg-older": () => pg("pg-older", { connectionString: url }),
  knex: async () => (await require("knex")({ client: "pg", connection: url }).raw(sql)).rows[0].ssl,
  sequelize: async () => (await new (require("sequelize"))(url, { logging: false }).query(sql, { plain: true })).ssl,
  ioredis: async () => (await new (require("ioredis"))(process.env.REDIS_URL).ping()) === "PONG",
  "public-site": publicSite,
};

(async () => {
  for (const [name, connect] of Object.entries(clients)) {
    console.log(name, await connect().catch(String));
  }
  process.exit();
})();
