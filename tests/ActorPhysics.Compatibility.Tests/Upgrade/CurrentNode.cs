using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>The entry point of this assembly as a child process. Arguments: host, settings, and the machine version or release.</summary>
internal static class CurrentNode
{
    public static Task Main(string[] args) => args[2] switch
    {
        "first" => IdleNode.RunAsync(args[1], FirstRelease.Register),
        "second" => IdleNode.RunAsync(args[1], SecondRelease.Register),
        "1" => LoadedNode.RunAsync(args[0], args[1], machines => machines.Add("tally", () => new Tally())),
        _ => LoadedNode.RunAsync(args[0], args[1], AddSecondTally),
    };

    public static void AddSecondTally(StateMachineRegistry machines) => machines.Add("tally", () => new TallyV2(), version: 2);

    private sealed class TallyV2 : Tally, IVersioned<string, NoQuery>
    {
        public int VersionOfCommand(string command) => command == "version" ? 2 : 1;

        public override long Apply(in ApplyContext context, string command) => command == "version" ? context.MachineVersion : base.Apply(context, command);
    }
}
