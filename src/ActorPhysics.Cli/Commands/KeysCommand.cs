using System.CommandLine;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli.Commands;

/// <summary>Makes the keys of a Byzantine group.</summary>
internal static class KeysCommand
{
    public static Command Create() =>
        new("keys", "Make or replace the keys of a Byzantine group. Example: actorphysics keys init ./keys --cluster prod --members 1,2,3,4")
        {
            Init(),
            OfOneKey("new", "Write a new signing key and print its public key. Example: actorphysics keys new n1.key", path =>
            {
                var key = SigningKey.Create();
                key.Save(Path.Exists(path) ? throw new ArgumentException($"'{path}' exists, and a key is never overwritten") : path);
                return key;
            }),
            OfOneKey("show", "Print the public key of a signing key. Example: actorphysics keys show n1.key", SigningKey.Load),
            KeyChangeCommands.Approve(),
            KeyChangeCommands.Replace(),
            KeyChangeCommands.Update(),
        };

    private static Command OfOneKey(string name, string description, Func<string, SigningKey> open)
    {
        var file = new Argument<string>("file") { Description = "The signing key's PEM file." };
        var command = new Command(name, description) { file };
        command.SetAction(parsed =>
        {
            Console.WriteLine(open(parsed.GetRequiredValue(file)).PublicKey);
            return ExitCodes.Done;
        });
        return command;
    }

    private static Command Init()
    {
        var folder = new Argument<string>("folder") { Description = "A new or empty folder." };
        var cluster = new Option<string>("--cluster") { Description = "The cluster's cluster.id.", Required = true };
        var group = new Option<ulong>("--group") { Description = "The group's number.", DefaultValueFactory = _ => 1 };
        var members = new Option<string>("--members") { Description = "The members' node ids, separated by commas.", DefaultValueFactory = _ => "1,2,3,4" };
        var command = new Command("init", "Write a signing key for each member and one client, and the public keys file. Example: actorphysics keys init ./keys --cluster prod")
        {
            folder, cluster, group, members,
        };
        command.SetAction(parsed =>
        {
            var keys = new KeyFolder(parsed.GetRequiredValue(folder));
            ulong[] nodes = [.. parsed.GetRequiredValue(members).Split(',').Select(text => ulong.TryParse(text, provider: null, out ulong node) ? node : 0)];
            keys.Create(parsed.GetRequiredValue(cluster), parsed.GetValue(group), nodes);
            Console.WriteLine($"Wrote {keys.PublicKeys}, which everyone needs. Move each .key file to its owner alone.");
            return ExitCodes.Done;
        });
        return command;
    }
}
