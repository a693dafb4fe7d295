using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>The entry point of this assembly as a child process. Arguments: host, settings, machine version.</summary>
internal static class CurrentNode
{
    public static Task Main(string[] args) => LoadedNode.RunAsync(
        args[0], args[1], machines => _ = args[2] == "1" ? machines.Add("tally", () => new Tally()) : machines.Add("tally", () => new TallyV2(), version: 2));

    private sealed class TallyV2 : Tally, IVersioned<string, NoQuery>
    {
        public int VersionOfCommand(string command) => command == "version" ? 2 : 1;

        public override long Apply(in ApplyContext context, string command) => command == "version" ? context.MachineVersion : base.Apply(context, command);
    }
}
