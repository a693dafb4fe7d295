// The bank on Restate: one virtual object for each account.
import { handlers, object, serve, service, TerminalError } from "@restatedev/restate-sdk";

async function read(ctx) {
  return { cents: (await ctx.get("balance")) ?? 0 };
}

async function change(ctx, request) {
  const cents = (await read(ctx)).cents + request.cents;
  if (cents < 0) throw new TerminalError("There is not enough money.");
  ctx.set("balance", cents);
  return { cents };
}

// A shared handler does not queue behind the object's writers.
const accounts = object({ name: "accounts", handlers: { change, read: handlers.object.shared(read) } });

// Restate has no transactions. Both steps happen once, but a reader can see the state between them.
async function run(ctx, transfer) {
  const left = await ctx.objectClient(accounts, transfer.from).change({ cents: -transfer.cents });
  await ctx.objectClient(accounts, transfer.to).change({ cents: transfer.cents });
  return left;
}

await serve({ services: [accounts, service({ name: "transfers", handlers: { run } })], port: 9080 });
