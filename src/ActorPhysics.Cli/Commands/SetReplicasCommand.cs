using System.CommandLine;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Cli.Commands;

/// <summary>Changes the number of replicas of a space.</summary>
internal static class SetReplicasCommand
{
    public static Command Create()
    {
        const string Description = "Change the number of replicas of each shard while the space serves. "
            + "Example: actorphysics spaces set-replicas orders 5";
        var space = new Argument<string>("space") { Description = "The space's name." };
        var replicas = new Argument<int>("replicas") { Description = "The number of voters per group that hold the state." };
        var line = new ControlCommandLine();
        Command command = line.ThatChanges(new Command("set-replicas", Description) { space, replicas });
        command.SetAction((parsed, cancellation) =>
        {
            (string name, int count) = (parsed.GetValue(space)!, parsed.GetValue(replicas));
            if (count < 1)
            {
                throw new ArgumentException($"a space needs at least one replica, not {count}");
            }

            return line.ChangeAsync(
                parsed,
                async control => Preview(await control.DescribeAsync(name, cancellation).ConfigureAwait(false), name, count),
                (control, progress) => control.SetReplicasAsync(name, count, progress, line.WaitOf(parsed), cancellation),
                cancellation);
        });
        return command;
    }

    private static string Preview(SpaceView? view, string name, int count)
    {
        SpaceSettings settings = view?.Summary.Settings ?? throw new ArgumentException($"there is no sharded space '{name}'");
        return SpaceDescription.TryCreate(settings with { Replicas = count }, out SpaceRefusal? refusal) is null
            ? throw new ArgumentException($"{refusal}")
            : $"each shard of '{name}' would go from {settings.Replicas} to {count} replicas";
    }
}
