// The bank on Restate: one virtual object for each account. There is also the process of TemplateOrders, as a workflow.
import { createServer } from "node:http2";
import { createEndpointHandler, handlers, object, service, TerminalError, workflow } from "@restatedev/restate-sdk";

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

async function checkout(ctx) {
  const stamp = (receipt, action) => ctx.run(action, () => `${receipt} ${action}`);
  const reserved = await stamp(ctx.key, "reserved");
  const charged = await stamp(reserved, "charged");
  return await stamp(charged, "shipped");
}

const transfers = service({ name: "transfers", handlers: { run } });
const checkouts = workflow({ name: "checkouts", handlers: { run: checkout } });
createServer(createEndpointHandler({ services: [accounts, transfers, checkouts] })).listen(9080, "127.0.0.1");
