using ActorPhysics.Compatibility.Tests.Upgrade;

await (args[2] == "first" ? IdleNode.RunAsync(args[1], FirstRelease.Register) : LoadedNode.RunAsync(args[0], args[1], machines => machines.Add("tally", () => new Tally())));
