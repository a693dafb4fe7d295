using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary><c>waiting release</c> and <c>waiting drop</c>.</summary>
internal sealed class WaitingDecisions(ClusterAccess access, bool isDrop)
{
    private readonly WaitingChoice _choice = new();

    private readonly Argument<string[]> _keys = new("keys")
    {
        Description = "The keys, as 'waiting' shows them.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _file = new("--keys") { Description = "A text file with one key on each line." };
    private readonly Option<bool> _all = new("--all") { Description = "All that waits." };

    private string Done => isDrop ? "dropped" : "released";

    public static Command CreateRelease(ClusterAccess access) => new WaitingDecisions(access, isDrop: false).Create(
        "release",
        "Let waiting work go out. Without keys or --entity, later work no longer waits either. "
        + "Example: actorphysics waiting release --all");

    public static Command CreateDrop(ClusterAccess access) => new WaitingDecisions(access, isDrop: true).Create(
        "drop",
        "Keep waiting work from ever going out. Its entity gets a failure in doubt. "
        + "Example: actorphysics waiting drop --keys sent.txt");

    private Command Create(string name, string description)
    {
        var command = new Command(name, description) { _keys, _file, _all };
        _choice.AddFiltersTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        Func<WaitingCall, bool> filter = _choice.FilterOf(parsed);
        HashSet<string>? keys = await ReadKeysAsync(parsed, cancellation);
        if (parsed.GetValue(_all) == (keys is not null || _choice.HasFilter(parsed)))
        {
            throw new ArgumentException(
                "give either --all, or keys and filters: --keys, --destination, --entity, --rewind");
        }

        await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
        var rewinds = new RewindClient(client);
        WaitingList list = await rewinds.ReadAsync(cancellation);
        RequireReadable(keys ?? [], list);
        WaitingCall[] chosen = [.. list.Calls.Where(call => filter(call) && keys?.Contains(call.Key) != false)];
        if (!isDrop && keys is null && parsed.GetValue(_choice.Entity) is null)
        {
            return await ReleaseForGoodAsync(rewinds, parsed, list, chosen.Length, cancellation);
        }

        int decided =
            await (isDrop ? rewinds.DropAsync(chosen, cancellation) : rewinds.ReleaseAsync(chosen, cancellation));
        Console.WriteLine($"{decided} {Done}, {list.Calls.Count - chosen.Length} others still wait");
        if (chosen is [] && keys is not { Count: > 0 } && !parsed.GetValue(_all))
        {
            await Console.Error.WriteLineAsync(
                keys is null ? "nothing that waits matches these filters: see 'actorphysics waiting'"
                    : "the file has no keys",
                CancellationToken.None);
        }

        string[] unknown = [.. keys?.Except(chosen.Select(static call => call.Key)) ?? []];
        if (unknown is [var first, ..])
        {
            await Console.Error.WriteLineAsync(
                TerminalText.Escape(
                    $"nothing waits under {unknown.Length} of the {keys!.Count} keys, such as '{first}'"),
                CancellationToken.None);
        }

        // A provider's file has other keys too.
        bool hasMissed = unknown.Intersect(parsed.GetValue(_keys) ?? []).Any()
            || (chosen is [] && keys is not { Count: 0 } && !parsed.GetValue(_all));
        return hasMissed ? ExitCodes.Failed : ExitCodes.Done;
    }

    private async Task<int> ReleaseForGoodAsync(
        RewindClient rewinds, ParseResult parsed, WaitingList list, int chosen, CancellationToken cancellation)
    {
        string? destination = parsed.GetValue(_choice.Destination);
        ulong? rewind = _choice.RewindOf(parsed);
        if (rewind is not null && chosen == 0 && list.Lost.All(lost => lost.Rewind.Id != rewind))
        {
            await Console.Error.WriteLineAsync(
                $"nothing of '{parsed.GetValue(_choice.Rewind)}' waits for a release", CancellationToken.None);
            return ExitCodes.Failed;
        }

        await rewinds.ReleaseAllAsync(destination, rewind, cancellation);
        Console.WriteLine(TerminalText.Escape((destination, chosen) switch
        {
            (_, 0) when list.Lost.Count == 0 => "nothing waits for a release",
            (null, _) => $"{chosen} released, and later work no longer waits",
            (_, 0) =>
                $"nothing waits for '{destination}' now, and later work for it will not. Check the name if you "
                + "expected otherwise.",
            _ => $"{chosen} released, and later work for '{destination}' no longer waits. 'waiting release --all' "
                + "ends the wait.",
        }));
        return ExitCodes.Done;
    }

    /// <summary>A key that a drop misses would go out with the release, so a damaged one stops the command.</summary>
    private static void RequireReadable(HashSet<string> keys, WaitingList list)
    {
        HashSet<string> waiting = [.. list.Calls.Select(static call => call.Key)];
        foreach (string key in keys.Where(key => !waiting.Contains(key)))
        {
            if (key.AsSpan().ContainsAnyExceptInRange(' ', '~') || key.Split('"', '\'', ',', ';').Any(waiting.Contains))
            {
                throw new ArgumentException(TerminalText.Escape(
                    $"'{key}' is no key as 'waiting' shows them, so nothing was decided. A file has one key on each "
                    + "line, in one encoding, without quotes or further columns"));
            }
        }
    }

    /// <summary>Null if neither keys nor a file are given.</summary>
    private async Task<HashSet<string>?> ReadKeysAsync(ParseResult parsed, CancellationToken cancellation)
    {
        string[] named = parsed.GetValue(_keys) ?? [];
        if (parsed.GetValue(_file) is not { } path)
        {
            return named is [] ? null : [.. named];
        }

        try
        {
            string[] lines = await File.ReadAllLinesAsync(path, cancellation);
            return [.. named, .. lines.Select(static line => line.Trim('\uFEFF').Trim())
                .Where(static line => line != "")];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException(fault.Message, fault);
        }
    }
}
