using ActorPhysics.Compatibility.Tests.Upgrade;

await LoadedNode.RunAsync(args[0], args[1], machines => machines.Add("tally", () => new Tally()));
