using System.Buffers.Text;
using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Bft;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli.Commands;

/// <summary>Replaces a member of a Byzantine group, by giving its node id to a new key.</summary>
internal static class KeyChangeCommands
{
    public static Command Approve()
    {
        (Option<ulong> member, Option<string> newKey) = (MemberOption(), NewKeyOption());
        Option<string> publicKeys = EnvironmentOption.Create("--public-keys", "The group's public keys file.");
        var file = new Argument<string>("file") { Description = "The approving member's signing key." };
        var command = new Command("approve", "Print a member's approval of a key change. Example: actorphysics keys approve n1.key --member 4 --new-key MFkw… --public-keys public.keys")
        {
            file, member, newKey, publicKeys,
        };
        command.SetAction(parsed =>
        {
            string keys = parsed.GetValue(publicKeys) is { Length: > 0 } path ? path : throw new ArgumentException("Option '--public-keys' is required.");
            BftVote approval = Sign(GroupKeys.Load(keys), parsed.GetRequiredValue(file),
                new NodeId(parsed.GetValue(member)), parsed.GetRequiredValue(newKey));
            Console.WriteLine($"{approval.Author.Value}:{Convert.ToBase64String(approval.Signature.Span)}");
            return ExitCodes.Done;
        });
        return command;
    }

    public static Command Replace()
    {
        (Option<ulong> member, Option<string> newKey) = (MemberOption(), NewKeyOption());
        var approvals = new Option<string[]>("--approvals")
        {
            Description = "Of a quorum of the members: what 'keys approve' printed, or the member's signing key file.",
            Required = true,
            AllowMultipleArgumentsPerToken = true,
        };
        var command = new Command("replace", "Give a member a new key, and add the proof to the public keys file. Example: actorphysics keys replace --member 4 --new-key MFkw… --approvals 1:… 2:… 3:…")
        {
            member, newKey, approvals,
        };
        return Connected(command, async (parsed, replacement, keys, cancellation) =>
        {
            (var node, string key) = (new NodeId(parsed.GetValue(member)), parsed.GetRequiredValue(newKey));
            await replacement.ReplaceAsync(node, key, () => parsed.GetRequiredValue(approvals).Select(text => ApprovalIn(text, keys, node, key)), cancellation);
            return $"Member {node.Value} has the new key after index {keys.Rules.LastChangeOf(node)}. Start it with that signing-key and this public keys file.";
        });
    }

    public static Command Update() => Connected(
        new Command("update", "Add the group's key changes to the public keys file. Example: actorphysics keys update --public-keys public.keys --signing-key client.key"),
        async (_, replacement, keys, cancellation) =>
        {
            await replacement.UpdateAsync(cancellation);
            return $"The group has had {keys.Rules.ChangeCount} key change(s).";
        });

    private static Option<ulong> MemberOption() => new("--member") { Description = "The node id of the member that gets the key.", Required = true };

    private static Option<string> NewKeyOption() => new("--new-key") { Description = "The public key, as 'keys new' printed it.", Required = true };

    private static Command Connected(Command command, Func<ParseResult, KeyReplacement, GroupKeys, CancellationToken, Task<string>> run)
    {
        var access = new ClusterAccess();
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            ClientOptions options = access.OptionsOf(parsed);
            GroupCredentials credentials = options.Credentials is [var only] ? only : throw new ArgumentException("a Byzantine group needs both --public-keys and --signing-key");
            await using ActorPhysicsClient client = await ClusterAccess.ConnectAsync(options, cancellation);
            string outcome = await run(parsed, new KeyReplacement(client, credentials), credentials.PublicKeys, cancellation);
            AddLines(parsed.GetRequiredValue(access.PublicKeys), [.. credentials.PublicKeys.NewLines()]);
            Console.WriteLine(outcome);
            return ExitCodes.Done;
        });
        return command;
    }

    /// <summary>Appends, which keeps the file's owner and permissions.</summary>
    private static void AddLines(string path, string[] lines)
    {
        if (lines.Length == 0)
        {
            return;
        }

        try
        {
            File.AppendAllLines(path, File.ReadAllText(path).EndsWith('\n') ? lines : ["", .. lines]);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"the group has changed its keys, and '{path}' cannot be written: {fault.Message} Add these lines to it:\n{string.Join('\n', lines)}", fault);
        }
    }

    private static (NodeId Author, ReadOnlyMemory<byte> Signature) ApprovalIn(string text, GroupKeys keys, NodeId member, string publicKey)
    {
        if (text.Split(':') is [var author, var signature] && ulong.TryParse(author, provider: null, out ulong node) && Base64.IsValid(signature))
        {
            return (new NodeId(node), Convert.FromBase64String(signature));
        }

        BftVote approval =
            Sign(keys, File.Exists(text) ? text
                : throw new ArgumentException($"'{text}' is neither an approval nor a key file"), member, publicKey);
        return (approval.Author, approval.Signature);
    }

    private static BftVote Sign(GroupKeys keys, string file, NodeId member, string publicKey)
    {
        SigningKey key = SigningKey.Load(file);
        NodeId author = keys.Members.FirstOrDefault(each => keys.KeysOf(each)[^1] == key.PublicKey);
        return author == default ? throw new ArgumentException($"'{file}' is not the present key of a member") : keys.Rules.Sign(keys.ApprovalOf(member, publicKey), author, key);
    }
}
