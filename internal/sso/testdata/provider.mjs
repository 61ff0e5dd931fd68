// Runs the package oidc-provider for a test. It inherits its socket as descriptor 3.
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import Provider from "../../../tools/node_modules/oidc-provider/lib/index.js"

const [issuer, accountsFile, clientScopes] = process.argv.slice(2)

const provider = new Provider(issuer, {
  clients: [{
    client_id: "devctl",
    client_secret: "secret",
    redirect_uris: ["https://open.test/.devctl/callback"],
    grant_types: ["authorization_code", "refresh_token"],
    scope: clientScopes,
  }],
  scopes: ["openid", "offline_access", "groups"],
  claims: { email: ["email", "email_verified"], groups: ["groups"] },
  rotateRefreshToken: true,
  findAccount(_, name) {
    const claims = JSON.parse(readFileSync(accountsFile))[name]
    return claims && { accountId: name, claims: () => ({ sub: name, ...claims }) }
  },
})

// The package's pages would load a font from the internet, and Chromium would report their password field.
provider.use(async (ctx, next) => {
  await next()
  if (typeof ctx.body !== "string") return
  ctx.body = ctx.body.replaceAll(/@import url\(.*?\);/g, "").replace('type="password"', 'type="text"')
})

createServer(provider.callback()).listen({ fd: 3 })
